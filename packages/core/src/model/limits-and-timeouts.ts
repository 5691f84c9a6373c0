import { getHeapStatistics } from 'node:v8'

/** Timeouts of a replica in milliseconds. */
export interface ReplicaTimeouts {
  /**
   * How long the first round of a view waits for PROMISEs. The time doubles when rounds take longer (R5.7). A
   * silent coordinator is replaced after a multiple of this time (`protocol/round/takeover.ts`).
   */
  readonly collectionMs: number
  /** Longest collection timeout. On a network where a round takes much longer, no round can succeed. */
  readonly collectionMsMax: number
  /**
   * How long a joiner waits for a chunk before it asks the next donor. The time grows on a slow network
   * (R8.8).
   */
  readonly stallMs: number
  /**
   * How long a donor keeps an unused snapshot and the log after it. On a slow network, it keeps them longer
   * (R8.8).
   */
  readonly snapshotIdleMs: number
  /**
   * When a timer is due, the coordinator proposes a TICK. If no TICK comes, the other members propose one in
   * turn, at this interval (R11.5).
   */
  readonly tickMs: number
  /** With storage: a new snapshot is written once the last one is this old. */
  readonly snapshotMs: number
  /** How long a replica may be without a primary view until linearizable reads fail with `NoQuorum`. */
  readonly noQuorumMs: number
}

/** Limits that bound how much RAM a replica uses. */
export interface ReplicaLimits {
  /** Commands and bytes in one PROPOSE. A single command may be larger. */
  readonly batchCommandsMax: number
  readonly batchBytesMax: number
  /** Proposals of commands that this replica has in flight. TICKs and CLOCKs do not count. */
  readonly proposalsInFlightMax: number
  /** Uncommitted entries with this replica's commands. The limit bounds the size of a PROMISE (R5.19). */
  readonly uncommittedEntriesMax: number
  /**
   * Bytes of the proposals that a joiner queues, and of the messages that wait for the machine (R7.8). Must
   * have room for all uncommitted entries of the group (R8.9).
   */
  readonly queuedBytesMax: number
  /**
   * Entries and bytes that wait for the disk. Must have room for all uncommitted entries of the group (R9.6).
   */
  readonly backlogEntriesMax: number
  readonly backlogBytesMax: number
  /**
   * Committed entries that are kept in memory for joiners. The default covers one minute at 2,000 entries per
   * second. Each entry takes about 500 bytes in addition to its payload.
   */
  readonly retainedEntriesMax: number
  readonly retainedBytesMax: number
  /**
   * With storage: a new snapshot is written once the log exceeds both this size and a quarter of the last
   * snapshot. A restart replays the log since that snapshot, so a larger value makes it slower.
   */
  readonly logBytesMax: number
  /** Bytes of one CHUNK, and of one chunk of a stored snapshot. */
  readonly chunkBytesMax: number
  /** CHUNKs that a joiner requests, and a donor sends, at a time. */
  readonly chunksInFlightMax: number
  /**
   * Maximum number of commands in flight. Further commands wait, or are rejected: see the option `overload`.
   * Reads have the same limit, and are rejected above it.
   */
  readonly openCommandsMax: number
  /** Highest total size of the encoded commands in flight, in bytes. A single command may be larger. */
  readonly openBytesMax: number
  /** Maximum number of events that a reader of `events()` may leave unread. */
  readonly unreadEventsMax: number
  /**
   * Estimated memory of the state from which on commands cannot add to it. The lowest value of a voter
   * applies to the group (R10.11). The default follows from the heap of this process: see
   * docs/core/memory.md.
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

/**
 * Returns a quarter of the heap that the code, the caches and young objects leave. The other quarters are for
 * tombstones, idempotency keys, the second state during a transfer, and errors of the estimate.
 */
function defaultStateBytesMax(): number {
  const heapMib = getHeapStatistics().heap_size_limit / 2 ** 20
  return Math.max(8, Math.floor((heapMib - 192) / 4)) * 2 ** 20
}

/** Limits of a replica that is opened without the option `limits`. */
export const defaultReplicaLimits: ReplicaLimits = {
  batchCommandsMax: 512,
  batchBytesMax: 256 * 1024,
  proposalsInFlightMax: 4,
  uncommittedEntriesMax: 256,
  queuedBytesMax: 256 * 1024 * 1024,
  backlogEntriesMax: 65_536,
  backlogBytesMax: 256 * 1024 * 1024,
  retainedEntriesMax: 131_072,
  retainedBytesMax: 64 * 1024 * 1024,
  logBytesMax: 2 * 1024 * 1024,
  chunkBytesMax: 128 * 1024,
  chunksInFlightMax: 4,
  openCommandsMax: 16_384,
  openBytesMax: 16 * 1024 * 1024,
  unreadEventsMax: 10_000,
  stateBytesMax: defaultStateBytesMax(),
}
