import { inspect, isDeepStrictEqual } from 'node:util'
import { isSample } from '@quorate/test-support/sample'
import { createDraft, enableMapSet } from 'immer'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { QuorateError } from '../../errors.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { errorOf } from '../machine.test-support.ts'
import { decode } from './decode.ts'
import { encode } from './encode.ts'
import { findValueEnd, unknownEnd } from './value-end.ts'
import { bare, nested, randomValue, refused, short, values, withOwnProto } from './values.test-support.ts'

enableMapSet()

test('a decoded value equals the original', () => {
  for (const value of values) assert.ok(isDeepStrictEqual(decode(encode(value)), value), inspect(value))
})

test('-0, undefined properties, the order of keys, Maps and prototypes are preserved', () => {
  assert.ok(Object.is(decode(encode(-0)), -0))
  assert.equal(Object.keys(decode(encode({ b: 1, a: undefined })) as object), ['b', 'a'])
  assert.instance(decode(encode(new Map([['a', 1]]))), Map)
  assert.is(Object.getPrototypeOf(decode(encode(bare))), null)
  assert.equal(Object.getOwnPropertyNames(decode(encode(withOwnProto)) as object), ['__proto__'])
})

test('equal values have equal bytes, even if one is an immer draft', () => {
  const base = { list: [1, 2], map: new Map([['a', { n: 1 }]]), set: new Set(['x']) }
  const draft = createDraft(base)

  draft.list.push(3)
  draft.map.set('b', { n: 2 })

  const plain = {
    list: [1, 2, 3],
    map: new Map([
      ['a', { n: 1 }],
      ['b', { n: 2 }],
    ]),
    set: new Set(['x']),
  }

  assert.equal(encode(draft), encode(plain))
})

test('a decoded Uint8Array shares no memory with the input', () => {
  const bytes = encode(new Uint8Array([1, 2, 3]))
  const decoded = decode(bytes) as Uint8Array

  bytes.fill(0)

  assert.equal([...decoded], [1, 2, 3])
  assert.is(decoded.constructor, Uint8Array)
})

test('the error names the part of a value that cannot be encoded', () => {
  for (const [value, message] of refused) {
    const error = errorOf(() => encode(value))
    assert.is(error.code, 'Unserializable')
    assert.match(error.message, message)
  }

  // The failures left the encoder usable.
  assert.equal(decode(encode('still works')), 'still works')
})

test('damaged bytes cause the error Malformed or decode to another value', () => {
  const choose = choiceFrom(1)
  const originals = short.map(encode)

  for (let run = 0; run < (isSample ? 10_000 : 100_000); run++) {
    const bytes = Uint8Array.from(originals[run % originals.length] as Uint8Array)
    for (let count = choose(3); count >= 0; count--) bytes[choose(bytes.length)] = choose(256)

    try {
      decode(bytes.subarray(0, bytes.length - choose(2)))
    } catch (error) {
      assert.is((error as QuorateError).code, 'Malformed', String(error))
    }
  }
})

test('a damaged count does not exhaust memory', () => {
  // An array that claims to have 2 ** 28 - 1 items.
  const error = errorOf(() => decode(new Uint8Array([0x8b, 0xff, 0xff, 0xff, 0x7f])))
  assert.match(error.message, /a count is too high/)
})

test('nested bigints are rejected without exhausting the stack', () => {
  // 0x88 starts a bigint. Its digits should follow as a string, but here each is followed by another bigint.
  const error = errorOf(() => decode(new Uint8Array(100_000).fill(0x88)))
  assert.match(error.message, /a bigint has no digits/)
})

test('trailing bytes are rejected', () => {
  assert.match(errorOf(() => decode(new Uint8Array([1, 2]))).message, /1 bytes are left over/)
})

const choose = choiceFrom(7)
const randomValues = Array.from({ length: 1000 }, () => randomValue(choose, 5))

/** `findValueEnd` cannot find the end of a bigint, so its tests leave out values that contain one. */
const hasBigint = (value: unknown): boolean =>
  /\d+n/.test(inspect(value, { depth: null, maxStringLength: 0 }))
