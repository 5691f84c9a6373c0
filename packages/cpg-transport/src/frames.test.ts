import type { Member } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import {
  decodeFrame,
  encodeFragmentHeader,
  encodePack,
  type Fragment,
  fragmentHeaderBytes,
  wholeHeader,
  wholeHeaderBytes,
} from './frames.ts'
import { Reassembly } from './reassembly.ts'

const encodedFragment = (number: number, index: number, count: number, part: string): Buffer =>
  Buffer.concat([encodeFragmentHeader(number, index, count), Buffer.from(part)])

const pack = (...messages: string[]): Buffer =>
  Buffer.from(
    encodePack(
      Buffer.alloc(1000),
      messages.map((text) => Buffer.from(text)),
    ),
  )

/** Returns the same numbers in every run: xorshift32. */
function randomNumbers(seed: number): () => number {
  let state = seed
  return () => {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    return state >>> 0
  }
}

test('the header lengths match their constants', () => {
  equal([wholeHeader.length, encodeFragmentHeader(1, 2, 3).length], [wholeHeaderBytes, fragmentHeaderBytes])
})

test('the format is fixed, since members of different builds exchange messages', () => {
  // 'Q', 'c', the format version and the kind. A fragment adds its number, index and count, each a
  // little-endian uint32.
  equal([...wholeHeader], [0x51, 0x63, 1, 0])
  is(Buffer.from(encodeFragmentHeader(0x01020304, 5, 6)).toString('hex'), '51630101040302010500000006000000')
})

test('a whole message is decoded, even an empty one', () => {
  for (const text of ['hello', '']) {
    const frame = decodeFrame(Buffer.concat([wholeHeader, Buffer.from(text)]))
    is(frame?.type, 'whole')
    is(frame?.type === 'whole' && Buffer.from(frame.bytes).toString(), text)
  }
})

test('a fragment is decoded, even if its numbers use all 32 bits', () => {
  const frame = decodeFrame(encodedFragment(2 ** 32 - 1, 2 ** 32 - 2, 2 ** 32 - 1, 'part'))
  equal(frame, {
    type: 'fragment',
    number: 2 ** 32 - 1,
    index: 2 ** 32 - 2,
    count: 2 ** 32 - 1,
    part: Buffer.from('part'),
  })
})

test('a pack has a fixed format and may contain empty messages', () => {
  // The header with kind 2, and then each message after its length.
  is(pack('ab', '').toString('hex'), '51630102020000006162' + '00000000')

  const frame = decodeFrame(pack('hello', '', 'x'))
  is(frame?.type, 'pack')
  if (frame?.type === 'pack') {
    equal(
      frame.messages.map((bytes) => Buffer.from(bytes).toString()),
      ['hello', '', 'x'],
    )
  }
})

test('a pack is rejected unless its messages fill it exactly', () => {
  const whole = pack('hello', 'x')

  const validLengths = [pack().length, pack('hello').length, whole.length]
  for (let length = pack().length; length <= whole.length; length++) {
    is(decodeFrame(whole.subarray(0, length)) !== undefined, validLengths.includes(length), `${length} bytes`)
  }

  const overlong = pack('hello')
  // Overwrites the length of the first message, which follows the 4-byte header.
  overlong.writeUInt32LE(2 ** 32 - 1, 4)
  is(decodeFrame(overlong), undefined)
})

test('a frame is decoded from any offset of a larger buffer', () => {
  const memory = Buffer.concat([Buffer.from('xyz'), encodedFragment(7, 0, 2, 'part')])

  const frame = decodeFrame(memory.subarray(3))

  is(frame?.type === 'fragment' && frame.number, 7)
})

test('decoding copies nothing', () => {
  const memory = Buffer.concat([wholeHeader, Buffer.from('hello')])
  const frame = decodeFrame(memory)

  memory[4] = 'j'.charCodeAt(0)

  is(frame?.type === 'whole' && Buffer.from(frame.bytes).toString(), 'jello')
})

