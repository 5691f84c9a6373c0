// The client for the lock service. Every lock is held by a session, which the client keeps alive. The client
// has its own session for `acquire`, and applications that need different settings can open more.

import type { SignalOptions } from '../base/abort.ts'
import { ServiceCalls } from '../base/calls.ts'
import { emitWarning } from '../base/channels/node.ts'
import { type ClientOptions, Nodes } from '../base/nodes.ts'
import { checkNoOptions, checkOptions } from '../base/options.ts'
import type { LockInfo, RequestInfo } from '../types.ts'
import type { LockCalls } from './commands.ts'
import {
  type AcquireOptions,
  acquireOptionNames,
  type Lock,
  tryAcquireOptionNames,
  type Want,
} from './lock.ts'
import { pollLock, watchLocks } from './lock-info.ts'
import { OwnSession } from './own-session.ts'
import { type CampaignOptions, LockSession, type SessionOptions, timeoutError } from './session.ts'

/**
 * A client of the lock service. All its methods can throw a `ServiceError`. In addition to the codes that all
 * services have, its `code` can be:
 *
 * - `timeout`: the lock could not be acquired in the given time.
 * - `session-ended`: the session and its locks are lost, or may be lost. The client replaces its own session,
 *   but not those of `openSession`.
 * - `released-by-operator`: an operator took the lock away. The session continues.
 * - `deadlock`: the request would cause a deadlock; `details.cycle` shows who would wait for whom. Release
 *   what the `owner` of this request holds, and start over.
 * - `upgrade-rejected`: an owner that shares a lock asked for it exclusively. Release the shared lock first.
 * - `permits-differ`: the name is in use for another kind of lock, or with another number of permits.
 * - `not-holder`: this request no longer holds the lock.
 * - `no-lock`: nobody holds the lock.
 * - `too-many-…`: a limit of the service is reached; the message names it.
 *
 * ```ts
 * await using client = new LockClient({ urls: ['https://10.0.0.1:8090', 'https://10.0.0.2:8090'] })
 * await using lock = await client.acquire('reports/daily')
 * await write(report, { token: lock.token, signal: lock.signal })
 * ```
 */
export class LockClient implements AsyncDisposable {
  readonly #calls: LockCalls
  readonly #sessions = new Set<LockSession>()
  readonly #ownSession: OwnSession
  readonly #warn: (message: string) => void

  /** @throws {TypeError} if an entry of `urls` is not a URL */
  constructor({ urls, ...options }: ClientOptions) {
    const { warn = emitWarning } = options
    this.#calls = new ServiceCalls(new Nodes(urls, options), 'locks')
    this.#ownSession = new OwnSession((signal) => this.openSession({ signal }), this.#calls.nodes)
    this.#warn = suppressRepeats(warn)
  }

  /**
   * Acquires a lock, or several in one step. Waits until they are granted.
   *
   * The client uses one session for all these calls, which keeps the process alive until `close`. If that
   * session ends, its locks are lost for good, and their signals fire. Waiting and later calls then use a new
   * session.
   *
   * @throws in the same cases as `LockSession.acquire` and `openSession`
   */
  async acquire(wants: Want | readonly Want[], options: AcquireOptions = {}): Promise<Lock> {
    checkOptions(options, acquireOptionNames)

    const lock = await this.#ownSession.acquire(wants, options)
    if (lock === null) throw timeoutError(wants, options)
    return lock
  }

  /** Like `acquire`, without waiting. Returns `null` if the locks cannot all be granted immediately. */
  async tryAcquire(
    wants: Want | readonly Want[],
    options: Omit<AcquireOptions, 'waitMs'> = {},
  ): Promise<Lock | null> {
    checkOptions(options, tryAcquireOptionNames)
    return this.#ownSession.acquire(wants, { ...options, waitMs: 0 })
  }

  /** Takes part in an election, as `LockSession.campaign` does, with the session of `acquire`. */
  async campaign(election: string, value: string, options: CampaignOptions = {}): Promise<Lock> {
    checkOptions(options, { waitMs: true, signal: true })
    return this.acquire(election, { ...options, value })
  }

