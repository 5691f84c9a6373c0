// `LockClient`: exclusion, the survival of sessions, and the outcomes of a holder's commands.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Lock, LockClient, ServiceError, type Session } from '@quorate/client'
import type { Acting, SimulatedCaller } from '@quorate/testkit'
import { Claims } from './claims.ts'
import type { Simulated, Workload } from './service.ts'

/** Returns a caller that keeps one session for as long as it lives. */
function withSession(
  act: (session: Session, acting: Acting<Simulated>) => Promise<void>,
): SimulatedCaller<Simulated> {
  let client: LockClient | undefined
  let session: Session | undefined
  return {
    async act(acting) {
      client ??= new LockClient(acting.options)
      const lost = session?.signal.aborted ? session.signal.reason : null
      if (lost !== null) session = undefined
      if (lost !== null) throw lost
      session ??= await client.openSession()
      await act(session, acting)
    },
  }
}

export function createLockWorkload(): Workload {
  const claims = new Claims()
  /** The holders of `db` that have not released it. */
  const holders = new Set<Lock>()
  let lastToken = 0

  async function hold(session: Session, { random, run }: Acting<Simulated>): Promise<void> {
    const lock = await session.acquire('db', { waitMs: random.pick([0, 3_000, 60_000]) }).catch((error) => {
      if (error.code === 'timeout') return null
      throw error
    })
    if (lock === null) return
    const isValid = (each: Lock): boolean => each.expiresAtNs() > process.hrtime.bigint()
    if (isValid(lock)) {
      assert.ok(![...holders].some(isValid), 'Two leases on the lock are valid together')
      assert.ok(lock.token > lastToken, 'A fencing token has not grown')
      lastToken = lock.token
    }
    holders.add(lock)
    run.count('lock held')
    await sleep(random.below(random.oneIn(4) ? 30_000 : 3_000))
    holders.delete(lock)
    await lock.release()
  }

  /** An operator takes this lock away, so its holders may overlap. */
  async function setValue(session: Session): Promise<void> {
    try {
      await using lock = await session.acquire('values', { waitMs: 5_000 })
      await claims.send((id) => lock.setValue(`v${Number(id) % 8}`, id))
    } catch (error) {
      if (!(error instanceof ServiceError && ['timeout', 'released-by-operator'].includes(error.code)))
        throw error
    }
  }

  let operator: LockClient | undefined
  return {
    callers: {
      'holder-1': withSession(hold),
      'holder-2': withSession(hold),
      'value-setter': withSession(setValue),
      'lock-operator': {
        role: 'operator',
        async act({ options }) {
          operator ??= new LockClient(options)
          await operator.forceRelease('values')
          await sleep(500)
        },
      },
    },
    async check({ cluster, applied }, options) {
      // The client may repeat this command, which is harmless.
      const values = applied.flatMap(({ name, input }) =>
        name === 'locks/setValue' ? [(input as { value: string }).value] : [],
      )
      claims.check('The value', [...new Set(values)])
      await using client = new LockClient(options)
      await cluster.until('the holders finish', () => holders.size === 0)
      // A late copy of an abandoned request would keep the lock for ever.
      await using session = await client.openSession()
      await using _ = await session.acquire('db', { waitMs: 120_000 })
    },
  }
}
