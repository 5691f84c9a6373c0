import { inspect, isDeepStrictEqual } from 'node:util'
import { unlessSample } from '@quorate/test-support/sample'
import { createDraft, enableMapSet, finishDraft, freeze } from 'immer'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { QuorateError } from '../../errors.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { errorOf } from '../machine.test-support.ts'
import { ChunkDecoder } from './chunk-decoder.ts'
import { ChunkEncoder } from './chunk-encoder.ts'
import { decode } from './decode.ts'
import { encode } from './encode.ts'
import { tag } from './format.ts'
import { joined, nested, randomValue, refused, short, values } from './values.test-support.ts'

const chunkSizes = [1, 2, 3, 7, 40, 64, 1000, 4096, 1 << 21]

/** Checks that the chunks of a value are the bytes that `encode` returns. */
function checkEncoding(value: unknown, nextBytes: () => number): void {
  const bytes = joined(new ChunkEncoder(value), nextBytes)
  assert.ok(Buffer.from(encode(value)).equals(bytes), inspect(value, { depth: 3 }))
}

test('chunks have the requested length, and concatenate to the output of encode', () => {
  for (const value of [...values, values, nested(500)]) {
    for (const size of chunkSizes) checkEncoding(value, () => size)
  }
})

test('random values encoded in chunks of random lengths match the output of encode', () => {
  const choose = choiceFrom(1)
  for (let run = 0; run < 1000; run++) {
    const lengthMax = [1, 20, 3000][run % 3] as number
    checkEncoding(randomValue(choose, 5), () => 1 + choose(lengthMax))
  }
})

test('a value that fills its chunk exactly has no empty chunk after it', () => {
  const value = [1, [2], new Set([3])]
  const { length } = encode(value)

  assert.equal(new ChunkEncoder(value).next(length), { bytes: encode(value), isLast: true })
  assert.is(new ChunkEncoder(value).next(length - 1).isLast, false)
})

test('ChunkEncoder throws the same errors as encode, repeats them on later calls, and allows deeper nesting', () => {
  for (const [value] of [...refused, [nested(1001)] as const]) {
    for (const outer of [value, { outer: [1, { 'a key': 'text' }, new Map([[1, value]])] }]) {
      const { code, message } = errorOf(() => encode(outer))
      const chunkError = errorOf(() => nextAfterError(outer))
      assert.equal(
        [chunkError.code, chunkError.message.replace('1000 levels', '500 levels')],
        [code, message],
      )
    }
  }
})

/** Asks the encoder for a shorter chunk after the first error. */
function nextAfterError(value: unknown): void {
  const encoder = new ChunkEncoder(value)
  errorOf(() => joined(encoder, () => 5))
  encoder.next(1)
}

test('encoding another value between two chunks does not change them', () => {
  const value = values.slice(0, 40)

  const bytes = joined(new ChunkEncoder(value), () => {
    encode({ another: ['value', 'x'.repeat(50)] })
    return 10
  })

  assert.ok(Buffer.from(encode(value)).equals(bytes))
})

test('a chunk reads only as much of the value as it needs', () => {
  let readCount = 0
  const item = { enumerable: true, get: () => `item ${++readCount}` }
  const encoder = new ChunkEncoder(Object.defineProperties(new Array(10_000), Object.fromEntries(indices())))
  assert.is(readCount, 0)

  encoder.next(1000)
  // An item takes about 9 bytes, so about 110 of them fill the chunk.
  assert.ok(readCount > 90 && readCount < 130, String(readCount))

  encoder.next(1)
  assert.ok(readCount < 130, String(readCount))

  function* indices(): Iterable<[string, typeof item]> {
    for (let index = 0; index < 10_000; index++) yield [String(index), item]
  }
})

test('a string longer than a chunk is encoded once and then cut', () => {
  const encoder = new ChunkEncoder({ text: 'x'.repeat(3 << 20) })

  const chunks = Array.from({ length: 3000 }, () => encoder.next(1000).bytes)

  assert.is(new Set(chunks.map(({ buffer }) => buffer)).size, 1)
})

