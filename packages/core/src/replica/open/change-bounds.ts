// Checks the limits and timeouts of a replica, together called its bounds, and changes them while the replica
// runs.

import { inspect } from 'node:util'
import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import type { Machine } from '../../machine/define/machine.ts'
import {
  defaultReplicaLimits,
  defaultReplicaTimeouts,
  type ReplicaBounds,
  type ReplicaLimits,
  type ReplicaTimeouts,
} from '../../model/limits-and-timeouts.ts'

const defaultBounds: ReplicaBounds = { limits: defaultReplicaLimits, timeouts: defaultReplicaTimeouts }

/** New values for some of the numbers in `T`. `undefined` means the default. */
export type Changes<T> = { readonly [Name in keyof T]?: number | undefined }

/** Lowest `collectionMsMax` that is allowed. Members must store and send their PROMISEs within that time. */
const collectionMsMaxLeast = 100

/**
 * Returns `current` with these changes, and checks that the limits suit the machine and the number of voters.
 *
 * @param defaults values for bounds that are given as `undefined`
 */
export function changeBounds(
  changes: { readonly [Name in keyof ReplicaBounds]?: Changes<ReplicaBounds[Name]> | undefined },
  machine: Machine,
  voters: readonly number[],
  current: ReplicaBounds = defaultBounds,
  defaults: ReplicaBounds = current,
): ReplicaBounds {
  const limits = completeNumbers('limits', current.limits, changes.limits, defaults.limits)
  const timeouts = completeNumbers('timeouts', current.timeouts, changes.timeouts, defaults.timeouts)
  const { collectionMsMax } = timeouts
  if (collectionMsMax < collectionMsMaxLeast) {
    badOption(
      `timeouts.collectionMsMax must be at least ${collectionMsMaxLeast} (got ${collectionMsMax}). Rounds would otherwise ` +
        'start over before they can finish, and the group would commit nothing',
    )
  }
  checkLimits(limits, machine, voters.length)
  return { limits, timeouts }
}

/**
 * Returns `current` with the numbers in `given`.
 *
 * @param defaults values for numbers that are given as `undefined`
 */
export function completeNumbers<T extends { readonly [Name in keyof T]: number }>(
  what: string,
  current: T,
  given: Changes<NoInfer<T>> = {},
  defaults: T = current,
): T {
  if (typeof given !== 'object' || given === null) {
    badOption(`${what} must be an object (got ${inspect(given)})`)
  }
  failOnProblem('', unknownName(Object.keys(given), Object.keys(current), `${what}.`))
  const complete = { ...current }
  for (const [name, value = defaults[name as keyof T]] of Object.entries(given)) {
    if (!Number.isSafeInteger(value) || (value as number) < 1) {
      badOption(`${what}.${name} must be a positive integer (got ${inspect(value)})`)
    }
    complete[name as keyof T] = value as T[keyof T]
  }
  return Object.freeze(complete)
}

const diskTooSlow = 'slow disks could prevent the group from committing anything'

/**
 * Pairs of limits. The second limit must be at least the first one, multiplied by the number of voters. The
 * text says what happens if the second limit is lower.
 */
const limitPairs = [
  ['openBytesMax', 'queuedBytesMax', 'a replica could not keep the commands that arrive while it joins'],
  ['openBytesMax', 'backlogBytesMax', diskTooSlow],
  ['uncommittedEntriesMax', 'backlogEntriesMax', diskTooSlow],
] as const

function checkLimits(limits: ReplicaLimits, machine: Machine, voters: number): void {
  const { openCommandsMax } = machine.limits
  if (limits.openCommandsMax > openCommandsMax) {
    badOption(
      `limits.openCommandsMax is ${limits.openCommandsMax}, but the machine allows only ${openCommandsMax} open commands of ` +
        "one replica. Lower it, or raise openCommandsMax in the machine's limits",
    )
  }
  for (const [ofOne, name, reason] of limitPairs) {
    const least = limits[ofOne] * voters
    if (limits[name] < least) {
      badOption(
        `limits.${name} must be at least ${least} (got ${limits[name]}). The minimum is limits.${ofOne} times the number ` +
          `of voters. With less, ${reason}`,
      )
    }
  }
}

/**
 * Limits that cannot change while a replica runs, because a transfer of state in progress depends on them.
 * For example, the sender uses the chunk size to find a position in its snapshot.
 */
const fixedLimits = ['chunkBytesMax', 'chunksInFlightMax'] as const

/**
 * Changes for `replica.admin.tune`. Bounds that are left out do not change. `undefined` restores the value at
 * opening.
 */
export interface Tunables {
  readonly limits?: Changes<Omit<ReplicaLimits, (typeof fixedLimits)[number]>> | undefined
  readonly timeouts?: Changes<ReplicaTimeouts> | undefined
}

const tunableNames = namesOf<Tunables>({ limits: true, timeouts: true })

/**
 * Returns the bounds after a call of `replica.admin.tune`.
 *
 * @param opened the bounds with which the replica was opened
 */
export function tuneBounds(
  changes: Tunables,
  machine: Machine,
  voters: readonly number[],
  current: ReplicaBounds,
  opened: ReplicaBounds,
): ReplicaBounds {
  if (typeof changes !== 'object' || changes === null) {
    badOption(`replica.admin.tune needs an object with limits or timeouts (got ${inspect(changes)})`)
  }
  failOnProblem('replica.admin.tune: ', unknownName(Object.keys(changes), tunableNames, 'option '))
  const tuned = changeBounds(changes, machine, voters, current, opened)
  const fixed = fixedLimits.find((name) => tuned.limits[name] !== current.limits[name])
  if (fixed !== undefined) {
    badOption(`limits.${fixed} cannot change while a replica runs. Give it to openReplica`)
  }
  return tuned
}

/** Returns the names of the bounds that differ, such as `limits.batchCommandsMax`. */
export function changedNames(before: ReplicaBounds, now: ReplicaBounds): string[] {
  return (['limits', 'timeouts'] as const).flatMap((what) => {
    const valuesBefore = new Map(Object.entries(before[what]))
    const changed = Object.entries(now[what]).filter(([name, value]) => value !== valuesBefore.get(name))
    return changed.map(([name]) => `${what}.${name}`)
  })
}

/**
 * Returns the bounds for the protocol engine.
 *
 * @param messageBytesMax size of the largest batch or chunk that fits into one message of the transport
 */
export function engineBounds({ limits, timeouts }: ReplicaBounds, messageBytesMax: number): ReplicaBounds {
  const batchBytesMax = Math.min(limits.batchBytesMax, messageBytesMax)
  const chunkBytesMax = Math.min(limits.chunkBytesMax, messageBytesMax)
  return { limits: { ...limits, batchBytesMax, chunkBytesMax }, timeouts }
}
