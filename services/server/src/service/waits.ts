// Wakes calls that are waiting for the state to change. Thousands may be waiting, so a log entry only wakes
// those that read something that it changed.
//
// A wait remembers which parts of the state were read, and a log index, but never the state itself. All waits
// share one baseline, the last state that they were checked against, which is compared with each new state.

import { getHeapStatistics } from 'node:v8'
import type { Replica } from '@quorate/core'
import { Readers, type ReadSet, recordReads } from '@quorate/core/internal'

/** A one-shot subscription to a change. Its getters catch up with the replica, so they are never stale. */
export interface Wait {
  /** True once something that was read may have changed, and after `cancel`. */
  readonly isOver: boolean

  /**
   * Index of the last entry up to which everything that was read is known to be unchanged; -1 after a gap in
   * the history.
   */
  readonly index: number

  cancel(): void
}

interface Waiter {
  readonly wake: () => void

  /** The final value of `Wait.index`; `null` until the wait is over. */
  index: number | null
}

interface Baseline {
  /** `undefined` while the replica has no state. */
  readonly state: unknown

  readonly index: number
  readonly indexScope: string
}

/** Fraction of the heap that one service may use to remember what its waiting calls read. */
const heapShare = 1 / 64

const unknownIndex = -1

/** In a read set, this field stands for the entire state. */
const wholeState = null

export class Waits<State = unknown> {
  readonly #replica: Replica
  readonly #readers = new Readers<Waiter>(getHeapStatistics().heap_size_limit * heapShare)
  readonly #eventWaiters = new Set<Waiter>()

  /** The history subscription. It starts at the first wait and stops at the first change that finds none. */
  #subscription: { baseline: Baseline; readonly stop: () => void } | null = null

  /** The read set of the function that `track` is running; `null` outside of `track`. */
  #runningReads: ReadSet | null = null

  constructor(replica: Replica) {
    this.#replica = replica
  }

  /** Identifies the log and the machine's version. An index is only meaningful within its scope. */
  get indexScope(): string {
    return `${this.#replica.history.id}.${this.#replica.version}`
  }

  /**
   * Calls `read` with the local state, and calls `wake` once when any part that it read changes.
   *
   * @param wake must be quick, and must not throw. Give the actual work to the `FairScheduler`
   * @throws {QuorateError} the same errors as `replica.state`
   */
  track<Result>(
    read: (state: State) => Result,
    wake: () => void,
  ): { readonly result: Result; readonly wait: Wait } {
    const { result, reads } = this.#recordReads(read)

    const waiter = this.#createWaiter(wake)
    this.#readers.add(waiter, reads)
    return { result, wait: this.#toWait(waiter) }
  }

  /**
   * Makes every change wake the wait whose `read` is running. Call it when that function gets the state in
   * another way than as its argument, because such reads cannot be tracked. Does nothing outside of `track`.
   */
  dependOnWholeState(): void {
    this.#runningReads?.fields.add(wholeState)
  }

  /** Waits until the machine emits an event. `wake` is as in `track`. */
  trackEvents(wake: () => void): Wait {
    const waiter = this.#createWaiter(wake)
    this.#eventWaiters.add(waiter)
    return this.#toWait(waiter)
  }

  #recordReads<Result>(read: (state: State) => Result): { readonly result: Result; readonly reads: ReadSet } {
    const outerReads = this.#runningReads
    this.#runningReads = { fields: new Set(), ranges: [] }
    try {
      return recordReads(this.#replica.state as State, read, this.#runningReads)
    } finally {
      this.#runningReads = outerReads
    }
  }

  #createWaiter(wake: () => void): Waiter {
    // A row may change and change back, so the baseline must be exactly the state that the new wait read.
    this.#catchUp()

    this.#subscription ??= {
      baseline: this.#captureBaseline(),
      stop: this.#replica.history.follow(() => this.#catchUp()),
    }
    return { wake, index: null }
  }

  #toWait(waiter: Waiter): Wait {
    const catchUp = (): number => {
      this.#catchUp()
      return waiter.index ?? this.#replica.history.last
    }

    return {
      get isOver() {
        catchUp()
        return waiter.index !== null
      },
      get index() {
        return catchUp()
      },
      cancel: () => {
        waiter.index ??= this.#subscription?.baseline.index ?? unknownIndex
        this.#readers.delete(waiter)
        this.#eventWaiters.delete(waiter)
      },
    }
  }

  #captureBaseline(): Baseline {
    return { state: this.#stateIfAny, index: this.#replica.history.last, indexScope: this.indexScope }
  }

  get #stateIfAny(): unknown {
    return this.#replica.hasState ? this.#replica.state : undefined
  }

  /** Moves the baseline to the replica's current state, and wakes the waits that the difference affects. */
  #catchUp(): void {
    const subscription = this.#subscription
    if (subscription === null) return

    const previous = subscription.baseline
    if (previous.state === this.#stateIfAny && previous.index === this.#replica.history.last) return

    if (this.#readers.size + this.#eventWaiters.size === 0) {
      subscription.stop()
      this.#subscription = null
      return
    }

    subscription.baseline = this.#captureBaseline()
    const affected = this.#finishAffected(previous, subscription.baseline)
    if (affected.length === 0) return

    // Wake them asynchronously, because our caller may be in the middle of another call's work.
    queueMicrotask(() => {
      for (const { wake } of affected) wake()
    })
  }

  /** Marks the waits that a change affects as over, and returns them. */
  #finishAffected(previous: Baseline, current: Baseline): Waiter[] {
    // After a snapshot or migration, the state does not derive from the old one, so every wait is affected.
    const hasGap =
      current.state === undefined ||
      current.indexScope !== previous.indexScope ||
      this.#replica.history.at(previous.index) !== previous.state

    const affected = hasGap
      ? this.#readers.removeAll()
      : this.#readers.removeAffected(previous.state, current.state)

    if (this.#eventWaiters.size > 0 && (hasGap || this.#hasEventsAfter(previous.index))) {
      for (const waiter of this.#eventWaiters) affected.push(waiter)
      this.#eventWaiters.clear()
    }

    for (const waiter of affected) waiter.index = hasGap ? unknownIndex : previous.index
    return affected
  }

  #hasEventsAfter(index: number): boolean {
    for (const { events } of this.#replica.history.since(index)) {
      if (events.length > 0) return true
    }
    return false
  }
}
