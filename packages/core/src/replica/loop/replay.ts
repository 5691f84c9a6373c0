// Rebuilds the replicated state from a stored snapshot and log. A replica does this before it joins its
// group, because a member that is busy replaying would delay the others.
//
// The replay also checks the state against the digest that the replica stored while it was running. A
// mismatch means that the same log no longer leads to the same state, for example because a reducer was
// edited (R13.6).

import { channel } from 'node:diagnostics_channel'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { Pacer } from '../../machine/run/pacer.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Entry, Index } from '../../model/entry.ts'
import type { Incarnation } from '../../model/identity.ts'
import { digestFormat, type StoredDigest } from '../../model/storage-record.ts'
import type { Clock } from '../../ports/clock.ts'
import { checkProtocolVersion, restoreSnapshot } from '../stored/stored-state.ts'
import { Applier } from './apply.ts'
import { addLogSizes, emptyLogSize } from './compaction.ts'
import type { LoadedState, Replayed } from './loop-storage.ts'

/** Published on the diagnostics channel `quorate:replay` once a second while a replay is making progress. */
export interface ReplayProgress {
  /** The last entry that was applied. */
  readonly index: Index

  /** The last entry to apply. */
  readonly commit: Index
}

const progressChannel = channel('quorate:replay')
const progressIntervalMs = 1000

/** Keeps the applier from collecting outcomes, since nobody waits for commands from before the restart. */
const noIncarnation = 0 as Incarnation

/**
 * Restores the stored snapshot, if any, into `replicated`, which must be new, and applies the stored entries
 * up to the last one that is known to be committed.
 *
 * @throws {QuorateError} if the storage belongs to another machine or version, or the machine fails
 * @throws the signal's reason
 */
export async function replay(
  replicated: ReplicatedState,
  stored: LoadedState,
  clock: Clock,
  signal?: AbortSignal,
): Promise<Replayed> {
  const { start, entries, record } = stored

  restoreSnapshot(replicated, stored)

  // Save the snapshot's versions for the engine, because the entries below may raise them.
  const { versions } = replicated
  checkProtocolVersion(versions, 'snapshot')

  const applier = new Applier(replicated, noIncarnation, null)
  const pacer = new Pacer(clock.stopwatchMs)
  const reportProgress = createProgressReporter(clock)

  const pause = async (): Promise<void> => {
    reportProgress({ index: replicated.index, commit: record.commit })
    await nextTurn()
    signal?.throwIfAborted()
    pacer.startSlice()
  }

  let logSize = emptyLogSize
  let changedAt: Index | null = null

  while (replicated.index < record.commit) {
    const { body, payload } = entries[replicated.index - start.index] as Entry

    // Iterating is what applies the entry. The generator yields whenever its time slice is used up.
    const steps = applier.apply(replicated.index + 1, body, pacer)
    for (const _step of steps) await pause()

    if (contradictsDigest(replicated, record.digest)) changedAt = replicated.index
    logSize = addLogSizes(logSize, { bytes: payload.length, applyMs: pacer.lastEntryMs })

    if (pacer.isSliceOver) await pause()
  }

  return { replicated, versions, logSize, digests: applier.digests, changedAt }
}

/** A stored digest can be compared only at its own index, and only if it has our format (R13.7). */
function contradictsDigest(replicated: ReplicatedState, expected: StoredDigest | null): boolean {
  const isComparable = expected?.format === digestFormat && expected.index === replicated.index
  return isComparable && replicated.digest() !== expected.digest
}

/** Returns a function that publishes progress at most once per `progressIntervalMs`. */
function createProgressReporter(clock: Clock): (progress: ReplayProgress) => void {
  let lastReportMs = clock.monotonicMs()

  return (progress) => {
    if (clock.monotonicMs() - lastReportMs < progressIntervalMs) return

    lastReportMs = clock.monotonicMs()
    progressChannel.publish(progress)
  }
}
