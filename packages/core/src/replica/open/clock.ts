// The default `Clock`, which uses the host's clocks and Node.js timers.

import { SuspendMeter } from '@quorate/lease'
import { timerMsMax } from '@quorate/util'
import type { Clock } from '../../ports/clock.ts'

const suspends = new SuspendMeter()

export const systemClock: Clock = {
  /** Includes the host's suspends, so that they shorten the replica's leases as any other pause does (R14.3). */
  monotonicMs: () => performance.now() + suspends.totalMs(),

  wallMs: () => Date.now(),
  stopwatchMs: performance.now.bind(performance),

  /** Unlike `setTimeout`, this never fires early, and supports delays of any length. */
  setTimer(delayMs, fire, keepsAlive = true) {
    const dueMs = performance.now() + delayMs
    let timeout: NodeJS.Timeout

    const schedule = (waitMs: number): void => {
      timeout = setTimeout(fireIfDue, Math.min(Math.ceil(waitMs), timerMsMax))
      if (!keepsAlive) timeout.unref()
    }

    // Even a short timeout can expire a fraction of a millisecond early, because Node.js reads the time only
    // once per turn of the event loop.
    const fireIfDue = (): void => {
      const remainingMs = dueMs - performance.now()
      if (remainingMs <= 0) {
        fire()
      } else {
        schedule(remainingMs)
      }
    }

    schedule(delayMs)
    return () => clearTimeout(timeout)
  },
}
