// The session with which a `LockClient` acquires locks itself. It is opened when it is first needed, and
// again after it has ended. The locks of an ended session stay lost: only requests that were not granted move
// to the next one.

import { pause } from '@quorate/util'
import { throwIfAborted } from '../base/abort.ts'
import { checkDuration } from '../base/encode.ts'
import { ServiceError } from '../base/errors.ts'
import type { Nodes } from '../base/nodes.ts'
import { backoffMs, backoffs, withJitter } from '../base/retry/backoff.ts'
import type { AcquireOptions, Lock, Want } from './lock.ts'
import type { Session } from './session.ts'
import { waitWithin } from './wait-within.ts'

export class OwnSession {
  readonly #open: (signal: AbortSignal) => Promise<Session>
  readonly #nodes: Nodes
  readonly #stopping = new AbortController()
  #session: Session | undefined
  /** Concurrent calls share this, so none of their signals may abort it. */
  #opening: Promise<Session> | undefined

  constructor(open: (signal: AbortSignal) => Promise<Session>, nodes: Nodes) {
    this.#open = open
    this.#nodes = nodes
  }

  /** Returns `null` if the locks were not granted within `waitMs`. */
  async acquire(wants: Want | readonly Want[], options: AcquireOptions): Promise<Lock | null> {
    const { signal, waitMs = Number.POSITIVE_INFINITY } = options
    checkDuration('waitMs', waitMs)
    const endMs = performance.now() + waitMs
    const untilMs = endMs + this.#nodes.deadlineMs

    for (let failures = 1; ; failures++) {
      throwIfAborted(signal)
      try {
        // Opening a session has its own deadline, which a stall extends (C3.7). A retry gets only the
        // remaining time.
        const limits = failures === 1 ? { signal } : { signal, untilMs }
        const session = await waitWithin(this.#get(), limits, this.#nodes)
        const leftMs = Math.max(0, Math.ceil(endMs - performance.now()))
        return await session.acquire(wants, { ...options, waitMs: Math.min(leftMs, waitMs) })
      } catch (error) {
        // The signal's reason may have any code, for example if it is the signal of a lost lock.
        if (signal?.aborted || !(error instanceof ServiceError)) throw error
        if (error.code === 'timeout') return null
        if (!this.#mayRetry(error) || performance.now() >= untilMs) throw error
        await pause(withJitter(backoffMs(backoffs.failing, failures)), { signal })
      }
    }
  }

  /**
   * Until a first session was opened, the URLs may be mistyped. A call without `waitMs` would then hang in
   * silence.
   */
  #mayRetry({ code }: ServiceError): boolean {
    if (this.#stopping.signal.aborted) return false
    return code === 'session-ended' || (code === 'unavailable' && this.#session !== undefined)
  }

  /** Opens no further session. The client closes the current one, together with its others. */
  stop(): void {
    this.#stopping.abort(new ServiceError('unavailable', 'The client was closed'))
  }

  async #get(): Promise<Session> {
    if (this.#session?.signal.aborted === false) return this.#session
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