test('messages from other applications are rejected', () => {
  const foreign = ['', 'Q', 'Qc', 'Qc\x01', 'Qc\x02\0hello', 'Qx\x01\0', 'hello', 'Qc\x01\x02hello']
  for (const text of foreign) is(decodeFrame(Buffer.from(text, 'latin1')), undefined, JSON.stringify(text))
})

test('a fragment is ignored if its index is too high, its part is empty or its header is truncated', () => {
  for (const [index, count] of [
    [0, 0],
    [3, 3],
    [4, 3],
  ] as const) {
    is(decodeFrame(encodedFragment(1, index, count, 'part')), undefined)
  }

  is(decodeFrame(encodedFragment(1, 0, 2, '')), undefined)

  for (let length = 4; length < fragmentHeaderBytes; length++) {
    is(decodeFrame(encodedFragment(1, 0, 2, 'part').subarray(0, length)), undefined)
  }
})

test('decoding random bytes neither throws nor reads beyond their end', () => {
  const random = randomNumbers(4711)
  for (let i = 0; i < 20_000; i++) {
    const bytes = Buffer.from(random() % 2 ? encodedFragment(1, 0, 2, 'part') : [...wholeHeader, 1, 2, 3])

    for (let n = random() % 4; n >= 0; n--) bytes[random() % bytes.length] = random()

    const frame = decodeFrame(bytes.subarray(0, random() % (bytes.length + 1)))
    if (frame?.type === 'fragment') ok(frame.index < frame.count && frame.part.length <= 4)
    if (frame?.type === 'whole') ok(frame.bytes.length <= bytes.length - wholeHeaderBytes)
  }
})

// Reassembly. Its argument is the maximum message size, and `add` returns `undefined` until one is complete.

const ann: Member = { nodeid: 1, pid: 10 }
const bob: Member = { nodeid: 2, pid: 10 }

const fragment = (number: number, index: number, count: number, part: string): Fragment => ({
  type: 'fragment',
  number,
  index,
  count,
  part: Buffer.from(part),
})

/** Adds fragments sent by `from`, and returns the results of `add` as strings. */
function addAll(reassembly: Reassembly, from: Member, ...fragments: Fragment[]): (string | undefined)[] {
  return fragments
    .map((next) => reassembly.add(from, next))
    .map((bytes) => bytes && Buffer.from(bytes).toString())
}

test('the last fragment completes the message', () => {
  const reassembly = new Reassembly(100)

  equal(addAll(reassembly, ann, fragment(1, 0, 3, 'ab'), fragment(1, 1, 3, 'cd'), fragment(1, 2, 3, 'e')), [
    undefined,
    undefined,
    'abcde',
  ])
  is(reassembly.bytes, 0)
})

test('a single-fragment message is complete immediately', () => {
  equal(addAll(new Reassembly(100), ann, fragment(1, 0, 1, 'all')), ['all'])
})

test('a completed message is remembered across a partition, until its sender leaves the group', () => {
  const reassembly = new Reassembly(100)
  const message = fragment(1, 0, 1, 'all')
  reassembly.add(ann, message)

  reassembly.forget([{ ...ann, reason: 'node-lost' }])
  equal(addAll(reassembly, ann, message), [undefined])

  reassembly.forget([{ ...ann, reason: 'left' }])
  equal(addAll(reassembly, ann, message), ['all'])
})

test('fragments of different senders are not mixed', () => {
  const reassembly = new Reassembly(100)

  reassembly.add(ann, fragment(1, 0, 2, 'a'))
  reassembly.add(bob, fragment(1, 0, 2, 'b'))

  equal(addAll(reassembly, ann, fragment(1, 1, 2, 'A')), ['aA'])
  equal(addAll(reassembly, bob, fragment(1, 1, 2, 'B')), ['bB'])
})

