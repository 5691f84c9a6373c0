// Runs work under one of machine.ts's locks, in a process that has its own replica.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Replica } from '@quorate/core'
import { RenewableLease, SuspendMeter } from '@quorate/lease'
import { findStatus, type machine, type Ticket } from './machine.ts'

type Locks = Replica<typeof machine>

export interface HeldLock {
  /** Pass it to every resource that the work changes, so that the resource can reject earlier holders. */
  readonly token: number

  /** Fires when the lock may have passed to somebody else. The work must then stop. */
  readonly signal: AbortSignal
}

/** Returns the part of a TTL on which a holder can rely. The rest allows for a clock that is slow. */
const termMs = (ttlMs: number): number => 0.9 * ttlMs

/**
 * Waits for a lock, runs `work`, and releases the lock. Returns the result of `work`.
 *
 * @param ttlMs how long the lock outlives this process. It should exceed the time that the cluster needs to
 * exclude a failed node, or that failure interrupts the work on all other nodes.
 * @throws if the lock or the place in its queue was lost, even if `work` has finished
 */
export async function withLock<T>(
  replica: Locks,
  name: string,
  work: (lock: HeldLock) => Promise<T>,
  ttlMs = 30_000,
): Promise<T> {
  const group = replica.with({ deadlineMs: ttlMs })
  const sentAtMs = performance.now()
  const suspends = new SuspendMeter()
  const { token } = await group.submit.acquire({ name, owner: `node ${replica.status.self.nodeid}`, ttlMs })

  const ticket = { name, token }
  const reason = () => new Error(`The lock '${name}' could not be renewed in time`)

  // The TTL counts from when a request was sent, because the group may have started its timer at any moment since.
  const lease = new RenewableLease(sentAtMs + termMs(ttlMs), { graceMs: 0, reason, suspends })
  keepRenewing(replica, ticket, ttlMs, lease).catch((error) => lease.end(error))

  try {
    await waitForGrant(replica, ticket, lease)
    lease.signal.throwIfAborted()

    const result = await work({ token, signal: lease.signal })
    lease.signal.throwIfAborted()
    return result
  } finally {
    lease.end(new Error(`The lock '${name}' was released`))

    // If the release fails, the request has expired or soon will.
    await group.submit.release(ticket).catch(() => {})
  }
}

/** Renews the request until the lease ends. */
async function keepRenewing(
  replica: Locks,
  ticket: Ticket,
  ttlMs: number,
  lease: RenewableLease,
): Promise<never> {
  const { signal } = lease

  while (true) {
    await sleep(ttlMs / 3, null, { signal })

    const sentAtMs = performance.now()
    await replica.with({ signal }).submit.renew({ ...ticket, ttlMs })
    lease.extend(sentAtMs + termMs(ttlMs))
  }
}

/** Resolves once the lock is held. From then on, it still ends the lease if the request disappears. */
function waitForGrant(replica: Locks, ticket: Ticket, lease: RenewableLease): Promise<void> {
  return new Promise((resolve, reject) => {
    lease.signal.throwIfAborted()

    // The first call has the current status, so no grant can be missed.
    const unsubscribe = replica.subscribe(
      ({ locks }) => findStatus(locks, ticket),
      (status) => {
        if (status === 'held') resolve()
        if (status === 'lost') lease.end(new Error(`The lock '${ticket.name}' was lost`))
      },
    )

    lease.signal.addEventListener('abort', () => {
      unsubscribe()
      reject(lease.signal.reason)
    })
  })
}
