// The workload for `LockClient`. It checks mutual exclusion, that sessions survive faults, and that a holder
// learns the true outcome of its commands.
//
// A fault can take a lock away at any time, so most checks apply only while the holder's lease is valid.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ClientOptions,
  type Lock,
  LockClient,
  type LockSession,
  permits,
  ServiceError,
  shared,
} from '@quorate/client'
import type { SimulatedCaller, SimulatedRun } from '@quorate/testkit/service'
import { type Action, collect, cycleThrough, ignoreErrors, readFirst } from './callers.ts'
import { Claims } from './claims.ts'
import type { CallerContext, Callers, OperatorOptions, Simulated, Workload } from './service.ts'

type LockRequest = Parameters<LockClient['acquire']>[0]

/** The timeout for requests that are not meant to be abandoned. */
const longTimeoutMs = 600_000

/** Number of distinct names under which values are stored on a lock. */
const valueNameCount = 8

/** The valid holders of a shared lock may have at most this total weight. */
const capacity = 2

export class LockWorkload implements Workload {
  readonly #claims = new Claims()
  readonly #sharedLocks = new SharedLockWorkload()

  /** The grants of the exclusive lock `db` that have not been released yet. */
  readonly #holders = new Set<Lock>()

  #lastFencingToken = 0

  readonly callers: Callers = {
    'holder-1': withSession((session, context) => this.#holdExclusively(session, context)),
    'holder-2': withSession((session, context) => this.#holdExclusively(session, context)),
    juggler: { act: cycleThrough(openClient, [holdSeveralLocks]) },
    'value-setter': withSession((session, context) => this.#setValue(session, context)),
    'lock-operator': {
      role: 'operator',
      act: cycleThrough(openClient, [queryHeldLock, forceReleaseByToken, endSession, unpause]),
    },
    'lock-taker': {
      role: 'operator',
      act: cycleThrough(openClient, [(locks) => locks.forceRelease('values')]),
    },
    ...this.#sharedLocks.callers,
  }

  async check(run: SimulatedRun, operator: OperatorOptions): Promise<void> {
    const { cluster, applied } = run
    await this.#sharedLocks.check(run)

    // Duplicates are dropped, because the client may harmlessly repeat `setValue`.
    const values = applied
      .filter(({ name }) => name === 'locks/setValue')
      .map(({ input }) => (input as { value: string }).value)
    this.#claims.check('The value', [...new Set(values)])

    await using client = openClient(operator)
    await cluster.until('the holders finish', () => this.#holders.size === 0)

    // The lock must become free. If a late copy of an abandoned request had taken it, it never would.
    await using session = await client.openSession()
    await using _lock = await session.acquire('db', { waitMs: 120_000 })
  }

  async #holdExclusively(session: LockSession, { random, run }: CallerContext): Promise<void> {
    const waitMs = random.pick([0, 3_000, 60_000])

    // Some requests are abandoned early. If one is granted later, the client must release it, even though the
    // session lives on.
    const signal = AbortSignal.timeout(random.oneIn(3) ? random.below(3_000) : longTimeoutMs)
    const request = random.pick<LockRequest>(['db', ['db', 'db/log']])
    const lock = await session.acquire(request, { waitMs, signal }).catch((error) => {
      if (error.code === 'timeout' || error === signal.reason) return null
      throw error
    })
    if (lock === null) return

    if (hasValidLease(lock)) {
      assert.ok(![...this.#holders].some(hasValidLease), 'Two leases on the lock are valid together')
      assert.ok(lock.token > this.#lastFencingToken, 'A fencing token has not grown')
      this.#lastFencingToken = lock.token
    }

    this.#holders.add(lock)
    run.count('lock held')
    await sleep(random.below(random.oneIn(4) ? 30_000 : 3_000))

    this.#holders.delete(lock)
    await lock.release()
  }

  /** Exclusion is not checked for this lock, because the `lock-taker` keeps releasing it by force. */
  async #setValue(session: LockSession, { random }: CallerContext): Promise<void> {
    try {
      await using lock = await session.acquire('values', { waitMs: 5_000 })
      await sleep(random.below(300))
      await this.#claims.send((id) => lock.setValue(`v${Number(id) % valueNameCount}`, id))
    } catch (error) {
      const isExpected =
        error instanceof ServiceError && ['timeout', 'released-by-operator'].includes(error.code)
      if (!isExpected) throw error
    }
  }
}

/**
 * Two callers share a semaphore (`pool`) and a read-write lock (`file`), and compete in an election, while a
 * third watches. They use the session that `LockClient` manages automatically.
 */
class SharedLockWorkload implements Workload {
  /** The weight of each current holder, which is the part of the lock's capacity that it occupies. */
  readonly #weights = { pool: new Map<Lock, number>(), file: new Map<Lock, number>() }

  /** The number of holders of each lock, according to the watch. */
  readonly #watchedHolderCounts = new Map<string, number>()

  #isWatching = false

  readonly #actions: readonly Action<LockClient>[] = [
    this.#createHoldAction('pool', permits('shared/pool', 1, capacity), 1),
    this.#createHoldAction('pool', permits('shared/pool', capacity, capacity), capacity),
    this.#createHoldAction('file', shared('shared/file'), 1),
    this.#createHoldAction('file', 'shared/file', capacity),
    becomeLeader,
  ]

  readonly callers: Callers = {
    'sharer-1': { act: cycleThrough(openClient, this.#actions) },
    'sharer-2': { act: cycleThrough(openClient, this.#actions) },
    'lock-watcher': { act: (context) => this.#watch(context) },
  }

  check({ cluster }: SimulatedRun): Promise<void> {
    const areAllFree = (): boolean => [...this.#watchedHolderCounts.values()].every((count) => count === 0)
    return cluster.until('the watch reports each release', () => !this.#isWatching || areAllFree(), 300_000)
  }

  #createHoldAction(name: 'pool' | 'file', request: LockRequest, weight: number): Action<LockClient> {
    return async (locks, { random }) => {
      await using lock = await locks.acquire(request, { waitMs: 3_000 }).catch(ignoreErrors('timeout'))
      if (lock === null) return

      const weights = this.#weights[name]
      weights.set(lock, weight)
      assert.ok(sumValidWeights(weights) <= capacity, `The lock ${name} has too many holders`)

      await sleep(random.below(3_000))
      weights.delete(lock)
    }
  }

  async #watch({ options, signal }: CallerContext): Promise<void> {
    await using locks = openClient(options)
    this.#watchedHolderCounts.clear()
    this.#isWatching = true

    try {
      for await (const { lock, holders } of locks.watch('shared/', { signal })) {
        this.#watchedHolderCounts.set(lock, holders.length)
      }
    } finally {
      this.#isWatching = false
    }
  }
}

function openClient(options: ClientOptions): LockClient {
  return new LockClient(options)
}

function hasValidLease(lock: Lock): boolean {
  return lock.expiresAtNs() > process.hrtime.bigint()
}

function sumValidWeights(weights: ReadonlyMap<Lock, number>): number {
  let sum = 0
  for (const [lock, weight] of weights) {
    if (hasValidLease(lock)) sum += weight
  }
  return sum
}

/**
 * Creates a caller that reuses one session. If the session is lost, the caller throws the reason once, and
 * then opens a new session.
 */
function withSession(action: Action<LockSession>): SimulatedCaller<Simulated> {
  let client: LockClient | undefined
  let session: LockSession | undefined

  return {
    async act(context) {
      client ??= openClient(context.options)

      if (session?.signal.aborted) {
        const { reason } = session.signal
        session = undefined
        throw reason
      }

      session ??= await client.openSession()
      await action(session, context)
    },
  }
}

/** A session's concurrent commands overtake each other, so a lost response makes some `superseded`. */
async function holdSeveralLocks(locks: LockClient, context: CallerContext): Promise<void> {
  await Promise.all(Array.from({ length: 4 }, () => holdUncontendedLock(locks, context)))
}

async function holdUncontendedLock(locks: LockClient, { name, random, run }: CallerContext): Promise<void> {
  const lockName = `${name}/${random.bits32()}`
  await sleep(random.below(500))

  const lock = await locks.acquire(lockName, { signal: AbortSignal.timeout(longTimeoutMs) })
  await sleep(random.below(500))
  await lock.release()

  // A harsh run can lose the session, which then keeps its locks until it expires.
  if (run.isHarsh) return
  assert.ok(!(await locks.validate(lockName, lock.token)), 'A released lock is held')
}

async function becomeLeader(locks: LockClient, { name, signal }: CallerContext): Promise<void> {
  const announcement = `${name} is ready`
  await using lock = await locks.campaign('shared/leader', name, { signal })
  await lock.proclaim(announcement)

  const leader = await readFirst(locks.observe('shared/leader'))
  assert.ok(leader?.value === announcement || !hasValidLease(lock), 'An observer misses the leader')
}

/** Uses a new session and a new lock, so that the correct result of every query is known. */
async function queryHeldLock(locks: LockClient, { client, random }: CallerContext): Promise<void> {
  const { query } = client.part('locks')
  const name = `own/${random.bits32()}`
  await using session = await locks.openSession()
  const lock = await session.acquire(name)

  const sightings = [
    await locks.validate(name, lock.token),
    (await locks.get(name)).holders.length === 1,
    (await collect(locks.list(name))).length === 1,
    (await query.session({ session: session.id })).requestList.length === 1,
    (await query.sessions({ prefix: session.id })).items.length === 1,
  ]
  assert.ok(
    !hasValidLease(lock) || sightings.every(Boolean),
    `A query misses a lock that is held: ${sightings}`,
  )

  await lock.release()
  if (session.signal.aborted) return
  assert.ok(!(await locks.validate(name, lock.token)), 'A released token is valid')
}

/** The token of an earlier holder must release nothing, and that of the current holder must release it. */
async function forceReleaseByToken(locks: LockClient, { random }: CallerContext): Promise<void> {
  const name = `own/${random.bits32()}`
  await using session = await locks.openSession()
  const earlier = await session.acquire(name)
  await earlier.release()
  const lock = await session.acquire(name)

  const byOldToken = await locks
    .forceRelease(name, { token: earlier.token })
    .catch(ignoreErrors('not-holder', 'no-lock'))
  assert.equal(byOldToken, null, 'An outdated token has released a lock')

  // A forced release ends the lease, so its expiry must be read first.
  const expiresAtNs = lock.expiresAtNs()
  const released = await locks.forceRelease(name, { token: lock.token }).catch(ignoreErrors('no-lock'))
  const mayHaveExpired = process.hrtime.bigint() >= expiresAtNs
  assert.ok(released === 1 || mayHaveExpired, "The holder's token has not released its lock")
  assert.ok(!(await locks.validate(name, lock.token)), 'A token is valid after a forced release')
}

async function endSession(locks: LockClient, { client, random }: CallerContext): Promise<void> {
  await using session = await locks.openSession()
  const { signal } = await session.acquire(`own/${random.bits32()}`)

  await client.part('locks').submit.endSession({ session: session.id })
  await sleep(session.ttlMs, null, { signal }).catch(() => {})
  assert.ok(signal.aborted, 'A holder has not noticed the end of its session')

  await client.part('locks').query.audit({})
  await readFirst(client.part('locks').watch.changes({}))
}

/** Never pauses the service, because a harsh run could leave it paused and so block all other callers. */
async function unpause(_locks: LockClient, { client }: CallerContext): Promise<void> {
  await client.part('locks').submit.pause({ paused: false })
  assert.equal(await client.part('locks').query.isPaused(), false)
}
