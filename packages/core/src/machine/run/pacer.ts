// Measures the machine's work, and decides when it must pause for a turn of the event loop (R7.8). A pause
// never changes a result, so replicas need not pause at the same places.

import type { Phase } from './machine-failure.ts'

/** Work that yields wherever it must pause. */
export type Steps<Result> = Generator<void, Result, void>

/** Does the work without a pause. */
export function runSteps<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}

/** The machine pauses after this much work. */
const sliceMs = 50

/**
 * The first pause within an entry costs much more than one between entries. So only entries this long get
 * one.
 */
const longEntryMs = 250

/** A function that blocks for this long is reported. */
const slowMs = 1000

/** A call of one of the machine's functions that has blocked the event loop for a second or more. */
export interface SlowCall {
  readonly phase: Phase
  /** Name of the command, of the timer's function or of the effect, or `onMembership`. */
  readonly name: string
  readonly durationMs: number
}

export class Pacer {
  /**
   * The last slow call, until the owner sets this to `null`. A pause or the end of the entry follows each
   * one.
   */
  slowCall: SlowCall | null = null
  /**
   * The time that the commands of the last entry have taken, by their places. One that has not run has none.
   */
  commandsMs: number[] = []
  readonly #readMs: () => number
  #lastMs = 0
  #sliceMs = 0
  #entryMs = 0
  /** Number of entries since the last long one. */
  #shortEntries = Number.POSITIVE_INFINITY
  #hasCheckpoint = false
  #phase: Phase = 'commands'
  /** The function that has been called since the last lap; `null` if none has. */
  #name: string | null = null
  #place = 0

  /** @param readMs see `Clock.stopwatchMs`. Without it, the machine never pauses */
  constructor(readMs: () => number = () => 0) {
    this.#readMs = readMs
  }

  /** Long entries come in series, with a few short ones between them. */
  get expectsLongEntry(): boolean {
    return this.#shortEntries < 4
  }

  get isSliceOver(): boolean {
    return this.#sliceMs >= sliceMs
  }

  /** To be called when the event loop has turned. */
  startSlice(): void {
    this.#sliceMs = 0
    this.#lastMs = this.#readMs()
  }

  startEntry(hasCheckpoint: boolean): void {
    this.#hasCheckpoint = hasCheckpoint
    this.#entryMs = 0
    this.commandsMs = []
    this.#lastMs = this.#readMs()
  }

  endEntry(): void {
    this.lap()
    this.#shortEntries = this.#entryMs >= longEntryMs ? 0 : this.#shortEntries + 1
  }

  startCall(phase: Phase, name: string, place: number): void {
    this.#place = place
    this.#phase = phase
    this.#name = name
  }

  /**
   * To be asked before each call. At least one call lies between two pauses, so an entry always makes
   * progress.
   */
  mustPause(): boolean {
    if (this.#name === null) return false
    this.lap()
    return this.#hasCheckpoint ? this.isSliceOver : this.#entryMs >= longEntryMs
  }

  /** Counts the time since the last lap as work. */
  lap(): void {
    const nowMs = this.#readMs()
    const durationMs = nowMs - this.#lastMs
    this.#lastMs = nowMs
    this.#sliceMs += durationMs
    this.#entryMs += durationMs
    if (this.#name !== null && this.#phase === 'commands') this.commandsMs[this.#place] = durationMs
    if (durationMs >= slowMs && this.#name !== null) {
      this.slowCall = { phase: this.#phase, name: this.#name, durationMs }
    }
    this.#name = null
  }
}
