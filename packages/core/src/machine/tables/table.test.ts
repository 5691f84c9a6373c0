import { inspect } from 'node:util'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { QuorateError } from '../../errors.ts'
import { errorOf } from '../machine.test-support.ts'
import { Table, type TableRange } from './table.ts'

const test = suite('table')

const keysOf = (entries: Iterable<readonly [string, unknown]>): string[] => [...entries].map(([key]) => key)

/** Keys in the order of their UTF-16 code units. */
const sorted = ['', 'B', 'a', 'a1', 'a10', 'a2', 'ab', 'b', 'é', '\ud800', '😀', '\uffff', '\uffff\uffff']
const createTable = (): Table<number> => new Table([...sorted].reverse().map((key, index) => [key, index]))

test('entries are sorted by the UTF-16 code units of their keys', () => {
  assert.equal(keysOf(createTable()), sorted)
  assert.equal(keysOf(createTable().range({ reverse: true })), [...sorted].reverse())
  assert.equal([createTable().first()?.[0], createTable().last()?.[0]], ['', '\uffff\uffff'])
})

test('the entries have the methods of iterators, also for the compiler', () => {
  assert.equal(
    createTable()
      .range({ from: 'a1' })
      .map(([key]) => key)
      .take(2)
      .toArray(),
    ['a1', 'a10'],
  )
})

test('range includes the key `from`, excludes the key `below`, and returns at most `limit` entries', () => {
  assert.equal(keysOf(createTable().range({ from: 'a1', below: 'b' })), ['a1', 'a10', 'a2', 'ab'])
  assert.equal(keysOf(createTable().range({ from: 'a0', below: 'a2', reverse: true })), ['a10', 'a1'])
  assert.equal(keysOf(createTable().range({ below: 'a11', reverse: true, limit: 2 })), ['a10', 'a1'])
  assert.equal(keysOf(createTable().range({ from: 'a', limit: 0 })), [])
  assert.equal(keysOf(createTable().range({ from: 'b', below: 'a' })), [])
  assert.equal(keysOf(createTable().range({ from: '\uffff\uffff0' })), [])
})

test('prefix returns all keys that start with a string, even if it is the highest code unit', () => {
  assert.equal(keysOf(createTable().prefix('a')), ['a', 'a1', 'a10', 'a2', 'ab'])
  assert.equal(keysOf(createTable().prefix('a1', { reverse: true })), ['a10', 'a1'])
  assert.equal(keysOf(createTable().prefix('\uffff')), ['\uffff', '\uffff\uffff'])
  assert.equal(keysOf(createTable().prefix('', { limit: 3 })), sorted.slice(0, 3))
  // This is the first half of the emoji's surrogate pair.
  assert.equal(keysOf(createTable().prefix('\ud83d')), ['😀'])
})

test('an entry exists until it is deleted, even if its value is undefined', () => {
  const table = new Table<number | undefined>()

  assert.is(table.set('a', 1).set('b', undefined).size, 2)
  assert.equal(
    [table.get('a'), table.has('b'), table.get('b'), table.has('c'), table.get('c')],
    [1, true, undefined, false, undefined],
  )
  assert.equal([table.delete('b'), table.delete('b'), table.size, table.first()], [true, false, 1, ['a', 1]])
  assert.equal([table.delete('a'), table.first(), table.last(), [...table]], [true, undefined, undefined, []])
})

test('a cleared table is empty and can be filled again', () => {
  const table = createTable()
  const before = table.range()

  table.clear()
  assert.equal([table.size, table.first(), table.get('a'), [...table]], [0, undefined, undefined, []])
  assert.equal(keysOf(before), sorted)

  table.clear()
  assert.equal(
    [...table.set('c', 1).set('b', 2)],
    [
      ['b', 2],
      ['c', 1],
    ],
  )
})

test('toJSON returns the entries in order, and a table can be created from them', () => {
  const text = JSON.stringify({
    seats: new Table<unknown>([
      ['b', { n: 1 }],
      ['a', [2]],
    ]),
    sold: 2,
  })

  assert.is(text, '{"seats":[["a",[2]],["b",{"n":1}]],"sold":2}')
  assert.is(JSON.stringify(new Table(JSON.parse(text).seats)), '[["a",[2]],["b",{"n":1}]]')
})

