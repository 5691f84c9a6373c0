// Random commands against a naive model that keeps a whole copy of the keys for each revision.

import { estimateRowBytes } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { store } from './machine.ts'
import { estimateLeaseBytes } from './quotas.ts'
import { ReadBudget } from './read-budget.ts'
import { type KeyValue, type Pausable, type RangeQuery, readRange } from './reads.ts'
import {
  contains,
  type KeyRange,
  oneKey,
  positionAt,
  type StoreState,
  unpackValue,
  withPrefix,
} from './state.ts'
import { type OperationResult, readResult } from './transaction-results.ts'
import type { Transaction, TransactionStep } from './transactions.ts'

const test = suite('the store against a naive model')

const caller = { name: 'ann', hasShare: true }

type Entry = Pick<KeyValue, 'key' | 'createRevision' | 'modRevision' | 'version' | 'lease'> & {
  value: number
}
type Keys = ReadonlyMap<string, Entry>

function finish<Result>(work: Pausable<Result>): Result {
  for (;;) {
    const step = work.next()
    if (step.done) return step.value
  }
}

const toEntry = ({ key, value, createRevision, modRevision, version, lease }: KeyValue): Entry => ({
  key,
  createRevision,
  modRevision,
  version,
  lease,
  value: unpackValue(value)[0] as number,
})

function summarizeResult(result: OperationResult): unknown {
  if (result.type === 'transaction') return [result.succeeded, result.results.map(summarizeResult)]
  if (result.type === 'put') return [result.revision, result.previous && toEntry(result.previous)]
  if (result.type === 'delete') return [result.revision, result.previous.map(toEntry)]
  return [result.revision, result.keys.map(toEntry), result.hasMore, result.count]
}

const within = (keys: Keys, range: KeyRange): Entry[] =>
  [...keys.values()].filter(({ key }) => contains(range, key)).sort((a, b) => (a.key < b.key ? -1 : 1))

function naiveRange(
  keys: Keys,
  { range, limit = 99, sortBy = 'key', isDescending, filter }: RangeQuery,
): unknown[] {
  const all = within(keys, range)
  const sign = isDescending ? -1 : 1
  const found = all
    .filter(({ modRevision }) => modRevision >= (filter?.modRevision[0] ?? 0))
    .sort((a, b) => sign * (a[sortBy] < b[sortBy] ? -1 : Number(a[sortBy] > b[sortBy])))
  return [found.slice(0, limit), found.length > limit, all.length]
}

class Model {
  /** The keys at each revision. */
  readonly past: Keys[] = [new Map(), new Map()]

  get revision(): number {
    return this.past.length - 1
  }

  transact(transaction: Transaction): unknown {
    const before = this.past.at(-1) as Keys
    const keys = new Map(before)
    let { revision } = this

    const applyStep = (step: TransactionStep): unknown => {
      if (step.type === 'range') {
        return [
          revision,
          ...naiveRange(step.revision === undefined ? keys : (this.past[step.revision] as Keys), step),
        ]
      }

      if (step.type === 'transaction') {
        const holds = step.comparisons.every(({ range, than }) => {
          const versions = within(before, range).map(({ version }) => version)
          return (versions.length === 0 ? [0] : versions).every((version) => version < Number(than))
        })
        return [holds, (holds ? step.success : step.failure).map(applyStep)]
      }

      if (step.type === 'delete') {
        const deleted = within(keys, step.range)
        for (const { key } of deleted) keys.delete(key)
        if (deleted.length > 0) revision = this.revision + 1
        return [revision, deleted]
      }

      const old = keys.get(step.key)
      revision = this.revision + 1
      keys.set(step.key, {
        key: step.key,
        createRevision: old?.createRevision ?? revision,
        modRevision: revision,
        version: (old?.version ?? 0) + 1,
        lease: step.lease as bigint | null,
        value: step.value[0] as number,
      })

      return [revision, old]
    }

    const result = applyStep({ type: 'transaction', ...transaction })
    if (revision > this.revision) this.past.push(keys)
    return result
  }

  revoke(lease: bigint): void {
    const before = this.past.at(-1) as Keys
    const keys = new Map([...before].filter(([, entry]) => entry.lease !== lease))
    if (keys.size < before.size) this.past.push(keys)
  }
}

class RandomInputs {
  #seed: number

  constructor(seed: number) {
    this.#seed = seed
  }

