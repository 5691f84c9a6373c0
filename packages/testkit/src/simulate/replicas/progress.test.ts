// Tests the order in which the simulated operator deals with blocked replicas in the calm phase.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { World } from '../world/world.ts'
import { Group } from './group.ts'
import { startIdleReplica } from './idle-replica.test-support.ts'
import { Progress } from './progress.ts'
import { TestWorkload } from './protocol-run.ts'
import { drawSetting } from './setting.ts'
import { testMachine } from './test-machine.ts'

const seed = 1

/** The id of the wrongly configured node, which the operator repairs and restarts. */
const stranger = 4

/** Creates a world at rest, in which three voters cannot start an epoch. No operator will recover the group. */
function createBlockedGroup(reason: string) {
  const setting = drawSetting(seed, {
    nodes: 3,
    standbys: 0,
    learners: 0,
    strangers: 1,
    upgrade: false,
    operator: 'never',
  })
  const group = new Group(testMachine, setting, (owner) => new TestWorkload(owner, seed))

  const restarted: number[] = []
  const injectFault: World['injectFault'] = (_, nodeid) => void restarted.push(nodeid)
  group.world = { isAtRest: true, environment: {}, injectFault } as World

  for (const nodeid of setting.voters.nodeids) {
    const replica = startIdleReplica(nodeid, group)
    assert.ok(replica.state.view !== null)
    Object.assign(replica.state.view, { obstacle: { reason } })
    group.replicas.set(nodeid, replica)
  }

  return { progress: new Progress(group), world: group.world, restarted }
}

for (const reason of ['bootstrap', 'groups']) {
  test(`the repair of strangers gets a chance to remove the obstacle "${reason}"`, () => {
    const { progress, world, restarted } = createBlockedGroup(reason)

    // `advance` returns whether the run is over.
    assert.is(progress.advance(world), false)
    assert.equal(restarted, [stranger])

    // The world is at rest again, and the replicas are still blocked.
    assert.is(progress.advance(world), true)
    assert.is(progress.isWaiting, true)
    assert.equal(restarted, [stranger])
  })
}

test.run()