test('console.log shows a table like a Map, and only the first entries of a large one', () => {
  const table = new Table<unknown>([
    ['b', { n: { m: { l: 1 } } }],
    ['a', 2],
  ])
  const map = new Map<unknown, unknown>([...table])

  for (const options of [{}, { depth: 0 }, { depth: 1 }, { depth: null }, { compact: false }] as const) {
    const asMap = inspect({ in: map }, options).replace('Map(2)', 'Table(2)').replace('[Map]', '[Table]')
    assert.is(inspect({ in: table }, options), asMap)
  }

  assert.is(inspect(new Table()), 'Table(0) {}')
  assert.is(inspect(table, { maxArrayLength: 1 }), "Table(2) { 'a' => 2 } and 1 more")

  const lists = new Table([['a', [1, 2, 3]]])
  assert.is(inspect(lists, { maxArrayLength: 1 }), "Table(1) { 'a' => [ 1, ... 2 more items ] }")
  assert.is(inspect(table, { maxArrayLength: -1 }), 'Table(2) {} and 2 more')

  const many = new Table([...Array(1000).keys()].map((index) => [`k${index}`, index]))
  const [, last] = [...many].slice(98, 100)
  assert.match(inspect(many), new RegExp(`'${last?.[0]}' => ${last?.[1]}\\s*\\} and 900 more$`))
  for (const maxArrayLength of [null, Number.POSITIVE_INFINITY]) {
    assert.match(inspect(many, { maxArrayLength }), /'k999' => 999\s*\}$/)
  }
})

test('an iterator does not see changes made during the iteration', () => {
  const table = createTable()
  const forward = table.range()
  const backward = table.range({ reverse: true })

  forward.next()
  for (const [key] of table) {
    table.delete(key)
    table.set(`${key}+`, 0)
  }

  assert.equal(keysOf(forward), sorted.slice(1))
  assert.equal(keysOf(backward), [...sorted].reverse())
  assert.equal(keysOf(table).sort(), sorted.map((key) => `${key}+`).sort())
})

test('values are frozen copies', () => {
  const original = { list: [1], map: new Map([['a', { n: 1 }]]) }
  const table = new Table<typeof original>([['a', original]])

  original.list.push(2)
  ;(original.map.get('a') as { n: number }).n = 2

  const held = table.get('a') as typeof original
  assert.equal(held, { list: [1], map: new Map([['a', { n: 1 }]]) })
  assert.throws(() => held.list.push(2), /not extensible/)
  assert.throws(() => held.map.clear(), /frozen/)
})

test('update changes a value in place or replaces it', () => {
  const table = new Table<{ list: number[]; map: Map<string, number> } | number>([
    ['a', { list: [1], map: new Map() }],
    ['b', 1],
  ])
  const before = table.get('a')

  const after = table.update('a', (value) => {
    if (typeof value === 'number') return
    value.list.push(2)
    value.map.set('x', 1)
  })

  assert.equal(after, { list: [1, 2], map: new Map([['x', 1]]) })
  assert.is(table.get('a'), after)
  assert.equal(before, { list: [1], map: new Map() })

  assert.is(
    table.update('b', (value) => (value as number) + 1),
    2,
  )
  // A missing key is not created.
  assert.is(
    table.update('c', () => 1),
    undefined,
  )
  assert.is(table.size, 2)

  // A callback that throws changes nothing.
  assert.throws(() =>
    table.update('a', (value) => {
      ;(value as { list: number[] }).list.push(3)
      throw new Error('in the middle')
    }),
  )
  assert.is(table.get('a'), after)
})

test('values are readonly for the compiler, except in the callback of `update`', () => {
  const table = new Table<{ list: number[] }>([['a', { list: [1] }]])

  assert.throws(() => {
    // @ts-expect-error
    table.get('a')?.list.push(2)
  })
  for (const [, value] of table.range()) {
    assert.throws(() => {
      // @ts-expect-error
      value.list = []
    })
  }

  table.update('a', ({ list }) => void list.push(2))
  const again: readonly number[] | undefined = table.get('a')?.list
  assert.equal(again, [1, 2])
})

test('if a state cannot hold a value, the error says where the value is', () => {
  const table = new Table<unknown>()

  const { code, message } = errorOf(() => table.set('a1', { list: [() => 1] }))

  assert.is(code, 'Unserializable')
  assert.match(message, /^table\['a1'\]: The value at \.list\[0\] is a function/)
  assert.match(
    errorOf(() => table.set('a', table as never)).message,
    /is a Table, which can only be a property/,
  )
  assert.is(table.size, 0)
})

test('a key must be a string of limited length', () => {
  const table = createTable()

  for (const invalidKey of [5, null, undefined, ['a'], {}] as unknown as string[]) {
    assert.equal(
      [table.get(invalidKey), table.has(invalidKey), table.delete(invalidKey)],
      [undefined, false, false],
    )
    assert.match(errorOf(() => table.set(invalidKey, 1)).message, /the key must be a string/)
  }

  table.set('k'.repeat(1024), 1)
  const long = errorOf(() => table.set('k'.repeat(1025), 1))
  assert.equal(long.code, 'BadOption')
  assert.match(long.message, /at most 1024 UTF-16 code units \(got 1025\)/)
})

