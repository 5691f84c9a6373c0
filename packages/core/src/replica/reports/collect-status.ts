// Assembles `replica.status` on demand from the parts of the runtime.

import type { StateMemory } from '../../machine/state/replicated-state.ts'
import { isRecovered, unite } from '../../model/group.ts'
import { type Member, sameMember } from '../../model/identity.ts'
import { oldestWriteMs } from '../../protocol/disk.ts'
import { findConflict } from '../../protocol/round/strangers.ts'
import { classifyClock } from '../../protocol/time.ts'
import { findAvailability } from '../health/availability.ts'
import type { ReplicaRuntime } from '../runtime.ts'
import type { ReplicaStatus, StatusFacts } from './status.ts'

export function collectStatus(runtime: ReplicaRuntime): ReplicaStatus {
  const facts = collectFacts(runtime)
  return Object.assign(facts, { problems: runtime.health.findProblems(facts) })
}

export function collectFacts(runtime: ReplicaRuntime): StatusFacts {
  const { loop, participation, drains } = runtime
  const { replicated, clusterTimeMs: nowMs } = loop
  const { versions, effects, timers } = replicated
  const { state } = loop.engine
  const { self, group, installed } = state

  const participants = installed?.install.participants ?? []
  const upToDate = installed?.upToDate ?? []
  const clockVerdict = classifyClock(state)

  return {
    availability: findAvailability(runtime),
    group: runtime.options.group,
    role: state.role,
    voters: state.voters,
    standbys: participants.filter(({ role }) => role === 'standby').map(({ nodeid }) => nodeid),
    upToDate: unite([...upToDate]),
    groupId: group?.origin ?? null,
    recoveredMs: group !== null && isRecovered(group) ? group.startedMs : null,
    members: participation.members,
    unconnected: findUnconnectedMembers(runtime),

    primary: participation.isPrimary,
    quorate: state.quorum?.quorate ?? null,
    leader: runtime.leader,
    isUpgradeHeld: replicated.isUpgradeHeld,
    drainingUntil: drains.until,
    drains: drains.all,
    failureDetectionMs: effects.nodes.failureDetectionMs,
    leaseMs: effects.nodes.leaseMs,
    obstacle: participation.obstacle,
    conflict: findConflict(state),
    catchingUp: participation.catchingUp,

    timeMs: replicated.timeMs,
    nowMs,
    hasWrongClock: clockVerdict === 'wrong',
    hasDisputedClock: clockVerdict === 'disputed',

    versions: { protocol: versions.protocol, machine: versions.machine },
    memory: collectMemoryStatus(runtime),
    timers: {
      lateMs: Math.max(0, nowMs - timers.nextDueMs(replicated.timeOfDayOffsetMs, replicated.leaseMarginMs)),
      postponed: timers.postponedCount,
    },

    ended: runtime.ended,
    self: { nodeid: self.nodeid, pid: self.pid },
    applied: replicated.index,
    appliedCommands: loop.appliedCommands,
    committed: state.commit,
    divergences: runtime.divergences.count,
    statesDiffer: runtime.loop.isHalted,

    stored: collectStorageStatus(runtime),
    slowConsumers: runtime.consumerWatch.slowConsumers,
    pending: { ...runtime.submissions.pending, reads: runtime.reads.pending },
    unreadable: { ...loop.unreadable },
    unreadableMembers: participation.unreadable.list(),
  }
}

function findUnconnectedMembers({ options, loop, participation }: ReplicaRuntime): Member[] {
  const hasDirectChannel = options.channel.sendTo !== undefined
  if (!hasDirectChannel) return []

  const { self, connections } = loop.engine.state
  const reachable = [self, ...connections]
  return participation.members.filter((member) => !reachable.some((other) => sameMember(other, member)))
}

function collectMemoryStatus({ loop, bounds }: ReplicaRuntime): StateMemory {
  const { memory } = loop.replicated
  if (Number.isFinite(memory.bytesMax)) return memory

  // No voter has reported a limit to the group, so show our own.
  return { ...memory, bytesMax: bounds.limits.stateBytesMax }
}

function collectStorageStatus({ loop, options }: ReplicaRuntime): ReplicaStatus['stored'] {
  const { compaction } = loop
  if (compaction === null) return null

  // The engine does not learn of finished writes while the loop is paused, so that does not count as waiting.
  const { state } = loop.engine
  const asOfMs = loop.isPaused ? state.nowMs : options.clock.monotonicMs()

  return {
    snapshot: compaction.snapshotIndex,
    last: state.disk.written - state.disk.backlog.entries,
    logBytes: compaction.logBytes,
    waiting: { ...state.disk.backlog },
    waitingMs: oldestWriteMs(state, asOfMs),
    writeMs: Math.min(state.disk.writeTimes.previousMs, state.disk.writeTimes.lastMs),
  }
}
