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
const table = (): Table<number> => new Table([...sorted].reverse().map((key, at) => [key, at]))

test('entries are sorted by the UTF-16 code units of their keys', () => {
  assert.equal(keysOf(table()), sorted)
  assert.equal(keysOf(table().range({ reverse: true })), [...sorted].reverse())
  assert.equal([table().first()?.[0], table().last()?.[0]], ['', '\uffff\uffff'])
})

test('range includes the key `from`, excludes the key `below`, and returns at most `limit` entries', () => {
  assert.equal(keysOf(table().range({ from: 'a1', below: 'b' })), ['a1', 'a10', 'a2', 'ab'])
  assert.equal(keysOf(table().range({ from: 'a0', below: 'a2', reverse: true })), ['a10', 'a1'])
  assert.equal(keysOf(table().range({ below: 'a11', reverse: true, limit: 2 })), ['a10', 'a1'])
  assert.equal(keysOf(table().range({ from: 'a', limit: 0 })), [])
  assert.equal(keysOf(table().range({ from: 'b', below: 'a' })), [])
  assert.equal(keysOf(table().range({ from: '\uffff\uffff0' })), [])
})

test('prefix returns all keys that begin with a text, even if the text is the highest code unit', () => {
  assert.equal(keysOf(table().prefix('a')), ['a', 'a1', 'a10', 'a2', 'ab'])
  assert.equal(keysOf(table().prefix('a1', { reverse: true })), ['a10', 'a1'])
  assert.equal(keysOf(table().prefix('\uffff')), ['\uffff', '\uffff\uffff'])
  assert.equal(keysOf(table().prefix('', { limit: 3 })), sorted.slice(0, 3))
  assert.equal(keysOf(table().prefix('\ud83d')), ['😀'])
})

test('an entry exists until it is deleted, even if its value is undefined', () => {
  const own = new Table<number | undefined>()

  assert.is(own.set('a', 1).set('b', undefined).size, 2)
  assert.equal(
    [own.get('a'), own.has('b'), own.get('b'), own.has('c'), own.get('c')],
    [1, true, undefined, false, undefined],
  )
  assert.equal([own.delete('b'), own.delete('b'), own.size, own.first()], [true, false, 1, ['a', 1]])
  assert.equal([own.delete('a'), own.first(), own.last(), [...own]], [true, undefined, undefined, []])
})

test('a cleared table is empty and can be filled again', () => {
  const own = table()
  const before = own.range()

  own.clear()
  assert.equal([own.size, own.first(), own.get('a'), [...own]], [0, undefined, undefined, []])
  assert.equal(keysOf(before), sorted)

  own.clear()
  assert.equal(
    [...own.set('c', 1).set('b', 2)],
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
  const own = new Table<unknown>([
    ['b', { n: { m: { l: 1 } } }],
    ['a', 2],
  ])
  const map = new Map<unknown, unknown>([...own])

  for (const options of [{}, { depth: 0 }, { depth: 1 }, { depth: null }, { compact: false }] as const) {
    const asMap = inspect({ in: map }, options).replace('Map(2)', 'Table(2)').replace('[Map]', '[Table]')
    assert.is(inspect({ in: own }, options), asMap)
  }

  assert.is(inspect(new Table()), 'Table(0) {}')
  assert.is(inspect(own, { maxArrayLength: 1 }), "Table(2) { 'a' => 2 } and 1 more")

  const lists = new Table([['a', [1, 2, 3]]])
  assert.is(inspect(lists, { maxArrayLength: 1 }), "Table(1) { 'a' => [ 1, ... 2 more items ] }")
  assert.is(inspect(own, { maxArrayLength: -1 }), 'Table(2) {} and 2 more')

  const many = new Table([...Array(1000).keys()].map((at) => [`k${at}`, at]))
  const [, last] = [...many].slice(98, 100)
  assert.match(inspect(many), new RegExp(`'${last?.[0]}' => ${last?.[1]}\\s*\\} and 900 more$`))
  for (const maxArrayLength of [null, Number.POSITIVE_INFINITY]) {
    assert.match(inspect(many, { maxArrayLength }), /'k999' => 999\s*\}$/)
  }
})

test('an iteration does not show changes that are made meanwhile', () => {
  const own = table()
  const forward = own.range()
  const back = own.range({ reverse: true })

  forward.next()
  for (const [key] of own) {
    own.delete(key)
    own.set(`${key}+`, 0)
  }

  assert.equal(keysOf(forward), sorted.slice(1))
  assert.equal(keysOf(back), [...sorted].reverse())
  assert.equal(keysOf(own).sort(), sorted.map((key) => `${key}+`).sort())
})

test('values are frozen copies', () => {
  const given = { list: [1], map: new Map([['a', { n: 1 }]]) }
  const own = new Table<typeof given>([['a', given]])

  given.list.push(2)
  ;(given.map.get('a') as { n: number }).n = 2

  const held = own.get('a') as typeof given
  assert.equal(held, { list: [1], map: new Map([['a', { n: 1 }]]) })
  assert.throws(() => held.list.push(2), /not extensible/)
  assert.throws(() => held.map.clear(), /frozen/)
})

