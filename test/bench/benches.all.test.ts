// Runs each bench of the folder `bench` briefly, so that no change breaks one unnoticed. It judges no figure.

import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { missingRestate } from '../../bench/compare/restate.ts'
import { benchNames, loadBench, type Row, readGoals } from '../../scripts/bench/bench.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { findMissing } from '../support/peers.ts'
import { run } from '../support/tools.ts'

const onDaemons = clusterTest('benches on daemons')
const withPeers = clusterTest('the comparison', findMissing('etcd'))
if (missingRestate() !== null) console.log(`Restate is ${missingRestate()}.`)

for (const name of benchNames()) {
  const { needsCluster = false } = await loadBench(name)
  const suite = name === 'compare' ? withPeers : needsCluster ? onDaemons : test

  suite(`the bench "${name}" runs, and measures each figure that has a goal`, async () => {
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