  below(count: number): number {
    // A linear congruential generator, with the constants from Numerical Recipes.
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((this.#seed / 2 ** 32) * count)
  }

  pick<T>(...items: T[]): T {
    return items[this.below(items.length)] as T
  }

  key(): string {
    return this.pick('a', 'b', '\xff') + this.pick('', '\0', 'x', '\xff')
  }

  range(): KeyRange {
    const key = this.key()
    return this.pick(
      oneKey(key),
      oneKey(key),
      withPrefix(key),
      { from: key },
      { from: key, below: this.key() },
    )
  }

  query({ compacted, revision }: StoreState): RangeQuery {
    const oldest = Math.max(1, compacted)
    const all = [0, Number.POSITIVE_INFINITY] as const

    return {
      range: this.range(),
      revision: this.pick(undefined, oldest, revision, oldest + this.below(revision - oldest + 1)),
      limit: this.pick(undefined, 1, 3),
      sortBy: this.pick('key', 'key', 'version', 'value', 'createRevision'),
      isDescending: this.pick(true, false),
      filter: this.pick(undefined, { createRevision: all, modRevision: [this.below(revision), all[1]] }),
    }
  }

  transaction(state: StoreState, depth = 0): Transaction {
    const operation = (): TransactionStep => {
      const kind = this.below(depth < 2 ? 8 : 7)
      if (kind === 7) return { type: 'transaction', ...this.transaction(state, depth + 1) }
      if (kind === 6) return { type: 'delete', range: this.range(), withPrevious: true }
      if (kind >= 4) return { type: 'range', ...this.query(state) }

      return {
        type: 'put',
        key: this.key(),
        value: Uint8Array.of(this.below(4)),
        withPrevious: true,
        lease: this.pick(null, 1n, -2n),
      }
    }

    const randomList = <T>(make: () => T, maxLength: number): T[] =>
      Array.from({ length: this.below(maxLength + 1) }, make)
    const comparisons = randomList(
      () => ({ range: this.range(), field: 'version', is: '<', than: this.below(4) }) as const,
      2,
    )
    return { comparisons, success: randomList(operation, 3), failure: randomList(operation, 3) }
  }
}

function checkAccounts({ changes, keys, deleted, attached, leases, bytes, accounts }: StoreState): void {
  const rows = [changes, keys, deleted, attached].flatMap((table) => [...table] as [string, unknown][])
  const expected = [
    ...rows.map(([key, value]) => estimateRowBytes(key, value)),
    ...[...leases].map(([, lease]) => estimateLeaseBytes(lease)),
  ].reduce((sum, size) => sum + size, 0)
  equal([bytes, accounts.get('ann')], [expected, expected])
}

for (const seed of [1, 2, 3]) {
  test(`transactions, past reads and compactions agree with the model (seed ${seed})`, () => {
    const stage = new MachineStage(store)
    const model = new Model()
    const random = new RandomInputs(seed)
    const grant = (id: bigint) => stage.submit.grant({ id, ttlMs: 1e9, caller })
    for (const id of [1n, -2n]) grant(id)

    for (let step = 0; step < 400; step++) {
      const transaction = random.transaction(stage.state)
      const outcome = stage.submit.transact({ ...transaction, caller })
      const result = finish(readResult(stage.state, transaction, outcome))
      ok(result)
      equal(summarizeResult({ type: 'transaction', ...result }), model.transact(transaction), `step ${step}`)

      if (random.below(15) === 0) {
        const id = random.pick(1n, -2n)
        stage.submit.revoke({ id, caller })
        model.revoke(id)
        grant(id)
      }

      const { compacted, revision } = stage.state
      is(revision, model.revision)

      if (random.below(20) === 0 && compacted < revision) {
        stage.submit.compact({ revision: revision - random.below(revision - compacted) })
      }

      if (random.below(5) === 0) stage.advance(600)

      const query = random.query(stage.state)
      const { keys, hasMore, count } = finish(
        readRange(
          stage.state,
          query,
          positionAt((query.revision ?? revision) + 1),
          new ReadBudget(stage.state),
        ),
      )
      equal(
        [keys.map(toEntry), hasMore, count],
        naiveRange(model.past[query.revision ?? revision] as Keys, query),
      )
    }

    checkAccounts(stage.state)

    // A compaction up to the current revision leaves one change for each key.
    stage.submit.put({ key: 'last', value: new Uint8Array(), condition: 'any', ttlMs: null, caller })
    stage.submit.compact({ revision: stage.state.revision })
    for (let count = 0; count < 3; count++) stage.advance(1_000)

    equal([stage.state.changes.size, stage.state.deleted.size], [stage.state.keys.size, 0])
    checkAccounts(stage.state)
  })
}

test.run()
