import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { pack, unpack } from './msgpack.ts'

const test = suite('MessagePack fields')

// MessagePack markers. `array16` and `array32` are followed by a length of 2 and 4 bytes.
const emptyArray = 0x90
const arrayOfOne = 0x91
const array16 = 0xdc
const array32 = 0xdd

/** The header of an array of `length` elements, followed by `rest`. */
function encodeArray(length: number, ...rest: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(5 + rest.length)
  bytes[0] = array32
  new DataView(bytes.buffer).setUint32(1, length)
  bytes.set(rest, 5)
  return bytes
}

/** `depth` nested arrays with a 0 in the innermost one. */
function nested(depth: number): Uint8Array {
  return new Uint8Array(depth + 1).fill(arrayOfOne, 0, depth)
}

test('unpack returns the fields, and the raw bytes without copying them', () => {
  // The numbers and list lengths lie on both sides of the limits at which MessagePack changes its format.
  const numbers = [
    0,
    1,
    127,
    128,
    255,
    256,
    65_535,
    65_536,
    2 ** 32 - 1,
    2 ** 32,
    2 ** 53 - 1,
    0n,
    2n ** 64n - 1n,
  ]

  const lists = [15, 16, 65_535, 65_536].map((length) => new Array(length).fill(null))
  const fields = [...numbers, null, true, false, -1, -200, -40_000, -(2 ** 31), 0.5, [], [[[1]]], ...lists]

  // These bytes would be a truncated array if `unpack` tried to parse them.
  const raw = Uint8Array.of(array32, 0xff, 0xff)
  const headerBytes = 7
  const bytes = pack(fields, raw, headerBytes)

  const unpacked = unpack(bytes, headerBytes)

  assert.equal(unpacked?.fields, fields)
  assert.equal(unpacked?.raw, raw)
  assert.is(unpacked?.raw.buffer, bytes.buffer)
})

test('truncated fields are rejected', () => {
  const bytes = pack([1, 300, 70_000, 2 ** 40, 5n, [true, null, -200], new Array(20).fill(1)])
  for (let length = 0; length < bytes.length; length++) {
    assert.is(unpack(bytes.subarray(0, length)), undefined)
  }
})

test('arrays nested deeper than 8 levels are rejected', () => {
  assert.ok(unpack(nested(8)))
  assert.is(unpack(nested(9)), undefined)
  assert.is(unpack(nested(1_000_000)), undefined)
})

test('an array whose length exceeds the remaining bytes is rejected before memory is allocated for it', () => {
  assert.is(unpack(encodeArray(2 ** 32 - 1)), undefined)
  assert.is(unpack(encodeArray(4, 0, 0, 0)), undefined)
  assert.is(unpack(Uint8Array.of(array16, 0xff)), undefined)
  assert.equal(unpack(encodeArray(3, 0, 0, 0))?.fields, [0, 0, 0])
})

test('MessagePack types other than nil, booleans, integers, 64-bit floats, strings and arrays are rejected', () => {
  // nil (c0), booleans (c2, c3), float 64 (cb), integers (cc to d3), strings (d9 to db) and arrays (dc, dd).
  const accepted = new Set([
    0xc0, 0xc2, 0xc3, 0xcb, 0xcc, 0xcd, 0xce, 0xcf, 0xd0, 0xd1, 0xd2, 0xd3, 0xd9, 0xda, 0xdb, 0xdc, 0xdd,
  ])

  for (let token = 0; token < 256; token++) {
    // The ranges are positive fixint, negative fixint, and fixarray with fixstr.
    const isAccepted =
      token <= 0x7f || token >= 0xe0 || (token >= 0x90 && token <= 0xbf) || accepted.has(token)
    const bytes = new Uint8Array(64)
    bytes[0] = token

    assert.is(unpack(bytes) !== undefined, isAccepted, `token ${token.toString(16)}`)
  }
})

test('a million empty arrays take at most 64 times their packed size in memory', () => {
  const length = 1_000_000
  const bytes = new Uint8Array(5 + length).fill(emptyArray)
  bytes.set(encodeArray(length))

  const before = process.memoryUsage()
  assert.ok(unpack(bytes))

  const after = process.memoryUsage()
  assert.ok(after.heapUsed + after.external - before.heapUsed - before.external < 64 * length)
})

test.run()
