// Applies committed log entries to the replicated state. For each run of entries that the engine commits,
// loop.ts creates an `Applier`, which passes them to `ReplicatedState` one by one and collects what the
// replica needs afterwards: the outcomes of its own commands for the waiting callers, the digests that
// replicas compare to detect divergence, and a progress report for the engine. After a restart, `replay` uses
// the same class to rebuild the state from the stored log. The reducers themselves are called in
// machine/run/application-state.ts.

import { channel } from 'node:diagnostics_channel'
import { setImmediate as turn } from 'node:timers/promises'
import { Pacer, type Steps } from '../../machine/run/pacer.ts'
import type { CommandOutcome } from '../../machine/run/responses.ts'
import type { Applied, ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Entry, EntryBody, Index } from '../../model/entry.ts'
import type { Incarnation } from '../../model/identity.ts'
import { digestFormat } from '../../model/storage-record.ts'
import type { Clock } from '../../ports/clock.ts'
import { isDigestIndex } from '../../protocol/digests.ts'
import type { AppliedInput, InputOf } from '../../protocol/input.ts'
import { checkProtocolVersion, restoreStored } from '../stored/stored-state.ts'
import type { LoadedState, Replayed } from './loop-storage.ts'
import type { IncomingSnapshot } from './snapshots.ts'

export class Applier {
  outcomes: CommandOutcome[] = []
  /** For each outcome, how long its reducer took; `undefined` if it did not run. */
  costsMs: (number | undefined)[] = []
  /** Digests of the state at the entries where replicas compare them. */
  digests: InputOf<'digest'>[] = []
  readonly #replicated: ReplicatedState
  readonly #own: Incarnation
  #completed: number[] = []
  /** Lowest command number that was passed over and must therefore be resent (R10.5); 0 if there is none. */
  #firstPassedOver = 0

  /** @param own this replica's incarnation. Outcomes are collected only for its commands */
  constructor(replicated: ReplicatedState, own: Incarnation) {
    this.#replicated = replicated
    this.#own = own
  }

  *apply(index: Index, body: EntryBody, pacer: Pacer): Steps<Applied> {
    const beforeMs = this.#replicated.timeMs
    const applied = yield* this.#replicated.applyInSteps(index, body, this.#own, pacer)
    // Costs are matched to outcomes by position. In the rare case that an entry starts with commands that
    // were already applied (R10.5), the positions shift and the costs are attributed to neighboring commands.
    for (const [place, outcome] of applied.outcomes.entries()) this.#note(outcome, pacer.commandsMs[place])
    if (isDigestIndex(index, body, beforeMs, this.#replicated.timeMs)) {
      this.digests.push({ type: 'digest', index, digest: this.#replicated.digest() })
      pacer.lap()
    }
    return applied
  }

  /**
   * Replaces the state with a snapshot. Commands that this process is still waiting for may have been applied
   * before the snapshot was taken, so their outcomes are collected from it (R8.7).
   */
  restore(snapshot: IncomingSnapshot): void {
    this.#replicated.restoreFrom(snapshot.decoder)
    for (const outcome of this.#replicated.storedOutcomes(this.#own)) this.#note(outcome)
  }

  appliedInput(): AppliedInput {
    const { index, openCommandsMax, timeMs, nextTimerMs, timeOfDay, isUpgradeHeld } = this.#replicated
    return {
      type: 'applied',
      index,
      session: this.#replicated.session(this.#own),
      completed: this.#completed,
      firstPassedOver: this.#firstPassedOver,
      openCommandsMax,
      timeMs,
      nextTimerMs,
      timeOfDay,
      isUpgradeHeld,
    }
  }

  /** Discards the results collected so far, so that they are not reported again after a pause. */
  clear(): void {
    this.outcomes = []
    this.costsMs = []
    this.digests = []
    this.#completed = []
    this.#firstPassedOver = 0
  }

  #note(outcome: CommandOutcome, costMs?: number): void {
    const { number, type } = outcome
    if (type === 'passed-over') this.#firstPassedOver = Math.min(this.#firstPassedOver || number, number)
    else if (type !== 'expired') {
      this.#completed.push(number)
      this.outcomes.push(outcome)
      this.costsMs.push(costMs)
    }
  }
}

/**
 * Published on the diagnostics channel `quorate:replay` once a second, as long as a replay is making
 * progress.
 */
export interface ReplayProgress {
  /** The last entry that was applied. */
  readonly index: Index
  /** The last entry to apply. */
  readonly commit: Index
}

const replayChannel = channel('quorate:replay')
const progressEveryMs = 1000

/**
 * Restores the stored snapshot, if any, into `replicated`, which must be new, and applies the stored entries
 * up to the last one that is known to be committed. Call this before the replica joins its group, because a
 * member that is busy replaying would delay the others.
 *
 * @throws {QuorateError} the storage belongs to another machine or version, or the machine fails
 * @throws the signal's reason
 */
export async function replay(
  replicated: ReplicatedState,
  stored: LoadedState,
  clock: Clock,
  signal?: AbortSignal,
): Promise<Replayed> {
  const { start, entries, record } = stored
  const saved = record.digest?.format === digestFormat ? record.digest : null // R13.7
  let changedAt: Index | null = null
  restoreStored(replicated, stored)
  const { versions } = replicated
  checkProtocolVersion(versions, 'snapshot')
  // No caller waits for commands from before the restart, so their outcomes are not collected.
  const applier = new Applier(replicated, 0 as Incarnation)
  let bytes = 0
  const pacer = new Pacer(clock.stopwatchMs)
  let reportedMs = clock.monotonicMs()
  const pause = async (): Promise<void> => {
    if (clock.monotonicMs() - reportedMs >= progressEveryMs) {
      reportedMs = clock.monotonicMs()
      replayChannel.publish({ index: replicated.index, commit: record.commit } satisfies ReplayProgress)
    }
    await turn()
    signal?.throwIfAborted()
    pacer.startSlice()
  }
  while (replicated.index < record.commit) {
    const { body, payload } = entries[replicated.index - start.index] as Entry
    for (const _ of applier.apply(replicated.index + 1, body, pacer)) await pause()
    if (replicated.index === saved?.index && replicated.digest() !== saved.digest) changedAt = saved.index
    bytes += payload.length
    if (pacer.isSliceOver) await pause()
  }
  return { replicated, versions, bytes, digests: applier.digests, changedAt }
}