test('a chunk length that is not a positive integer is rejected', () => {
  for (const bytes of [0, -1, 1.5, Number.NaN]) {
    assert.throws(() => new ChunkEncoder('text').next(bytes), /at least 1/)
  }
})

// ChunkDecoder

enableMapSet()

/** Decodes chunks, and overwrites each one afterwards, as a transport may do. */
function decodeInChunks(bytes: Uint8Array, nextBytes: () => number): unknown {
  const decoder = new ChunkDecoder()

  for (let offset = 0; offset < bytes.length;) {
    const chunk = bytes.slice(offset, offset + nextBytes())
    offset += chunk.length
    decoder.add(chunk)
    chunk.fill(0xff)
  }

  return decoder.finish()
}

/** Checks that chunks decode to the value that `decode` returns. */
function checkDecoding(value: unknown, nextBytes: () => number): void {
  const bytes = encode(value)
  const decoded = decodeInChunks(bytes, nextBytes)

  assert.ok(isDeepStrictEqual(decoded, decode(bytes)), inspect(value, { depth: 3 }))
  assert.ok(Buffer.from(encode(decoded)).equals(bytes), inspect(value, { depth: 3 }))
}

/** Returns the result of decoding as text: an error message, or the value's bytes. */
function describeDecoding(runDecoder: () => unknown): string {
  let value: unknown
  try {
    value = runDecoder()
  } catch (error) {
    const { code, message } = error as QuorateError
    assert.is(code, 'Malformed', String(error))
    return message.replace(/\d+ bytes are left/, 'bytes are left')
  }

  return Buffer.from(encode(value)).toString('hex')
}

/** Returns for each object in a value whether it is frozen, from the outside in. */
function listFrozenFlags(value: unknown): readonly boolean[] {
  if (typeof value !== 'object' || value === null) return []
  return [Object.isFrozen(value), ...listChildren(value).flatMap(listFrozenFlags)]
}

function listChildren(value: object): readonly unknown[] {
  if (value instanceof Map) return [...value].flat()
  return value instanceof Set ? [...value] : Object.values(value)
}

test('chunks of any length decode to the value that decode returns', () => {
  for (const value of [...values, values, nested(500)]) {
    for (const size of chunkSizes) checkDecoding(value, () => size)
  }
})

test('random values decode from chunks of random lengths, including empty ones', () => {
  const choose = choiceFrom(1)
  for (let run = 0; run < 200; run++) {
    const lengthMax = [3, 20, 3000][run % 3] as number
    checkDecoding(randomValue(choose, 5), () => choose(lengthMax))
  }
})

test('ChunkDecoder and decode return the same value or error for damaged bytes', () => {
  const choose = choiceFrom(2)
  const originals = [...short, short].map(encode)

  for (let run = 0; run < (process.env['QUORATE_TEST_ALL'] === '1' ? 100_000 : 1000); run++) {
    const bytes = Uint8Array.from(originals[run % originals.length] as Uint8Array)
    for (let count = choose(3); count >= 0; count--) bytes[choose(bytes.length)] = choose(256)
    const damaged = bytes.subarray(0, bytes.length - choose(2))

    const lengthMax = 1 + choose(40)
    const expected = describeDecoding(() => decode(damaged))

    // `decode` rejects tables, which occur only in snapshots. `ChunkDecoder` reads them.
    if (expected.endsWith(`no value starts with ${tag.table}`)) continue

    const outcome = describeDecoding(() => decodeInChunks(damaged, () => lengthMax))
    // Until the bytes end, a chunk decoder cannot know that a count is too high.
    if (expected.endsWith('a count is too high')) assert.match(outcome, /^These bytes are not/)
    else assert.is(outcome, expected)
  }
})

test('ChunkDecoder.finish throws as long as bytes are missing', () => {
  const bytes = encode([...short])
  const decoder = new ChunkDecoder()

  for (const byte of bytes) {
    assert.match(errorOf(() => decoder.finish()).message, /they end too early/)
    decoder.add(Uint8Array.of(byte))
  }

  assert.ok(isDeepStrictEqual(decoder.finish(), short))
})

