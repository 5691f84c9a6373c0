// Waits for a lock on behalf of `quorate lock run` and `quorate lock elect`. Once the wait has started, it
// survives outages, because scripts rarely retry a failed command.

import { type Lock, type LockClient, type LockSession, ServiceError, type Want } from '@quorate/client'
import { formatDuration, pause } from '@quorate/client/base'
import type { Io } from '@quorate/server/internal/command-line'
import { announceWait } from '@quorate/server/internal/commands'
import { hasErrorCode } from '../errors.ts'
import { describeHolders } from './output.ts'

export interface AcquireOptions {
  readonly name: string

  /** The lock together with its mode: exclusive, shared or a number of permits. */
  readonly want: Want

  /** A string that other clients can see, such as a leader's address. */
  readonly value?: string

  /** How long to wait, or `undefined` to wait indefinitely. */
  readonly waitMs: number | undefined

  // The remaining fields are `SessionOptions`, for which `undefined` selects the default.
  readonly application?: string | undefined
  readonly ttlMs: number | undefined
  readonly graceMs?: number | undefined
}

export interface AcquiredLock {
  readonly lock: Lock
  readonly session: LockSession
}

const retryDelayMs = 1_000

/**
 * Acquires a lock. It fails if no node responds at the start. If the session expires during a later outage,
 * it opens a new session, which joins the queue at the back.
 *
 * @throws the errors of `LockClient.openSession` and `LockSession.acquire`
 */
export async function waitForLock(
  client: LockClient,
  options: AcquireOptions,
  io: Io,
): Promise<AcquiredLock> {
  const { name, application, ttlMs, graceMs, waitMs = Number.POSITIVE_INFINITY } = options
  const openSession = () => client.openSession({ application, ttlMs, graceMs, signal: io.signal })
  let session = await openSession()

  // If an ancestor process holds the lock, waiting would mean waiting for ourselves. We still try once,
  // because a shared lock or a semaphore may have room for both of us.
  const isNested = await isHeldByAncestor(client, name)
  const deadlineMs = performance.now() + (isNested ? 0 : waitMs)
  using _notice = announceWait(io, () => appendHolders(`the lock '${name}'`, client, name))

  for (;;) {
    try {
      const lock = await retryUntil(() => requestLock(session, options, deadlineMs), deadlineMs, io)
      return { lock, session }
    } catch (error) {
      io.signal.throwIfAborted()

      if (hasErrorCode(error, 'timeout')) {
        if (isNested) throw deadlockError(name, error)

        const message = `The lock '${name}' could not be acquired within ${formatDuration(waitMs)}`
        throw new ServiceError('timeout', await appendHolders(message, client, name), { cause: error })
      }

      if (!hasExpired(session)) throw error
      io.problem(
        `Lost the place in the queue for '${name}', and will join the queue again at its end. ${(error as Error).message}`,
      )
    }

    session = await retryUntil(openSession, deadlineMs, io)
  }
}

function requestLock(
  session: LockSession,
  { want, value }: AcquireOptions,
  deadlineMs: number,
): Promise<Lock> {
  const remainingMs = Math.max(0, Math.ceil(deadlineMs - performance.now()))

  const options: { waitMs?: number; value?: string } = {}
  if (Number.isFinite(remainingMs)) options.waitMs = remainingMs
  if (value !== undefined) options.value = value

  return session.acquire(want, options)
}

/** Tells an expired session apart from one that an operator closed, after which the command must fail. */
function hasExpired({ signal, safeUntilMs }: LockSession): boolean {
  return signal.aborted && performance.now() >= safeUntilMs
}

function deadlockError(name: string, cause: unknown): ServiceError {
  return new ServiceError(
    'deadlock',
    `This command runs inside another one that holds the lock '${name}', so it would wait for ever`,
    { cause },
  )
}

/** Appends the lock's holders to a message, unless there are none or they cannot be fetched. */
async function appendHolders(message: string, client: LockClient, name: string): Promise<string> {
  const holders = await client.get(name).then(describeHolders, () => null)
  return holders === null ? message : `${message}: ${holders}`
}

async function isHeldByAncestor(client: LockClient, name: string): Promise<boolean> {
  const results = await Promise.all(listOuterTokens().map((token) => client.validate(name, token)))
  return results.includes(true)
}

/** Returns the fencing tokens of every `lock run` and job that this process is running inside. */
export function listOuterTokens(): number[] {
  const { QUORATE_OUTER_LOCK_TOKENS: outer = '', QUORATE_LOCK_TOKEN: nearest = '' } = process.env

  const tokens = [...outer.split(','), nearest].map(Number)
  return tokens.filter((token) => Number.isSafeInteger(token) && token > 0)
}

/** Retries a request after temporary errors until the deadline, and reports each change of the cause. */
async function retryUntil<T>(request: () => Promise<T>, deadlineMs: number, io: Io): Promise<T> {
  // An outage needs no message here. If it lasts, the session expires, which `waitForLock` reports.
  let lastCode = 'unavailable'

  for (;;) {
    try {
      return await request()
    } catch (error) {
      if (!isTemporary(error) || performance.now() >= deadlineMs) throw error

      if (error.code !== lastCode) io.problem(`Still waiting: ${error.message}`)
      lastCode = error.code
      await pause(Math.min(retryDelayMs, deadlineMs - performance.now()), { signal: io.signal })
    }
  }
}

/** Limits count as temporary because, after an outage, abandoned sessions count until they expire. */
function isTemporary(error: unknown): error is ServiceError {
  if (!(error instanceof ServiceError)) return false
  return error.code === 'unavailable' || error.code.startsWith('too-many-')
}
