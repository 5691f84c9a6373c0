// Draws a replica's bounds, that is, its limits and timeouts. Each process starts with its own variation of
// the run's setting, and an operator may tune it later. Many values are tiny on purpose, so that short runs
// reach them.

import type { ReplicaBounds, ReplicaLimits, ReplicaTimeouts } from '@quorate/core'
import type { Random } from '../world/random.ts'
import { replicaCount, type Setting } from './setting.ts'

/** The values from which each field is drawn. */
type Choices<T> = { readonly [Name in keyof T]?: readonly number[] }

/** Tuning draws a new value for one in this many of the limits and timeouts. */
const tunedOneIn = 3

/** Upper bound on the total size of one replica's open commands. */
const openBytesMax = 1024

export function drawInitialBounds(setting: Setting, random: Random): ReplicaBounds {
  const { limits, timeouts } = setting
  const { backlogEntriesMax, logBytesMax } = listLimitChoices(setting)

  const choices: Choices<ReplicaLimits> = {
    // These two must vary from the start, because `replica.admin.tune` cannot change them.
    chunkBytesMax: [100, limits.chunkBytesMax],
    chunksInFlightMax: [1, 4, limits.chunksInFlightMax],

    // No run would reach the defaults of these two.
    backlogEntriesMax,
    logBytesMax,
  }
  return { limits: redraw<ReplicaLimits>(limits, choices, random), timeouts }
}

/** Changes some of the bounds, or restores their initial values. Timeouts may become far too short. */
export function drawTunedBounds(current: ReplicaBounds, setting: Setting, random: Random): ReplicaBounds {
  return {
    limits: redraw<ReplicaLimits>(current.limits, listLimitChoices(setting), random, tunedOneIn),
    timeouts: redraw<ReplicaTimeouts>(current.timeouts, listTimeoutChoices(setting), random, tunedOneIn),
  }
}

/**
 * Message limits never exceed their initial values, so that the other nodes can still receive the messages.
 * The backlog always has room for the entries of all replicas.
 */
function listLimitChoices(setting: Setting) {
  const { limits } = setting
  const replicas = replicaCount(setting)

  return {
    batchCommandsMax: [1, 2, limits.batchCommandsMax],
    batchBytesMax: [1, 100, limits.batchBytesMax],
    proposalsInFlightMax: [1, 2, 4],
    uncommittedEntriesMax: [1, 4, limits.uncommittedEntriesMax],
    queuedBytesMax: [250, 1000, limits.queuedBytesMax],
    backlogEntriesMax: [replicas * limits.uncommittedEntriesMax, limits.backlogEntriesMax],
    backlogBytesMax: [replicas * openBytesMax, limits.backlogBytesMax],
    retainedEntriesMax: [1, 12, limits.retainedEntriesMax],
    retainedBytesMax: [1000, 10_000, limits.retainedBytesMax],
    logBytesMax: [1, 1000, limits.logBytesMax],
  } satisfies Choices<ReplicaLimits>
}

function listTimeoutChoices({ timeouts }: Setting): Choices<ReplicaTimeouts> {
  return {
    collectionMs: [5, 200, timeouts.collectionMs],
    collectionMsMax: [100, 3200, timeouts.collectionMsMax],
    stallMs: [1, 1000, timeouts.stallMs],
    snapshotIdleMs: [1, 1000, timeouts.snapshotIdleMs],
    tickMs: [1, 1000, timeouts.tickMs],
    snapshotMs: [1, 1000, timeouts.snapshotMs],
  }
}

/** Returns a copy of `values` in which each field that has choices is redrawn one time in `oneIn`. */
function redraw<T>(values: T, choices: Choices<T>, random: Random, oneIn = 1): T {
  const changes: Partial<T> = {}
  for (const name of Object.keys(choices) as (keyof T)[]) {
    if (random.oneIn(oneIn)) changes[name] = random.pick(choices[name] as readonly number[]) as T[keyof T]
  }

  return { ...values, ...changes }
}
