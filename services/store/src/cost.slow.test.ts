// A short request can touch large values and many rows, so the limits count that work as well as its size.

import { type Context, Rejection } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { Revision } from './machine/changes.ts'
import { sweep } from './machine/compaction.ts'
import { store } from './machine/machine.ts'
import type { RangeQuery } from './machine/reads.ts'
import { defaultSettings } from './machine/settings.ts'
import { initialState, oneKey } from './machine/state.ts'
import { readResult } from './machine/transaction-results.ts'
import { type Comparison, evaluateReadOnly, type TransactionStep } from './machine/transactions.ts'
import { Watches } from './server/watches.ts'

const caller = { name: 'ann', hasShare: true }
const mebibyte = Buffer.alloc(2 ** 20)
const all = { from: '' }

const isTooLarge = (error: unknown): boolean => error instanceof Rejection && error.code === 'too-large'

const puts = (count: number, value: Uint8Array | 'keep', key?: string): TransactionStep[] =>
  Array.from({ length: count }, (_, index) => ({ type: 'put', key: key ?? `${index}`, value, lease: null }))

class Stage extends MachineStage<typeof store> {
  constructor(...transactions: readonly TransactionStep[][]) {
    super(store)
    for (const steps of transactions) this.write(steps)
  }

  write(success: readonly TransactionStep[], comparisons: readonly Comparison[] = []) {
    return this.submit.transact({ comparisons, success, failure: [], caller })
  }

  read(times: number, query: RangeQuery): void {
    const input = {
      comparisons: [],
      success: Array(times).fill({ type: 'range', ...query }),
      failure: [],
      caller,
    }
    Array.from(readResult(this.state, input, evaluateReadOnly(this.state, input)))
  }
}

const withLongValues = (): Stage => new Stage(...puts(20, mebibyte).map((put) => [put]))

test('the size of kept values is checked before any of them is copied', () => {
  const stage = withLongValues()
  const failing: TransactionStep[] = [{ type: 'delete', range: { from: '9' } }, ...puts(1, 'keep', '9')]

  // A request may keep 8 MiB of values. If the steps ran before the check, `failing` would cause another
  // error, because it keeps the value of a deleted key.
  throws(() => stage.write([...puts(9, 'keep'), ...failing]), isTooLarge)
  ok(stage.write(puts(8, 'keep')).succeeded)
})

test('a value comparison is charged once for each key in its range', () => {
  const stage = withLongValues()
  const compare = (range: Comparison['range']) =>
    stage.write([], [{ range, field: 'value', is: '=', than: mebibyte }])

  throws(() => compare(all), isTooLarge)
  ok(compare(oneKey('1')).succeeded)
})

test('a compaction drops large values over several log entries', () => {
  const state = { ...initialState(), settings: defaultSettings }
  const ctx = { timeOfDay: 0, schedule() {} } as unknown as Context
  for (let count = 0; count < 21; count++) new Revision(state, ctx, null).put('a', mebibyte, null)

  const remaining = [1, 2, 3].map(() => {
    sweep(state, state.revision, ctx)
    return state.changes.size
  })

  // Each sweep drops 8 MiB, and the current value stays.
  equal(remaining, [13, 5, 1])
})

test('a compaction reads no key that is unchanged since the previous compaction', () => {
  const state = { ...initialState(), settings: defaultSettings }
  const ctx = { timeOfDay: 0, schedule() {} } as unknown as Context
  const put = (key: string) => new Revision(state, ctx, null).put(key, 'x', null)
  for (let index = 0; index < 500; index++) put(`unrelated/${index}`)
  put('a')
  sweep(state, state.revision, ctx)
  put('a')

  const readKeys = new Set<string>()
  const range = state.changes.range.bind(state.changes)
  const changes = {
    get: state.changes.get.bind(state.changes),
    delete: state.changes.delete.bind(state.changes),
    range: (...args: Parameters<typeof range>) =>
      [...range(...args)].filter(([, { key }]) => readKeys.add(key)),
  }
  sweep({ ...state, changes } as never, state.revision, ctx)

  equal([[...readKeys], state.changes.size], [['a'], 501])
})

test("a watch looks up a key's previous value only once, however often a transaction put it", () => {
  const { state } = new Stage(puts(1, Buffer.from('old')), puts(1_000, Buffer.from('new'), '0'))
  let lookups = 0
  const changes = {
    range: state.changes.range.bind(state.changes),
    get(position: string) {
      lookups += 1
      return state.changes.get(position)
    },
  }

  const replica = { state: { ...state, changes }, subscribe() {} }
  const watches = new Watches({ replica, waits: { track: () => ({ wait: null }) } } as never)

  const update = watches.open({ ranges: [all], from: 3, withPrevious: true, wake() {} }).next()

  equal(
    update?.type === 'events' && update.events.map(({ before }) => `${before?.value}`),
    Array(1_000).fill('old'),
  )
  is(lookups, 1)
})

test('the ranges in a request share a limit on rows read, even if they return no rows', () => {
  const short = Buffer.from('x')
  const stage = new Stage(puts(400, short), puts(1_000, short, 'often'))

  // No key falls into this range of revisions, because the first write has revision 2.
  const none = [1, 1] as const
  const queries: RangeQuery[] = [
    { range: all, filter: { createRevision: none, modRevision: none } },
    { range: all, sortBy: 'version', limit: 1 },
    { range: all, revision: 2, only: 'count' },
    { range: oneKey('often'), revision: 2 },
  ]

  for (const query of queries) {
    stage.read(128, query)
    throws(() => stage.read(4_000, query), isTooLarge)
  }

  stage.read(4_000, { range: all, limit: 1 })
})

test('sorting by value is charged for the size of the values', () => {
  const stage = withLongValues()
  const query = { range: all, sortBy: 'value', only: 'keys' } as const

  stage.read(1, query)

  throws(() => stage.read(128, query), isTooLarge)
})

test.run()
