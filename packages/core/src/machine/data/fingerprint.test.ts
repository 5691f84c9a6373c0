import { inspect } from 'node:util'
import { produce } from 'immer'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { decode } from './decode.ts'
import { encode } from './encode.ts'
import { fingerprintOf } from './fingerprint.ts'

const test = suite('fingerprint')

const bare = (entries: object): object => Object.assign(Object.create(null), entries)
const large = Object.freeze(Array.from({ length: 100 }, (_, i) => i))

/** Values that `encode` turns into different bytes. */
const values: readonly unknown[] = [
  null,
  undefined,
  true,
  false,
  'true',
  'null',
  'undefined',
  '',
  '0',
  0,
  -0,
  1,
  -1,
  0.5,
  2 ** 31,
  2 ** 32,
  2 ** 53,
  Number.NaN,
  Number.POSITIVE_INFINITY,
  0n,
  1n,
  -1n,
  'a',
  'b',
  'ab',
  'ba',
  'ä',
  '\ud800',
  'a'.repeat(100),
  'a'.repeat(101),
  [],
  [0],
  [1],
  [0, 1],
  [1, 0],
  [[]],
  [[], []],
  [[1], 2],
  [1, [2]],
  [undefined],
  large,
  [large],
  {},
  bare({}),
  { a: 1 },
  bare({ a: 1 }),
  { a: 2 },
  { b: 1 },
  { a: 1, b: 2 },
  { b: 2, a: 1 },
  { a: { b: 1 } },
  { a: {}, b: 1 },
  { a: 'b1' },
  { ab: 1 },
  { a: undefined },
  ['a', 1],
  new Map(),
  new Map([['a', 1]]),
  new Map([[1, 'a']]),
  new Map([['a', new Map()]]),
  new Set(),
  new Set(['a']),
  new Set(['a', 'b']),
  new Set(['b', 'a']),
  new Uint8Array(),
  Uint8Array.of(0),
  Uint8Array.of(0, 0),
  Uint8Array.of(1),
  new Date(0),
  new Date(1),
]

test('different values have different fingerprints', () => {
  const seen = new Map<number, unknown>()
  for (const value of values) {
    const fingerprint = fingerprintOf(value)

    assert.not(seen.has(fingerprint), `${inspect(seen.get(fingerprint))} collides with ${inspect(value)}`)
    assert.ok(Number.isSafeInteger(fingerprint) && fingerprint >= 0)

    seen.set(fingerprint, value)
  }
})

test('a decoded value has the fingerprint of the original', () => {
  for (const value of values) assert.is(fingerprintOf(decode(encode(value))), fingerprintOf(value))
})

interface Archive {
  readonly blocks: readonly (readonly string[])[]
  readonly bytes: readonly Uint8Array[]
}

const createBlock = (salt: number): string[] => Array.from({ length: 1000 }, (_, i) => `${salt}.${i}`)
const archive: Archive = produce<Archive>({ blocks: [], bytes: [] }, (draft) => {
  for (let salt = 0; salt < 500; salt++) draft.blocks.push(createBlock(salt))
})

test('a state that shares parts with another has the same fingerprint as a full copy', () => {
  fingerprintOf(archive)

  const next = produce(archive, (draft) => {
    draft.blocks[7]?.splice(3, 1, 'changed')
  })
  assert.is.not(fingerprintOf(next), fingerprintOf(archive))
  assert.is(fingerprintOf(next), fingerprintOf(decode(encode(next))))

  const reverted = produce(next, (draft) => {
    draft.blocks[7]?.splice(3, 1, '7.3')
  })
  assert.is(fingerprintOf(reverted), fingerprintOf(archive))
})

test('a large part is visited once, even if it is in several states', () => {
  let readCount = 0
  const get = (target: object, key: string | symbol): unknown => {
    readCount += 1
    return Reflect.get(target, key)
  }
  const part = new Proxy(Object.freeze(createBlock(0)), { get })

  const before = fingerprintOf(Object.freeze({ part, version: 1 }))
  assert.ok(readCount >= 1000)

  readCount = 0
  assert.is.not(fingerprintOf(Object.freeze({ part, version: 2 })), before)
  assert.is(readCount, 0)
})

test('bytes are visited each time, because they can change in place', () => {
  const bytes = new Uint8Array(1000)
  const state = Object.freeze({ large, bytes })
  const before = fingerprintOf(state)

  bytes[500] = 1

  assert.is.not(fingerprintOf(state), before)
})

test('objects that are not frozen are visited each time', () => {
  const unfrozen = { list: [...large] }
  const before = fingerprintOf(unfrozen)

  unfrozen.list[50] = -1

  assert.is.not(fingerprintOf(unfrozen), before)
})

test.run()
