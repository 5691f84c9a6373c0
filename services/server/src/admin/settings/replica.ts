// Exposes a replica's limits and timeouts, together called its bounds, as per-node settings. See
// `ReplicaLimits` and `ReplicaTimeouts` for the details of each bound.

import type { SettingValue } from '@quorate/client'
import type { TunableReplica } from '@quorate/cmap-config'
import { QuorateError, type Replica, type ReplicaLimits, type ReplicaTimeouts } from '@quorate/core'
import { z } from 'zod'

export const boundKinds = ['limits', 'timeouts'] as const

type BoundKind = (typeof boundKinds)[number]

/**
 * Describes the bounds that operators may change. All others are internal to the protocol, and keep the
 * values that the replica was opened with.
 */
const descriptions = {
  limits: {
    queuedBytesMax:
      'Bytes of commands that this node queues while it catches up. At least openBytesMax for each voter',
    backlogBytesMax: 'Bytes that may wait for the disk. At least openBytesMax for each voter',
    retainedEntriesMax: 'Log entries that are kept in memory for nodes that catch up',
    retainedBytesMax: 'Bytes of the log entries that are kept in memory',
    logBytesMax:
      'A snapshot is written once the log on disk exceeds this size and the last snapshot, or earlier if the log was slow to apply',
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

/**
 * Returns the settings schema for one kind of bound.
 *
 * @param defaults the values that the replica was opened with
 */
export function createBoundsSchema(kind: BoundKind, defaults: object): z.ZodObject {
  const shape: Record<string, z.ZodType> = {}

  for (const [name, description] of Object.entries(descriptions[kind])) {
    const defaultValue: number = Reflect.get(defaults, name)
    shape[name] = z.int().min(1).default(defaultValue).meta({ description, advanced: true })
  }

  return z.object(shape)
}

/**
 * Applies a bound, and returns why the replica rejected it, or `null` on success. There is no other way to
 * validate a bound, because only the replica knows all the constraints.
 */
export function tryBound(
  replica: Replica,
  kind: BoundKind,
  name: string,
  value: SettingValue | undefined,
): string | null {
  try {
    replica.admin.tune({ [kind]: { [name]: value } })
    return null
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'BadOption') return error.message
    throw error
  }
}

/** Wraps a replica so that it rejects changes to its internal bounds. */
export function restrictTuning(replica: Replica): TunableReplica {
  return {
    get status() {
      return replica.status
    },

    admin: {
      tune(changes) {
        for (const kind of boundKinds) checkExposed(kind, Object.keys(changes[kind] ?? {}))
        replica.admin.tune(changes)
      },
    },
  }
}

function checkExposed(kind: BoundKind, names: readonly string[]): void {
  const exposedNames = Object.keys(descriptions[kind])
  if (names.some((name) => !exposedNames.includes(name))) {
    throw new Error(`There is no such setting. The ${kind} are ${exposedNames.join(', ')}`)
  }
}
