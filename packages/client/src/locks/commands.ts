// Sends a session's commands. If a node does not answer, the client sends the same command to another node. The id of
// the lock request ensures that the command takes effect once. But the first node may apply its copy late, after the
// lock was released. Therefore the session increases its generation after each missing answer. The service then refuses
// late commands with a lower generation.

import { allowManyListeners, type RenewableLease } from '@quorate/lease'
import { errorOf, failureOf, resultOf } from '../base/errors.ts'
import { type Nodes, type Patience, pause, type Request } from '../base/nodes.ts'

/** How long a node may delay its answer while nothing changes. The client then asks again. */
export const holdMs = 15_000

/** Pause before the client tries again to withdraw a request. */
const retryMs = 1_000

export class Commands {
  readonly nodes: Nodes
  readonly lease: RenewableLease
  readonly session: string
  /** Path of the session. */
  readonly path: string
  #generation = 0

  constructor(nodes: Nodes, lease: RenewableLease, session: string) {
    this.nodes = nodes
    this.lease = lease
    this.session = session
    this.path = `/sessions/${encodeURIComponent(session)}`
  }

  /** Increases when a command gets no answer: that command may still be applied. */
  get generation(): number {
    return this.#generation
  }

  /**
   * Sends a command until a node answers it.
   *
   * @param next creates the HTTP request for each attempt
   * @throws {ServiceError} the service refuses it, or no node answers
   * @throws the signal's reason
   */
  async send<T>(next: () => Request, patience: Patience = this.patience()): Promise<T> {
    for (;;) {
      const answer = await this.nodes.ask(() => this.#stamped(next()), patience)
      const { code, generation = 0 } = (failureOf(answer) ?? {}) as { code?: string; generation?: number }
      if (code === 'session-ended') this.lease.end(errorOf(answer))
      if (code !== 'superseded') return resultOf(answer)
      this.#generation = Math.max(this.#generation, generation)
    }
  }

  /** Returns the limits of a request that may wait for `waitMs`. After that, nodes have `deadlineMs` to answer. */
  patience(signal: AbortSignal = this.lease.signal, waitMs: number = Number.POSITIVE_INFINITY): Patience {
    return { signal, untilMs: performance.now() + waitMs + this.nodes.deadlineMs }
  }

  requestPath(id: string): string {
    return `${this.path}/requests/${id}`
  }

  /** Ends a lock request, whether it waits or was granted. */
  async takeBack(id: string, patience?: Patience): Promise<void> {
    try {
      await this.send(() => ({ method: 'DELETE', path: this.requestPath(id) }), patience)
    } catch (error) {
      // The end of the session also ends its requests.
      if (!this.lease.signal.aborted) throw error
    }
  }

  /**
   * Ends a lock request that nobody needs any more. If this fails, tries again in the background until the session
   * ends. Otherwise the service could later grant a lock that nobody would release.
   */
  async withdraw(id: string): Promise<void> {
    try {
      await this.takeBack(id, this.patience(this.lease.signal, 0))
    } catch {
      void pause(retryMs, this.lease.signal).then(() => this.withdraw(id))
    }
  }

  #stamped(request: Request): Request {
    const generation = this.#generation
    return {
      ...request,
      ...(generation > 0 && request.method !== 'GET' && { path: `${request.path}?generation=${generation}` }),
      unanswered: () => {
        if (this.#generation === generation) this.#generation += 1
      },
    }
  }
}

/**
 * A signal that fires as soon as one of two given signals fires. `AbortSignal.any` is unsuitable: each call takes
 * memory that is freed only with the given signals, and the signal of a session may live for years.
 */
export class Either implements Disposable {
  readonly #controller = new AbortController()
  readonly #signals: readonly AbortSignal[]

  constructor(...signals: readonly [AbortSignal, AbortSignal]) {
    this.#signals = signals
    for (const signal of signals) {
      allowManyListeners(signal)
      signal.addEventListener('abort', this.#look)
    }
    this.#look()
  }

  get signal(): AbortSignal {
    return this.#controller.signal
  }

  /** Stops following both signals. */
  [Symbol.dispose](): void {
    for (const signal of this.#signals) signal.removeEventListener('abort', this.#look)
  }

  readonly #look = (): void => {
    const fired = this.#signals.find(({ aborted }) => aborted)
    if (fired !== undefined) this.#controller.abort(fired.reason)
  }
}
