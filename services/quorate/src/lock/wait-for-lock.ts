// Waits for a lock. Keeps trying if the nodes stop responding meanwhile, because scripts do not repeat a
// failed command.

import { type Lock, type LockClient, ServiceError, type Session, type Want } from '@quorate/client'
import { pause } from '@quorate/client/base'
import type { Io } from '@quorate/server/internal/command-line'
import { announceWait } from '@quorate/server/internal/commands'
import { holdersText } from './output.ts'

/** Pause before a request is repeated. */
const retryMs = 1_000

export interface AcquireOptions {
  readonly name: string
  readonly want: Want
  readonly value?: string
  /** See `SessionOptions`. */
  readonly application?: string | undefined
  /** `undefined` waits without limit. */
  readonly waitMs: number | undefined
  /** `undefined` stands for the default, as in `graceMs`. */
  readonly ttlMs: number | undefined
  readonly graceMs?: number | undefined
}

/**
 * Acquires the lock. Fails if no node responds at the start. If the session expires later because no node
 * responds, opens another one, which waits at the end of the queue.
 *
 * @throws the errors of `LockClient.openSession` and `Session.acquire`
 */
export async function waitForLock(
  client: LockClient,
  { name, value, application, want, ttlMs, graceMs, waitMs = Number.POSITIVE_INFINITY }: AcquireOptions,
  io: Io,
): Promise<{ readonly lock: Lock; readonly session: Session }> {
  const { signal, problem } = io
  const open = (): Promise<Session> => client.openSession({ application, ttlMs, graceMs, signal })
  let session = await open()
  const inherited = await Promise.all(listOuterTokens().map((token) => client.validate(name, token)))
  // A shared lock or a semaphore may still be free. But waiting for it would mean waiting for our own parent.
  const isNested = inherited.includes(true)
  const endMs = performance.now() + (isNested ? 0 : waitMs)
  using _ = announceWait(io, async () => `the lock '${name}'${await describeHolders(client, name)}`)
  const acquire = (): Promise<Lock> => {
    const leftMs = Math.max(0, Math.ceil(endMs - performance.now()))
    const limits = Number.isFinite(leftMs) && { waitMs: leftMs }
    return session.acquire(want, { ...limits, ...(value !== undefined && { value }) })
  }
  for (;;) {
    try {
      return { lock: await retryUntil(acquire, endMs, io), session }
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof ServiceError && error.code === 'timeout') {
        const [code, message] = isNested
          ? [
              'deadlock',
              `This command runs inside another one that holds the lock '${name}', so it would wait for ever`,
            ]
          : [
              'timeout',
              `The lock '${name}' could not be acquired within ${waitMs / 1000} s${await describeHolders(client, name)}`,
            ]
        throw new ServiceError(code, message, { cause: error })
      }
      if (!hasExpired(session)) throw error
      problem(
        `Lost the place in the queue for '${name}', and will join the queue again at its end. ${(error as Error).message}`,
      )
    }
    session = await retryUntil(open, endMs, io)
  }
}

/**
 * Returns whether the session has expired. If an operator has ended it, returns false: the command must then
 * fail.
 */
const hasExpired = ({ signal, safeUntilMs }: Session): boolean =>
  signal.aborted && performance.now() >= safeUntilMs

/**
 * Returns the end of a message that names the holders of a lock; empty if there are none, or no node
 * responds.
 */
async function describeHolders(client: LockClient, name: string): Promise<string> {
  const holders = await client.get(name).then(holdersText, () => null)
  return holders === null ? '' : `: ${holders}`
}

/** Returns the fencing tokens of the `lock run` commands and of the job inside which this process runs. */
export function listOuterTokens(): number[] {
  const { QUORATE_OUTER_LOCK_TOKENS: outer = '', QUORATE_LOCK_TOKEN: nearest = '' } = process.env
  return [...outer.split(','), nearest]
    .map(Number)
    .filter((token) => Number.isSafeInteger(token) && token > 0)
}

/**
 * Repeats a request while no node responds or a limit of the service is reached, at most until `endMs`. After
 * an outage, sessions that clients have given up still count towards the limits until they expire.
 */
async function retryUntil<T>(ask: () => Promise<T>, endMs: number, { signal, problem }: Io): Promise<T> {
  // An outage needs no message here. If the outage lasts, the session expires, and `waitForLock` reports
  // that.
  let reported = 'unavailable'
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      const isTemporary = error instanceof ServiceError && /^(unavailable|too-many-.*)$/.test(error.code)
      if (!isTemporary || performance.now() >= endMs) throw error
      if (error.code !== reported) problem(`Still waiting: ${error.message}`)
      reported = error.code
      await pause(Math.min(retryMs, endMs - performance.now()), { signal })
    }
  }
}
