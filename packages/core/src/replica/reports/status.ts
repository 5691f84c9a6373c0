import type { QuorateError } from '../../errors.ts'
import type { DrainEnd } from '../../machine/state/nodes.ts'
import type { StateMemory } from '../../machine/state/replicated-state.ts'
import { describeBallot } from '../../model/ballot.ts'
import type { Index } from '../../model/entry.ts'
import { unite, type VoterSet } from '../../model/group.ts'
import { type Member, type Role, sameMember } from '../../model/identity.ts'
import type { Versions } from '../../model/versions.ts'
import type { Consumer } from '../../ports/transport.ts'
import { oldestWriteMs } from '../../protocol/disk.ts'
import type { Conflict, Obstacle } from '../../protocol/output.ts'
import { findConflict } from '../../protocol/round/strangers.ts'
import { judgeClock } from '../../protocol/time.ts'
import type { UnreadableReason } from '../../wire/message-bytes.ts'
import type { NodeDrain } from '../members/drains.ts'
import type { ReplicaRuntime } from '../runtime.ts'
import type { Leader, ReplicaEventMap } from './events.ts'

/** State of a replica and its group at one moment, as the replica knows it. */
export interface ReplicaStatus {
  readonly group: string
  /** Node id and pid of this process. */
  readonly self: Member
  readonly role: Role
  /** The nodes that vote, and the quorum policy. `next` is present while the voters change. */
  readonly voters: VoterSet
  /**
   * Nodes that take part without a vote, and can be added to the voters. Ascending; empty between two epochs.
   */
  readonly standbys: readonly number[]
  /** Voters and standbys that have caught up in the current epoch. Ascending; empty between two epochs. */
  readonly upToDate: readonly number[]
  /**
   * Random id of the group. A restored backup gets a new one. `null` while this replica belongs to no group.
   */
  readonly groupId: number | null
  /** Changes each time `replica.admin.force` takes effect. `null` while this replica belongs to no group. */
  readonly generation: string | null
  /** Processes in the view, sorted by node id. Empty while the local daemon is down. */
  readonly members: readonly Member[]
  /**
   * Other members to which the direct channel has no connection. Reads and state transfers then use the ring,
   * which is slower. A new member is listed until it has connected. Empty if the transport has no direct
   * channel.
   */
  readonly unconnected: readonly Member[]
  /**
   * Whether this replica takes part in a primary view: one with a quorum. Only then is its state up to date.
   */
  readonly primary: boolean
  /**
   * The group's leader (see `whileLeading`). `null` if there is none, or if this replica does not know it.
   */
  readonly leader: Leader | null
  /** True from `replica.admin.holdUpgrades` until `replica.admin.releaseUpgrades`. */
  readonly isUpgradeHeld: boolean
  /** When the drain of this replica ends; `null` if it is not draining. The event `drain` reports changes. */
  readonly drainingUntil: DrainEnd | null
  /** The nodes that are draining, sorted by node id: see `replica.admin.drain`. */
  readonly drains: readonly NodeDrain[]
  /**
   * How long the group is unavailable when a host dies, in milliseconds: the longest time that a voter in the
   * view reports. 0 if the transport does not know it.
   */
  readonly failureDetectionMs: number
  /**
   * The default TTL of a lease in milliseconds, which follows from `failureDetectionMs`. See `ctx.leaseMs`.
   */
  readonly leaseMs: number
  /** Why the view is not primary; `null` if it is, or if this replica does not know the reason. */
  readonly obstacle: Obstacle | null
  /**
   * Members of the view that have another history: of a group that was forced separately, or of another group
   * of the same name. This replica may be `primary` nevertheless, and so may they. `null` if there are none.
   */
  readonly conflict: Conflict | null
  /** Progress while this replica fetches missing entries; otherwise `null`. */
  readonly catchingUp: ReplicaEventMap['catching-up'] | null
  /** Index of the last applied entry. */
  readonly applied: Index
  /**
   * Number of commands that this replica has applied since it was opened, or since the last event `diverged`.
   */
  readonly appliedCommands: number
  /** Index of the last entry that this replica knows to be committed. */
  readonly committed: Index
  /** Cluster time at `applied`, in milliseconds since 1970. */
  readonly timeMs: number
  /** This replica's estimate of the current cluster time. */
  readonly nowMs: number
  /**
   * True while this node's clock differs from the group's time by a minute or more, and a quorum of the
   * voters' clocks confirms the group's time.
   */
  readonly hasWrongClock: boolean
  /**
   * True while it differs as much, but no quorum confirms the group's time. This node's clock may be the
   * right one.
   */
  readonly hasDisputedClock: boolean
  /** Versions of the protocol and the machine that the group runs. */
  readonly versions: Versions
  /** Size of the replicated state, and its limit. */
  readonly memory: StateMemory
  /** The machine's timers that are due, and have not run. */
  readonly timers: {
    /**
     * For how long the first of them has been due, in milliseconds; 0 if there is none. Postponed ones do not
     * count.
     */
    readonly lateMs: number
    /** Number of users' timers that wait for room in the users' share. */
    readonly postponed: number
  }
  /** Calls on this replica that have no response yet. */
  readonly pending: {
    readonly commands: number
    /**
     * How many of the commands wait because `limits.openCommandsMax` or `limits.openBytesMax` leaves no room.
     */
    readonly waiting: number
    /** Total size of the commands, except those counted in `waiting`. */
    readonly bytes: number
    readonly reads: number
  }
  /** Number of messages that could not be read, by reason. */
  readonly unreadable: Readonly<Record<UnreadableReason, number>>
  /** How often the state has differed from that of a majority. If not 0, look for a bug in the machine. */
  readonly divergences: number
  /** True from the warning `states-differ` until the voters' states agree again. */
  readonly statesDiffer: boolean
  /** Content of the replica's disk; `null` if it has no storage. */
  readonly stored: {
    /** Index of the newest snapshot; 0 if there is none. */
    readonly snapshot: Index
    /**
     * Entries up to this index are on disk. An estimate while a donor's snapshot or a shortened log is
     * stored.
     */
    readonly last: Index
    /** Bytes of the applied entries after the snapshot. */
    readonly logBytes: number
    /** Entries that are not on disk yet. */
    readonly waiting: { readonly entries: number; readonly bytes: number }
    /** For how long the oldest write has waited for the disk; 0 if none waits. */
    readonly waitingMs: number
    /**
     * Time that a write takes: the shorter of the last two measurements, so that a single slow one does not
     * show.
     */
    readonly writeMs: number
  } | null
  /**
   * Other processes of this node that read their messages too slowly, as the warning `slow-consumer` reports.
   */
  readonly slowConsumers: readonly Consumer[]
  /** Why the replica has stopped or was closed; `null` while it is open. */
  readonly ended: QuorateError | null
}

