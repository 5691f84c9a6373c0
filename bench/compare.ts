// Compares Quorate, as its Debian package runs it, with etcd.
// docs/reference/performance.md explains the workloads.

import type { Bench, BenchContext, BenchResult, Efforts, Row } from '../scripts/bench/bench.ts'
import { prepareBuilds, readBuildVersions } from './compare/builds.ts'
import { measureFailures, measureRestarts } from './compare/failures.ts'
import { measureNineNodes } from './compare/nine-nodes.ts'
import { Results } from './compare/rows.ts'
import type { Effort, Run } from './compare/run.ts'
import { measureLogic, measureStores, measureTuning } from './compare/steady.ts'
import { parts } from './compare/workloads.ts'
import { installMissingPackages } from './support/compile.ts'

const fullScale = { keys: 50_000, missedMb: 40, restMs: 20_000, busyMs: 60_000 }
const efforts: Efforts<Effort> = {
  thorough: { ...fullScale, trials: 3, slowTrials: 3, warmUpMs: 1500, measureMs: 5000 },
  quick: { ...fullScale, trials: 1, slowTrials: 1, warmUpMs: 1500, measureMs: 1000 },
  smoke: {
    keys: 1000,
    missedMb: 1,
    restMs: 0,
    busyMs: 50,
    trials: 1,
    slowTrials: 1,
    warmUpMs: 20,
    measureMs: 50,
  },
}

export const bench: Bench = {
  description: 'the packaged Quorate against etcd: logic, reads, puts, locks, watches, failures',
  needsCluster: true,
  parts: [...parts, 'nine_nodes'],

  // The report has separate tables for the comparison itself.
  published: {
    ring_catch_up_s: 'first read on a node that has missed 40 MB, while a firewall blocks the direct channel',
  },

  async run(context) {
    const run = await prepareRun(context)

    await measureLogic(run)
    await measureStores(run)
    await measureTuning(run)

    // These rows compare Quorate with itself, whereas `run.results` compares it with the other systems.
    const extraRows: Row[] = []
    if (['fail_over_s', 'rejoin_s', 'catch_up_s'].some(run.selects)) {
      extraRows.push(...(await measureFailures(run)))
    }
    if (run.selects('restart_empty_s') || run.selects('restart_busy_s')) {
      extraRows.push(...(await measureRestarts(run)))
    }
    if (run.selects('nine_nodes')) {
      extraRows.push(...(await measureNineNodes(run)))
    }

    const versions = readVersions(run)
    return { rows: [...run.results.toRows(), ...extraRows], versions }
  },
}

/** Installs and builds everything that the comparison needs. */
async function prepareRun({ effort, progress, selects }: BenchContext): Promise<Run> {
  const { shipped, goClient, folder } = await prepareBuilds(progress)
  installMissingPackages(['gcc'])

  return { shipped, goClient, folder, effort: efforts[effort], results: new Results(), progress, selects }
}

function readVersions({ shipped, effort }: Run): BenchResult['versions'] {
  return { ...readBuildVersions(shipped), trials: String(effort.trials) }
}
