// Validates a replica's limits and timeouts, which together are called its bounds. They are set when the
// replica is opened, and most of them can be changed later with `replica.admin.tune`.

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

/** New values for some of the numbers in `T`. An explicit `undefined` selects the default. */
export type Changes<T> = { readonly [Name in keyof T]?: number | undefined }

type BoundsChanges = { readonly [Name in keyof ReplicaBounds]?: Changes<ReplicaBounds[Name]> | undefined }

/**
 * Limits that cannot change while a replica runs, because state transfers in progress depend on them. For
 * example, the sender uses the chunk size to find a position in its snapshot.
 */
const fixedLimits = ['chunkBytesMax', 'chunksInFlightMax'] as const

/**
 * The argument of `replica.admin.tune`. Omitted bounds stay as they are, and an explicit `undefined` restores
 * the value that the replica was opened with.
 */
export interface Tunables {
  readonly limits?: Changes<Omit<ReplicaLimits, (typeof fixedLimits)[number]>> | undefined
  readonly timeouts?: Changes<ReplicaTimeouts> | undefined
}

const tunableNames = namesOf<Tunables>({ limits: true, timeouts: true })

const defaultBounds: ReplicaBounds = { limits: defaultReplicaLimits, timeouts: defaultReplicaTimeouts }

/** The lowest valid `collectionMsMax`, within which members must store and send their PROMISE messages. */
const collectionTimeoutFloorMs = 100

const slowDiskRisk = 'slow disks could prevent the group from committing anything'

/** Each `total` limit must leave room for all voters to use up their `perVoter` limit at the same time. */
const dependentLimits = [
  {
    total: 'queuedBytesMax',
    perVoter: 'openBytesMax',
    risk: 'a replica could not keep the commands that arrive while it joins',
  },
  { total: 'backlogBytesMax', perVoter: 'openBytesMax', risk: slowDiskRisk },
  { total: 'backlogEntriesMax', perVoter: 'uncommittedEntriesMax', risk: slowDiskRisk },
] as const

/**
 * Returns `current` with `changes` applied, after checking that the result suits the machine and the number
 * of voters.
 *
 * @param defaults the values for bounds that `changes` sets to `undefined`
 */
export function changeBounds(
  changes: BoundsChanges,
  machine: Machine,
  voters: readonly number[],
  current: ReplicaBounds = defaultBounds,
  defaults: ReplicaBounds = current,
): ReplicaBounds {
  const limits = mergeNumbers('limits', current.limits, changes.limits, defaults.limits)
  const timeouts = mergeNumbers('timeouts', current.timeouts, changes.timeouts, defaults.timeouts)

  checkTimeouts(timeouts)
  checkLimits(limits, machine, voters.length)

  return { limits, timeouts }
}

/**
 * Returns the bounds after a call to `replica.admin.tune`.
 *
 * @param initial the bounds that the replica was opened with
 */
export function tuneBounds(
  changes: Tunables,
  machine: Machine,
  voters: readonly number[],
  current: ReplicaBounds,
  initial: ReplicaBounds,
): ReplicaBounds {
  if (typeof changes !== 'object' || changes === null) {
    badOption(`replica.admin.tune needs an object with limits or timeouts (got ${inspect(changes)})`)
  }
  failOnProblem('replica.admin.tune: ', unknownName(Object.keys(changes), tunableNames, 'option '))

  const tuned = changeBounds(changes, machine, voters, current, initial)
  for (const name of fixedLimits) {
    if (tuned.limits[name] !== current.limits[name]) {
      badOption(`limits.${name} cannot change while a replica runs. Give it to openReplica`)
    }
  }

  return tuned
}

/**
 * Returns a frozen copy of `current` with `changes` applied. Every new value must be a positive integer.
 *
 * @param optionName what error messages call the object
 * @param defaults the values for numbers that `changes` sets to `undefined`
 */
export function mergeNumbers<T extends { readonly [Name in keyof T]: number }>(
  optionName: string,
  current: T,
  changes: Changes<NoInfer<T>> = {},
  defaults: T = current,
): T {
  if (typeof changes !== 'object' || changes === null) {
    badOption(`${optionName} must be an object (got ${inspect(changes)})`)
  }
  failOnProblem('', unknownName(Object.keys(changes), Object.keys(current), `${optionName}.`))

  const merged = { ...current }
  for (const name of Object.keys(changes) as (keyof T & string)[]) {
    const requested: number | undefined = changes[name]
    const value = requested === undefined ? defaults[name] : requested
    if (!Number.isSafeInteger(value) || value < 1) {
      badOption(`${optionName}.${name} must be a positive integer (got ${inspect(value)})`)
    }

    merged[name] = value as T[typeof name]
  }

  return Object.freeze(merged)
}

function checkTimeouts({ collectionMsMax }: ReplicaTimeouts): void {
  if (collectionMsMax < collectionTimeoutFloorMs) {
    badOption(
      `timeouts.collectionMsMax must be at least ${collectionTimeoutFloorMs} (got ${collectionMsMax}). ` +
        'Rounds would otherwise start over before they can finish, and the group would commit nothing',
    )
  }
}

/** Checks that the limits suit the machine and the number of voters. */
export function checkLimits(limits: ReplicaLimits, machine: Machine, voterCount: number): void {
  if (limits.openCommandsMax > machine.limits.openCommandsMax) {
    badOption(
      `limits.openCommandsMax is ${limits.openCommandsMax}, ` +
        `but the machine allows only ${machine.limits.openCommandsMax} open commands of one replica. ` +
        "Lower it, or raise openCommandsMax in the machine's limits",
    )
  }

  for (const { total, perVoter, risk } of dependentLimits) {
    const minimum = limits[perVoter] * voterCount
    if (limits[total] < minimum) {
      badOption(
        `limits.${total} must be at least ${minimum} (got ${limits[total]}). ` +
          `The minimum is limits.${perVoter} times the number of voters. With a lower value, ${risk}`,
      )
    }
  }
}

/** Returns the names of the bounds that differ, such as `limits.batchCommandsMax`. */
export function listChangedBounds(before: ReplicaBounds, after: ReplicaBounds): string[] {
  const changed: string[] = []

  for (const section of ['limits', 'timeouts'] as const) {
    const oldValues = new Map(Object.entries(before[section]))
    for (const [name, value] of Object.entries(after[section])) {
      if (value !== oldValues.get(name)) changed.push(`${section}.${name}`)
    }
  }

  return changed
}

/** Caps the sizes of batches and snapshot chunks at the payload that fits into one transport message. */
export function capToMessageSize(
  { limits, timeouts }: ReplicaBounds,
  payloadBytesMax: number,
): ReplicaBounds {
  const batchBytesMax = Math.min(limits.batchBytesMax, payloadBytesMax)
  const chunkBytesMax = Math.min(limits.chunkBytesMax, payloadBytesMax)

  return { limits: { ...limits, batchBytesMax, chunkBytesMax }, timeouts }
}
