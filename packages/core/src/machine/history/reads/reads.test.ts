// Changes a state at random and checks read tracking against full re-evaluation of each query and selection.

import { isDeepStrictEqual } from 'node:util'
import { isSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { mix } from '../../../digest.ts'
import { StateTables } from '../../tables/state-tables.ts'
import { Table } from '../../tables/table.ts'
import { recordReads } from './read-set.ts'
import { Readers } from './readers.ts'
import { Selection } from './selection.ts'

interface Row {
  readonly owner: number
  readonly tags: readonly string[]
  readonly count: number
}

const initial = () => ({
  rows: new Table<Row>().indexedBy({ owner: (row) => row.owner, tag: (row) => row.tags }),
  other: new Table<number>(),
  mode: 0,
})

type State = ReturnType<typeof initial>

/** A state that changes as reducers change it. */
class RandomState {
  readonly #tables = new StateTables(false)
  readonly #keyCount: number
  #draft = this.#tables.adopt(initial(), 'initial') as State
  #seed: number

  constructor(seed: number, keyCount: number) {
    this.#seed = seed << 20
    this.#keyCount = keyCount
  }

  get state(): State {
    return this.#tables.readable(this.#draft) as State
  }

  below = (end: number): number => (mix(++this.#seed) >>> 0) % end
  key = (): string => `${this.below(this.#keyCount)}`

  write(change: (state: State) => void): void {
    this.#tables.journal.run(() => change(this.#draft))
    this.#tables.finalize()
  }

  change(writes: number): void {
    const { below, key } = this
    if (below(10) === 0) this.#draft = Object.freeze({ ...this.#draft, mode: below(3) })

    this.write(({ rows, other }) => {
      if (below(60) === 0) rows.clear()
      if (below(5) === 0) other.set(key(), below(2))
      for (let left = writes; left > 0; left--) {
        if (below(3) === 0) rows.delete(key())
        else rows.set(key(), { owner: below(20), tags: [`${below(9)}`, `${below(9)}`], count: below(2) })
      }
    })
  }
}

type Read = (state: State) => unknown

/** One query for each read-only member of `Table`. */
const reads: Record<string, (source: RandomState, key: string, owner: number) => Read> = {
  size: () => (state) => state.rows.size,
  has: (_, key) => (state) => state.rows.has(key),
  get: (_, key) => (state) => state.rows.get(key),
  first: () => (state) => state.rows.first(),
  last: () => (state) => state.rows.last(),
  count: (_, key) => (state) => state.rows.count({ from: key, below: `${key}5` }),
  range: (_, key) => (state) => [...state.rows.range({ below: key, reverse: true, limit: 2 })],
  prefix: (_, key) => (state) => [...state.rows.prefix(key)],
  where: (_, __, owner) => (state) => [...state.rows.where('owner', owner), ...state.rows.where('tag', '3')],
  toJSON: () => (state) => state.other.toJSON(),
  whereRange: (_, __, owner) => (state) => [
    ...state.rows.whereRange('owner', { from: owner, below: owner + 2 }),
  ],
  indexedBy: () => (state) => [...state.other.indexedBy({ all: (value) => value }).where('all', 1)],
  changesSince: () => (state) => state.other.changesSince(new Table()),
}

const stateReads: typeof reads = {
  iterator: () => (state) => [...state.other],
  field: (_, key) => (state) => (state.mode === 1 ? state.rows.get(key) : state.other.get(key)),
  join: (_, __, owner) => (state) =>
    [...state.rows.where('owner', owner)].map(([key]) => state.other.get(key)),
  spread: () => (state) => JSON.stringify({ ...state }),
}

test('the test cases cover every read-only member of Table', () => {
  const nonReaders = ['constructor', 'set', 'update', 'delete', 'clear']
  const members = Object.getOwnPropertyNames(Table.prototype).filter((name) => !nonReaders.includes(name))

  equal(members.sort(), Object.keys(reads).sort())
})

for (const [name, bytesMax] of [
  ['with enough memory to track ranges', 2 ** 30],
  ['with no memory to track ranges', 0],
] as const) {
  test(`a change affects every reader whose result it alters, ${name}`, () => {
    for (const [seed, keyCount] of [5, 40, 300].entries()) {
      const source = new RandomState(seed, keyCount)
      const readers = new Readers<Read>(bytesMax)
      const results = new Map<Read, unknown>()
      const add = (read: Read): void => {
        const recorded = recordReads(source.state, read)
        results.set(read, recorded.result)
        readers.add(read, recorded.reads)
      }

      for (const create of Object.values({ ...reads, ...stateReads })) {
        for (let count = 0; count < 3; count++) add(create(source, source.key(), source.below(20)))
      }

      for (let step = 0; step < 120; step++) {
        const earlier = source.state

        source.change(source.below(4))
        for (const read of readers.removeAffected(earlier, source.state)) add(read)

        for (const [read, result] of results) ok(isDeepStrictEqual(read(source.state), result), `${read}`)
        is(readers.size, results.size)
      }
    }
  })
}

test('a write does not affect unrelated readers', () => {
  const source = new RandomState(1, 1)
  const set = (key: string, owner: number) =>
    source.write(({ rows }) => rows.set(key, { owner, tags: [], count: 0 }))

  for (const key of ['a/1', 'b/1', 'c/1']) set(key, 1)

  const cases: Record<string, Read> = {
    mode: ({ mode }) => mode,
    other: ({ other }) => [...other],
    size: ({ rows }) => rows.size,
    has: ({ rows }) => rows.has('b/1'),
    get: ({ rows }) => rows.get('b/1'),
    missing: ({ rows }) => rows.get('b/2'),
    first: ({ rows }) => rows.first(),
    last: ({ rows }) => rows.last(),
    ...Object.fromEntries(
      ['a', 'b', 'c'].map((name): [string, Read] => [name, ({ rows }) => rows.prefix(name)]),
    ),
    ...Object.fromEntries(
      [1, 2, 3].map((id): [string, Read] => [`owner ${id}`, ({ rows }) => rows.where('owner', id)]),
    ),
  }

  const findAffected = (write: () => void): string[] => {
    const readers = new Readers<string>(2 ** 30)
    const earlier = source.state
    for (const [name, read] of Object.entries(cases)) readers.add(name, recordReads(earlier, read).reads)

    write()
    return readers.removeAffected(earlier, source.state).sort()
  }

  equal(
    findAffected(() => set('b/1', 2)),
    ['b', 'get', 'owner 1', 'owner 2'],
  )
  equal(
    findAffected(() => set('b/2', 3)),
    ['b', 'missing', 'owner 3', 'size'],
  )
})

test('a huge change affects all readers of its table, and no others', () => {
  const source = new RandomState(1, 1)
  const readers = new Readers<string>(2 ** 30)
  const earlier = source.state

  for (const name of ['rows', 'other'] as const) {
    readers.add(name, recordReads(earlier, (state) => state[name].get('z')).reads)
  }

  source.write(({ other }) => {
    // `Readers` examines at most 10,000 writes to a table.
    for (let key = 0; key <= 10_000; key++) other.set(`${key}`, 0)
    other.set('z', 0)
  })

  equal(readers.removeAffected(earlier, source.state), ['other'])
})

const selections: ((state: State) => Iterable<[string, Row]>)[] = [
  ({ rows }) => rows,
  ({ rows }) => rows.prefix('1'),
  ({ rows }) => rows.range({ from: '25', below: '7', reverse: true }),
  ({ rows }) => rows.where('owner', 3),
  ({ rows }) => rows.whereRange('owner', { from: 2, below: 15 }),
  ({ rows }) => rows.whereRange('tag', { from: '7' }),
]

/** Applies a selection's changes to its earlier rows, interrupting the comparison at random. */
function replayChanges(selection: Selection, earlier: unknown, source: RandomState): Map<string, unknown> {
  const rows = new Map(Array.from(selection.list(earlier, undefined), ([, row, key]) => [key, row]))

  for (let last: string | undefined, isDone = false; !isDone;) {
    isDone = true
    for (const change of selection.compare(earlier, source.state, last)) {
      if (typeof change === 'string') continue

      const { key, before, after } = change
      is(rows.get(key), before)
      ok(!isDeepStrictEqual(before, after))
      if (after === undefined) rows.delete(key)
      else rows.set(key, after)

      last = key
      isDone = source.below(20) > 0
      if (!isDone) break
    }
  }

  return rows
}

test("replaying a selection's changes on its old rows yields its new rows, even if the comparison is interrupted", () => {
  for (const [seed, keyCount] of (isSample ? [10, 200] : [10, 200, 4_000]).entries()) {
    const source = new RandomState(seed, keyCount)
    source.change(keyCount)

    for (let step = 0; step < 25; step++) {
      const earlier = source.state
      source.change([1, 5, 300][step % 3] as number)

      for (const select of selections) {
        const selection = Selection.of(select(earlier)) as Selection
        const rows = replayChanges(selection, earlier, source)
        ok(isDeepStrictEqual(rows, new Map(select(source.state))), `${select}`)
      }
    }
  }
})

test('the ids of selections differ by table, index and bounds', () => {
  const { state } = new RandomState(1, 1)
  const { rows, other } = state
  const more = [
    other,
    rows.where('tag', '3'),
    rows.where('owner', '3' as never),
    rows.whereRange('owner', { from: 3, below: 3 }),
  ]

  const all = [...selections.map((select) => select(state)), ...more]

  is(new Set(all.map((selection) => Selection.of(selection)?.id)).size, all.length)
  is(Selection.of(rows.prefix('1'))?.id, Selection.of(rows.range({ from: '1', below: '2' }))?.id)
})

test('Selection.of rejects a query with a limit and a newly created table, and returns null for other values', () => {
  const { rows } = new RandomState(1, 1).state

  for (const value of [rows.prefix('a', { limit: 1 }), new Table()]) {
    throws(
      () => Selection.of(value),
      (error: { code: string }) => error.code === 'BadOption',
    )
  }

  for (const value of [null, undefined, 1, [...rows]]) is(Selection.of(value), null)
})

test.run()
