// The tunable limits and timeouts of a replica, and their defaults.
//
// Several of them concern state transfer, in which a replica that lacks entries (the *joiner*) fetches them,
// or a snapshot, in chunks from another replica (the *donor*). Names in capitals, such as PROMISE, refer to
// the messages and log entries of docs/protocol.

import { getHeapStatistics } from 'node:v8'

const kib = 1024
const mib = 1024 * kib

/** Timeouts of a replica in milliseconds. */
export interface ReplicaTimeouts {
  /**
   * How long the first round of a view waits for PROMISEs. The timeout doubles when rounds take longer
   * (R5.7). A silent coordinator is replaced after a multiple of this time (`protocol/round/takeover.ts`).
   */
  readonly collectionMs: number

  /**
   * Upper limit for the doubling of `collectionMs`. If the network is so slow that a round takes much longer
   * than this, no round can succeed.
   */
  readonly collectionMsMax: number

  /** How long a joiner waits for a chunk before asking the next donor. It grows on a slow network (R8.8). */
  readonly stallMs: number

  /** How long a donor keeps an unused snapshot and the log after it. It grows on a slow network (R8.8). */
  readonly snapshotIdleMs: number

  /**
   * When a timer is due, the coordinator proposes a TICK. If no TICK comes, the other members propose one in
   * turn, at this interval (R11.5).
   */
  readonly tickMs: number

  /** A replica with storage writes a new snapshot once its last one is this old. */
  readonly snapshotMs: number

  /** How long a replica may be without a primary view before linearizable reads fail with `NoQuorum`. */
  readonly noQuorumMs: number
}

/** Limits that bound how much RAM a replica uses. */
export interface ReplicaLimits {
  /** Maximum number of commands in one PROPOSE. */
  readonly batchCommandsMax: number

  /** Maximum size of the commands in one PROPOSE. A single command may exceed it. */
  readonly batchBytesMax: number

  /** Maximum number of proposals that this replica has in flight, not counting TICKs and CLOCKs. */
  readonly proposalsInFlightMax: number

  /**
   * Maximum number of uncommitted entries that contain this replica's commands, which bounds the size of a
   * PROMISE (R5.19).
   */
  readonly uncommittedEntriesMax: number

  /**
   * Maximum size of the proposals that a joiner queues, and of the messages waiting for the machine (R7.8).
   * It must be large enough for all of the group's uncommitted entries (R8.9).
   */
  readonly queuedBytesMax: number

  /**
   * Maximum number of entries waiting to be written to disk. It must be large enough for all of the group's
   * uncommitted entries (R9.6).
   */
  readonly backlogEntriesMax: number

  /** Like `backlogEntriesMax`, but limits the total size of the entries. */
  readonly backlogBytesMax: number

  /**
   * Maximum number of committed entries kept in memory for joiners. The default covers one minute at 2,000
   * entries per second. Each entry takes about 500 bytes in addition to its payload.
   */
  readonly retainedEntriesMax: number

  /** Like `retainedEntriesMax`, but limits the total size of the entries. */
  readonly retainedBytesMax: number

  /**
   * A replica with storage writes a new snapshot once its log exceeds both this size and that of the last
   * snapshot, or earlier if the log was slow to apply. A larger value slows down restarts, which replay the
   * log since that snapshot.
   */
  readonly logBytesMax: number

  /** Maximum size of one CHUNK, and of one chunk of a stored snapshot. */
  readonly chunkBytesMax: number

  /** Maximum number of CHUNKs that a joiner requests, and a donor sends, at a time. */
  readonly chunksInFlightMax: number

  /**
   * Maximum number of commands in flight. Further commands wait, or are rejected: see the option `overload`.
   * Reads have the same limit, and are rejected above it.
   */
  readonly openCommandsMax: number

  /** Maximum total size of the encoded commands in flight. A single command may exceed it. */
  readonly openBytesMax: number

  /** Maximum number of events that a reader of `events()` may leave unread. */
  readonly unreadEventsMax: number

  /**
   * Once the state's estimated memory use reaches this size, commands can no longer add to it. The group uses
   * the lowest value among its voters (R10.11). The default is derived from the heap limit of this process:
   * see docs/reference/limits.md.
   */
  readonly stateBytesMax: number
}

/** All limits and timeouts of a replica. */
export interface ReplicaBounds {
  readonly limits: ReplicaLimits
  readonly timeouts: ReplicaTimeouts
}

/** Timeouts of a replica that is opened without the option `timeouts`. */
export const defaultReplicaTimeouts: ReplicaTimeouts = {
  collectionMs: 50,
  collectionMsMax: 800,
  stallMs: 150,
  snapshotIdleMs: 30_000,
  tickMs: 100,
  snapshotMs: 600_000,
  noQuorumMs: 1000,
}

/** The part of the heap that is set aside for code, caches and young objects. */
const reservedHeapMib = 192

const defaultStateMibMin = 8

/**
 * Gives the state a quarter of the unreserved heap. The rest is needed for tombstones, idempotency keys and a
 * second copy of the state during a transfer, and as a margin for errors in the estimate.
 */
function defaultStateBytesMax(): number {
  const heapMib = getHeapStatistics().heap_size_limit / mib
  const stateMib = Math.floor((heapMib - reservedHeapMib) / 4)
  return Math.max(defaultStateMibMin, stateMib) * mib
}

/** Limits of a replica that is opened without the option `limits`. */
export const defaultReplicaLimits: ReplicaLimits = {
  batchCommandsMax: 512,
  batchBytesMax: 256 * kib,
  proposalsInFlightMax: 4,
  uncommittedEntriesMax: 256,
  queuedBytesMax: 256 * mib,
  backlogEntriesMax: 65_536,
  backlogBytesMax: 256 * mib,
  retainedEntriesMax: 131_072,
  retainedBytesMax: 64 * mib,
  logBytesMax: 2 * mib,
  chunkBytesMax: 128 * kib,
  chunksInFlightMax: 4,
  openCommandsMax: 16_384,
  openBytesMax: 16 * mib,
  unreadEventsMax: 10_000,
  stateBytesMax: defaultStateBytesMax(),
}
