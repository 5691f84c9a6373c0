// A session owns a client's locks and its pending lock requests. The client renews it until it is closed, and
// the group expires it if no renewal arrives within the TTL. The session's signal fires a grace period before
// that can happen, which gives the holder time to stop.

import { RenewableLease, SuspendMeter } from '@quorate/lease'
import { describeApplication } from '#transport'
import type { ResultOf } from '../base/calls.ts'
import { checkDuration } from '../base/encode.ts'
import { ServiceError } from '../base/errors.ts'
import { checkNoOptions, checkOptions } from '../base/options.ts'
import { randomId } from '../base/random-id.ts'
import type { LocksOperations } from '../types.ts'
import { Commands, type LockCalls } from './commands.ts'
import { keepAlive, type Opening, renewIfHalfOver } from './keep-alive.ts'
import {
  type AcquireOptions,
  acquire,
  acquireOptionNames,
  Lock,
  normalizeWants,
  tryAcquireOptionNames,
  type Want,
} from './lock.ts'
import { LossWatcher } from './loss-watcher.ts'
import { defaultGraceMs, shortSessionWarning, termMs } from './session-ttl.ts'

export interface SessionOptions {
  /**
   * The group expires the session if the client cannot renew it for this long, in milliseconds. The default
   * follows the timeouts of Corosync, so that the session survives the death of another host. A shorter time
   * causes a warning.
   */
  readonly ttlMs?: number | undefined

  /**
   * The signals of the session and its locks fire at least this long before the group may expire the session, in
   * milliseconds. Holders need this time to stop. Default: 5,000, or 7/30 of `ttlMs` if that is less, such
   * as 3,500 of 15,000.
   */
  readonly graceMs?: number | undefined

  /**
   * How long the locks stay blocked if the session expires or an operator closes it, in milliseconds.
   * Default: 0.
   */
  readonly lockDelayMs?: number

  /**
   * A readable name for the holder, of at most 200 characters. Default: the script, host and process id, as
   * in `backup.js on web1 (pid 42)`. In a browser, there is no default.
   */
  readonly application?: string | undefined

  /**
   * Aborts the attempts to open the session. The call then throws the signal's reason. Has no effect on an
   * open session.
   */
  readonly signal?: AbortSignal
}

export type CampaignOptions = Pick<AcquireOptions, 'waitMs' | 'signal'>

/** If a process notices the end of its lease later than this, we assume that it was paused. */
const pauseMsMin = 1_000

/** Stands in for the default TTL, which is unknown until the service responds. */
const assumedTtlMs = 15_000

const idReuseMsMax = 10_000

/** Explains why a session's lease ended, which this process noticed `lateMs` after the fact. */
function describeLoss(problems: string, lateMs: number): string {
  const summary = 'No node has confirmed the session in time, so others may get its locks'

  // After a pause, any problems recorded for the nodes are either outdated or caused by the pause.
  if (lateMs > pauseMsMin) return `${summary}. This process was probably paused or overloaded`

  if (problems !== '') return `${summary}. ${problems}`
  return `${summary}. No request has failed, so the nodes, the network or this process were too slow`
}

/**
 * Returns how long the attempts to open a session reuse the same id.
 *
 * Attempts with the same id open only one session, whereas with a new id each time, every lost response could
 * leave a session behind. The id is still replaced after a while, because an old id could return a session
 * that is about to expire.
 */
function idReuseMs(options: SessionOptions): number {
  const { ttlMs = assumedTtlMs, graceMs = defaultGraceMs(ttlMs) } = options
  return Math.min((termMs(ttlMs) - graceMs) / 3, idReuseMsMax)
}

function checkGrace(graceMs: number, ttlMs: number): void {
  if (graceMs < termMs(ttlMs)) return

  throw new ServiceError(
    'bad-request',
    `The service lets a session live for ${ttlMs} ms, so a grace of ${graceMs} ms is too long: give one below nine tenths of that`,
  )
}

type OpenSessionResult = ResultOf<LocksOperations['commands']['openSession']>

export class LockSession implements AsyncDisposable {
  /** The session's name at the service. */
  readonly id: string

  /** The `graceMs` of the options, or its default. */
  readonly graceMs: number

  readonly #commands: Commands
  readonly #lossWatcher: LossWatcher
  #ttlMs: number
  #lastRequestId = 0

  /** Settles when `close` has ended the session at the service. */
  #closed = Promise.resolve()

  /** @throws {ServiceError} see `LockClient.openSession` */
  static async open(
    calls: LockCalls,
    options: SessionOptions,
    warn: (message: string) => void,
  ): Promise<LockSession> {
    checkOptions(options, { ttlMs: true, graceMs: true, lockDelayMs: true, application: true, signal: true })
    const { graceMs: requestedGraceMs, signal, application = describeApplication(), ...body } = options
    checkDuration('graceMs', requestedGraceMs ?? 0)

    let id = ''
    let idCreatedAtMs = Number.NEGATIVE_INFINITY
    let suspends = new SuspendMeter()
    const nextRequest = () => {
      const nowMs = performance.now()
      if (nowMs + suspends.totalMs() - idCreatedAtMs > idReuseMs(options)) {
        id = randomId()
        idCreatedAtMs = nowMs
        suspends = new SuspendMeter()
      }
      return calls.request('commands', 'openSession', { ...body, application, id })
    }

    const response = await calls.nodes.ask(nextRequest, { signal })
    const opened = calls.read<OpenSessionResult>(response)
    const { session, ttlMs } = opened
    const { graceMs = defaultGraceMs(ttlMs) } = options
    checkGrace(graceMs, ttlMs)

    const warning = shortSessionWarning(opened, ttlMs, graceMs)
    if (warning !== null) warn(warning)

    // The lease counts from the first attempt with this id, which may be the one that opened the session.
    const opening = { sentAtMs: idCreatedAtMs, suspends, ttlMs, graceMs }
    return new LockSession(calls, session, await renewIfHalfOver(calls, session, opening, signal))
  }

