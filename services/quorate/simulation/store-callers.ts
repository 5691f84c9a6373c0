// `StoreClient`: linearizable keys, true outcomes, atomic transactions, TTLs, and watches across compactions.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ClientOptions, type KeyChange, ServiceError, StoreClient } from '@quorate/client'
import type { StateOf } from '@quorate/core'
import {
  checkLinearizable,
  type RecordedOperation,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
  unknownOutput,
} from '@quorate/testkit'
import type { Acting } from '@quorate/testkit/service'
import { type Action, allow, collect, takeTurns } from './callers.ts'
import type { Simulated, Workload } from './service.ts'

/** `null` stands for a key that does not exist. */
type Value = string | null
type StoreState = StateOf<Simulated['machine']>['store']

/** The calls on the keys below `r/`. Each value is written once, so it stands for its revision. */
class Registers {
  readonly #history = new Set<RecordedOperation<RegisterInput<Value>, RegisterOutput<Value>>>()
  #count = 0

  readonly read = async (store: StoreClient, { name, random }: Acting<Simulated>) => {
    const key = `r/${random.below(3)}`
    const invokedAt = performance.now()
    const found = await store.get(key)
    const output = found?.value ?? null
    this.#history.add({
      client: name,
      input: { type: 'read', key },
      output,
      invokedAt,
      returnedAt: performance.now(),
    })
    return { key, found }
  }

  /** Puts or deletes. */
  readonly write: Action<StoreClient> = (store, { name, random }) => {
    const key = `r/${random.below(3)}`
    const value = random.oneIn(4) ? null : `${++this.#count}`
    return this.#record(name, { type: 'write', key, value }, async () => {
      await (value === null ? store.delete(key) : store.put(key, value))
      return undefined
    })
  }

  /** Puts or deletes, on the condition that the key is still as it was read. */
  readonly swap: Action<StoreClient> = async (store, acting) => {
    const { key, found } = await this.read(store, acting)
    await sleep(acting.random.below(500))
    const value = found !== null && acting.random.oneIn(3) ? null : `${++this.#count}`
    const options = { condition: found?.revision ?? 'absent' } as const
    const input = { type: 'compare-and-set', key, expected: found?.value ?? null, value } as const
    await this.#record(acting.name, input, async () => {
      const changing = value === null ? store.delete(key, options) : store.put(key, value, options)
      return Boolean(await changing.catch(allow('revision-mismatch')))
    })
  }

  /**
   * A call that claims to be `unapplied` leaves the history. If somebody reads its value, the check fails.
   */
  async #record(
    client: string,
    input: RegisterInput<Value>,
    call: () => Promise<RegisterOutput<Value>>,
  ): Promise<void> {
    const open = { client, input, output: unknownOutput, invokedAt: performance.now() } as const
    this.#history.add(open)
    try {
      const output = await call()
      this.#history.delete(open)
      this.#history.add({ ...open, output, returnedAt: performance.now() })
    } catch (error) {
      if (error instanceof ServiceError && error.outcome === 'unapplied') this.#history.delete(open)
      throw error
    }
  }

  check(): void {
    const result = checkLinearizable([...this.#history], registerModel<Value>(null))
    if (result.verdict !== 'ok') assert.fail(result.explanation)
  }
}

/** The states that the nodes have reached. */
class Truth {
  /** The keys at each revision with which an entry has ended. */
  readonly keysAt = new Map<number, StoreState['keys']>()
  compacted = 0

  add({ revision, keys, compacted }: StoreState): void {
    this.keysAt.set(revision, keys)
    this.compacted = Math.max(this.compacted, compacted)
  }
}

/** The caller's side of one watch of all keys. */
class Copy {
  /** The revision of each key. */
  readonly keys = new Map<string, number>()
  readonly #truth: Truth
  /** The revision of the last `current`; `null` during the first list. */
  #position: number | null = null
  /** The revision of the last change. */
  #last = 0

  constructor(truth: Truth) {
    this.#truth = truth
  }

  take(change: KeyChange): void {
    const { revision } = change
    if (change.type === 'current') {
      this.#position = this.#last = revision
      const stored = this.#truth.keysAt.get(revision)
      if (stored !== undefined) {
        assert.deepEqual(
          [...this.keys.keys()].sort(),
          [...stored].map(([key]) => key),
          `The watch has other keys than revision ${revision}`,
        )
      }
      return
    }
    // After a compaction, the watch may list all keys again.
    if (this.#position !== null && this.#truth.compacted <= this.#position) {
      const isNew = revision > this.#position && this.keys.get(change.key) !== revision
      assert.ok(isNew && revision >= this.#last, `The watch repeats revision ${revision} of ${change.key}`)
      assert.ok(revision <= this.#last + 1, `The watch skips from revision ${this.#last} to ${revision}`)
    }
    this.#last = revision
    if (change.type === 'put') this.keys.set(change.key, revision)
    else this.keys.delete(change.key)
  }
}

const ttlMs = 3_000

/**
 * One caller owns the keys below `t/` and `p/`. Each action has new ones, which a late copy of a call cannot
 * touch.
 */
const ownerActions: readonly Action<StoreClient>[] = [
  async (store, { client, random }) => {
    const key = `t/${random.bits32()}`
    let safeUntilMs = performance.now() + ttlMs
    await store.put(key, 'x', { ttlMs })
    await sleep(random.below(ttlMs / 2))
    const sentAtMs = performance.now()
    if (await client.part('store').submit.renew({ key, ttlMs }).catch(allow('not-found'))) {
      safeUntilMs = sentAtMs + ttlMs
    }
    await sleep(random.below(ttlMs))
    assert.ok(
      (await store.get(key)) !== null || performance.now() >= safeUntilMs - 10,
      `${key} has expired early`,
    )
  },
  async (store, { client, random }) => {
    const prefix = `p/${random.bits32()}/`
    await store.checkRoom({ keys: 2, bytes: 100 })
    const revision = await store.putAll(['a', 'b'].map((name) => ({ key: prefix + name, value: name })))
    const listed = await collect(store.list(prefix))
    assert.deepEqual(
      listed.map((each) => each.revision),
      [revision, revision],
      'A transaction is not atomic',
    )
    assert.equal((await client.part('store').query.folder({ prefix })).items.length, 2)
    assert.equal((await collect(store.history(`${prefix}a`))).length, 1, 'A transaction was applied twice')
    await sleep(random.below(2_000))
    assert.equal(await store.deletePrefix(prefix), 2)
  },
]

/** @param compacts false: the history stays, so no watch may ever start over */
export function createStoreWorkload(compacts: boolean): Workload {
  const registers = new Registers()
  const truth = new Truth()
  const copies = new Set<Copy>()
  const open = (options: ClientOptions) => new StoreClient(options)
  const createWriter = () => takeTurns(open, [registers.read, registers.write, registers.swap])

  async function watch({ options, random, signal }: Acting<Simulated>): Promise<void> {
    await using store = open(options)
    const copy = new Copy(truth)
    copies.add(copy)
    using _ = { [Symbol.dispose]: () => void copies.delete(copy) }
    for await (const change of store.watch('', { signal })) {
      copy.take(change)
      if (random.oneIn(100)) await sleep(random.below(5_000))
    }
  }

  return {
    callers: {
      'writer-1': { act: createWriter(), burst: 10 },
      'writer-2': { act: createWriter() },
      // No command drives this one away from a node that has fallen behind.
      'key-reader': { act: takeTurns(open, [registers.read]) },
      'key-owner': { act: takeTurns(open, ownerActions) },
      'key-watcher-1': { act: watch },
      'key-watcher-2': { act: watch },
      ...(compacts && {
        compactor: {
          role: 'operator',
          act: takeTurns(open, [(store) => store.compact(), () => sleep(1_000)]),
        },
      }),
    },

    follow(replica) {
      replica.part('store').history.follow(({ entries }) => {
        for (const { state } of entries) truth.add(state)
      })
    },

    async check({ cluster }, operator) {
      registers.check()
      await using store = open(operator)
      const isSettled = async (): Promise<boolean> => {
        const stored = await collect(store.list())
        const isEqual = ({ keys }: Copy): boolean =>
          keys.size === stored.length && stored.every(({ key, revision }) => keys.get(key) === revision)
        return !stored.some(({ key }) => key.startsWith('t/')) && [...copies].every(isEqual)
      }
      for (
        const endMs = performance.now() + 120_000;
        !(await isSettled());
        await cluster.clock.advance(2_000)
      ) {
        assert.ok(performance.now() < endMs, 'A key with a TTL does not expire, or a watch stays behind')
      }
    },
  }
}
