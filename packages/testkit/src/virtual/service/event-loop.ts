// A deterministic event loop that all processes of a simulated service share.
//
// It runs one simulated event per turn of the real event loop, which lets that event's promises settle before
// the next one starts. As a result, we always know which process the running code belongs to, and the order
// of execution depends only on the seed. When no event is ready, virtual time jumps to the next timer.

import { setImmediate as realImmediate } from 'node:timers'
import type { CancelTimer } from '@quorate/core/ports'
import { Timers } from '../../simulate/world/clock.ts'
import { type ClusterClock, VirtualProcess } from '../process.ts'

/** Captured at load time, because `replaceGlobals` also changes the bindings that modules have imported. */
const nextTurn = realImmediate

/** Every event takes a little time, so that code that spins until a deadline eventually gets there. */
const eventDurationMs = 0.005

const wallStartMs = Date.UTC(2026, 0, 1)

interface ReadyEvent {
  readonly owner: VirtualProcess
  readonly event: () => void
}

export class EventLoop implements ClusterClock {
  /** The process that runs the test itself and the network. It is never paused. */
  readonly root: VirtualProcess = this.spawn()

  /** The process whose event is running, or ran most recently. */
  current: VirtualProcess = this.root

  /** Number of events so far. */
  steps = 0

  readonly #timers = new Timers()
  readonly #ready: ReadyEvent[] = []

  /** The time at which each process finishes its simulated computation (see `spend`). */
  readonly #busyUntilMs = new WeakMap<VirtualProcess, number>()

  #nowMs = 0

  /** Real work on other threads. Virtual time is frozen until it has finished. */
  readonly #outsideWork: Promise<unknown>[] = []

  /** Creates a process that is not a node. */
  spawn(): VirtualProcess {
    return new VirtualProcess(0, this, 1, () => {})
  }

  /** Returns the time as the current process sees it, which is ahead of the others after `spend`. */
  monotonicMs(): number {
    return Math.max(this.#nowMs, this.#busyUntilMs.get(this.current) ?? 0)
  }

  wallMs(): number {
    return wallStartMs + Math.floor(this.monotonicMs())
  }

  setTimer(delayMs: number, fire: () => void): CancelTimer {
    return this.#timers.set(this.monotonicMs() + Math.max(0, delayMs), fire)
  }

  /** Resolves after `ms` of virtual time. The awaiting code continues in the root process. */
  advance(ms: number): Promise<void> {
    return new Promise((resolve) => this.setTimer(ms, resolve))
  }

  /** Makes all clocks jump forward. Timers that were skipped fire late, and intervals fire only once. */
  leap(ms: number): void {
    this.#nowMs += ms
  }

  runIn(process: VirtualProcess, event: () => void): void {
    this.#ready.push({ owner: process, event })
  }

  /** Runs `work` in another process. The awaiting code continues in the caller's process. */
  call<T>(process: VirtualProcess, work: () => T | Promise<T>): Promise<T> {
    const caller = this.current
    return new Promise((resolve) =>
      process.deliver(() => {
        // The async wrapper turns a synchronous throw into a rejection.
        const result = (async () => work())()
        const returnToCaller = (): void => caller.deliver(() => resolve(result))
        result.then(returnToCaller, returnToCaller)
      }),
    )
  }

  /** Simulates a computation that blocks the current process for `ms`, while the others carry on. */
  spend(ms: number): void {
    this.#busyUntilMs.set(this.current, this.monotonicMs() + ms)
  }

  /** Waits for work that Node.js does on another thread, and delivers the result to the current process. */
  awaitOutside<T>(work: Promise<T>): Promise<T> {
    const { current } = this
    this.#outsideWork.push(Promise.allSettled([work]))
    return new Promise((resolve) => current.deliver(() => resolve(work)))
  }

  /**
   * Runs events until `main` has settled.
   *
   * @throws the error from `main`, or the first uncaught error in any simulated process
   */
  run<T>(main: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      let isStopped = false

      const stop = (settle: () => void): void => {
        if (isStopped) return
        isStopped = true

        // Keep listening for one more turn, because further promises from the last event may reject.
        nextTurn(() => {
          process.off('unhandledRejection', fail).off('uncaughtException', fail)
          settle()
        })
      }
      const succeed = (result: T): void => stop(() => resolve(result))
      const fail = (error: unknown): void => stop(() => reject(error))

      process.on('unhandledRejection', fail).on('uncaughtException', fail)
      this.call(this.root, main).then(succeed, fail)
      this.#stepUntil(() => isStopped)
    })
  }

  /** Takes one step in each turn of the real event loop. */
  #stepUntil(isStopped: () => boolean): void {
    const turn = (): void => {
      if (isStopped()) return

      if (this.#outsideWork.length > 0) {
        void Promise.all(this.#outsideWork.splice(0)).then(() => nextTurn(turn))
      } else {
        nextTurn(turn)
        this.#step()
      }
    }

    nextTurn(turn)
  }

  #step(): void {
    this.steps += 1
    this.#nowMs += eventDurationMs

    // A timer that is due takes priority over events that are ready.
    const isTimerDue = this.#timers.nextMs <= this.#nowMs
    const ready = isTimerDue ? undefined : this.#ready.shift()

    if (ready === undefined) {
      this.#fireNextTimer()
    } else {
      this.#runOrPostpone(ready)
    }
  }

  #fireNextTimer(): void {
    const { nextMs } = this.#timers
    if (nextMs === Number.POSITIVE_INFINITY) {
      throw new Error('The simulation waits for something that never happens')
    }

    this.#nowMs = Math.max(this.#nowMs, nextMs)
    this.current = this.root
    const fire = this.#timers.take()
    fire?.()
  }

  #runOrPostpone(ready: ReadyEvent): void {
    const { owner, event } = ready

    const busyUntilMs = this.#busyUntilMs.get(owner) ?? 0
    if (busyUntilMs > this.#nowMs) {
      this.#timers.set(busyUntilMs, () => this.#ready.push(ready))
      return
    }

    this.current = owner
    event()
  }
}
