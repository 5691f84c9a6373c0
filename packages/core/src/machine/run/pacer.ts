// Times the machine's work and decides when it must pause to let the event loop run (R7.8). The work between
// two pauses is called a slice. Pausing never changes a result, so replicas may pause at different points.
//
// A pause between two log entries is cheap. A pause within an entry needs a checkpoint of the state for
// readers to use in the meantime (see ../state/replicated-state.ts), so it is reserved for long entries.
//
// Each entry is bracketed by `startEntry` and `endEntry`. In between, every call to the machine is preceded
// by `endPreviousCall` and then `startCall`. As on a stopwatch, a lap is the time between two clock readings.

import type { Phase } from './machine-failure.ts'

/** Work that yields wherever it must pause. */
export type Steps<Result> = Generator<void, Result, void>

/** Runs the work to completion without pausing. */
export function runSteps<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}

/** The machine pauses after this much work. */
const sliceMsMax = 50

/** An entry that takes at least this long is worth the cost of a checkpoint. */
const longEntryMs = 250

/** Long entries tend to come in bursts. A burst is over after this many short entries in a row. */
const shortEntriesAfterBurst = 4

/** A call that blocks the event loop for at least this long is reported. */
const slowCallMs = 1000

/** A call to one of the machine's functions that blocked the event loop for a second or more. */
export interface SlowCall {
  readonly phase: Phase

  /** Name of the command, timer function or effect, or `onMembership`. */
  readonly name: string

  readonly durationMs: number
}

export class Pacer {
  /**
   * The most recent slow call, which the owner resets to `null` after reporting it. One slot is enough,
   * because every slow call is followed by a pause or by the end of its entry.
   */
  slowCall: SlowCall | null = null

  /** Duration of each command in the last entry, by position. Commands that did not run leave holes. */
  commandsMs: number[] = []

  /** Duration of the last entry, without its pauses. */
  lastEntryMs = 0

  readonly #stopwatchMs: () => number
  #lastLapMs = 0
  #sliceElapsedMs = 0
  #entryElapsedMs = 0
  #entriesSinceLongEntry = Number.POSITIVE_INFINITY
  #hasCheckpoint = false

  // The call that is being timed. Its name is `null` if no call has started since the last lap.
  #callName: string | null = null
  #callPhase: Phase = 'commands'
  #callIndex = 0

  /** @param stopwatchMs see `Clock.stopwatchMs`. If it is omitted, the machine never pauses */
  constructor(stopwatchMs: () => number = () => 0) {
    this.#stopwatchMs = stopwatchMs
  }

  get expectsLongEntry(): boolean {
    return this.#entriesSinceLongEntry < shortEntriesAfterBurst
  }

  get isSliceOver(): boolean {
    return this.#sliceElapsedMs >= sliceMsMax
  }

  /** Must be called when work resumes after the event loop has run. */
  startSlice(): void {
    this.#sliceElapsedMs = 0
    this.#lastLapMs = this.#stopwatchMs()
  }

  /** Runs other work between two entries, and charges its duration to the current slice. */
  charge(work: () => void): void {
    this.#lastLapMs = this.#stopwatchMs()
    work()
    this.lap()
  }

  startEntry(hasCheckpoint: boolean): void {
    this.#hasCheckpoint = hasCheckpoint
    this.#entryElapsedMs = 0
    this.commandsMs = []
    this.#lastLapMs = this.#stopwatchMs()
  }

  endEntry(): void {
    this.lap()
    this.lastEntryMs = this.#entryElapsedMs

    const wasLong = this.lastEntryMs >= longEntryMs
    this.#entriesSinceLongEntry = wasLong ? 0 : this.#entriesSinceLongEntry + 1
  }

  startCall(phase: Phase, name: string, callIndex: number): void {
    this.#callName = name
    this.#callPhase = phase
    this.#callIndex = callIndex
  }

  /**
   * Stops timing the previous call, and returns what the machine should do before the next one. There is at
   * least one call between any two pauses, so an entry always makes progress.
   */
  endPreviousCall(): 'continue' | 'pause' {
    if (this.#callName === null) return 'continue'
    this.lap()

    const mustPause = this.#hasCheckpoint ? this.isSliceOver : this.#entryElapsedMs >= longEntryMs
    return mustPause ? 'pause' : 'continue'
  }

  /** Charges the time since the last lap to the current slice, entry and call. */
  lap(): void {
    const nowMs = this.#stopwatchMs()
    const durationMs = nowMs - this.#lastLapMs
    this.#lastLapMs = nowMs
    this.#sliceElapsedMs += durationMs
    this.#entryElapsedMs += durationMs

    if (this.#callName === null) return

    if (this.#callPhase === 'commands') this.commandsMs[this.#callIndex] = durationMs
    if (durationMs >= slowCallMs) this.slowCall = { phase: this.#callPhase, name: this.#callName, durationMs }
    this.#callName = null
  }
}
