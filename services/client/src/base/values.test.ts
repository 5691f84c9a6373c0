import { deepStrictEqual } from 'node:assert'
import { runInNewContext } from 'node:vm'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { fromPlainForm, plainJson, typedJson } from './values.ts'

const roundTrip = (value: unknown): unknown =>
  typedJson.decode(JSON.parse(JSON.stringify(typedJson.encode(value))))

const values = [
  undefined,
  null,
  true,
  '',
  '\ud800\u2028',
  0,
  -0,
  0.1,
  Number.NaN,
  Number.NEGATIVE_INFINITY,
  -(2n ** 70n),

  new Date(0),
  // The latest and the earliest time that a `Date` can represent.
  new Date(8.64e15),
  new Date(-8.64e15),
  new Uint8Array(0),
  Uint8Array.from({ length: 200_000 }, (_, index) => index),

  { $date: 5 },
  { a: 1, $b: 2 },
  { $object: [] },
  JSON.parse('{"__proto__": 1}'),
  { constructor: { prototype: 1 } },
  [],
  {},
  new Set(),
  new Map(),
  [['a', 1]],
]

test('typed JSON keeps every value, in every container', () => {
  for (const value of values) {
    for (const container of [
      value,
      [value],
      { value },
      { $value: value },
      new Set([value]),
      new Map([[value, value]]),
    ]) {
      deepStrictEqual(roundTrip(container), container)
    }
  }

  is((roundTrip(new Date(Number.NaN)) as Date).getTime().toString(), 'NaN')
})

test('a Buffer is sent without the rest of its pool, and the objects of another realm are accepted', () => {
  deepStrictEqual(roundTrip(Buffer.from('abc').subarray(1, 2)), Uint8Array.of(98))
  deepStrictEqual(roundTrip(runInNewContext('({ a: new Map([[1, new Date(5)]]) })')), {
    a: new Map([[1, new Date(5)]]),
  })
})

test('a value that cannot be encoded is rejected with its path', () => {
  const cycle: unknown[] = []
  cycle.push(cycle)

  throws(() => typedJson.encode({ a: [new URL('http://a')] }), /value\.a\.0 is a URL/)

  for (const value of [
    () => {},
    Symbol('a'),
    new (class Lease {})(),
    [].values(),
    Promise.resolve(),
    new Error(),
    cycle,
  ]) {
    for (const codec of [typedJson, plainJson]) {
      throws(
        () => codec.encode(value),
        (error: unknown) => error instanceof TypeError,
      )
    }
  }
})

test('malformed typed JSON is rejected', () => {
  const deep = JSON.parse(`${'['.repeat(30_000)}${']'.repeat(30_000)}`)
  const kinds = ['undefined', 'number', 'bigint', 'date', 'bytes', 'map', 'set', 'object', 'other']
  const malformed = kinds.flatMap((kind) => ['?', {}, true].map((content) => ({ [`$${kind}`]: content })))
  const padded = [{ $bigint: '1' }, { $undefined: null }, { $date: null }].map((tagged) => ({
    ...tagged,
    more: 1,
  }))

  for (const json of [deep, { $map: [1] }, { $map: [[1]] }, ...padded, ...malformed]) {
    throws(
      () => typedJson.decode(json),
      (error: unknown) => error instanceof TypeError,
    )
  }
})

test('plain JSON uses the conventional forms, which can be decoded again', () => {
  const typed = {
    date: new Date(0),
    bigint: 2n ** 64n,
    bytes: Uint8Array.of(255),
    map: new Map([['a', 1]]),
    set: new Set([1]),
  }

  const plain = {
    date: '1970-01-01T00:00:00.000Z',
    bigint: '18446744073709551616',
    bytes: '/w==',
    map: [['a', 1]],
    set: [1],
  }

  equal(plainJson.encode({ ...typed, $key: 1 }), { ...plain, $key: 1 })

  for (const [kind, form] of Object.entries(plain)) {
    deepStrictEqual(fromPlainForm(kind, form), Reflect.get(typed, kind))
  }
})

test('an ambiguous plain form is rejected', () => {
  for (const date of [
    '1',
    'May 5',
    '2027-01-01T00:00',
    '2027-02-30',
    '2027-02-30T00:00:00Z',
    '2027-13-01',
    5,
  ]) {
    is(fromPlainForm('date', date), undefined, `${date}`)
  }

  for (const bigint of ['', '0x10', '1.5', '9'.repeat(10_001), 2 ** 53, 0.5]) {
    is(fromPlainForm('bigint', bigint), undefined)
  }

  for (const bytes of ['abc', 'a b=', '====']) is(fromPlainForm('bytes', bytes), undefined)
})

test.run()
