import { CorosyncError } from '@quorate/corosync-ffi'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { addKeyHint, decodeKey, encodeKey, keyMemoryBytes } from './keys.ts'
import { type CmapType, decodeType, decodeValue, encodeType, encodeValue } from './values.ts'

// biome-ignore lint/suspicious/noExplicitAny: callers without types can pass anything.
const encode = (type: CmapType, value: any): Uint8Array => encodeValue(type, value)
const roundTrip = (type: CmapType, value: unknown): unknown => decodeValue(type, encode(type, value)).value

const bounds: readonly [CmapType, number | bigint, number | bigint][] = [
  ['int8', -128, 127],
  ['uint8', 0, 255],
  ['int16', -32_768, 32_767],
  ['uint16', 0, 65_535],
  ['int32', -(2 ** 31), 2 ** 31 - 1],
  ['uint32', 0, 2 ** 32 - 1],
  ['int64', -(2n ** 63n), 2n ** 63n - 1n],
  ['uint64', 0n, 2n ** 64n - 1n],
]

for (const [type, lowest, highest] of bounds) {
  test(`${type} accepts its lowest and highest value, and nothing beyond them`, () => {
    assert.equal([roundTrip(type, lowest), roundTrip(type, highest)], [lowest, highest])
    assert.is(roundTrip(type, BigInt(highest)), highest)
    for (const outOfRange of [BigInt(lowest) - 1n, BigInt(highest) + 1n]) {
      assert.throws(() => encode(type, outOfRange), new RegExp(`CMAP's ${type} cannot hold ${outOfRange}`))
    }
  })

  test(`${type} accepts whole numbers only`, () => {
    for (const invalid of [1.5, Number.NaN, Number.POSITIVE_INFINITY, '1', null]) {
      assert.throws(
        () => encode(type, invalid),
        (error: unknown) => error instanceof RangeError,
      )
    }
  })
}

test('64-bit integers accept a number only if it is a safe integer', () => {
  assert.is(roundTrip('uint64', 7), 7n)
  assert.is(roundTrip('int64', Number.MIN_SAFE_INTEGER), BigInt(Number.MIN_SAFE_INTEGER))
  assert.throws(() => encode('uint64', 2 ** 53), /cannot hold 9007199254740992/)
})

test('a float has 32 bits and a double 64, and both accept infinity and NaN', () => {
  for (const value of [0.1, -0.3, 1e-7, 1234.567, 2 ** 24, 2 ** 30]) {
    assert.is(roundTrip('float', value), value)
  }
  assert.is(Math.fround(roundTrip('float', Math.PI) as number), Math.fround(Math.PI))
  assert.is(roundTrip('double', 0.1), 0.1)
  assert.is(encode('float', 1).length, 4)

  for (const value of [Number.POSITIVE_INFINITY, Number.NaN, -0]) {
    assert.ok(Object.is(roundTrip('float', value), value))
    assert.ok(Object.is(roundTrip('double', value), value))
  }

  assert.throws(() => encode('float', 1e300), /CMAP's float cannot hold 1e\+300/)
})

test('a string is encoded without a final NUL, and decoded from bytes that end with one', () => {
  assert.equal(encode('string', 'ä'), Buffer.from('ä'))
  assert.equal(decodeValue('string', Buffer.from('ä\0')), { type: 'string', value: 'ä', length: 3 })
  assert.throws(() => encode('string', 'a\0b'), /ends at its first NUL\. Use the type binary/)
})

test('numbers are decoded from memory that is not aligned', () => {
  const memory = Buffer.alloc(9)
  memory.set(encode('uint64', 5n), 1)

  assert.is(decodeValue('uint64', memory.subarray(1)).value, 5n)
})

test('the type numbers match corosync/cmap.h, and an unknown number is rejected', () => {
  const types = [...bounds.map(([type]) => type), 'float', 'double', 'string', 'binary'] as CmapType[]

  assert.equal(types.map(encodeType), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12])
  assert.equal(
    types.map((_, i) => decodeType(i + 1, 'cmap_get')),
    types,
  )
  assert.throws(
    () => decodeType(13, 'cmap_get'),
    /cmap_get: CS_ERR_NOT_SUPPORTED\. The value type 13 is unknown/,
  )
})

test('decoded bytes are a Uint8Array with its own memory', () => {
  const memory = Buffer.from([1, 2])

  const { value } = decodeValue('binary', memory)
  assert.equal(value, Uint8Array.of(1, 2))

  memory.fill(0)
  assert.equal(value, Uint8Array.of(1, 2))
})

test('encoding copies the bytes of a binary value', () => {
  const memory = Uint8Array.of(1, 2)
  const written = encode('binary', memory)

  memory.fill(0)

  assert.equal(written, Uint8Array.of(1, 2))
})

test('a key is encoded with a final NUL', () => {
  assert.equal(encodeKey('a.b', 'cmap_get'), Buffer.from('a.b\0'))
})

test('a key is decoded up to its NUL, even the longest one', () => {
  const memory = Buffer.alloc(keyMemoryBytes, 'x')
  for (const key of ['k'.repeat(255), 'a.b']) {
    memory.set(encodeKey(key, 'cmap_get'))
    assert.is(decodeKey(memory), key)
  }
})

test('a key has at most 255 bytes, and a longer one never reaches the library', () => {
  assert.is(encodeKey('k'.repeat(255), 'cmap_get').length, 256)
  assert.throws(
    () => encodeKey('k'.repeat(256), 'cmap_iter_init'),
    /cmap_iter_init: CS_ERR_NAME_TOO_LONG.* 3 to 255 characters/,
  )
})

test('a key that contains a NUL is rejected', () => {
  assert.throws(() => encodeKey('a\0b', 'cmap_get'), /the key "a\\u0000b" contains a NUL/)
})

test("`addKeyHint` adds the key to an error's message, and keeps its `code` and `call`", () => {
  const error = addKeyHint(new CorosyncError('CS_ERR_NOT_EXIST', 'cmap_get'), 'a.b') as CorosyncError

  assert.equal([error.code, error.call], ['CS_ERR_NOT_EXIST', 'cmap_get'])
  assert.match(error.message, /The map has no key "a\.b"/)
})

test('the error for an invalid parameter says what the call accepts', () => {
  const message = (call: string): string =>
    (addKeyHint(new CorosyncError('CS_ERR_INVALID_PARAM', call), 'a.b') as CorosyncError).message

  assert.match(message('cmap_set'), /The value for "a\.b" is longer than 16,384 bytes\.$/)
  assert.match(message('cmap_inc'), /cmap_inc needs an integer, and "a\.b" has another type\.$/)
})

test('an error that does not concern a key is returned unchanged', () => {
  for (const error of [new CorosyncError('CS_ERR_LIBRARY', 'cmap_get'), new RangeError('x')]) {
    assert.is(addKeyHint(error, 'a.b'), error)
  }
})

test.run()
