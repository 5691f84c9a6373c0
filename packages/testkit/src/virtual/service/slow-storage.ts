import { setTimeout as sleep } from 'node:timers/promises'
import type { Storage } from '@quorate/core'

/**
 * Returns a storage whose writes reach the disk late, but in order. A process that is killed loses those that
 * still wait.
 *
 * @param delayMs returns the delay of the next write
 */
export function delayWrites(storage: Storage, delayMs: () => number): Storage {
  let waiting = 0
  let last: Promise<unknown> = Promise.resolve()
  return {
    load: () => storage.load(),
    write(write, done) {
      if (waiting === 0 && delayMs() === 0) return storage.write(write, done)
      waiting += 1
      last = Promise.all([last, sleep(delayMs())]).then(() => {
        waiting -= 1
        storage.write(write, done)
      })
    },
    close: () => last.then(() => storage.close()),
  }
}
