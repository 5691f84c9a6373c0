// The limits and timeouts of a replica as settings. `ReplicaLimits` and `ReplicaTimeouts` explain them in
// more detail.

import type { TunableReplica } from '@quorate/cmap-config'
import type { Replica, ReplicaLimits, ReplicaTimeouts } from '@quorate/core'
import { z } from 'zod'

/**
 * The other limits and timeouts are internals of the protocol. They keep the values that the replica was
 * opened with.
 */
const descriptions = {
  limits: {
    queuedBytesMax:
      'Bytes of commands that this node queues while it catches up. At least openBytesMax for each voter',
    backlogBytesMax: 'Bytes that may wait for the disk. At least openBytesMax for each voter',
    retainedEntriesMax: 'Log entries that are kept in memory for nodes that catch up',
    retainedBytesMax: 'Bytes of the log entries that are kept in memory',
    logBytesMax:
      'A snapshot is written once the log on disk exceeds this size and a quarter of the last snapshot',
    openCommandsMax: 'Commands that this node has in flight. Reads have the same limit',
    openBytesMax: 'Bytes of the commands that this node has in flight',
    unreadEventsMax: "Events of the machine that a reader in this node's process may leave unread",
    stateBytesMax:
      'Size of the replicated state at which it stops growing. The lowest value of a voter applies',
  } satisfies Partial<Record<keyof ReplicaLimits, string>>,
  timeouts: {
    snapshotMs: 'A snapshot is written once the last one is this old',
    noQuorumMs: 'How long this node may be without a majority before reads fail',
  } satisfies Partial<Record<keyof ReplicaTimeouts, string>>,
}

export const boundKinds = ['limits', 'timeouts'] as const

/**
 * Returns the schema of the limits or the timeouts. Its defaults are the values with which the replica was
 * opened.
 */
export function describeBounds(kind: keyof typeof descriptions, opened: object): z.ZodObject {
  const properties = Object.entries(descriptions[kind]).map(([name, description]) => [
    name,
    z.int().min(1).default(Reflect.get(opened, name)).meta({ description, advanced: true }),
  ])
  return z.object(Object.fromEntries(properties))
}

/** Returns a view of a replica that rejects the limits and timeouts that are not settings. */
export const onlySettings = (replica: Replica): TunableReplica => ({
  get status() {
    return replica.status
  },
  admin: {
    tune(changes) {
      for (const kind of boundKinds) {
        const names = Object.keys(descriptions[kind])
        if (Object.keys(changes[kind] ?? {}).some((name) => !names.includes(name))) {
          throw new Error(`There is no such setting. The ${kind} are ${names.join(', ')}`)
        }
      }
      replica.admin.tune(changes)
    },
  },
})
