import type { Clock } from '../../ports/clock.ts'

/** Longest delay of `setTimeout` in milliseconds. Node.js treats a longer delay as 1 ms. */
const timeoutMsMax = 2 ** 31 - 1

export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  stopwatchMs: performance.now.bind(performance),
  setTimer(delayMs, fire, keepsAlive = true) {
    const dueMs = performance.now() + delayMs
    const start = (waitMs: number): NodeJS.Timeout => {
      const started = setTimeout(check, Math.min(Math.ceil(waitMs), timeoutMsMax))
      return keepsAlive ? started : started.unref()
    }
    // Node reads the time once per turn, so a timer can fire a fraction of a millisecond early.
    const check = (): void => {
      const restMs = dueMs - performance.now()
      if (restMs <= 0) fire()
      else timeout = start(restMs)
    }
    let timeout = start(delayMs)
    return () => clearTimeout(timeout)
  },
}