export function statusOf(runtime: ReplicaRuntime): ReplicaStatus {
  const { loop, leader, submissions, ended } = runtime
  const { self, role, voters, group, commit, written, backlog, installed, connections, writeTimes } =
    loop.engine.state
  const standbys = installed?.install.participants.filter((each) => each.role === 'standby') ?? []
  const { members, primary, obstacle, catchingUp } = runtime.participation
  const { index, timeMs, versions, effects, memory, timers, timeOfDayOffsetMs } = loop.replicated
  const { compaction: stored, clusterTimeMs: nowMs } = loop
  // During a pause, the engine does not learn of finished writes.
  const diskKnownMs = loop.isPaused ? loop.engine.state.nowMs : runtime.options.clock.monotonicMs()
  const peers = runtime.options.channel.sendTo === undefined ? [] : members
  return {
    group: runtime.options.group,
    role,
    voters,
    standbys: standbys.map(({ nodeid }) => nodeid),
    upToDate: unite([...(installed?.upToDate ?? [])]),
    groupId: group?.random ?? null,
    generation: group && describeBallot(group.generation),
    members,
    unconnected: peers.filter((peer) => ![self, ...connections].some((each) => sameMember(each, peer))),
    primary,
    leader,
    isUpgradeHeld: runtime.loop.replicated.isUpgradeHeld,
    drainingUntil: runtime.drains.until,
    drains: runtime.drains.all,
    failureDetectionMs: effects.nodes.failureDetectionMs,
    leaseMs: effects.nodes.leaseMs,
    obstacle,
    conflict: findConflict(loop.engine.state),
    catchingUp,
    timeMs,
    nowMs,
    hasWrongClock: judgeClock(loop.engine.state) === 'wrong',
    hasDisputedClock: judgeClock(loop.engine.state) === 'disputed',
    versions: { protocol: versions.protocol, machine: versions.machine },
    memory: Number.isFinite(memory.bytesMax)
      ? memory
      : { ...memory, bytesMax: runtime.bounds.limits.stateBytesMax },
    timers: {
      lateMs: Math.max(0, nowMs - timers.nextDueMs(timeOfDayOffsetMs)),
      postponed: timers.postponedCount,
    },
    ended,
    self: { nodeid: self.nodeid, pid: self.pid },
    applied: index,
    appliedCommands: loop.appliedCommands,
    committed: commit,
    divergences: runtime.divergences.count,
    statesDiffer: loop.engine.state.statesDiffer,
    stored: stored && {
      snapshot: stored.index,
      last: written - backlog.entries,
      logBytes: stored.logBytes,
      waiting: { ...backlog },
      waitingMs: oldestWriteMs(loop.engine.state, diskKnownMs),
      writeMs: Math.min(writeTimes.previousMs, writeTimes.lastMs),
    },
    slowConsumers: runtime.consumerWatch.slowConsumers,
    pending: { ...submissions.pending, reads: runtime.reads.pending },
    unreadable: { ...loop.unreadable },
  }
}