const withoutBigints = [...values, ...randomValues, nested(500)].filter((value) => !hasBigint(value))

test('findValueEnd returns the end of a value among other bytes', () => {
  assert.ok(withoutBigints.length > 500, String(withoutBigints.length))

  for (const value of withoutBigints) {
    // The value lies between three array tags and nine integers.
    const bytes = Buffer.concat([Buffer.alloc(3, 0x8b), encode(value), Buffer.alloc(9, 1)])
    assert.is(findValueEnd(bytes, 3, bytes.length, 0), bytes.length - 9, inspect(value))
  }
})

test('findValueEnd returns unknownEnd if bytes are missing', () => {
  for (const value of [...short, ...randomValues.slice(0, 100)]) {
    const bytes = encode(value)
    const step = Math.max(1, Math.floor(bytes.length / 200))
    for (let end = 0; end < bytes.length; end += step) {
      assert.is(findValueEnd(bytes, 0, end, 0), unknownEnd, inspect(value))
    }
  }
})

test('if findValueEnd finds the end of a value, decode accepts the value, even if its bytes are damaged', () => {
  const originals = [...short, short].map(encode)
  let foundCount = 0
  let unknownCount = 0

  for (let run = 0; run < 100_000; run++) {
    const bytes = Uint8Array.from(originals[run % originals.length] as Uint8Array)
    for (let count = choose(3); count >= 0; count--) bytes[choose(bytes.length)] = choose(256)

    const end = findValueEnd(bytes, 0, bytes.length, 0)
    if (end === unknownEnd) unknownCount += 1
    else decode(bytes.subarray(0, end))
    if (end !== unknownEnd) foundCount += 1
  }

  assert.ok(foundCount > 10_000 && unknownCount > 10_000, `${foundCount} ends, ${unknownCount} unknown`)
})

test('findValueEnd returns unknownEnd for bytes that the decoder rejects', () => {
  const malformed = [
    // A string and an array whose length takes six bytes, one more than allowed.
    [0x86, 0x80, 0x80, 0x80, 0x80, 0x80, 0x00],
    [0x8b, 0x80, 0x80, 0x80, 0x80, 0x80, 0x00],
    // A table, alone and in an array. Only snapshots may contain tables.
    [0x90, 0, 0, 0],
    [0x8b, 1, 0x90, 0, 0, 0],
    // An object whose key is a number.
    [0x8c, 1, 5, 5],
    // An unknown kind.
    [0x91],
  ]

  for (const bytes of malformed) {
    assert.is(findValueEnd(Uint8Array.from(bytes), 0, bytes.length, 0), unknownEnd, String(bytes))
  }

  // The last argument is the number of enclosing containers, which count towards the limit of 500 levels.
  const deep = encode(nested(250))
  assert.is(findValueEnd(deep, 0, deep.length, 250), deep.length)
  assert.is(findValueEnd(deep, 0, deep.length, 251), unknownEnd)
})

test('a string is never mistaken for ASCII, wherever its other characters are', () => {
  const lengths = [0, 1, 38, 39, 40, 41, 42, 126, 127, 128]
  const others = ['é', '€', '😀', '\ud83d', '\ude00']

  for (const asciiLength of lengths) {
    for (const other of others.flatMap((one) => [1, 2, 3, 50].map((count) => one.repeat(count)))) {
      const ascii = 'a'.repeat(asciiLength)
      for (const text of [ascii + other, other + ascii, ascii + other + ascii]) {
        assert.is(decode(encode(text)), text)
      }
    }
  }
})

test('the short string cache does not affect decoded values', () => {
  // There are more strings of equal length than the cache has slots, so some must share a slot.
  const strings = Array.from({ length: 5000 }, (_, index) => `${index + 1000}`)
  assert.equal(decode(encode([strings, strings, 'é'])), [strings, strings, 'é'])
  // A string with the single byte 0xe9, which is invalid UTF-8. It equals the character code of 'é', so a
  // careless cache would return that string.
  assert.is(decode(Uint8Array.of(0x86, 1, 0xe9)), '\ufffd')
})

test.run()
