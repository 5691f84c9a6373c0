// The load of the programs that run during an upgrade. No call may fail, because a majority is always up.

import { setTimeout as sleep } from 'node:timers/promises'

export class Load {
  readonly #stopper = new AbortController()
  readonly #loops: Promise<void>[] = []

  /** Calls `step` with 0, 1, 2 and so on. If it throws, the unhandled rejection ends the process. */
  repeat(pauseMs: number, step: (count: number) => Promise<void>): void {
    const loop = async (): Promise<void> => {
      for (let count = 0; !this.#stopper.signal.aborted; count++) {
        await step(count)
        await sleep(pauseMs)
      }
    }

    this.#loops.push(loop())
  }

  /** Waits for the steps in progress, and starts no more. */
  async stop(): Promise<void> {
    this.#stopper.abort()
    await Promise.all(this.#loops)
  }
}
