// The halt in a group that runs both builds. One node always keeps the previous release, so that the group
// does not switch to a version from which there is no way back.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { BoxOffices, type Launch } from '../support/box-offices.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { waitUntil } from '../support/wait-until.ts'
import { type Build, buildPreviousRelease, currentBuild, startProgram } from './builds.ts'

const test = clusterTest('a halt during an upgrade')

const all = [1, 2, 3]

function launcher(build: Build): Launch {
  return (node) => startProgram(node, '../support/programs/box-office', build)
}

const current = launcher(currentBuild)

/** Starts a group with the previous release, and upgrades some of its nodes. */
async function startMixed(offices: BoxOffices, previous: Launch, upgraded: readonly number[]): Promise<void> {
  await offices.start(all, previous)
  await offices.waitUntilReady(all)

  for (const nodeid of upgraded) {
    await offices.stop([nodeid])
    await offices.start([nodeid], current)
    await offices.waitUntilReady(all)
  }
}

test('the previous release opens the data of halted nodes, halts too, and can be repaired', async () => {
  const previous = launcher(buildPreviousRelease())
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  await using offices = new BoxOffices(cluster, [1, 2, 3])
  await startMixed(offices, previous, [1, 2])
  await offices.on(1).call('sellAny', 'ann')
  await offices.waitForHalt(all)
  await offices.stop(all)

  // This proves that the halt is in the record that the previous release is about to read.
  await offices.start([1], current)
  is(await offices.isHalted(1), true)
  await offices.stop([1])

  await offices.start(all, previous)
  await offices.waitUntilReady(all)
  await offices.waitForHalt(all)
  await offices.assertRejecting(all)
  for (const nodeid of all) equal(await offices.on(nodeid).call('readStale'), [[nodeid, 'ann']])

  await offices.on(1).call('removeVoters', [2, 3])
  await offices.waitForEndOfHalt(1)
  await offices.stop([2, 3])
  await offices.assertSelling(1)

  // The previous release has dropped the halt from the record, so another upgrade does not bring it back.
  await offices.stop([1])
  await offices.start([1], current)
  await offices.waitUntilReady([1])
  equal([await offices.isHalted(1), offices.on(1).events], [false, []])
})

for (const [oldNode, upgraded] of [
  ['frozen', [1, 2]],
  ['wrong', [1, 3]],
] as const) {
  test(`a halt starts and ends although the ${oldNode} voter runs the previous release`, async () => {
    const previous = launcher(buildPreviousRelease())
    await using cluster = await CorosyncCluster.start({ nodes: 3 })
    await using offices = new BoxOffices(cluster, [1, 2, 1])
    await startMixed(offices, previous, upgraded)
    await offices.on(3).kill('SIGSTOP')

    await offices.on(1).call('sellAny', 'ann')
    await offices.waitForHalt([1])
    await offices.assertRejecting([1])

    await offices.on(3).kill('SIGCONT')
    await offices.waitForEndOfHalt(1)
    await waitUntil(() => offices.on(2).call<number>('divergences'), 'node 2 to discard its state')
    await offices.stop([2])
    await offices.assertSelling(1)
  })
}

test.run()
