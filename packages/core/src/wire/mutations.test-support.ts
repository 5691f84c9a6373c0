// Random changes to real messages, for tests of how replicas treat invalid messages.
//
// A message consists of a header, a MessagePack array of *fields*, and an optional *payload* of raw bytes. If
// the payload is a log entry, it consists of fields and raw bytes in turn.

import { crc32 } from 'node:zlib'
import type { Process } from '../model/identity.ts'
import type { choiceFrom } from '../seeded-random.test-support.ts'
import { headerBytes, readHeader, writeHeader } from './message-bytes.ts'
import { pack, unpack } from './msgpack.ts'

type Choose = ReturnType<typeof choiceFrom>

/** Returns a damaged message, and may modify `bytes`. `originals` are other messages to borrow from. */
type Mutation = (bytes: Uint8Array, choose: Choose, originals: readonly Uint8Array[]) => Uint8Array

/** MessagePack markers that may break a decoder, such as for long arrays, extensions and 64-bit integers. */
const riskyTypeBytes = [
  0x00, 0x7f, 0x80, 0x90, 0x9f, 0xc0, 0xc1, 0xc6, 0xc7, 0xc9, 0xcb, 0xcf, 0xd3, 0xd4, 0xdc, 0xdd, 0xdf, 0xff,
]

/** Numbers that are likely to break counters and comparisons. */
const edgeCaseNumbers = [
  0,
  1,
  2,
  3,
  255,
  2 ** 20,
  2 ** 31,
  2 ** 32 - 1,
  2 ** 40 - 1,
  2 ** 52,
  2 ** 53 - 1,
  -1,
  0.5,
]

/** The header's checksum covers all bytes that follow it (see message-bytes.ts). */
const checksumField = { start: 4, end: 8 }

const flippedBitsMax = 4
const replacedBytesMax = 6

export function oneOf<T>(choose: Choose, values: readonly T[]): T {
  return values[choose(values.length)] as T
}

/** Changes to bytes. The result is rarely a valid message, even with a correct checksum. */
export const byteMutations: readonly Mutation[] = [flipBits, replaceBytes, truncate, splice, insertTypeByte]

function flipBits(bytes: Uint8Array, choose: Choose): Uint8Array {
  for (let count = 1 + choose(flippedBitsMax); count > 0; count--) {
    const offset = choose(bytes.length)
    bytes[offset] = Number(bytes[offset]) ^ (1 << choose(8))
  }
  return bytes
}

function replaceBytes(bytes: Uint8Array, choose: Choose): Uint8Array {
  const offset = headerBytes + choose(bytes.length - headerBytes)
  return bytes.fill(oneOf(choose, riskyTypeBytes), offset, offset + 1 + choose(replacedBytesMax))
}

function truncate(bytes: Uint8Array, choose: Choose): Uint8Array {
  return bytes.subarray(0, choose(bytes.length))
}

/** Joins the start of one message to the end of another. */
function splice(bytes: Uint8Array, choose: Choose, originals: readonly Uint8Array[]): Uint8Array {
  const other = oneOf(choose, originals)
  return Buffer.concat([bytes.subarray(0, choose(bytes.length)), other.subarray(choose(other.length))])
}

function insertTypeByte(bytes: Uint8Array, choose: Choose): Uint8Array {
  const offset = headerBytes + choose(bytes.length - headerBytes)
  return Buffer.concat([
    bytes.subarray(0, offset),
    Uint8Array.of(oneOf(choose, riskyTypeBytes)),
    bytes.subarray(offset),
  ])
}

/**
 * Forges a message from `sender`, by replacing the original sender in the header, in ballots and as the
 * origin of commands. A message with an invalid header is returned unchanged.
 */
export function inTheNameOf(bytes: Uint8Array, sender: Process): Uint8Array {
  const header = readHeader(bytes)
  if (typeof header === 'string') return bytes

  const replaceSender = (value: unknown): unknown => {
    if (value === header.incarnation) return sender.incarnation
    if (!Array.isArray(value)) return value

    // A ballot is encoded as [number, nodeid, incarnation].
    const isBallot = value.length === 3 && value[2] === header.incarnation
    return isBallot ? [value[0], sender.nodeid, sender.incarnation] : value.map(replaceSender)
  }

  const payload = payloadOf(bytes)
  const entry = unpack(payload)
  const forgedPayload = Array.isArray(entry?.fields) ? pack(replaceSender(entry.fields), entry.raw) : payload

  const copy = withRest(bytes, pack(replaceSender(fieldsOf(bytes)), forgedPayload))
  writeHeader(copy, { incarnation: sender.incarnation, group: header.group }, header.kind)
  return copy
}

/** Changes one field of the message, or of the log entry in it. The result is often a valid message. */
export function changeField(bytes: Uint8Array, choose: Choose): Uint8Array {
  const payload = payloadOf(bytes)
  const entry = unpack(payload)
  if (Array.isArray(entry?.fields) && choose(2) === 0) {
    const mutatedEntry = pack(mutateValue(entry.fields, choose), entry.raw)
    return withRest(bytes, pack(fieldsOf(bytes), mutatedEntry))
  }

  return withRest(bytes, pack(mutateValue(fieldsOf(bytes), choose), payload))
}

/** Descends to a random leaf, and flips it, shifts it slightly, or replaces it with an edge case. */
function mutateValue(value: unknown, choose: Choose): unknown {
  if (Array.isArray(value) && value.length > 0) {
    const index = choose(value.length)
    return value.with(index, mutateValue(value[index], choose))
  }

  if (typeof value === 'boolean') return !value
  if (typeof value === 'number' && choose(2) === 0) return value + oneOf(choose, [-1, 1, 2, 1000])
  return choose(8) === 0 ? null : oneOf(choose, edgeCaseNumbers)
}

/** Corrects the checksum, so that the decoder examines the rest of `bytes`. */
export function repairChecksum(bytes: Uint8Array): Uint8Array {
  const checksum = crc32(bytes.subarray(checksumField.end))
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(checksumField.start, checksum)
  return bytes
}

/** Builds a message from the header of `like` and the bytes in `rest`, with a valid checksum. */
export function withRest(like: Uint8Array, rest: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(headerBytes + rest.length)
  bytes.set(like.subarray(0, headerBytes))
  bytes.set(rest, headerBytes)
  return repairChecksum(bytes)
}

function payloadOf(bytes: Uint8Array): Uint8Array {
  return unpack(bytes, headerBytes)?.raw ?? new Uint8Array(0)
}

/** The fields of a message, as `unpack` returns them. */
export function fieldsOf(bytes: Uint8Array): readonly unknown[] {
  const unpacked = unpack(bytes, headerBytes)
  if (unpacked === undefined || !Array.isArray(unpacked.fields)) throw new Error('The message has no fields.')
  return unpacked.fields
}
