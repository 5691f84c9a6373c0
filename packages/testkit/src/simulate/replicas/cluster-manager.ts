// Simulates the cluster manager that a group with the `votequorum` policy relies on. The manager stops nodes
// for maintenance, and fences unreachable nodes: it shuts them down and tells the survivors they are gone.

import { classifyHandOver } from '@quorate/core/internal/simulation'
import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'

/** A node may be reported as fenced once it is powered off, or its Corosync or process has died (R5.22). */
const fencingFaults = ['powerLoss', 'daemonDeath', 'daemonDeath', 'crash'] as const
const fenceOneIn = 4
const maintenanceOneIn = 12

/** The network is split and healed often, so that a run goes through several outages and recoveries. */
const partitionOneIn = 6
const healOneIn = 8

/** In the faulty phase, the chance per step that a leaving process is stopped before it has handed over. */
const giveUpOneIn = 300

/** Lets the manager on this replica's node take at most one action. */
export function runClusterManager(group: Group, replica: Replica, random: Random): void {
  const { world, setting } = group
  const { nodeid, state } = replica
  if (setting.voters.policy !== 'votequorum' || state.view === null) return

  if (state.active && random.oneIn(maintenanceOneIn)) {
    replica.loop.input({ type: 'leave' })
    return
  }

  const nodesInView = state.view.members.map((member) => member.nodeid)
  const missingVoters = setting.voters.nodeids.filter((voter) => !nodesInView.includes(voter))

  if (missingVoters.length === 0) {
    const isCommitting = state.active && state.sawCommit === state.epoch.ballot
    if (isCommitting && random.oneIn(partitionOneIn)) world.injectFault('partition', nodeid)
  } else if (random.oneIn(healOneIn)) {
    world.injectFault('heal', nodeid)
  } else if (state.view?.obstacle && random.oneIn(fenceOneIn)) {
    const victim = random.pick(missingVoters)
    fence(group, victim, random)
    reportFenced(group, victim, world.ringOf(nodeid))
  }
}

/**
 * Stops the leaving processes that have handed over their vote (R5.44). In the calm phase, the manager waits
 * indefinitely, so a handover that never completes shows up as a liveness violation (I7).
 */
export function stopLeavingProcesses({ world, replicas, census }: Group): void {
  const { isCalm, random } = world.environment

  for (const { nodeid, state } of replicas.values()) {
    if (!state.isLeaving || !world.isRunning(nodeid)) continue

    if (classifyHandOver(state) === 'done') {
      census.count('process stopped cleanly')
      world.injectFault('crash', nodeid)
    } else if (!isCalm && random.oneIn(giveUpOneIn)) {
      census.count('process stopped without a hand-over')
      world.injectFault('crash', nodeid)
    }
  }
}

function fence({ world, census }: Group, victim: number, random: Random): void {
  world.injectFault(random.pick(fencingFaults), victim)
  census.count(world.isRunning(victim) ? 'node fenced, whose process lives on' : 'node fenced')
}

function reportFenced({ world, replicas }: Group, victim: number, recipients: readonly number[]): void {
  for (const nodeid of recipients) {
    const replica = replicas.get(nodeid)
    if (!world.isRunning(nodeid) || !replica?.isStarted) continue

    replica.loop.input({ type: 'fenced', nodeid: victim, agoMs: 0 })
    replica.settle()
  }
}
