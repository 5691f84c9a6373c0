// Sends the commands of a lock session.
//
// When a node does not respond, the client sends the same command to another node, and the id of the lock
// request ensures that it takes effect only once. However, the first node may still apply its copy much
// later, after the lock was released. To prevent that, every command carries the session's generation, a
// number that increases after each missing response, and the service rejects commands from an older
// generation. Rule numbers refer to docs/internals/calls.md.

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

type LockCommands = LocksOperations['commands']

/** How long a node may delay its response while nothing changes. The client then asks again. */
export const longPollMs = 15_000

export const isUnapplied = (error: unknown): boolean =>
  error instanceof ServiceError && error.outcome === 'unapplied'

interface SendOptions extends RetryOptions, HoldOptions {
  /** If true, the command is retried after any rejection, until the session ends. */
  readonly insists?: true
}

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
   * Sends a command, and retries until a node responds.
   *
   * @param createInput returns the input for each attempt
   * @throws {ServiceError} if the service rejects the command, or no node responds
   * @throws the signal's reason
   */
  async send<Name extends 'acquire' | 'release' | 'proclaim' | 'setValue'>(
    name: Name,
    createInput: () => Omit<InputOf<LockCommands[Name]>, 'session' | 'generation'>,
    options: SendOptions = this.retryOptions(),
  ): Promise<ResultOf<LockCommands[Name]>> {
    const { calls, session } = this
    const { holdMs, insists, signal, untilMs, responseTimeoutMs } = options

    // The generation of this command's latest attempt.
    let generation = this.#generation

    const next: NextRequest = (previous) => {
      // A `superseded` rejection contains the generation that the service expects.
      if (previous?.correction) {
        const expected = previous.correction['data'] as { readonly generation: number }
        this.#generation = Math.max(this.#generation, expected.generation)
      }
      if (previous?.outcome === 'unknown') this.#supersede(generation)

      generation = this.#generation
      const input = { session, generation, ...createInput() } as InputOf<LockCommands[Name]>
      return calls.request('commands', name, input, { holdMs })
    }

    const policy = policies.wait({
      superseded: 'repeat',
      'session-ended': 'return',
      otherwise: insists ? 'insist' : 'return',
    })

    try {
      return calls.read(await calls.nodes.ask(next, { signal, untilMs, responseTimeoutMs }, policy))
    } catch (error) {
      if (!isUnapplied(error)) this.#supersede(generation)
      this.#endLeaseIfSessionEnded(error)
      throw error
    }
  }

  /** Queries whether a lock request is waiting, granted or gone. */
  status(id: string, options: RetryOptions & HoldOptions = this.retryOptions()): Promise<RequestStatus> {
    return this.calls.query('request', { session: this.session, id }, options).catch((error) => {
      this.#endLeaseIfSessionEnded(error)
      throw error
    })
  }

  /** Returns retry options that allow `waitMs` for waiting, plus `deadlineMs` for a node to respond. */
  retryOptions(
    signal: AbortSignal = this.lease.signal,
    waitMs: number = Number.POSITIVE_INFINITY,
  ): RetryOptions {
    return { signal, untilMs: performance.now() + waitMs + this.calls.nodes.deadlineMs }
  }

  /** Cancels a lock request, whether it is waiting or was granted. */
  async cancel(id: string, options?: Pick<SendOptions, 'insists'>): Promise<void> {
    try {
      await this.send('release', () => ({ id }), { ...this.retryOptions(), ...options })
    } catch (error) {
      // If the session has ended, its requests are gone anyway.
      if (!this.lease.signal.aborted) throw error
    }
  }

  /**
   * Cancels a lock request that nobody needs any more. This runs in the background until it succeeds or the
   * session ends, because the service could otherwise grant a lock that nobody would release (C4.9).
   */
  withdraw(id: string, locks: readonly string[]): void {
    this.#withdrawals.set(id, locks)

    // This fails only if the client is closed, in which case the session expires anyway.
    const forget = (): void => void this.#withdrawals.delete(id)
    this.cancel(id, { insists: true }).then(forget, forget)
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
   * @throws in the same cases as `send`
   */
  async finishWithdrawals(ids: readonly string[], options: RetryOptions): Promise<void> {
    for (const id of ids) {
      if (this.#withdrawals.has(id)) await this.send('release', () => ({ id }), options)
      this.#withdrawals.delete(id)
    }
  }

  /** Moves past a generation, so that the service will reject any delayed commands that carry it. */
  #supersede(generation: number): void {
    this.#generation = Math.max(this.#generation, generation + 1)
  }

  #endLeaseIfSessionEnded(error: unknown): void {
    if (error instanceof ServiceRejection && error.code === 'session-ended') this.lease.end(error)
  }
}
