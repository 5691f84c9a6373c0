// The cluster manager of a group with the policy `votequorum`. It fences nodes, and stops them for
// maintenance.

import { classifyHandOver } from '@quorate/core/internal/simulation'
import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'

/**
 * A report may follow each of these: the node is switched off, or only its Corosync or its process stops
 * (R5.22).
 */
const fencings = ['powerLoss', 'daemonDeath', 'daemonDeath', 'crash'] as const
const fenceOneIn = 4

/** The manager cuts and repairs the network often, so that a run has several outages and returns in a row. */
const cutOneIn = 6
const healOneIn = 8
const stopOneIn = 12

/** While faults occur, a leaving process stops in one of this many steps although it has not handed over. */
const giveUpOneIn = 300

/** Lets the manager on the node of this replica act. */
export function manage(group: Group, replica: Replica, random: Random): void {
  const { world, setting } = group
  const { nodeid, state } = replica
  if (setting.voters.policy !== 'votequorum' || state.view === null) return
  const present = state.view.members.map((member) => member.nodeid)
  const missing = setting.voters.nodeids.filter((each) => !present.includes(each))
  const isWorking = state.active && state.sawCommit === state.epoch.ballot
  if (state.active && random.oneIn(stopOneIn)) replica.loop.input({ type: 'leave' })
  else if (missing.length === 0) {
    if (isWorking && random.oneIn(cutOneIn)) world.cause('partition', nodeid)
  } else if (random.oneIn(healOneIn)) world.cause('heal', nodeid)
  else if (state.obstacle !== null && random.oneIn(fenceOneIn)) {
    fence(group, nodeid, random.pick(missing), random)
  }
}

/**
 * Stops the processes that have handed over (R5.44). In the calm phase, none gives up. So a hand-over that
 * never ends violates I7.
 */
export function stopLeaving({ world, replicas, census }: Group): void {
  const { calm, random } = world.environment
  for (const { nodeid, state } of replicas.values()) {
    if (!state.isLeaving || !world.isRunning(nodeid)) continue
    const isDone = classifyHandOver(state) === 'done'
    if (!isDone && (calm || !random.oneIn(giveUpOneIn))) continue
    census.count(isDone ? 'process stopped cleanly' : 'process stopped without a hand-over')
    world.cause('crash', nodeid)
  }
}

/** Fences a node. The replicas in the ring of node `by` receive the report. */
function fence({ world, replicas, census }: Group, by: number, nodeid: number, random: Random): void {
  world.cause(random.pick(fencings), nodeid)
  census.count(world.isRunning(nodeid) ? 'node fenced, whose process lives on' : 'node fenced')
  for (const each of world.ringOf(by)) {
    const replica = replicas.get(each)
    if (!world.isRunning(each) || replica?.isStarted !== true) continue
    replica.loop.input({ type: 'fenced', nodeid, agoMs: 0 })
    replica.settle()
  }
}
