// Encodes and decodes whole messages. Because a peer may send arbitrary bytes, decoding never throws, and
// never allocates more than a small multiple of the input's size (R4.1).
//
// Every message starts with this header, which never changes (R4.2). Numbers are big-endian.
//
//   offset  size
//        0     4  magic bytes, "Quor"
//        4     4  CRC-32 of all later bytes
//        8     1  format version of this kind of message. It stays 1 for PREPARE, PROMISE and REFUSE
//        9     1  kind
//       10     8  random part of the sender's group id, or 0 if it has no group
//       18     8  the sender's incarnation

import { crc32 } from 'node:zlib'
import type { Incarnation } from '../model/identity.ts'
import { integer } from './codec.ts'
import * as field from './fields.ts'
import { formatOf, formatsByKind } from './message-formats.ts'
import type { Message } from './messages.ts'
import { pack, unpack } from './msgpack.ts'

export const headerBytes = 26

const offsets = { magic: 0, checksum: 4, version: 8, kind: 9, group: 10, incarnation: 18 } as const
const magic = 0x51756f72
const formatVersion = 1
const groupOrNone = integer()

export interface Sender {
  readonly incarnation: Incarnation

  /** Random part of the sender's group id, or 0 if it has no group yet. */
  readonly group: number
}

interface Header extends Sender {
  readonly kind: number
}

/**
 * Why a message cannot be decoded:
 *
 * - `'foreign'`: it is not a Quorate message.
 * - `'damaged'`: its checksum is wrong, or its content is invalid.
 * - `'version'`: it has a different format version.
 * - `'kind'`: this build does not know its kind.
 */
export type UnreadableReason = 'foreign' | 'damaged' | 'version' | 'kind'

/**
 * Why a message with a correct checksum cannot be decoded:
 *
 * - `'version'`: it has a different format version.
 * - `'kind'`: this build does not know its kind.
 * - `'content'`: its fields have another shape, or values that this build rejects.
 */
export type UnreadableCause = 'version' | 'kind' | 'content'

/** Describes a message that arrived as it was sent, and still cannot be decoded. */
export interface IntactFault {
  readonly kind: number
  readonly cause: UnreadableCause
}

type DecodeResult =
  | (Sender & { readonly ok: true; readonly message: Message })
  | { readonly ok: false; readonly reason: UnreadableReason }

/** @throws {RangeError} if `message` or `sender` contains a number that `decodeMessage` would not accept */
export function encodeMessage(sender: Sender, message: Message): Uint8Array {
  const format = formatOf(message.type)
  const { fields, raw } = format.encode(message)

  const bytes = pack(fields, raw, headerBytes)
  writeHeader(bytes, sender, format.kind)
  return bytes
}

/** Decodes a message. The result shares memory with `bytes`, so the caller must not change them later. */
export function decodeMessage(bytes: Uint8Array): DecodeResult {
  const header = readHeader(bytes)
  if (typeof header === 'string') return { ok: false, reason: header }

  const format = formatsByKind.get(header.kind)
  if (format === undefined) return { ok: false, reason: 'kind' }

  const unpacked = unpack(bytes, headerBytes)
  const message = unpacked && format.decode(unpacked)
  if (message === undefined) return { ok: false, reason: 'damaged' }

  return { ok: true, incarnation: header.incarnation, group: header.group, message }
}

/** Examines a message that was rejected for `reason`. Returns `null` if it is foreign or its checksum wrong. */
export function findIntactFault(bytes: Uint8Array, reason: UnreadableReason): IntactFault | null {
  if (reason === 'foreign') return null

  const header = new DataView(bytes.buffer, bytes.byteOffset, headerBytes)
  if (header.getUint32(offsets.checksum) !== computeChecksum(bytes)) return null

  return { kind: header.getUint8(offsets.kind), cause: reason === 'damaged' ? 'content' : reason }
}

/** Fills in the header. The rest of the message must already be in place, because the checksum covers it. */
export function writeHeader(bytes: Uint8Array, sender: Sender, kind: number): void {
  const header = new DataView(bytes.buffer, bytes.byteOffset, headerBytes)
  header.setUint32(offsets.magic, magic)
  header.setUint8(offsets.version, formatVersion)
  header.setUint8(offsets.kind, kind)
  header.setBigUint64(offsets.group, BigInt(groupOrNone.encode(sender.group)))
  header.setBigUint64(offsets.incarnation, BigInt(field.incarnation.encode(sender.incarnation)))

  header.setUint32(offsets.checksum, computeChecksum(bytes))
}

/** Parses the header, and verifies the checksum of the whole message. */
export function readHeader(bytes: Uint8Array): Header | UnreadableReason {
  if (bytes.length < headerBytes) return 'foreign'

  const header = new DataView(bytes.buffer, bytes.byteOffset, headerBytes)
  if (header.getUint32(offsets.magic) !== magic) return 'foreign'
  if (header.getUint32(offsets.checksum) !== computeChecksum(bytes)) return 'damaged'
  if (header.getUint8(offsets.version) !== formatVersion) return 'version'

  const group = groupOrNone.decode(readUint64(header, offsets.group))
  const incarnation = field.incarnation.decode(readUint64(header, offsets.incarnation))
  if (group === undefined || incarnation === undefined) return 'damaged'

  return { kind: header.getUint8(offsets.kind), group, incarnation }
}

/** Gives the same result as `Number(view.getBigUint64(offset))`, without allocating a bigint. */
function readUint64(view: DataView, offset: number): number {
  return view.getUint32(offset) * 2 ** 32 + view.getUint32(offset + 4)
}

function computeChecksum(bytes: Uint8Array): number {
  return crc32(bytes.subarray(offsets.version))
}
