import { Packr } from 'msgpackr'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { EntryBody } from '../model/entry.ts'
import type { Incarnation } from '../model/identity.ts'
import { choiceFrom } from '../seeded-random.test-support.ts'
import { encodeBody } from './entry-bytes.ts'
import { decodeMessage, encodeMessage, headerBytes, type UnreadableReason } from './message-bytes.ts'
import type { Ack, Message, Propose, SnapshotMessage } from './messages.ts'
import { pack } from './msgpack.ts'
import { byteMutations, fieldsOf, oneOf, repairChecksum, withRest } from './mutations.test-support.ts'
import { bodies, samples, sender } from './samples.test-support.ts'

const test = suite('encoded messages')

for (const [name, message] of Object.entries(samples)) {
  test(`${name} survives an encoding round trip`, () => {
    const decoded = decodeMessage(encodeMessage(sender, message))
    assert.equal(decoded, { ok: true, ...sender, message })
  })
}

test('a sender without a group has group 0 in the header', () => {
  const decoded = decodeMessage(encodeMessage({ ...sender, group: 0 }, samples['ack'] as Ack))
  assert.ok(decoded.ok && decoded.group === 0)
})

test('a message can start at any offset of its buffer', () => {
  for (const message of Object.values(samples)) {
    const bytes = encodeMessage(sender, message)
    const padded = new Uint8Array(bytes.length + 8)
    padded.set(bytes, 5)

    const decoded = decodeMessage(padded.subarray(5, 5 + bytes.length))
    assert.equal(decoded, { ok: true, ...sender, message })
  }
})

test('payload, commands and snapshot chunks refer to the received bytes, without a copy', () => {
  const sharesBuffer = (bytes: Uint8Array, part: Uint8Array): boolean => part.buffer === bytes.buffer
  const proposed = encodeMessage(sender, samples['propose-commands'] as Propose)

  const propose = decodeMessage(proposed)
  assert.ok(propose.ok && propose.message.type === 'propose' && propose.message.body.type === 'commands')
  assert.ok(sharesBuffer(proposed, propose.message.payload))
  assert.ok(sharesBuffer(proposed, propose.message.body.commands))

  const offered = encodeMessage(sender, samples['snapshot'] as SnapshotMessage)
  const snapshot = decodeMessage(offered)
  assert.ok(snapshot.ok && snapshot.message.type === 'snapshot')
  assert.ok(sharesBuffer(offered, snapshot.message.bytes))
})

test('encoding another message does not change bytes encoded before', () => {
  const bytes = encodeMessage(sender, samples['promise'] as Ack)
  const before = Uint8Array.from(bytes)

  for (const message of Object.values(samples)) encodeMessage(sender, message)

  assert.equal(bytes, before)
})

test('encoding throws for a number that no peer would accept', () => {
  const ack = samples['ack'] as Ack

  for (const index of [1.5, -1, Number.NaN, 2 ** 53, Number.POSITIVE_INFINITY]) {
    assert.throws(() => encodeMessage(sender, { ...ack, index }), /must be an integer from 0 to/)
  }
  assert.throws(() => encodeMessage({ ...sender, incarnation: 0 as Incarnation }, ack), /from 1 to/)
  assert.throws(() => encodeMessage({ ...sender, group: 0.5 }, ack), /from 0 to/)
})

// Invalid messages. The layout of the header is described in message-bytes.ts.

const magicBytes = 4
const versionOffset = 8
const kindOffset = 9
const groupOffset = 10
const incarnationOffset = 18

function encodeSample(name: string): Uint8Array {
  return encodeMessage(sender, samples[name] as Message)
}

function classifyFault(bytes: Uint8Array): UnreadableReason | 'none' {
  const decoded = decodeMessage(bytes)
  return decoded.ok ? 'none' : decoded.reason
}

/** The message `name`, with its fields changed by `change` and a correct checksum. */
function alterFields(name: string, change: (fields: readonly unknown[]) => unknown): Uint8Array {
  const bytes = encodeSample(name)
  return withRest(bytes, pack(change(fieldsOf(bytes))))
}

function replaceField(name: string, field: number, value: unknown): Uint8Array {
  return alterFields(name, (fields) => fields.with(field, value))
}

test('bytes shorter than a header, or with other magic bytes, are foreign', () => {
  const bytes = encodeSample('ack')

  for (let length = 0; length < headerBytes; length++) {
    assert.is(classifyFault(bytes.subarray(0, length)), 'foreign')
  }
  for (let offset = 0; offset < magicBytes; offset++) {
    assert.is(classifyFault(repairChecksum(bytes.with(offset, 0))), 'foreign')
  }
})

test('every single flipped bit after the magic bytes is detected', () => {
  const bytes = encodeSample('promise')
  for (let bit = magicBytes * 8; bit < bytes.length * 8; bit++) {
    const offset = bit >>> 3
    assert.is(classifyFault(bytes.with(offset, Number(bytes[offset]) ^ (1 << (bit & 7)))), 'damaged')
  }
})