  /**
   * Opens a session, and keeps it alive until it is closed. Use this if you need a different TTL, grace
   * period or lock delay than `acquire` provides. An outage longer than the TTL ends the session permanently.
   *
   * @throws {ServiceError} `too-many-sessions`, or `bad-request` if `graceMs` is too long
   */
  async openSession(options: SessionOptions = {}): Promise<LockSession> {
    const session = await LockSession.open(this.#calls, options, this.#warn)
    const { signal } = session

    // The session may have expired before the response arrived.
    if (signal.aborted) return session

    this.#sessions.add(session)
    const forget = (): void => void this.#sessions.delete(session)

    // Keep the session registered until it has finished closing, so that the client's `close` waits for it.
    signal.addEventListener('abort', () => void session.close().then(forget, forget))
    return session
  }

  /**
   * Checks whether the token belongs to a current holder. A resource that cannot ask each time can use a
   * `Fence` instead.
   */
  async validate(lock: string, token: number, ...extra: []): Promise<boolean> {
    checkNoOptions(extra)
    return this.#calls.query('validate', { lock, token })
  }

  /**
   * Follows an election. Yields the leader now and after each change; `null` if there is none.
   *
   * @throws the signal's reason
   */
  async *observe(election: string, options: SignalOptions = {}): AsyncGenerator<RequestInfo | null> {
    checkOptions(options, { signal: true })
    let previousJson: string | undefined

    for await (const { holders } of pollLock(this.#calls, election, options.signal)) {
      const leader = holders[0] ?? null
      const leaderJson = JSON.stringify(leader)
      if (leaderJson !== previousJson) yield leader
      previousJson = leaderJson
    }
  }

  /** Returns who holds a lock and who waits for it. This also works for an unused lock. */
  async get(lock: string, ...extra: []): Promise<LockInfo> {
    checkNoOptions(extra)
    const info = await this.#calls.query('get', { lock })

    // Nodes of 0.2.0 do not send this field, and without a token, `forceRelease` would have no condition.
    const shownTokens = info.holders.flatMap(({ token }) => token ?? [])
    const { highestToken = shownTokens.length === 0 ? null : Math.max(...shownTokens) } = info
    return { ...info, highestToken }
  }

  /**
   * Lists the locks in use whose names start with `prefix`, sorted by name. Each has only its first holders
   * and waiters.
   */
  list(prefix = '', ...extra: []): AsyncGenerator<LockInfo> {
    checkNoOptions(extra)
    return this.#calls.list('list', { prefix })
  }

  /**
   * Yields the same locks as `list`, and then yields a lock again whenever it changes. Rapid changes may be
   * coalesced, but the latest state is always reported.
   *
   * @throws the signal's reason, when the signal fires
   */
  watch(prefix: string, options: SignalOptions = {}): AsyncGenerator<LockInfo> {
    checkOptions(options, { signal: true })
    return watchLocks(this.#calls, prefix, options.signal)
  }

  /**
   * Takes a lock away from all of its holders. Returns how many requests held it. Needs the role `operator`.
   *
   * @param options.token the `highestToken` that `get` returned
   * @throws {ServiceError} `no-lock` if nobody holds it, or `not-holder` if the highest token is not `token`
   */
  async forceRelease(lock: string, options: { readonly token?: number | undefined } = {}): Promise<number> {
    checkOptions(options, { token: true })
    const { token } = options

    const { requests } = await this.#calls.submit('forceRelease', { lock, token })
    return requests
  }

  /**
   * Closes all sessions, which releases their locks.
   *
   * When the signal fires, the client stops trying. Sessions that are still open then expire automatically.
   */
  async close(options: SignalOptions = {}): Promise<void> {
    checkOptions(options, { signal: true })
    const { signal } = options

    const disconnect = (): void => this.#calls.nodes.close()
    if (signal?.aborted) {
      disconnect()
    } else {
      signal?.addEventListener('abort', disconnect)
    }
    this.#ownSession.stop()

    // This is a loop because new sessions may be opened while others are being closed.
    const outcomes: PromiseSettledResult<void>[] = []
    while (this.#sessions.size > 0) {
      const settled = await Promise.allSettled([...this.#sessions].map((session) => session.close()))
      for (const outcome of settled) outcomes.push(outcome)
    }
    disconnect()

    const failure = outcomes.find((outcome) => outcome.status === 'rejected')
    if (failure !== undefined) throw failure.reason
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'LockClient'
  }
}

/** Wraps `warn` so that it skips a message that is identical to the previous one. */
function suppressRepeats(warn: (message: string) => void): (message: string) => void {
  let lastMessage = ''

  return (message) => {
    if (message !== lastMessage) warn(message)
    lastMessage = message
  }
}
