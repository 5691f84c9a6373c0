// Wakes the calls that wait for a change of the state. Thousands may wait, so an entry wakes only those that
// have read something that it changes. A wait keeps what was read, and an index of the log, but never a
// state.

import { getHeapStatistics } from 'node:v8'
import type { Replica } from '@quorate/core'
import { Readers, recordReads } from '@quorate/core/internal'

/** One wait for a change. It wakes its call only once. */
export interface Wait {
  /** True once something that was read may have changed, and after `cancel`. */
  readonly isOver: boolean
  /**
   * Index of the last entry after which all that was read is known to be unchanged; -1 after a gap in the
   * history.
   */
  readonly index: number
  cancel(): void
}

interface Waiter {
  readonly wake: () => void
  /** `null` until the wait is over. */
  index: number | null
}

/** The last state with which the waits were compared. */
interface Seen {
  /** `undefined` while the replica has no state. */
  readonly state: unknown
  readonly index: number
  readonly epoch: string
}

/** Fraction of the heap for what the waiting calls of one service have read. */
const heapShare = 1 / 64

export class Waits<State = unknown> {
  readonly #replica: Replica
  readonly #readers = new Readers<Waiter>(getHeapStatistics().heap_size_limit * heapShare)
  readonly #forEvents = new Set<Waiter>()
  /** `null` while nobody waits. */
  #following: { seen: Seen; readonly stop: () => void } | null = null
  /** True if `state` was read since the last `track` started. */
  #hasReadState = false

  constructor(replica: Replica) {
    this.#replica = replica
  }

  /** Names the log and the machine's version. An index means something only within its epoch. */
  get epoch(): string {
    return `${this.#replica.history.id}.${this.#replica.version}`
  }

  /**
   * This node's state. If the function of `track` reads it instead of its argument, each change wakes that
   * wait.
   */
  get state(): State {
    this.#hasReadState = true
    return this.#replica.state as State
  }

  /**
   * Calls `read` with this node's state, and waits until something changes that it has read of its argument.
   *
   * @param wake must be quick, and must not throw. Give the actual work to the `FairScheduler`
   * @throws {QuorateError} as `replica.state`
   */
  track<Result>(
    read: (state: State) => Result,
    wake: () => void,
  ): { readonly result: Result; readonly wait: Wait } {
    this.#hasReadState = false
    const { result, reads } = recordReads(this.#replica.state as State, read)
    if (this.#hasReadState) reads.fields.add(null)
    const waiter = this.#createWaiter(wake)
    this.#readers.add(waiter, reads)
    return { result, wait: this.#toWait(waiter) }
  }

  /** Waits until the machine emits an event. `wake` is as in `track`. */
  trackEvents(wake: () => void): Wait {
    const waiter = this.#createWaiter(wake)
    this.#forEvents.add(waiter)
    return this.#toWait(waiter)
  }

  #createWaiter(wake: () => void): Waiter {
    // A row may change and change back. The new wait must be compared with the very state that it has read.
    this.#advance()
    this.#following ??= { seen: this.#look(), stop: this.#replica.history.follow(() => this.#advance()) }
    return { wake, index: null }
  }

  #toWait(waiter: Waiter): Wait {
    const advance = (): number => {
      this.#advance()
      return waiter.index ?? this.#replica.history.last
    }
    return {
      get isOver() {
        advance()
        return waiter.index !== null
      },
      get index() {
        return advance()
      },
      cancel: () => {
        waiter.index ??= this.#following?.seen.index ?? -1
        this.#readers.delete(waiter)
        this.#forEvents.delete(waiter)
      },
    }
  }

  #look(): Seen {
    return { state: this.#stateIfAny, index: this.#replica.history.last, epoch: this.epoch }
  }

  get #stateIfAny(): unknown {
    return this.#replica.hasState ? this.#replica.state : undefined
  }

  #advance(): void {
    const following = this.#following
    if (following === null) return
    const { history } = this.#replica
    const state = this.#stateIfAny
    const { seen } = following
    if (seen.state === state && seen.index === history.last) return
    if (this.#readers.size + this.#forEvents.size === 0) {
      following.stop()
      this.#following = null
      return
    }
    following.seen = this.#look()
    // After a snapshot or a migration, the new state does not follow from the one that was seen.
    const follows =
      state !== undefined && seen.epoch === following.seen.epoch && history.at(seen.index) === seen.state
    const woken = follows ? this.#readers.removeAffected(seen.state, state) : this.#readers.removeAll()
    if (this.#forEvents.size > 0 && (!follows || this.#hasEventsAfter(seen.index))) {
      for (const waiter of this.#forEvents) woken.push(waiter)
      this.#forEvents.clear()
    }
    for (const waiter of woken) waiter.index = follows ? seen.index : -1
    // The caller may be in the middle of another call's work.
    if (woken.length > 0) {
      queueMicrotask(() => {
        for (const { wake } of woken) wake()
      })
    }
  }

  #hasEventsAfter(index: number): boolean {
    for (const { events } of this.#replica.history.since(index)) if (events.length > 0) return true
    return false
  }
}
