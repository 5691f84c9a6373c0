// Compares Quorate, as its Debian package runs it, with etcd, ZooKeeper and Restate.
// docs/guides/performance.md explains the workloads.

import { join } from 'node:path'
import type { Bench, BenchContext, BenchResult, Efforts, Row } from '../scripts/bench/bench.ts'
import { findMissing, peers } from '../test/support/peers.ts'
import { measureFailures, measureRestarts } from './compare/failures.ts'
import { buildGoClient, goPackages } from './compare/go-client.ts'
import { measureNineNodes } from './compare/nine-nodes.ts'
import { report } from './compare/report.ts'
import { restateVersion } from './compare/restate.ts'
import { Results } from './compare/rows.ts'
import type { Effort, Run } from './compare/run.ts'
import { buildShipped } from './compare/shipped.ts'
import { measureFloor, measureLogic, measureStores, measureUntuned } from './compare/steady.ts'
import { parts } from './compare/workloads.ts'
import { installMissingPackages, packageVersion, runTool } from './support/compile.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { zookeeper } from './support/servers/zookeeper.ts'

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
  description:
    'the packaged Quorate against etcd, ZooKeeper and Restate: logic, reads, puts, locks, watches, failures',
  needsCluster: true,
  parts: [...parts, 'nine_nodes'],
  report,

  async run(context) {
    const run = await prepareRun(context)

    await measureLogic(run)
    await measureStores(run)
    await measureFloor(run)
    await measureUntuned(run)

    // These rows compare Quorate with itself, whereas `run.results` compares it with the other systems.
    const extraRows: Row[] = []
    if (run.selects('fail_over_s') || run.selects('catch_up_s')) {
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
  const missing = findMissing('etcd')
  if (missing !== null) throw new Error(`The benchmark compares with etcd 3.5. ${missing}`)
  installMissingPackages([...zookeeper.packages, ...goPackages, 'gcc'])

  const folder = createDiskFolder()
  progress('Building the package and the Go client ...')
  const shipped = await buildShipped(join(folder, 'package'))
  const goClient = await buildGoClient(folder)

  return { shipped, goClient, folder, effort: efforts[effort], results: new Results(), progress, selects }
}

function readVersions({ shipped, effort }: Run): BenchResult['versions'] {
  return {
    node: String(runTool(...shipped.runtime, '--version')),
    trials: String(effort.trials),
    corosync: packageVersion('corosync'),
    // The output starts with "etcd Version: X.Y.Z".
    etcd: String(runTool(peers.etcd, '--version')?.split(/\s/)[2]),
    zookeeper: packageVersion('libzookeeper-java'),
    restate: restateVersion(),
  }
}