test('range and prefix reject invalid options', () => {
  for (const range of [
    { from: 1 },
    { below: null },
    { limit: -1 },
    { limit: 0.5 },
    { limit: '1' },
  ] as never[]) {
    assert.match(
      errorOf(() => createTable().range(range)).message,
      /^The range of a table: (from and below|limit) must be/,
    )
  }

  // Without this error, a string in place of the options would select all entries.
  assert.match(
    errorOf(() => createTable().range('a' as never)).message,
    /must be an object such as .*\(got 'a'\)/,
  )
  assert.match(
    errorOf(() => createTable().range({ form: 'a' } as never)).message,
    /there is no option form\. Valid names: from, below/,
  )
  assert.match(
    errorOf(() => createTable().prefix('a', { limt: 1 } as never)).message,
    /there is no option limt\. Did you mean limit/,
  )
  assert.match(
    errorOf(() => createTable().prefix('a', { from: 'b' } as never)).message,
    /there is no option from/,
  )

  for (const prefix of [1, undefined] as never[]) {
    assert.match(errorOf(() => createTable().prefix(prefix)).message, /the prefix must be a string/)
  }
})

test('changesSince returns the entries that differ from an earlier version, in the order of their keys', () => {
  const many = Array.from({ length: 5000 }, (_, index): [string, object] => [
    `k${10_000 + index}`,
    { at: index },
  ])
  const earlier = new Table<object>(many)
  const later = new Table<object>(earlier)

  // 'k12001' gets a value that equals its old one, which is not a change.
  later.set('k12000', { at: 'other' }).set('k12001', { at: 2001 }).set('k', {}).set('z', {})
  later.delete('k14999')

  assert.equal(later.changesSince(earlier), [
    { key: 'k', before: undefined, after: {} },
    { key: 'k12000', before: { at: 2000 }, after: { at: 'other' } },
    { key: 'k14999', before: { at: 4999 }, after: undefined },
    { key: 'z', before: undefined, after: {} },
  ])
  assert.equal(earlier.changesSince(earlier), [])
  assert.is(new Table<object>().changesSince(earlier).length, 5000)
  assert.match(
    errorOf(() => later.changesSince(new Map() as never)).message,
    /must be an earlier version .*got Map/,
  )
})

test('count is correct in a deep tree, after deletions, and for a copy that shares its nodes', () => {
  const keyAt = (index: number): string => `${index}`.padStart(5, '0')
  const table = new Table(Array.from({ length: 5_000 }, (_, index) => [keyAt(index), index] as const))
  // `indexedBy` returns a copy that shares the tree's nodes.
  const before = table.indexedBy({})
  for (let index = 0; index < 5_000; index++) {
    if (index % 7 !== 0 && index % 1_000 > 100) table.delete(keyAt(index))
  }

  for (const version of [table, before]) {
    for (let index = 0; index < 5_100; index += 131) {
      const range = { from: keyAt(index), below: keyAt((index * 37) % 5_200) }
      assert.is(version.count(range), [...version.range(range)].length)
    }
  }
})

test('no table method selects a row for a value that is not a key', () => {
  const docs = new Table([['a', 'acme']]).indexedBy({ org: (org) => org })
  const bounds = (select: (range: TableRange) => unknown) => [
    (from: never) => select({ from }),
    (below: never) => select({ below }),
    () => select([] as never),
  ]

  const uses: Record<string, readonly ((value: never) => unknown)[]> = {
    has: [(key) => docs.has(key)],
    get: [(key) => docs.get(key)],
    update: [(key) => docs.update(key, () => 'changed')],
    set: [(key) => docs.set(key, 'changed')],
    delete: [(key) => docs.delete(key)],
    prefix: [(prefix) => docs.prefix(prefix).next().value],
    where: [(key) => docs.where('org', key).next().value],
    count: bounds((range) => docs.count(range)),
    range: bounds((range) => docs.range(range).next().value),
    whereRange: bounds((range) => docs.whereRange('org', range).next().value),
  }

  for (const [method, calls] of Object.entries(uses)) {
    for (const use of calls) {
      for (const value of [undefined, null, Number.NaN, [], ['a'], ['acme'], {}, { from: '' }]) {
        let found: unknown

        try {
          found = use(value as never)
        } catch (error) {
          assert.is((error as QuorateError).code, 'BadOption')
        }

        assert.not(found, `${method} with ${inspect(value)}`)
      }
    }
  }

  // Fails if `Table` gets a method that this test does not cover.
  const withoutKey = ['constructor', 'size', 'clear', 'first', 'last', 'indexedBy', 'changesSince', 'toJSON']
  assert.equal(
    [...Object.keys(uses), ...withoutKey].sort(),
    Object.getOwnPropertyNames(Table.prototype).sort(),
  )
})

test.run()