test('a reset drops unfinished messages, and their remaining fragments are ignored', () => {
  const reassembly = new Reassembly(100)

  reassembly.add(ann, fragment(1, 0, 2, 'a'))
  reassembly.add(bob, fragment(1, 0, 2, 'b'))
  reassembly.reset()

  is(reassembly.bytes, 0)
  equal(addAll(reassembly, ann, fragment(1, 1, 2, 'A')), [undefined])
  equal(addAll(reassembly, bob, fragment(1, 1, 2, 'B')), [undefined])
})

test('a message completes if it is sent again from its first fragment', () => {
  const reassembly = new Reassembly(100)
  const resent = [fragment(1, 1, 2, 'x'), fragment(2, 0, 2, 'a'), fragment(2, 1, 2, 'A')]

  equal(addAll(reassembly, ann, ...resent), [undefined, undefined, 'aA'])
})

test('the first fragment of a message drops the unfinished message of the same sender', () => {
  const reassembly = new Reassembly(100)

  equal(
    addAll(
      reassembly,
      ann,
      fragment(1, 0, 3, 'x'),
      fragment(2, 0, 2, 'a'),
      fragment(1, 1, 3, 'y'),
      fragment(2, 1, 2, 'A'),
    ),
    [undefined, undefined, undefined, undefined],
    'if fragments of two messages are mixed, neither message completes',
  )
  equal(addAll(reassembly, ann, fragment(3, 0, 2, 'a'), fragment(3, 1, 2, 'A')), [undefined, 'aA'])
})

test('a message with a missing fragment does not complete', () => {
  for (const indexes of [[1], [1, 2], [0, 2], [0, 2, 1], [0, 0, 2], [0, 1, 1, 2]]) {
    const reassembly = new Reassembly(100)
    const fragments = indexes.map((index) => fragment(1, index, 3, 'a'))

    equal(
      addAll(reassembly, ann, ...fragments),
      indexes.map(() => undefined),
      indexes.join(' '),
    )
  }
})

test('the first fragment decides how many fragments a message has', () => {
  const reassembly = new Reassembly(100)
  equal(addAll(reassembly, ann, fragment(1, 0, 3, 'a'), fragment(1, 1, 2, 'b')), [undefined, undefined])
})

test('a message over the size limit is dropped, and later messages arrive', () => {
  const reassembly = new Reassembly(4)

  equal(addAll(reassembly, ann, fragment(1, 0, 2, 'abc'), fragment(1, 1, 2, 'de')), [undefined, undefined])
  is(reassembly.bytes, 0)
  equal(addAll(reassembly, ann, fragment(2, 0, 2, 'abc'), fragment(2, 1, 2, 'd')), [undefined, 'abcd'])
})

test('a huge fragment count reserves no memory', () => {
  const reassembly = new Reassembly(1000)
  for (let index = 0; index < 2000; index++) {
    is(reassembly.add(ann, fragment(1, index, 2 ** 32 - 1, 'a')), undefined)
    ok(reassembly.bytes <= 1000)
  }
  is(reassembly.bytes, 0)
})

test('a message of too many tiny fragments is dropped', () => {
  const reassembly = new Reassembly(1_000_000)
  let peakBytes = 0

  for (let index = 0; index < 2000; index++) {
    reassembly.add(ann, fragment(1, index, 2 ** 32 - 1, 'a'))
    peakBytes = Math.max(peakBytes, reassembly.bytes)
  }

  // Each fragment has one byte. A message may have one fragment per 4,096 bytes of the size limit, plus 64,
  // which is about 310 here.
  ok(peakBytes < 400, `${peakBytes} parts were held`)
  is(reassembly.bytes, 0)
})

test('a completed message does not share memory with its fragments', () => {
  const reassembly = new Reassembly(100)
  const parts = [fragment(1, 0, 2, 'ab'), fragment(1, 1, 2, 'cd')]
  const bytes = parts.map((part) => reassembly.add(ann, part))[1] as Uint8Array

  for (const { part } of parts) part.fill(0)

  is(Buffer.from(bytes).toString(), 'abcd')
})

test.run()