test('an unknown version and an unknown kind are reported as such, not as damage', () => {
  assert.is(classifyFault(repairChecksum(encodeSample('ack').with(versionOffset, 2))), 'version')
  // The known kinds are 1 to 16.
  for (const kind of [0, 17, 255]) {
    assert.is(classifyFault(repairChecksum(encodeSample('ack').with(kindOffset, kind))), 'kind')
  }
})

test('a header without incarnation, or with numbers above 53 bits, is damaged', () => {
  // The incarnation is the last field of the 26-byte header.
  const withoutIncarnation = encodeSample('ack').fill(0, incarnationOffset, 26)
  assert.is(classifyFault(repairChecksum(withoutIncarnation)), 'damaged')

  // Both numbers are big-endian and have 64 bits, so a 1 in the first byte adds 2 ** 56.
  for (const offset of [groupOffset, incarnationOffset]) {
    assert.is(classifyFault(repairChecksum(encodeSample('ack').with(offset, 1))), 'damaged')
  }
})

test('additional fields at the end of PREPARE, PROMISE and REFUSE are ignored', () => {
  const extraFields = [7, 'text', null, true, 1.5, 2n ** 63n, [[], [1, [2]]]]
  for (const name of ['prepare', 'promise-seen-acks', 'refuse', 'refuse-room']) {
    const decoded = decodeMessage(alterFields(name, (fields) => [...fields, ...extraFields]))
    assert.equal(decoded, { ok: true, ...sender, message: samples[name] })
  }
})

test('messages other than PREPARE, PROMISE and REFUSE are damaged if they have additional fields', () => {
  const extensible = /^(prepare|promise|refuse)/
  for (const name of Object.keys(samples).filter((name) => !extensible.test(name))) {
    assert.is(classifyFault(alterFields(name, (fields) => [...fields, null])), 'damaged', name)
  }
})

test('a message that lacks a field, or has bytes after the fields, is damaged', () => {
  const withRawBytes = /^(propose|entries|snapshot)/
  for (const name of Object.keys(samples)) {
    // Without its last field, this sample is a PROMISE of release 0.1.0.
    const missingCount = name === 'promise-seen-acks' ? 2 : 1
    assert.is(classifyFault(alterFields(name, (fields) => fields.slice(0, -missingCount))), 'damaged', name)

    if (withRawBytes.test(name)) continue
    const bytes = encodeSample(name)
    assert.is(
      classifyFault(withRest(bytes, Uint8Array.of(...bytes.subarray(headerBytes), 0))),
      'damaged',
      name,
    )
  }
})

test('a message with an invalid value in any field is damaged', () => {
  for (const [name, message] of Object.entries(samples)) {
    const count = Object.keys(fieldsOf(encodeMessage(sender, message))).length
    for (let field = 0; field < count; field++) {
      // Only `timeOfDayOffsetMs` can be negative.
      const tooLow = message.type === 'promise' && field === 24 ? -(2 ** 43) : -1
      for (const wrong of [1.5, tooLow, Number.NaN, 2 ** 53, [[]]]) {
        assert.is(
          classifyFault(replaceField(name, field, wrong)),
          'damaged',
          `${name}, field ${field}: ${wrong}`,
        )
      }
    }
  }
})

interface InvalidField {
  /** The name of a sample, and a zero-based position in its format (message-formats.ts). */
  readonly at: readonly [sample: string, field: number]

  readonly invalid: unknown

  /** A similar value that must be accepted, which proves that the case hits the intended field and rule. */
  readonly valid: unknown
}

const invalidFields: Readonly<Record<string, InvalidField>> = {
  'a node id beyond 32 bits': { at: ['ack', 0], invalid: [1, 2 ** 32, 1], valid: [1, 2 ** 32 - 1, 1] },
  'a negative node id': { at: ['ack', 0], invalid: [1, -1, 1], valid: [1, 1, 1] },
  'an index above 2^52': { at: ['ack', 1], invalid: 2 ** 52 + 1, valid: 2 ** 52 },
  'a ring number that is not a bigint': { at: ['prepare', 1], invalid: [1, 5], valid: [1, 5n] },
  'a negative ring number': { at: ['prepare', 1], invalid: [1, -5n], valid: [1, 5n] },
  'a group id of 0': { at: ['prepare', 3], invalid: [0, 1, 0], valid: [1, 1, 0] },
  'no voters': { at: ['prepare', 4], invalid: [[], 0, null], valid: [[1], 0, null] },
  'voters in descending order': { at: ['prepare', 4], invalid: [[2, 1], 0, null], valid: [[1, 2], 0, null] },
  'a voter named twice': { at: ['prepare', 4], invalid: [[1, 1], 0, null], valid: [[1, 2], 0, null] },
  'an unknown quorum policy': { at: ['prepare', 4], invalid: [[1], 2, null], valid: [[1], 1, null] },
  'new voters in descending order': {
    at: ['prepare', 4],
    invalid: [[1], 0, [2, 1]],
    valid: [[1], 0, [1, 2]],
  },
  'an unknown role': { at: ['promise', 1], invalid: 3, valid: 2 },
  'a flag that is a number': { at: ['promise', 3], invalid: 0, valid: false },
  'a fenced id beyond 32 bits': { at: ['promise', 10], invalid: [2 ** 32], valid: [1] },
  'no chain': { at: ['promise', 14], invalid: [], valid: [1] },
  'a lowest version above the highest': { at: ['promise', 17], invalid: [2, 1], valid: [1, 2] },
  'an unknown reason': { at: ['refuse', 2], invalid: 7, valid: 1 },
  'a reason that is a fraction': { at: ['refuse', 2], invalid: 0.5, valid: 0 },
  'an entry that is longer than the message': { at: ['entries-none', 3], invalid: [2 ** 53 - 1], valid: [] },
  'an empty entry': { at: ['entries-none', 3], invalid: [0], valid: [] },
}

