// Sends a session's commands. If a node does not respond, the client sends the same command to another node.
// The id of the lock request ensures that the command takes effect once. But the first node may apply its
// copy late, after the lock was released. Therefore the session increases its generation after each missing
// response. The service then rejects late commands with a lower generation.

import type { RenewableLease } from '@quorate/lease'
import {
  type HoldOptions,
  type InputOf,
  type ResultOf,
  type ServiceCalls,
  ServiceRejection,
} from '../base/calls.ts'
import { ServiceError } from '../base/errors.ts'
import type { NextRequest, RetryOptions } from '../base/retry/loop.ts'
import { policies } from '../base/retry/policies.ts'
import type { LocksOperations, RequestStatus } from '../types.ts'

export type LockCalls = ServiceCalls<LocksOperations>

type All = LocksOperations['commands']

/** How long a node may delay its response while nothing changes. The client then asks again. */
export const holdMs = 15_000

export const isUnapplied = (error: unknown): boolean =>
  error instanceof ServiceError && error.outcome === 'unapplied'

export class Commands {
  readonly calls: LockCalls
  readonly lease: RenewableLease
  readonly session: string
  /** The requests that are being withdrawn, by id, each with the locks that it asked for. */
  readonly #withdrawals = new Map<string, readonly string[]>()
  #generation = 0

  constructor(calls: LockCalls, lease: RenewableLease, session: string) {
    this.calls = calls
    this.lease = lease
    this.session = session
  }

  /**
   * Sends a command until a node responds to it.
   *
   * @param fields returns the input for each attempt
   * @param options with `insists`, only the end of the session ends the attempts
   * @throws {ServiceError} the service rejects it, or no node responds
   * @throws the signal's reason
   */
  async send<Name extends 'acquire' | 'release' | 'proclaim' | 'setValue'>(
    name: Name,
    fields: () => Omit<InputOf<All[Name]>, 'session' | 'generation'>,
    options: RetryOptions & HoldOptions & { readonly insists?: true } = this.retryOptions(),
  ): Promise<ResultOf<All[Name]>> {
    const { calls, session } = this
    const { holdMs, insists, ...retry } = options
    let generation = this.#generation
    const supersede = (): void => {
      this.#generation = Math.max(this.#generation, generation + 1)
    }
    const next: NextRequest = (previous) => {
      if (previous?.correction) {
        const current = previous.correction['data'] as { readonly generation: number }
        this.#generation = Math.max(this.#generation, current.generation)
      }
      if (previous?.outcome === 'unknown') supersede()
      generation = this.#generation
      return calls.request('commands', name, { session, generation, ...fields() } as InputOf<All[Name]>, {
        holdMs,
      })
    }
    const policy = policies.wait({
      superseded: 'repeat',
      'session-ended': 'return',
      otherwise: insists ? 'insist' : 'return',
    })
    try {
      return calls.read(await calls.nodes.ask(next, retry, policy))
    } catch (error) {
      if (!isUnapplied(error)) supersede()
      throw this.#noteEnd(error)
    }
  }

  /** Returns what became of a lock request. */
  status(id: string, options: RetryOptions & HoldOptions = this.retryOptions()): Promise<RequestStatus> {
    return this.calls.query('request', { session: this.session, id }, options).catch((error) => {
      throw this.#noteEnd(error)
    })
  }

  /**
   * Returns the limits of a request that may wait for `waitMs`. After that, nodes have `deadlineMs` to
   * respond.
   */
  retryOptions(
    signal: AbortSignal = this.lease.signal,
    waitMs: number = Number.POSITIVE_INFINITY,
  ): RetryOptions {
    return { signal, untilMs: performance.now() + waitMs + this.calls.nodes.deadlineMs }
  }

  /** Cancels a lock request, whether it waits or was granted. */
  async cancel(id: string, insists?: true): Promise<void> {
    try {
      await this.send('release', () => ({ id }), { ...this.retryOptions(), ...(insists && { insists }) })
    } catch (error) {
      // The end of the session also ends its requests.
      if (!this.lease.signal.aborted) throw error
    }
  }

  /**
   * Cancels a lock request that nobody needs any more. This runs in the background until it succeeds or the
   * session ends, because the service could otherwise grant a lock that nobody would release (C4.9).
   */
  withdraw(id: string, locks: readonly string[]): void {
    this.#withdrawals.set(id, locks)

    // Only a closed client throws, and its session expires.
    const forget = (): void => void this.#withdrawals.delete(id)
    this.cancel(id, true).then(forget, forget)
  }

  /** Returns the ids of the requests for any of these locks that are still being withdrawn. */
  listWithdrawals(locks: readonly string[]): string[] {
    const overlapping = [...this.#withdrawals].filter(([, wanted]) =>
      wanted.some((lock) => locks.includes(lock)),
    )
    return overlapping.map(([id]) => id)
  }

  /**
   * Waits until these requests are withdrawn. It sends their releases again, which is harmless, so that the
   * ordinary rules for retries decide how long the caller waits, also during a stall (C3.7).
   *
   * @throws as `send`
   */
  async finishWithdrawals(ids: readonly string[], options: RetryOptions): Promise<void> {
    for (const id of ids) {
      if (this.#withdrawals.has(id)) await this.send('release', () => ({ id }), options)
      this.#withdrawals.delete(id)
    }
  }

  /** Ends the lease if the error says that the session has ended. Returns the error. */
  #noteEnd(error: unknown): unknown {
    if (error instanceof ServiceRejection && error.code === 'session-ended') this.lease.end(error)
    return error
  }
}
