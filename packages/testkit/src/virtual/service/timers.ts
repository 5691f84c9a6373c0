// Simulated versions of Node.js's timer functions, which globals.ts installs. A timer belongs to the virtual
// process that set it, so it waits while that process is paused and never fires after it is killed.

import type { CancelTimer } from '@quorate/core/ports'
import type { VirtualProcess } from '../process.ts'

/** Node.js only accepts delays that fit into a signed 32-bit integer. */
const delayLimitMs = 2 ** 31

/** Keeps each process's immediates in order. */
const immediateQueues = new WeakMap<VirtualProcess, (event: () => void) => void>()

/** Stands in for the handle that `setTimeout`, `setInterval` and `setImmediate` return. */
export class Timer {
  readonly #schedule: () => CancelTimer
  #cancel: CancelTimer

  /** @param schedule called now, and again on each `refresh` */
  constructor(schedule: () => CancelTimer) {
    this.#schedule = schedule
    this.#cancel = schedule()
  }

  refresh(): this {
    this.close()
    this.#cancel = this.#schedule()
    return this
  }

  close(): void {
    this.#cancel()
  }

  // `ref` and `unref` have no effect, because a simulated process never exits for lack of work.
  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

export function startTimeout(owner: VirtualProcess, fire: () => void, ms: number | undefined): Timer {
  // As in Node.js, a delay that is missing or out of range counts as 1 ms.
  const requestedMs = Number(ms)
  const delayMs = requestedMs >= 1 && requestedMs < delayLimitMs ? requestedMs : 1

  return new Timer(() => owner.setTimer(delayMs, fire))
}

export function startInterval(owner: VirtualProcess, fire: () => void, ms: number | undefined): Timer {
  const tick = (): void => {
    // Reschedule first, so that `fire` can clear the interval.
    timer.refresh()
    fire()
  }

  const timer = startTimeout(owner, tick, ms)
  return timer
}

export function startImmediate(owner: VirtualProcess, fire: () => void): Timer {
  const enqueue = immediateQueues.get(owner) ?? owner.openQueue()
  immediateQueues.set(owner, enqueue)

  return new Timer(() => {
    let isCancelled = false
    enqueue(() => {
      if (!isCancelled) fire()
    })

    return () => {
      isCancelled = true
    }
  })
}

/** Like the functions in `node:timers/promises`, resolves with `value` when the timer fires. */
export function waitForTimer(
  start: (fire: () => void) => Timer,
  value: unknown,
  signal?: AbortSignal,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.close()
      const error = new Error('The operation was aborted', { cause: signal?.reason })
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }

    const timer = start(() => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    })

    if (signal?.aborted) {
      abort()
    } else {
      signal?.addEventListener('abort', abort)
    }
  })
}
