// Random changes to real messages, for tests of how replicas treat invalid messages.

import { crc32 } from 'node:zlib'
import type { Process } from '../model/identity.ts'
import type { choiceFrom } from '../seeded-random.test-support.ts'
import { headerBytes, readHeader, writeHeader } from './message-bytes.ts'
import { pack, unpack } from './msgpack.ts'

type Choose = ReturnType<typeof choiceFrom>
type Mutation = (bytes: Uint8Array, choose: Choose, originals: readonly Uint8Array[]) => Uint8Array

/**
 * First bytes of MessagePack values that may break a decoder, such as long arrays, extensions and 64-bit
 * integers.
 */
const tokens = [
  0x00, 0x7f, 0x80, 0x90, 0x9f, 0xc0, 0xc1, 0xc6, 0xc7, 0xc9, 0xcb, 0xcf, 0xd3, 0xd4, 0xdc, 0xdd, 0xdf, 0xff,
]

/** Numbers that are likely to break counters and comparisons. */
const numbers = [0, 1, 2, 3, 255, 2 ** 20, 2 ** 31, 2 ** 32 - 1, 2 ** 40 - 1, 2 ** 52, 2 ** 53 - 1, -1, 0.5]

export function oneOf<T>(choose: Choose, values: readonly T[]): T {
  return values[choose(values.length)] as T
}

/** Changes to bytes. The result is rarely a valid message, even with a correct checksum. */
export const byteMutations: readonly Mutation[] = [flipBits, replaceBytes, truncate, splice, insertToken]

function flipBits(bytes: Uint8Array, choose: Choose): Uint8Array {
  for (let count = 1 + choose(4); count > 0; count--) {
    const offset = choose(bytes.length)
    bytes[offset] = Number(bytes[offset]) ^ (1 << choose(8))
  }
  return bytes
}

function replaceBytes(bytes: Uint8Array, choose: Choose): Uint8Array {
  const offset = headerBytes + choose(bytes.length - headerBytes)
  return bytes.fill(oneOf(choose, tokens), offset, offset + 1 + choose(6))
}

function truncate(bytes: Uint8Array, choose: Choose): Uint8Array {
  return bytes.subarray(0, choose(bytes.length))
}

/** Joins the start of one message to the end of another. */
function splice(bytes: Uint8Array, choose: Choose, originals: readonly Uint8Array[]): Uint8Array {
  const other = oneOf(choose, originals)
  return Buffer.concat([bytes.subarray(0, choose(bytes.length)), other.subarray(choose(other.length))])
}

function insertToken(bytes: Uint8Array, choose: Choose): Uint8Array {
  const offset = headerBytes + choose(bytes.length - headerBytes)
  return Buffer.concat([
    bytes.subarray(0, offset),
    Uint8Array.of(oneOf(choose, tokens)),
    bytes.subarray(offset),
  ])
}

/** Puts `sender` into the header and the ballots, and makes it the origin of commands. */
export function inTheNameOf(bytes: Uint8Array, sender: Process): Uint8Array {
  const header = readHeader(bytes)
  if (typeof header === 'string') return bytes

  const replaceSender = (value: unknown): unknown => {
    if (value === header.incarnation) return sender.incarnation
    if (!Array.isArray(value)) return value
    const isBallot = value.length === 3 && value[2] === header.incarnation
    return isBallot ? [value[0], sender.nodeid, sender.incarnation] : value.map(replaceSender)
  }

  const raw = unpack(bytes, headerBytes)?.raw ?? new Uint8Array(0)
  const entry = unpack(raw)
  const payload = Array.isArray(entry?.fields) ? pack(replaceSender(entry.fields), entry.raw) : raw

  const copy = withRest(bytes, pack(replaceSender(fieldsOf(bytes)), payload))
  writeHeader(copy, { incarnation: sender.incarnation, group: header.group }, header.kind)
  return copy
}

/** Changes one field of the message, or of the log entry in it. The result is often a valid message. */
export function changeField(bytes: Uint8Array, choose: Choose): Uint8Array {
  const raw = unpack(bytes, headerBytes)?.raw ?? new Uint8Array(0)
  const entry = unpack(raw)
  if (Array.isArray(entry?.fields) && choose(2) === 0) {
    return withRest(bytes, pack(fieldsOf(bytes), pack(mutateValue(entry.fields, choose), entry.raw)))
  }

  return withRest(bytes, pack(mutateValue(fieldsOf(bytes), choose), raw))
}

function mutateValue(value: unknown, choose: Choose): unknown {
  if (Array.isArray(value) && value.length > 0) {
    const index = choose(value.length)
    return value.with(index, mutateValue(value[index], choose))
  }

  if (typeof value === 'boolean') return !value
  if (typeof value === 'number' && choose(2) === 0) return value + oneOf(choose, [-1, 1, 2, 1000])
  return choose(8) === 0 ? null : oneOf(choose, numbers)
}

/** Corrects the checksum, so that the decoder examines the rest of `bytes`. */
export function repairChecksum(bytes: Uint8Array): Uint8Array {
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(4, crc32(bytes.subarray(8)))
  return bytes
}

/** A message with the header of `like`, followed by `rest`. */
export function withRest(like: Uint8Array, rest: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(headerBytes + rest.length)
  bytes.set(like.subarray(0, headerBytes))
  bytes.set(rest, headerBytes)
  return repairChecksum(bytes)
}

/** The fields of a message, as `unpack` returns them. */
export function fieldsOf(bytes: Uint8Array): readonly unknown[] {
  const unpacked = unpack(bytes, headerBytes)
  if (unpacked === undefined || !Array.isArray(unpacked.fields)) throw new Error('The message has no fields.')
  return unpacked.fields
}