test('trailing bytes are rejected, whether in the last chunk or in a later one', () => {
  // A byte below 128 is a complete value: the integer itself.
  assert.match(errorOf(() => new ChunkDecoder().add(Uint8Array.of(1, 2, 3))).message, /2 bytes are left over/)

  const decoder = new ChunkDecoder()
  decoder.add(Uint8Array.of(1))
  decoder.add(new Uint8Array(0))
  assert.is(decoder.finish(), 1)
  assert.match(errorOf(() => decoder.add(Uint8Array.of(2))).message, /1 bytes are left over/)
})

test('after damaged bytes, every call throws the same error', () => {
  const decoder = new ChunkDecoder()

  // No value starts with 0x95.
  const error = errorOf(() => decoder.add(Uint8Array.of(0x95)))

  assert.is(
    errorOf(() => decoder.add(Uint8Array.of(1))),
    error,
  )
  assert.is(
    errorOf(() => decoder.finish()),
    error,
  )
})

test('a damaged count or length allocates no memory for bytes that have not arrived', () => {
  // The kinds string, utf16, bytes, array, object, map and set (format.ts).
  for (const kind of [0x86, 0x87, 0x89, 0x8b, 0x8c, 0x8d, 0x8e]) {
    const decoder = new ChunkDecoder()
    const before = process.memoryUsage()

    // The kind, a five-byte length or count of 2 ** 35 - 1, and the string 'a'.
    for (const chunk of [
      [kind, 0xff, 0xff],
      [0xff, 0xff, 0x7f, 0x86],
      [0x01, 0x61],
    ]) {
      decoder.add(Uint8Array.from(chunk))
    }

    // Strings and bytes also get some zeros. Containers do not, because an object would reject zeros as keys.
    if (kind < 0x8b) decoder.add(new Uint8Array(1000))

    const { heapUsed, arrayBuffers } = process.memoryUsage()
    assert.ok(arrayBuffers - before.arrayBuffers < 1 << 20, `${kind}: ${arrayBuffers - before.arrayBuffers}`)
    assert.ok(heapUsed - before.heapUsed < 1 << 20, `${kind}: ${heapUsed - before.heapUsed}`)
  }
})

unlessSample(test)('a string in many small chunks is not copied for each chunk', () => {
  // A copy for each of the 800,000 chunks would exceed the test file's timeout.
  const text = 'x'.repeat(32 << 20)
  assert.ok(decodeInChunks(encode(text), () => 40) === text)
})

unlessSample(test)('the decoder freezes the same objects as immer', () => {
  const choose = choiceFrom(3)
  const samples = [...values, values, ...Array.from({ length: 500 }, () => randomValue(choose, 5))]

  for (const bytes of samples.map(encode)) {
    const frozen = decodeInChunks(bytes, () => 1 + choose(50))
    assert.equal(listFrozenFlags(frozen), listFrozenFlags(freeze(decode(bytes), true)))
    assert.ok(Buffer.from(encode(frozen)).equals(bytes))
  }
})

test('a frozen value cannot be changed, but its drafts can', () => {
  const original = { list: [{ n: 1 }], map: new Map([['a', { n: 1 }]]), set: new Set([{ n: 1 }]) }
  const frozen = decodeInChunks(encode(original), () => 9) as typeof original

  for (const change of [changeObject, changeMap, changeSet]) {
    assert.throws(() => change(frozen))

    const draft = createDraft(frozen)
    change(draft)
    assert.ok(!isDeepStrictEqual(finishDraft(draft), original))
    assert.ok(isDeepStrictEqual(decode(encode(frozen)), original))
  }

  function changeObject({ list }: typeof original): void {
    for (const item of list) item.n = 2
  }

  function changeMap({ map }: typeof original): void {
    map.set('b', { n: 2 })
  }

  function changeSet({ set }: typeof original): void {
    set.clear()
  }
})

test.run()
