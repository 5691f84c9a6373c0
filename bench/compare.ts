// Compares Quorate, as its Debian package runs it, with etcd, ZooKeeper and Restate.
// docs/guides/performance.md explains the workloads.

import { join } from 'node:path'
import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { findMissing, peers } from '../test/support/peers.ts'
import { measureFailures, measureRestarts } from './compare/failures.ts'
import { buildGoClient, goPackages } from './compare/go-client.ts'
import { measureNineNodes } from './compare/nine-nodes.ts'
import { report } from './compare/report.ts'
import { restateVersion } from './compare/restate.ts'
import { Results } from './compare/rows.ts'
import type { Effort } from './compare/run.ts'
import { buildShipped } from './compare/shipped.ts'
import { measureFloor, measureLogic, measureStores, measureUntuned } from './compare/steady.ts'
import { parts } from './compare/workloads.ts'
import { run as output, packageVersion, requirePackages } from './support/compile.ts'
import { diskFolder } from './support/disk-folder.ts'
import { zookeeper } from './support/servers/zookeeper.ts'

const sizes = { keys: 50_000, missedMb: 40, restMs: 20_000, busyMs: 60_000 }
const efforts: Efforts<Effort> = {
  thorough: { ...sizes, trials: 3, slowTrials: 3, warmUpMs: 1500, measureMs: 5000 },
  quick: { ...sizes, trials: 1, slowTrials: 1, warmUpMs: 1500, measureMs: 1000 },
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
  async run({ progress, selects, ...context }) {
    const missing = findMissing('etcd')
    if (missing !== null) throw new Error(`The benchmark compares with etcd 3.5. ${missing}`)
    requirePackages([...zookeeper.packages, ...goPackages, 'gcc'])
    const folder = diskFolder()
    progress('Building the package and the Go client ...')
    const shipped = await buildShipped(join(folder, 'package'))
    const goClient = await buildGoClient(folder)
    const effort = efforts[context.effort]
    const results = new Results()
    const run = { shipped, goClient, folder, effort, results, progress, selects }
    await measureLogic(run)
    await measureStores(run)
    await measureFloor(run)
    await measureUntuned(run)
    const ofFailures = ['fail_over_s', 'catch_up_s'].some(selects) ? await measureFailures(run) : []
    const ofRestarts = ['restart_empty_s', 'restart_busy_s'].some(selects) ? await measureRestarts(run) : []
    const ofNineNodes = selects('nine_nodes') ? await measureNineNodes(run) : []
    const versions = {
      node: `${output(...shipped.node, '--version')}`,
      trials: String(effort.trials),
      corosync: packageVersion('corosync'),
      etcd: `${output(peers.etcd, '--version')?.split(/\s/)[2]}`,
      zookeeper: packageVersion('libzookeeper-java'),
      restate: restateVersion(),
    }
    return { rows: [...results.rows, ...ofFailures, ...ofRestarts, ...ofNineNodes], versions }
  },
  report,
}
