// Runs each benchmark in `bench/` briefly, so that no change breaks one unnoticed. The measured values are
// not checked.

import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { missingRestate } from '../../bench/compare/restate.ts'
import { benchNames, loadBench, type Row, readGoals } from '../../scripts/bench/bench.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { findMissing } from '../support/peers.ts'
import { run } from '../support/tools.ts'

const onDaemons = clusterTest('benchmarks on daemons')
const withPeers = clusterTest('the comparison', findMissing('etcd'))
if (missingRestate() !== null) console.log(`Restate is ${missingRestate()}.`)

function chooseSuite(name: string, needsCluster: boolean) {
  if (name === 'compare') return withPeers
  return needsCluster ? onDaemons : test
}

for (const name of benchNames()) {
  const { needsCluster = false } = await loadBench(name)
  const suite = chooseSuite(name, needsCluster)

  suite(`the "${name}" benchmark runs, and reports a result for each of its goals`, async () => {
    const args = [...process.execArgv, 'scripts/bench.ts', name, '--smoke', '--json']

    const { rows } = JSON.parse(await run(process.execPath, args)) as { readonly rows: readonly Row[] }
    ok(rows.length > 0)

    const unmeasured = Object.keys(readGoals(name)).filter((goal) => !rows.some((row) => row.name === goal))
    equal(unmeasured, [])
  })
}

test.run()
onDaemons.run()
withPeers.run()
