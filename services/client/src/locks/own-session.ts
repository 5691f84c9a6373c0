// Manages the session behind `LockClient.acquire`. The session is opened on first use, and replaced after it
// ends. Its locks are then lost for good, and only requests that were still waiting move to the new session.

import { pause } from '@quorate/util'
import { throwIfAborted } from '../base/abort.ts'
import { checkDuration } from '../base/encode.ts'
import { ServiceError } from '../base/errors.ts'
import type { Nodes } from '../base/nodes.ts'
import { backoffMs, backoffs, withJitter } from '../base/retry/backoff.ts'
import type { AcquireOptions, Lock, Want } from './lock.ts'
import type { LockSession } from './session.ts'
import { waitWithin } from './wait-within.ts'

export class OwnSession {
  readonly #open: (signal: AbortSignal) => Promise<LockSession>
  readonly #nodes: Nodes
  readonly #stopping = new AbortController()

  /** The most recently opened session, which may have ended since. */
  #session: LockSession | undefined

  /**
   * Set while a session is being opened. Concurrent calls share it, so none of their signals may abort it.
   */
  #opening: Promise<LockSession> | undefined

  constructor(open: (signal: AbortSignal) => Promise<LockSession>, nodes: Nodes) {
    this.#open = open
    this.#nodes = nodes
  }

  /** Acquires locks, with a new session if needed. Returns `null` if not granted within `waitMs`. */
  async acquire(wants: Want | readonly Want[], options: AcquireOptions): Promise<Lock | null> {
    const { signal, waitMs = Number.POSITIVE_INFINITY } = options
    checkDuration('waitMs', waitMs)
    const waitEndMs = performance.now() + waitMs
    const untilMs = waitEndMs + this.#nodes.deadlineMs

    for (let attempt = 1; ; attempt++) {
      throwIfAborted(signal)

      try {
        // The first attempt relies on the normal deadline for opening a session, which a stall extends (C3.7
        // in docs/internals/calls.md). A retry gets only the remaining time.
        const limits = attempt === 1 ? { signal } : { signal, untilMs }
        const session = await waitWithin(this.#getOrOpenSession(), limits, this.#nodes)

        const remainingMs = Math.max(0, Math.ceil(waitEndMs - performance.now()))
        return await session.acquire(wants, { ...options, waitMs: Math.min(remainingMs, waitMs) })
      } catch (error) {
        // The signal's reason may have any code, for example if it is the signal of a lost lock.
        if (signal?.aborted || !(error instanceof ServiceError)) throw error
        if (error.code === 'timeout') return null
        if (!this.#mayRetry(error) || performance.now() >= untilMs) throw error

        await pause(withJitter(backoffMs(backoffs.failing, attempt)), { signal })
      }
    }
  }

  #mayRetry({ code }: ServiceError): boolean {
    if (this.#stopping.signal.aborted) return false
    if (code === 'session-ended') return true

    // Until a session is opened, the URLs may be mistyped, and a call without `waitMs` would hang silently.
    const hasEverOpened = this.#session !== undefined
    return code === 'unavailable' && hasEverOpened
  }

  /** Stops opening sessions. The client closes the current one along with all of its other sessions. */
  stop(): void {
    this.#stopping.abort(new ServiceError('unavailable', 'The client was closed'))
  }

  async #getOrOpenSession(): Promise<LockSession> {
    if (this.#session !== undefined && !this.#session.signal.aborted) return this.#session

    this.#opening ??= this.#open(this.#stopping.signal)
      .then((session) => {
        this.#session = session
        return session
      })
      .finally(() => {
        this.#opening = undefined
      })
    return this.#opening
  }
}
