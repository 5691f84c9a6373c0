// Runs each benchmark in `bench/` briefly, so that no change breaks one unnoticed. The measured values are
// not checked.

import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { benchNames, loadBench, type Row } from '../../scripts/bench/bench.ts'
import { readThresholds } from '../../scripts/bench/thresholds.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { findMissing } from '../support/peers.ts'
import { run, tool } from '../support/tools.ts'

const onDaemons = clusterTest('benchmarks on daemons')
const withPeers = clusterTest('the comparisons', findMissing('etcd'))
const withRaft = clusterTest('the comparison with hashicorp/raft', findMissing('raft'))

function chooseSuite(name: string, needsCluster: boolean) {
  if (['compare', 'features', 'load'].includes(name)) return withPeers
  if (name === 'raft') return withRaft
  return needsCluster ? onDaemons : test
}

for (const name of benchNames()) {
  const { needsCluster = false, takesCommit = false, published } = await loadBench(name)
  const suite = chooseSuite(name, needsCluster)

  suite(`the "${name}" benchmark runs, and reports each result that is published or has a threshold`, async () => {
    // Such a benchmark compares built packages, while all others can also run from the sources.
    if (takesCommit) await run(tool('tsc'), ['-b', 'tsconfig.build.json'])

    const args = [...process.execArgv, 'scripts/bench.ts', name, '--smoke', '--json']

    const { rows } = JSON.parse(await run(process.execPath, args)) as { readonly rows: readonly Row[] }
    ok(rows.length > 0)

    const expected = Object.keys({ ...readThresholds(name), ...published })
    const unmeasured = expected.filter((rowName) => !rows.some((row) => row.name === rowName))
    equal(unmeasured, [])
  })
}

test.run()
onDaemons.run()
withPeers.run()
withRaft.run()
