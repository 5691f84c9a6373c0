// Applies committed log entries to the machine's state. After a restart, `replay` applies the stored ones.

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
  /** For each outcome, the time that its reducer took; `undefined` if it has not run. */
  costsMs: (number | undefined)[] = []
  /** Digests of the state at the entries where replicas compare them. */
  digests: InputOf<'digest'>[] = []
  readonly #replicated: ReplicatedState
  readonly #own: Incarnation
  #completed: number[] = []
  /** Lowest number of a command that was passed over, and so must be sent again (R10.5); 0 if there is none. */
  #firstPassedOver = 0

  /** @param own the replica whose commands need outcomes */
  constructor(replicated: ReplicatedState, own: Incarnation) {
    this.#replicated = replicated
    this.#own = own
  }

  *apply(index: Index, body: EntryBody, pacer: Pacer): Steps<Applied> {
    const beforeMs = this.#replicated.timeMs
    const applied = yield* this.#replicated.applyInSteps(index, body, this.#own, pacer)
    // If an entry starts with commands that were already applied (R10.5), the costs go to their neighbors. That is rare.
    for (const [place, outcome] of applied.outcomes.entries()) this.#note(outcome, pacer.commandsMs[place])
    if (isDigestIndex(index, body, beforeMs, this.#replicated.timeMs)) {
      this.digests.push({ type: 'digest', index, digest: this.#replicated.digest() })
      pacer.lap()
    }
    return applied
  }

  /** Replaces the state by a snapshot, which also has the responses to open commands of this process (R8.7). */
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

  /** Forgets what was reported. */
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

/** A message of the diagnostics channel `quorate:replay`. It comes once a second while a replay makes progress. */
export interface ReplayProgress {
  /** The last entry that was applied. */
  readonly index: Index
  /** The last entry to apply. */
  readonly commit: Index
}

const replayChannel = channel('quorate:replay')
const progressEveryMs = 1000

/**
 * Applies stored entries to `state`, up to the last one that is known to be committed. `state` must be new. Call this
 * before the replica joins, because a busy member would delay the others.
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
