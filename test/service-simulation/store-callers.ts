// The workload for `StoreClient`. It checks that keys are linearizable, that transactions are atomic, that
// TTLs and leases are honoured, and that watches stay correct across compactions.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ClientOptions, type KeyChange, StoreClient } from '@quorate/client'
import type { StateOf } from '@quorate/core'
import type { SimulatedCaller, SimulatedRun } from '@quorate/testkit/service'
import { collect, cycleThrough, ignoreErrors, together } from './callers.ts'
import type {
  CallerContext,
  Callers,
  OperatorOptions,
  Simulated,
  SimulatedReplica,
  Workload,
} from './service.ts'
import { expiringPrefix, expiryToleranceMs, holdLease, ttlMs } from './store-leases.ts'
import { Registers } from './store-registers.ts'

type StoreState = StateOf<Simulated['machine']>['store']

interface StoreWorkloadOptions {
  /** Whether a caller compacts the history. Without compaction, no watch may ever start over. */
  readonly compacts: boolean
}

const settleTimeoutMs = 120_000
const pollIntervalMs = 2_000

export class StoreWorkload implements Workload {
  readonly callers: Callers

  readonly #registers = new Registers()
  readonly #history = new StoreHistory()
  readonly #mirrors = new Set<Mirror>()

  constructor({ compacts }: StoreWorkloadOptions) {
    const { read, write, compareAndSet } = this.#registers
    const writeTogether: typeof write = (store, context) =>
      together(context.random, () => write(store, context))

    const callers: Callers = {
      'writer-1': { act: cycleThrough(openClient, [read, write, compareAndSet]), burst: 10 },
      'writer-2': { act: cycleThrough(openClient, [read, write, compareAndSet, writeTogether]) },
      // This caller only reads, because a command would drive it away from a node that has fallen behind.
      'key-reader': { act: cycleThrough(openClient, [read]) },
      // These actions use new keys each time, which late copies of earlier calls cannot touch.
      'key-owner': { act: cycleThrough(openClient, [renewExpiringKey, writeTransaction]) },
      'lease-owner': { act: cycleThrough(openClient, [holdLease]) },
      'key-watcher-1': { act: (context) => this.#watch(context) },
      'key-watcher-2': { act: (context) => this.#watch(context) },
    }

    this.callers = compacts ? { ...callers, compactor: createCompactor() } : callers
  }

  onNodeStart(replica: SimulatedReplica): void {
    replica.part('store').history.follow(({ entries }) => {
      for (const { state } of entries) this.#history.record(state)
    })
  }

  async check({ cluster }: SimulatedRun, operator: OperatorOptions): Promise<void> {
    this.#registers.check()

    await using store = openClient(operator)
    const deadlineMs = performance.now() + settleTimeoutMs
    while (!(await this.#isSettled(store))) {
      assert.ok(performance.now() < deadlineMs, 'A key with a TTL does not expire, or a watch stays behind')
      await cluster.clock.advance(pollIntervalMs)
    }
  }

  /** Returns whether all keys with a TTL have expired, and all open watches have caught up. */
  async #isSettled(store: StoreClient): Promise<boolean> {
    const entries = await collect(store.list())
    if (entries.some(({ key }) => key.startsWith(expiringPrefix))) return false

    return [...this.#mirrors].every((mirror) => mirror.matches(entries))
  }

  async #watch({ options, random, signal }: CallerContext): Promise<void> {
    await using store = openClient(options)
    const mirror = new Mirror(this.#history)
    this.#mirrors.add(mirror)

    try {
      for await (const change of store.watch('', { signal })) {
        mirror.checkAndApply(change)
        if (random.oneIn(100)) await sleep(random.below(5_000))
      }
    } finally {
      this.#mirrors.delete(mirror)
    }
  }
}

/** The states that the nodes went through, which are the reference for the watches. */
class StoreHistory {
  /** The keys after each log entry. Revisions from the middle of an entry are missing. */
  readonly keysByRevision = new Map<number, StoreState['keys']>()

  compactedRevision = 0

  record({ revision, keys, compacted }: StoreState): void {
    this.keysByRevision.set(revision, keys)
    this.compactedRevision = Math.max(this.compactedRevision, compacted)
  }
}

/** A client's copy of all keys, built from the changes that one watch reports. */
class Mirror {
  readonly #history: StoreHistory
  readonly #revisionsByKey = new Map<string, number>()

  /** The revision at which the watch last said that it was current; `null` during the initial listing. */
  #syncedRevision: number | null = null

  /** The revision of the last change of any type. */
  #lastRevision = 0

  constructor(history: StoreHistory) {
    this.#history = history
  }

  checkAndApply(change: KeyChange): void {
    const { revision } = change

    if (change.type === 'current') {
      this.#checkKeysAt(revision)
      this.#syncedRevision = revision
    } else if (change.type === 'put') {
      this.#checkOrder(change.key, revision)
      this.#revisionsByKey.set(change.key, revision)
    } else {
      this.#checkOrder(change.key, revision)
      this.#revisionsByKey.delete(change.key)
    }

    this.#lastRevision = revision
  }

  matches(entries: readonly { key: string; revision: number }[]): boolean {
    if (entries.length !== this.#revisionsByKey.size) return false
    return entries.every(({ key, revision }) => this.#revisionsByKey.get(key) === revision)
  }

  #checkKeysAt(revision: number): void {
    const stored = this.#history.keysByRevision.get(revision)
    if (stored === undefined) return

    const actual = [...this.#revisionsByKey.keys()].sort()
    const expected = [...stored].map(([key]) => key)
    assert.deepEqual(actual, expected, `The watch has other keys than revision ${revision}`)
  }

  /** Asserts that a change neither repeats nor skips a revision. */
  #checkOrder(key: string, revision: number): void {
    // Listings are exempt. A watch lists all keys when it starts, and may do so again after a compaction.
    if (this.#syncedRevision === null || this.#history.compactedRevision > this.#syncedRevision) return

    const previous = this.#lastRevision
    const isNew = revision > this.#syncedRevision && this.#revisionsByKey.get(key) !== revision
    assert.ok(isNew && revision >= previous, `The watch repeats revision ${revision} of ${key}`)
    assert.ok(revision <= previous + 1, `The watch skips from revision ${previous} to ${revision}`)
  }
}

function openClient(options: ClientOptions): StoreClient {
  return new StoreClient(options)
}

function createCompactor(): SimulatedCaller<Simulated> {
  return { role: 'operator', act: cycleThrough(openClient, [(store) => store.compact(), () => sleep(1_000)]) }
}

/** A key must live for its full TTL, counted from when its put or its last successful renewal was sent. */
async function renewExpiringKey(store: StoreClient, { client, random }: CallerContext): Promise<void> {
  const key = `${expiringPrefix}${random.bits32()}`
  let safeUntilMs = performance.now() + ttlMs
  await store.put(key, 'x', { ttlMs })
  await sleep(random.below(ttlMs / 2))

  const sentAtMs = performance.now()
  const renewal = await client.part('store').submit.renew({ key, ttlMs }).catch(ignoreErrors('not-found'))
  if (renewal) safeUntilMs = sentAtMs + ttlMs
  await sleep(random.below(ttlMs))

  const entry = await store.get(key)
  assert.ok(
    entry !== null || performance.now() >= safeUntilMs - expiryToleranceMs,
    `${key} has expired early`,
  )
}

/** A transaction must write all of its keys at one revision, and exactly once. */
async function writeTransaction(store: StoreClient, { client, random }: CallerContext): Promise<void> {
  const prefix = `p/${random.bits32()}/`
  await store.checkRoom({ keys: 2, bytes: 100 })
  const revision = await store.putAll(['a', 'b'].map((name) => ({ key: prefix + name, value: name })))

  const entries = await collect(store.list(prefix))
  const revisions = entries.map((entry) => entry.revision)
  assert.deepEqual(revisions, [revision, revision], 'A transaction is not atomic')

  const folder = await client.part('store').query.folder({ prefix })
  assert.equal(folder.items.length, 2)

  const versions = await collect(store.history(`${prefix}a`))
  assert.equal(versions.length, 1, 'A transaction was applied twice')

  await sleep(random.below(2_000))
  assert.equal(await store.deletePrefix(prefix), 2)
}
