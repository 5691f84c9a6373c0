// Notices when an operator ends a session, or takes one of its locks away. An event stream reports what
// operators do. It may miss events, so all locks are checked whenever a stream starts, and every few seconds
// while there is no stream.

import { pause } from '@quorate/util'
import { ServiceError } from '../base/errors.ts'
import type { Commands } from './commands.ts'
import type { Lock } from './lock.ts'

const retryMs = 5_000

export class LossWatcher {
  readonly #commands: Commands
  readonly #locks = new Map<string, Lock>()
  /** Requests that were reported as lost before this client knew that they had been granted. */
  readonly #early = new Set<string>()
  #isFollowed = false

  constructor(commands: Commands) {
    this.#commands = commands
  }

  add(id: string, lock: Lock): void {
    this.#locks.set(id, lock)
    if (this.#early.delete(id)) this.#lose(id)
    if (this.#isFollowed) return
    this.#isFollowed = true
    void this.#follow()
  }

  delete(id: string): void {
    this.#locks.delete(id)
  }

  /** Follows the service's events until the session ends. */
  async #follow(): Promise<void> {
    const { calls, lease, session } = this.#commands
    for (let hasFailed = false; !lease.signal.aborted; ) {
      try {
        if (hasFailed) await this.#look()
        for await (const { value } of calls.stream('losses', () => ({ session }), { signal: lease.signal })) {
          if (value?.type === 'lost') this.#lose(value.id)
          else if (value?.type === 'session-ended') {
            lease.end(new ServiceError('session-ended', `The group has closed the session: ${value.reason}`))
          } else {
            await this.#look()
          }
        }
      } catch (error) {
        if (!(error instanceof ServiceError)) throw error
        // For example, the nodes serve too many streams already, or a proxy lets none through.
        hasFailed = true
        await pause(retryMs, { signal: lease.signal })
      }
    }
  }

  /** Checks all locks, because some events may have been missed. */
  async #look(): Promise<void> {
    for (const id of [...this.#locks.keys()]) {
      const { status } = await this.#commands.status(id)
      // The client may have released the lock meanwhile.
      if (status === 'none' && this.#locks.has(id)) this.#lose(id)
    }
  }

  #lose(id: string): void {
    const lock = this.#locks.get(id)
    if (lock === undefined) this.#early.add(id)
    else lock.lose(new ServiceError('released-by-operator', 'An operator has taken the lock away'))
  }
}