  private constructor(calls: LockCalls, id: string, opening: Opening) {
    const { sentAtMs, suspends, ttlMs, graceMs } = opening
    const reason = (lateMs: number) =>
      new ServiceError('session-ended', describeLoss(calls.nodes.problems, lateMs))
    const lease = new RenewableLease(sentAtMs + termMs(ttlMs), { graceMs, reason, suspends })

    this.id = id
    this.graceMs = graceMs
    this.#commands = new Commands(calls, lease, id)
    this.#lossWatcher = new LossWatcher(this.#commands)
    this.#ttlMs = ttlMs

    void keepAlive(this.#commands, opening, (renewedTtlMs) => {
      this.#ttlMs = renewedTtlMs
    })
  }

  /** The `ttlMs` of the options, or its default. The default can change with each renewal. */
  get ttlMs(): number {
    return this.#ttlMs
  }

  /** Fires when the session and its locks are lost, or may be lost soon. The reason is a `ServiceError`. */
  get signal(): AbortSignal {
    return this.#commands.lease.signal
  }

  /**
   * Time at which `signal` fires, on the clock of `performance.now()`. Each renewal of the session postpones
   * it. The holder must have stopped `graceMs` later.
   */
  get safeUntilMs(): number {
    return this.#commands.lease.expiresAtMs - this.graceMs
  }

  /**
   * Acquires a lock, or several in one step. Waits until they are granted.
   *
   * ```ts
   * await using lock = await session.acquire('reports/daily', { waitMs: 5_000 })
   * await using both = await session.acquire(['a', shared('b')])
   * ```
   *
   * @throws {ServiceError} `timeout`, `session-ended`, `deadlock`, `upgrade-rejected`, `permits-differ`, …
   * @throws the signal's reason
   */
  async acquire(wants: Want | readonly Want[], options: AcquireOptions = {}): Promise<Lock> {
    checkOptions(options, acquireOptionNames)

    const lock = await this.#acquire(wants, options)
    if (lock === null) throw timeoutError(wants, options)
    return lock
  }

  /** Acquires locks without waiting. Returns `null` if they cannot all be granted immediately. */
  async tryAcquire(
    wants: Want | readonly Want[],
    options: Omit<AcquireOptions, 'waitMs'> = {},
  ): Promise<Lock | null> {
    checkOptions(options, tryAcquireOptionNames)
    return await this.#acquire(wants, { ...options, waitMs: 0 })
  }

  /**
   * Takes part in an election, which is a lock whose holder is the leader. Resolves when this session becomes
   * the leader, which it remains until the lock is released or its signal fires. Use `Lock.proclaim` to
   * change the value, and `LockClient.observe` to follow the election.
   *
   * @param value the value that observers see, such as the leader's address
   * @throws in the same cases as `acquire`
   */
  async campaign(election: string, value: string, options: CampaignOptions = {}): Promise<Lock> {
    checkOptions(options, { waitMs: true, signal: true })
    return await this.acquire(election, { ...options, value })
  }

  /** Releases all locks, and fires their signals. If no node responds, the session expires automatically. */
  async close(...extra: []): Promise<void> {
    checkNoOptions(extra)
    const { lease } = this.#commands
    if (!lease.signal.aborted) {
      // Set before the signals fire, because their listeners may call `close`, too.
      this.#closed = this.#closeAtService()
      lease.end(new ServiceError('session-ended', 'The session was closed'))
    }

    await this.#closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #closeAtService(): Promise<void> {
    const { calls, session } = this.#commands

    try {
      const response = await calls.nodes.ask(() => calls.request('commands', 'closeSession', { session }))
      calls.read(response)
    } catch (error) {
      // If no node responds, the session expires anyway, because it is no longer renewed.
      if (!(error instanceof ServiceError && error.code === 'unavailable')) throw error
    }
  }

  async #acquire(wants: Want | readonly Want[], options: AcquireOptions): Promise<Lock | null> {
    this.#lastRequestId += 1
    const id = `${this.#lastRequestId}`

    const grant = await acquire(this.#commands, id, wants, options)
    if (grant === null) return null

    const firstLock = normalizeWants(wants)[0]?.lock ?? ''
    const lock = new Lock(this.#commands, grant, firstLock, () => this.#lossWatcher.delete(id))
    this.#lossWatcher.add(id, lock)
    return lock
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'LockSession'
  }
}

export function timeoutError(wants: Want | readonly Want[], { waitMs }: AcquireOptions): ServiceError {
  const names = normalizeWants(wants).map(({ lock }) => `'${lock}'`)
  const message = `${names.join(', ')} could not be acquired within ${waitMs} ms`
  return new ServiceError('timeout', message, { outcome: 'unapplied' })
}