for (const [description, { at, invalid, valid }] of Object.entries(invalidFields)) {
  test(`a message with ${description} is damaged`, () => {
    assert.is(classifyFault(replaceField(...at, valid)), 'none')
    assert.is(classifyFault(replaceField(...at, invalid)), 'damaged')
  })
}

test('a CHUNK with bytes after its last entry is damaged', () => {
  for (const name of ['entries', 'entries-none']) {
    const bytes = encodeSample(name)
    const rest = Uint8Array.of(...bytes.subarray(headerBytes), 0)
    assert.is(classifyFault(withRest(bytes, rest)), 'damaged', name)
  }
})

test('a PROPOSE that contains a VIEW entry is damaged', () => {
  const tick = encodeSample('propose-tick')
  const propose = (body: EntryBody): Uint8Array => withRest(tick, pack(fieldsOf(tick), encodeBody(body)))

  assert.is(classifyFault(propose(bodies.commands)), 'none')
  assert.is(classifyFault(propose(bodies.view)), 'damaged')
})

test('-0 is decoded as 0, so that equal messages have equal bytes', () => {
  // Encode 1.5 (3ff8…) as a placeholder, and overwrite it with the bits of -0 (8000…). In MessagePack, 0xcb
  // marks a 64-bit float.
  const float64 = (bits: string): Buffer => Buffer.from(`cb${bits}`, 'hex')
  const bytes = Buffer.from(replaceField('ack', 1, 1.5))

  float64('8000000000000000').copy(bytes, bytes.indexOf(float64('3ff8000000000000')))

  const decoded = decodeMessage(repairChecksum(bytes))
  assert.ok(decoded.ok && decoded.message.type === 'ack')
  assert.ok(Object.is(decoded.message.index, 0))
})

test('maps, binaries and extensions are rejected, even where later versions may add fields', () => {
  const prepare = encodeSample('prepare')
  const others = [{ a: 1 }, Uint8Array.of(1), new Date(0), new Map(), new Set([1]), /a/, new Error('e')]
  const packr = new Packr({ moreTypes: true })

  for (const other of others) {
    const rest = packr.pack([...fieldsOf(prepare), other])
    assert.is(classifyFault(withRest(prepare, rest)), 'damaged', String(other))
  }
})

// Random mutations: flipped bits, replaced bytes, truncated and spliced messages, half of them with a
// correct checksum. Decoding them must never throw.

const runs = process.env['QUORATE_TEST_ALL'] === '1' ? 1_000_000 : 50_000
const memoryBytesMax = 200e6

const originals = Object.values(samples).map((message) => encodeMessage(sender, message))

const choose = choiceFrom(0x9e3779b9)

function createMutation(): Uint8Array {
  const original = Uint8Array.from(oneOf(choose, originals))
  const bytes = oneOf(choose, byteMutations)(original, choose, originals)
  return bytes.length >= headerBytes && choose(2) === 0 ? repairChecksum(bytes) : bytes
}

/** Decodes `bytes`. If they are a message, checks that it survives encoding and decoding. */
function checkRoundTrip(bytes: Uint8Array): UnreadableReason | 'message' {
  const decoded = decodeMessage(bytes)
  if (!decoded.ok) return decoded.reason

  const once = encodeMessage(decoded, decoded.message)
  const again = decodeMessage(once)
  assert.ok(again.ok)
  assert.is(Buffer.compare(encodeMessage(again, again.message), once), 0)

  return 'message'
}

/** Reserved memory, whether it is used or not. */
function memoryBytes(): number {
  const { heapTotal, external } = process.memoryUsage()
  return heapTotal + external
}

test('decoding mutated messages never throws, and takes a bounded amount of memory', () => {
  const counts = { message: 0, foreign: 0, damaged: 0, version: 0, kind: 0 }
  const before = memoryBytes()

  for (let run = 0; run < runs; run++) {
    counts[checkRoundTrip(createMutation())] += 1
    if (run % 10_000 === 0) assert.ok(memoryBytes() - before < memoryBytesMax)
  }

  // The mutations must reach every outcome of the decoder.
  for (const [outcome, count] of Object.entries(counts)) {
    assert.ok(count > runs / 1000, `${outcome}: ${count}`)
  }
})

test.run()
