// Detects when an operator closes a session or takes one of its locks away.
//
// The service reports both on an event stream. Because events can be missed, the watcher also checks every
// lock whenever a stream starts, and every few seconds while no stream can be opened.

import { pause } from '@quorate/util'
import { ServiceError } from '../base/errors.ts'
import type { Commands } from './commands.ts'
import type { Lock } from './lock.ts'

const retryDelayMs = 5_000

export class LossWatcher {
  readonly #commands: Commands
  readonly #locksByRequest = new Map<string, Lock>()

  /** Requests that were reported as lost before this client knew that they had been granted. */
  readonly #earlyLosses = new Set<string>()

  #hasStarted = false

  constructor(commands: Commands) {
    this.#commands = commands
  }

  /** Watches the lock that was granted for a request. The first lock opens the event stream. */
  add(id: string, lock: Lock): void {
    this.#locksByRequest.set(id, lock)

    const wasAlreadyLost = this.#earlyLosses.delete(id)
    if (wasAlreadyLost) this.#reportLoss(id)

    if (!this.#hasStarted) {
      this.#hasStarted = true
      void this.#follow()
    }
  }

  delete(id: string): void {
    this.#locksByRequest.delete(id)
  }

  /** Follows the service's events until the session ends. */
  async #follow(): Promise<void> {
    const { calls, lease, session } = this.#commands
    let hasFailed = false

    while (!lease.signal.aborted) {
      try {
        if (hasFailed) await this.#checkAllLocks()

        for await (const { value } of calls.stream('losses', () => ({ session }), { signal: lease.signal })) {
          if (value?.type === 'lost') {
            this.#reportLoss(value.id)
          } else if (value?.type === 'session-ended') {
            lease.end(new ServiceError('session-ended', `The group has closed the session: ${value.reason}`))
          } else {
            await this.#checkAllLocks()
          }
        }
      } catch (error) {
        if (!(error instanceof ServiceError)) throw error

        // The nodes may already be serving too many streams, for example, or a proxy may block streams.
        hasFailed = true
        await pause(retryDelayMs, { signal: lease.signal })
      }
    }
  }

  /** Checks all locks, because some events may have been missed. */
  async #checkAllLocks(): Promise<void> {
    for (const id of [...this.#locksByRequest.keys()]) {
      const { status } = await this.#commands.status(id)

      // The client may have released the lock meanwhile.
      if (status === 'none' && this.#locksByRequest.has(id)) this.#reportLoss(id)
    }
  }

  #reportLoss(id: string): void {
    const lock = this.#locksByRequest.get(id)

    if (lock === undefined) {
      this.#earlyLosses.add(id)
    } else {
      lock.lose(new ServiceError('released-by-operator', 'An operator has taken the lock away'))
    }
  }
}
