// The limits and timeouts of a replica as settings. `ReplicaLimits` and `ReplicaTimeouts` explain them in more detail.

import type { ReplicaLimits, ReplicaTimeouts } from '@quorate/core'
import { z } from 'zod'

/** The other limits cannot change while a replica runs. */
type TunableLimit = Exclude<keyof ReplicaLimits, 'chunkBytesMax' | 'chunksInFlightMax'>

const descriptions = {
  limits: {
    batchCommandsMax: 'Commands that this node sends in one message',
    batchBytesMax: 'Bytes of the commands in one message. A single command may be larger',
    proposalsInFlightMax: 'Messages with commands that this node has in flight',
    uncommittedEntriesMax: "Uncommitted log entries with this node's commands",
    queuedBytesMax:
      'Bytes of commands that this node queues while it catches up. At least openBytesMax for each voter',
    backlogEntriesMax:
      'Log entries that may wait for the disk. At least uncommittedEntriesMax for each voter',
    backlogBytesMax: 'Bytes that may wait for the disk. At least openBytesMax for each voter',
    retainedEntriesMax: 'Log entries that are kept in memory for nodes that catch up',
    retainedBytesMax: 'Bytes of the log entries that are kept in memory',
    logBytesMax: 'A snapshot is written once the log on disk exceeds this size and that of the last snapshot',
    openCommandsMax: 'Commands that this node has in flight. Reads have the same limit',
    openBytesMax: 'Bytes of the commands that this node has in flight',
    unreadEventsMax: "Events of the machine that a reader in this node's process may leave unread",
  } satisfies Record<TunableLimit, string>,
  timeouts: {
    collectionMs: 'How long the first round after a change of the membership waits for the other nodes',
    collectionMsMax: 'How long later rounds wait at most',
    stallMs: 'How long a node that catches up waits for data before it asks another node',
    snapshotIdleMs: 'How long this node keeps an unused snapshot for a node that catches up',
    tickMs: 'How long this node waits for another one to fire a timer that is due',
    snapshotMs: 'A snapshot is written once the last one is this old',
    noQuorumMs: 'How long this node may be without a majority before reads fail',
  } satisfies Record<keyof ReplicaTimeouts, string>,
}

/** Returns the schema of the limits or the timeouts. Its defaults are the values with which the replica was opened. */
export function describeBounds(kind: keyof typeof descriptions, opened: object): z.ZodObject {
  const properties = Object.entries(descriptions[kind]).map(([name, description]) => [
    name,
    z.int().min(1).default(Reflect.get(opened, name)).describe(description),
  ])
  return z.object(Object.fromEntries(properties))
}
