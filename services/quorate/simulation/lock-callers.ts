// `LockClient`: exclusion, the survival of sessions, and the outcomes of a holder's commands.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ClientOptions,
  type Lock,
  LockClient,
  permits,
  ServiceError,
  type Session,
  shared,
} from '@quorate/client'
import type { Acting, SimulatedCaller } from '@quorate/testkit/service'
import { type Action, allow, collect, takeFirst, takeTurns } from './callers.ts'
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

const open = (options: ClientOptions): LockClient => new LockClient(options)

const isValid = (lock: Lock): boolean => lock.expiresAtNs() > process.hrtime.bigint()

/** Each action has its own session and lock, so it knows what the queries must return. */
const operatorActions: readonly Action<LockClient>[] = [
  async (locks, { client, random }) => {
    const { query } = client.part('locks')
    const name = `own/${random.bits32()}`
    await using session = await locks.openSession()
    const lock = await session.acquire(name)
    const isSeen = [
      await locks.validate(name, lock.token),
      (await locks.get(name)).holders.length === 1,
      (await collect(locks.list(name))).length === 1,
      (await query.session({ session: session.id })).requestList.length === 1,
      (await query.sessions({ prefix: session.id })).items.length === 1,
    ]
    assert.ok(!isValid(lock) || isSeen.every(Boolean), `A query misses a lock that is held: ${isSeen}`)
    await lock.release()
    assert.ok(
      session.signal.aborted || !(await locks.validate(name, lock.token)),
      'A released token is valid',
    )
  },
  async (locks, { client, random }) => {
    await using session = await locks.openSession()
    const { signal } = await session.acquire(`own/${random.bits32()}`)
    await client.part('locks').submit.endSession({ session: session.id })
    await sleep(session.ttlMs, null, { signal }).catch(() => {})
    assert.ok(signal.aborted, 'A holder has not noticed the end of its session')
    await client.part('locks').query.audit({})
    await takeFirst(client.part('locks').watch.changes({}))
  },
  async (_, { client }) => {
    // A real pause could remain after a harsh run, and block all other callers.
    await client.part('locks').submit.pause({ paused: false })
    assert.equal(await client.part('locks').query.isPaused(), false)
  },
]

/** Callers that share locks and elect a leader, with the session that `LockClient` keeps automatically. */
function createSharers(): Workload {
  /** The weight of each holder, by lock. A lock has room for 2. */
  const weights = { pool: new Map<Lock, number>(), file: new Map<Lock, number>() }
  /** The number of holders of each lock, as the watch has reported it. */
  const watched = new Map<string, number>()
  let isWatching = false

  const hold =
    (
      name: keyof typeof weights,
      want: Parameters<LockClient['acquire']>[0],
      weight: number,
    ): Action<LockClient> =>
    async (locks, { random }) => {
      await using lock = await locks.acquire(want, { waitMs: 3_000 }).catch(allow('timeout'))
      if (lock === null) return
      const valid = [...weights[name].set(lock, weight)].filter(([each]) => isValid(each))
      assert.ok(valid.reduce((sum, [, each]) => sum + each, 0) <= 2, `The lock ${name} has too many holders`)
      await sleep(random.below(3_000))
      weights[name].delete(lock)
    }

  const actions: readonly Action<LockClient>[] = [
    hold('pool', permits('shared/pool', 1, 2), 1),
    hold('pool', permits('shared/pool', 2, 2), 2),
    hold('file', shared('shared/file'), 1),
    hold('file', 'shared/file', 2),
    async (locks, { name, signal }) => {
      await using lock = await locks.campaign('shared/leader', name, { signal })
      await lock.proclaim(`${name} is ready`)
      const leader = await takeFirst(locks.observe('shared/leader'))
      assert.ok(leader?.value === `${name} is ready` || !isValid(lock), 'An observer misses the leader')
    },
  ]

  return {
    callers: {
      'sharer-1': { act: takeTurns(open, actions) },
      'sharer-2': { act: takeTurns(open, actions) },
      'lock-watcher': {
        async act({ options, signal }) {
          await using locks = open(options)
          watched.clear()
          isWatching = true
          try {
            for await (const { lock, holders } of locks.watch('shared/', { signal })) {
              watched.set(lock, holders.length)
            }
          } finally {
            isWatching = false
          }
        },
      },
    },
    check: ({ cluster }) =>
      cluster.until(
        'the watch reports each release',
        () => !isWatching || [...watched.values()].every((count) => count === 0),
        300_000,
      ),
  }
}

export function createLockWorkload(): Workload {
  const claims = new Claims()
  /** The holders of `db` that have not released it. */
  const holders = new Set<Lock>()
  let lastToken = 0

  async function hold(session: Session, { random, run }: Acting<Simulated>): Promise<void> {
    const waitMs = random.pick([0, 3_000, 60_000])
    // An abandoned request may be granted later. The client must then release it, although the session lives
    // on.
    const signal = AbortSignal.timeout(random.oneIn(3) ? random.below(3_000) : 600_000)
    const lock = await session
      .acquire(random.pick(['db', ['db', 'db/log']]), { waitMs, signal })
      .catch((error) => {
        if (error.code === 'timeout' || error === signal.reason) return null
        throw error
      })
    if (lock === null) return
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

  /**
   * Concurrent commands of one session overtake each other, so a lost response makes some of them
   * `superseded`.
   */
  async function holdSeveral(locks: LockClient, { name, random, run }: Acting<Simulated>): Promise<void> {
    await Promise.all(
      [1, 2, 3, 4].map(async () => {
        const own = `${name}/${random.bits32()}`
        await sleep(random.below(500))
        const lock = await locks.acquire(own, { signal: AbortSignal.timeout(600_000) })
        await sleep(random.below(500))
        await lock.release()
        // A lost session keeps its locks until it expires.
        assert.ok(run.isHarsh || !(await locks.validate(own, lock.token)), 'A released lock is held')
      }),
    )
  }

  /** An operator takes this lock away, so its holders may overlap. */
  async function setValue(session: Session, { random }: Acting<Simulated>): Promise<void> {
    try {
      await using lock = await session.acquire('values', { waitMs: 5_000 })
      await sleep(random.below(300))
      await claims.send((id) => lock.setValue(`v${Number(id) % 8}`, id))
    } catch (error) {
      if (!(error instanceof ServiceError && ['timeout', 'released-by-operator'].includes(error.code))) {
        throw error
      }
    }
  }

  const sharers = createSharers()
  return {
    callers: {
      'holder-1': withSession(hold),
      'holder-2': withSession(hold),
      juggler: { act: takeTurns(open, [holdSeveral]) },
      'value-setter': withSession(setValue),
      'lock-operator': { role: 'operator', act: takeTurns(open, operatorActions) },
      'lock-taker': { role: 'operator', act: takeTurns(open, [(locks) => locks.forceRelease('values')]) },
      ...sharers.callers,
    },
    async check(run, options) {
      const { cluster, applied } = run
      await sharers.check(run, options)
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
