// Locks for code that runs in the node itself, such as scheduled jobs. Other applications use the client
// library.

import { randomUUID } from 'node:crypto'
import { describeApplication, pause } from '@quorate/client/base'
import { defaultGraceMs, renewalDelayMs } from '@quorate/client/internal/shared'
import { checkSignalOption, type HeldLease, Rejection } from '@quorate/core'
import { RenewableLease } from '@quorate/lease'
import type { LockReplica } from '../machine/machine.ts'
import { clientOfNode, type SessionLease } from '../machine/sessions.ts'
import { type ReadonlyLockState, type Request, requestKey } from '../machine/state.ts'
import type { LockNode } from './define.ts'
import { Renewals } from './renewals.ts'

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
 * @param holder text that describes this holder to others
 * @throws {Rejection} `busy`: the lock is not free, and `options.wait` is false. Other codes: the lock
 * service rejects
 * @throws {Error} the group could not be reached for too long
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
 * @param ttlMs how long this node can be cut off before others get the lock. `HeldLock.signal` fires up to 5
 * s earlier. Default: the group's default, which survives the death of another host
 */
export function lockHolder(replica: LockNode['replica'], ttlMs: number | null = null): HoldLock {
  const client = clientOfNode(replica.status.self.nodeid)
  const renewals = new Renewals(300, async (sessions) => replica.submit.keepAlive(sessions))
  return async (lock, holder, options = {}) => {
    checkSignalOption(options)
    const { signal = new AbortController().signal, wait = true } = options
    signal.throwIfAborted()
    const session = `${client}:${randomUUID()}`
    const openedAtMs = performance.now()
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
      closeSession()
      throw signal.reason
    })

    const graceMs = defaultGraceMs(opened.ttlMs)
    const reason = (): Error =>
      new Error(`This node was cut off from the group, so others may get the lock '${lock}'`)
    const lease = new RenewableLease(openedAtMs + opened.ttlMs, { graceMs, reason })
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

/** Renews a lease until it ends. */
async function keepAlive(
  lease: RenewableLease,
  firstTtlMs: number,
  renew: () => Promise<SessionLease>,
): Promise<void> {
  const graceMs = defaultGraceMs(firstTtlMs)
  let sentAtMs = lease.expiresAtMs - firstTtlMs
  let isConfirmed = true
  for (let ttlMs = firstTtlMs; ; ) {
    await pause(renewalDelayMs(sentAtMs, ttlMs - graceMs, isConfirmed), { signal: lease.signal })
    if (lease.signal.aborted) return
    sentAtMs = performance.now()
    try {
      ttlMs = (await renew()).ttlMs
      lease.extend(sentAtMs + ttlMs)
      isConfirmed = true
    } catch (error) {
      isConfirmed = false
      // A rejection is final. Other errors may be temporary: try again until the lease ends automatically.
      if (error instanceof Rejection) lease.end(error)
    }
  }
}

interface Wanted {
  readonly session: string
  readonly lock: string
  readonly holder: string
  readonly wait: boolean
}

/** Waits for a lock, and ends the lease if the lock is taken away later. Returns the fencing token. */
async function acquire(
  replica: LockReplica,
  { session, lock, holder: value, wait }: Wanted,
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
  // The listeners below miss a signal that has already fired, so check both signals first.
  const { signal: lost } = lease
  signal.throwIfAborted()
  lost.throwIfAborted()
  const select = ({ requests }: ReadonlyLockState): Request | undefined =>
    requests.get(requestKey(session, request.id))
  return new Promise((resolve, reject) => {
    const look = (found: Request | undefined): void => {
      if (found === undefined) lease.end(new Error(`The lock '${lock}' was taken away from this node`))
      else if (found.tokens !== null) resolve(found.tokens[0] as number)
    }
    const stop = replica.subscribe(select, look)
    const fail = ({ target }: Event): void => reject((target as AbortSignal).reason)
    signal.addEventListener('abort', fail, { once: true })
    lost.addEventListener('abort', (event) => {
      stop()
      signal.removeEventListener('abort', fail)
      fail(event)
    })
    look(select(replica.state))
  })
}
