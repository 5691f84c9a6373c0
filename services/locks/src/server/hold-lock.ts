// Locks for code that runs inside a node, such as scheduled jobs. Other applications use the client library.
//
// Each lock gets a dedicated session, so that closing the session releases it. A local lease mirrors the
// session's TTL, and tells the holder to stop before the group can give the lock to anyone else.

import { randomUUID } from 'node:crypto'
import { describeApplication, pause } from '@quorate/client/base'
import { checkOptions, defaultGraceMs, renewalDelayMs, termMs } from '@quorate/client/internal/shared'
import { type HeldLease, Rejection } from '@quorate/core'
import { RenewableLease, SuspendMeter } from '@quorate/lease'
import type { LockReplica } from '../machine/machine.ts'
import { nodeClientName, type SessionLease } from '../machine/sessions.ts'
import { type ReadonlyLockState, type Request, requestKey } from '../machine/state.ts'
import type { LockNode } from './define.ts'
import { batchDelayMs, Renewals } from './renewals.ts'

/** A lock that this node holds. Child processes can use it as their lease: see `@quorate/lease/process`. */
export interface HeldLock extends HeldLease {
  /** Fires when the lock is released or lost, or may be lost soon. */
  readonly signal: AbortSignal

  /** Fencing token. */
  readonly token: number

  release(): void
}

/**
 * Waits for a lock, and holds it until `release` is called.
 *
 * @param holder describes this holder to others
 * @throws {Rejection} `busy` if the lock is taken and `options.wait` is false, or any lock service rejection
 * @throws {Error} if the group was unreachable for too long
 * @throws the reason of `options.signal`, if it fires before this node has the lock
 */
export type HoldLock = (
  lock: string,
  holder: string,
  options?: { readonly signal?: AbortSignal | undefined; readonly wait?: boolean },
) => Promise<HeldLock>

/**
 * Returns a function that acquires locks for this node.
 *
 * @param ttlMs how long this node can be cut off before others get the lock. `HeldLock.signal` fires a few
 * seconds earlier. Default: the group's default, which survives the failure of another host
 */
export function lockHolder(replica: LockNode['replica'], ttlMs: number | null = null): HoldLock {
  const client = nodeClientName(replica.status.self.nodeid)
  const renewals = new Renewals(batchDelayMs, async (sessions) => replica.submit.keepAlive(sessions))

  return async (lock, holder, options = {}) => {
    checkOptions(options, { signal: true, wait: true })
    const { signal = new AbortController().signal, wait = true } = options
    signal.throwIfAborted()

    const session = `${client}:${randomUUID()}`
    const openedAtMs = performance.now()
    const suspends = new SuspendMeter()

    // If this fails, the session expires automatically.
    const closeSession = (): void => void replica.submit.closeSession(session).catch(() => {})

    const opening = replica.with({ signal }).submit.openSession({
      id: session,
      client,
      application: describeApplication('quorate') ?? null,
      ttlMs,
      lockDelayMs: 0,
    })
    const opened = await opening.catch((error) => {
      if (!signal.aborted) throw error

      // The cancelled command may still be applied.
      closeSession()
      throw signal.reason
    })

    const lease = createLease(lock, openedAtMs, opened.ttlMs, suspends)
    const release = (): void => {
      lease.end(new Error(`The lock '${lock}' was released`))
      closeSession()
    }

    try {
      void keepAlive(lease, opened.ttlMs, () => renewals.renew(session))
      const token = await acquire(replica, { session, lock, holder, wait }, lease, signal)
      return { token, signal: lease.signal, expiresAtNs: () => lease.expiresAtNs(), release }
    } catch (error) {
      // After an outage, the group rejects the request because the session has expired. The lease knows the
      // real cause.
      const cause = lease.signal.aborted ? lease.signal.reason : error
      release()
      throw signal.aborted ? signal.reason : cause
    }
  }
}

function createLease(
  lock: string,
  openedAtMs: number,
  ttlMs: number,
  suspends: SuspendMeter,
): RenewableLease {
  return new RenewableLease(openedAtMs + termMs(ttlMs), {
    suspends,
    graceMs: defaultGraceMs(ttlMs),
    reason: () => new Error(`This node was cut off from the group, so others may get the lock '${lock}'`),
  })
}

/** Renews a lease until it is released or lost. */
async function keepAlive(
  lease: RenewableLease,
  firstTtlMs: number,
  renew: () => Promise<SessionLease>,
): Promise<void> {
  const graceMs = defaultGraceMs(firstTtlMs)
  let sentAtMs = lease.expiresAtMs - termMs(firstTtlMs)
  let isConfirmed = true
  let ttlMs = firstTtlMs

  for (;;) {
    await pause(renewalDelayMs(sentAtMs, termMs(ttlMs) - graceMs, { isConfirmed }), { signal: lease.signal })
    if (lease.signal.aborted) return

    sentAtMs = performance.now()
    try {
      const renewed = await renew()
      ttlMs = renewed.ttlMs
      lease.extend(sentAtMs + termMs(ttlMs))
      isConfirmed = true
    } catch (error) {
      isConfirmed = false

      // A rejection is final. Other errors may be temporary, so keep trying until the lease expires.
      if (error instanceof Rejection) lease.end(error)
    }
  }
}

interface LockRequest {
  readonly session: string
  readonly lock: string
  readonly holder: string
  readonly wait: boolean
}

/** Requests a lock, and returns its fencing token once it is granted. */
async function acquire(
  replica: LockReplica,
  { session, lock, holder: value, wait }: LockRequest,
  lease: RenewableLease,
  signal: AbortSignal,
): Promise<number> {
  const request = { session, id: 'lock', owner: '' }
  const result = await replica.with({ signal }).submit.acquire({
    ...request,
    wants: [{ mode: 'exclusive', lock }],
    waitMs: wait ? null : 0,
    reentrant: false,
    detectDeadlock: false,
    value,
  })
  if (!wait && result.status === 'none') throw new Rejection('busy', `The lock '${lock}' is not free`)

  // The listeners in `followRequest` would miss a signal that has already fired.
  signal.throwIfAborted()
  lease.signal.throwIfAborted()
  return followRequest(replica, { key: requestKey(session, request.id), lock }, lease, signal)
}

/**
 * Resolves with the fencing token when the request is granted. The subscription outlives the promise, so that
 * the lease also ends if the lock is taken away later.
 */
function followRequest(
  replica: LockReplica,
  { key, lock }: { readonly key: string; readonly lock: string },
  lease: RenewableLease,
  signal: AbortSignal,
): Promise<number> {
  const selectRequest = ({ requests }: ReadonlyLockState): Request | undefined => requests.get(key)

  return new Promise((resolve, reject) => {
    const onChange = (request: Request | undefined): void => {
      if (request === undefined) {
        lease.end(new Error(`The lock '${lock}' was taken away from this node`))
      } else if (request.tokens !== null) {
        resolve(request.tokens[0] as number)
      }
    }
    const unsubscribe = replica.subscribe(selectRequest, onChange)

    const onCancel = (): void => reject(signal.reason)
    signal.addEventListener('abort', onCancel, { once: true })
    lease.signal.addEventListener('abort', () => {
      unsubscribe()
      signal.removeEventListener('abort', onCancel)
      reject(lease.signal.reason)
    })
  })
}