test('update changes a value in place or replaces it', () => {
  const own = new Table<{ list: number[]; map: Map<string, number> } | number>([
    ['a', { list: [1], map: new Map() }],
    ['b', 1],
  ])
  const before = own.get('a')

  const after = own.update('a', (value) => {
    if (typeof value === 'number') return
    value.list.push(2)
    value.map.set('x', 1)
  })

  assert.equal(after, { list: [1, 2], map: new Map([['x', 1]]) })
  assert.is(own.get('a'), after)
  assert.equal(before, { list: [1], map: new Map() })
  assert.is(
    own.update('b', (value) => (value as number) + 1),
    2,
  )
  assert.is(
    own.update('c', () => 1),
    undefined,
  )
  assert.is(own.size, 2)
  assert.throws(() =>
    own.update('a', (value) => {
      ;(value as { list: number[] }).list.push(3)
      throw new Error('in the middle')
    }),
  )
  assert.is(own.get('a'), after)
})

test('values are readonly for the compiler, except in the callback of `update`', () => {
  const own = new Table<{ list: number[] }>([['a', { list: [1] }]])

  assert.throws(() => {
    // @ts-expect-error
    own.get('a')?.list.push(2)
  })
  for (const [, value] of own.range()) {
    assert.throws(() => {
      // @ts-expect-error
      value.list = []
    })
  }

  own.update('a', ({ list }) => void list.push(2))
  const again: readonly number[] | undefined = own.get('a')?.list
  assert.equal(again, [1, 2])
})

test('if a state cannot hold a value, the error says where the value is', () => {
  const own = new Table<unknown>()

  const { code, message } = errorOf(() => own.set('a1', { list: [() => 1] }))

  assert.is(code, 'Unserializable')
  assert.match(message, /^table\['a1'\]: The value at \.list\[0\] is a function/)
  assert.match(errorOf(() => own.set('a', own as never)).message, /is a Table, which can only be a property/)
  assert.is(own.size, 0)
})

test('a key must be a string of limited length', () => {
  const own = table()

  for (const odd of [5, null, undefined, ['a'], {}] as unknown as string[]) {
    assert.equal([own.get(odd), own.has(odd), own.delete(odd)], [undefined, false, false])
    assert.match(errorOf(() => own.set(odd, 1)).message, /the key must be a string/)
  }

  own.set('k'.repeat(1024), 1)
  const long = errorOf(() => own.set('k'.repeat(1025), 1))
  assert.equal(long.code, 'BadOption')
  assert.match(long.message, /at most 1024 UTF-16 code units \(got 1025\)/)
})

test('range and prefix refuse wrong options', () => {
  for (const range of [
    { from: 1 },
    { below: null },
    { limit: -1 },
    { limit: 0.5 },
    { limit: '1' },
  ] as never[]) {
    assert.match(
      errorOf(() => table().range(range)).message,
      /^The range of a table: (from and below|limit) must be/,
    )
  }
  // Without this error, a string in place of the options would select all entries.
  assert.match(errorOf(() => table().range('a' as never)).message, /must be an object such as .*\(got 'a'\)/)
  assert.match(
    errorOf(() => table().range({ form: 'a' } as never)).message,
    /there is no option form\. Valid names: from, below/,
  )
  assert.match(
    errorOf(() => table().prefix('a', { limt: 1 } as never)).message,
    /there is no option limt\. Did you mean limit/,
  )
  assert.match(errorOf(() => table().prefix('a', { from: 'b' } as never)).message, /there is no option from/)
  for (const prefix of [1, undefined] as never[]) {
    assert.match(errorOf(() => table().prefix(prefix)).message, /the prefix must be a string/)
  }
})

test('changesSince returns the entries that differ from an earlier version, in the order of their keys', () => {
  const many = Array.from({ length: 5000 }, (_, at): [string, object] => [`k${10_000 + at}`, { at }])
  const earlier = new Table<object>(many)
  const later = new Table<object>(earlier)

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

test('count is right in a deep tree, after deletions, and for a copy that shares its nodes', () => {
  const keyAt = (place: number): string => `${place}`.padStart(5, '0')
  const table = new Table(Array.from({ length: 5_000 }, (_, place) => [keyAt(place), place] as const))
  const before = table.indexedBy({})
  for (let place = 0; place < 5_000; place++) {
    if (place % 7 !== 0 && place % 1_000 > 100) table.delete(keyAt(place))
  }

  for (const each of [table, before]) {
    for (let place = 0; place < 5_100; place += 131) {
      const range = { from: keyAt(place), below: keyAt((place * 37) % 5_200) }
      assert.is(each.count(range), [...each.range(range)].length)
    }
  }
})

test('a value that is no key selects no row, in any method of a table', () => {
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

  for (const [method, each] of Object.entries(uses)) {
    for (const use of each) {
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

  const withoutKey = ['constructor', 'size', 'clear', 'first', 'last', 'indexedBy', 'changesSince', 'toJSON']
  assert.equal(
    [...Object.keys(uses), ...withoutKey].sort(),
    Object.getOwnPropertyNames(Table.prototype).sort(),
  )
})

test.run()
