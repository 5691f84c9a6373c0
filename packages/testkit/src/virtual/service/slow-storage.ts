// Simulates a slow disk. The delays pass on virtual time, because the simulation replaces Node.js's timers.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Storage } from '@quorate/core'

/**
 * Wraps `storage` so that writes reach the disk late, but still in order. If the process is killed, the
 * writes that are still pending are lost.
 *
 * @param currentDelayMs returns the delay for the next write
 */
export function delayWrites(storage: Storage, currentDelayMs: () => number): Storage {
  let pendingCount = 0
  let lastWrite: Promise<void> = Promise.resolve()

  return {
    load: () => storage.load(),

    write(write, done) {
      // Even a write without a delay must not overtake one that is pending.
      const delayMs = currentDelayMs()
      if (delayMs === 0 && pendingCount === 0) {
        storage.write(write, done)
        return
      }

      pendingCount += 1
      lastWrite = Promise.all([lastWrite, sleep(delayMs)]).then(() => {
        pendingCount -= 1
        storage.write(write, done)
      })
    },

    close: () => lastWrite.then(() => storage.close()),
  }
}
