// The event loop of all processes in a simulation of a service. It runs one event at a time, and lets the
// promises of that event settle before the next. So all code that runs belongs to a known process, and the
// order follows from the seed.

import { setImmediate as realImmediate } from 'node:timers'
import type { CancelTimer } from '@quorate/core/ports'
import { Timers } from '../../simulate/world/clock.ts'
import { type ClusterClock, VirtualProcess } from '../process.ts'

/** Taken before `replaceGlobals` runs, which also updates what modules have imported. */
const nextTurn = realImmediate

/** Each event takes this long, so that code which spins until a deadline reaches it. In milliseconds. */
const eventMs = 0.005

const startMs = Date.UTC(2026, 0, 1)

export class EventLoop implements ClusterClock {
  /** The process of the test itself, and of the network. It is never paused. */
  readonly root: VirtualProcess = this.spawn()
  /** The process whose event runs, or has run last. */
  current: VirtualProcess = this.root
  /** Number of events so far. */
  steps = 0
  readonly #timers = new Timers()
  readonly #ready: (readonly [VirtualProcess, () => void])[] = []
  /** The time until which each process computes. */
  readonly #busyUntilMs = new WeakMap<VirtualProcess, number>()
  #nowMs = 0
  /** Real work, for which no virtual time may pass. */
  #outside: Promise<unknown>[] = []

  /** Creates a process that is not a node. */
  spawn(): VirtualProcess {
    return new VirtualProcess(0, this, 1, () => {})
  }

  monotonicMs(): number {
    return Math.max(this.#nowMs, this.#busyUntilMs.get(this.current) ?? 0)
  }

  wallMs(): number {
    return startMs + Math.floor(this.monotonicMs())
  }

  setTimer(delayMs: number, fire: () => void): CancelTimer {
    return this.#timers.set(this.monotonicMs() + Math.max(0, delayMs), fire)
  }

  /** The code after it runs in the test's process. */
  advance(ms: number): Promise<void> {
    return new Promise((resolve) => this.setTimer(ms, resolve))
  }

  /**
   * Puts all clocks forward together. Timers that are due meanwhile fire late, and intervals fire only once.
   */
  leap(ms: number): void {
    this.#nowMs += ms
  }

  runIn(process: VirtualProcess, event: () => void): void {
    this.#ready.push([process, event])
  }

  /** Runs `work` in a process. The code after it runs in the caller's process again. */
  call<T>(process: VirtualProcess, work: () => T | Promise<T>): Promise<T> {
    const caller = this.current
    return new Promise((resolve) =>
      process.deliver(() => {
        const result = (async () => work())()
        const finish = (): void => caller.deliver(() => resolve(result))
        result.then(finish, finish)
      }),
    )
  }

  /** Lets the current process compute. Its events wait meanwhile, and other processes continue. */
  spend(ms: number): void {
    this.#busyUntilMs.set(this.current, this.monotonicMs() + ms)
  }

  /** Waits for work of Node.js on another thread. Its result becomes an event of the current process. */
  awaitOutside<T>(work: Promise<T>): Promise<T> {
    const { current } = this
    this.#outside.push(Promise.allSettled([work]))
    return new Promise((resolve) => current.deliver(() => resolve(work)))
  }

  /**
   * Runs events until `main` has settled.
   *
   * @throws the error of `main`, or the first that would have ended a process
   */
  run<T>(main: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      let isOver = false
      const end = (settle: () => void): void => {
        if (isOver) return
        isOver = true
        // The promises of the last event still belong to this run, and more of them may fail.
        nextTurn(() => {
          process.off('unhandledRejection', fail).off('uncaughtException', fail)
          settle()
        })
      }
      const fail = (error: unknown): void => end(() => reject(error))
      const turn = (): void => {
        if (isOver) return
        if (this.#outside.length > 0) {
          return void Promise.all(this.#outside.splice(0)).then(() => nextTurn(turn))
        }
        nextTurn(turn)
        this.#step()
      }
      process.on('unhandledRejection', fail).on('uncaughtException', fail)
      this.call(this.root, main).then((result) => end(() => resolve(result)), fail)
      nextTurn(turn)
    })
  }

  #step(): void {
    this.steps += 1
    this.#nowMs += eventMs
    const { nextMs } = this.#timers
    const ready = nextMs <= this.#nowMs ? undefined : this.#ready.shift()
    if (ready === undefined) {
      if (nextMs === Number.POSITIVE_INFINITY) {
        throw new Error('The simulation waits for something that never happens')
      }
      this.#nowMs = Math.max(this.#nowMs, nextMs)
      this.current = this.root
      this.#timers.take()?.()
      return
    }
    const [process, event] = ready
    const freeAtMs = this.#busyUntilMs.get(process) ?? 0
    if (freeAtMs > this.#nowMs) return void this.#timers.set(freeAtMs, () => this.#ready.push(ready))
    this.current = process
    event()
  }
}
