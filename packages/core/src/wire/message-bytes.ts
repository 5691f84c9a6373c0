// Encoding and decoding of whole messages. Peers may send any bytes. Decoding them never throws, and
// allocates at most a small multiple of their size (R4.1).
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
import { incarnation } from './fields.ts'
import { formatOf, formatsByKind } from './message-formats.ts'
import type { Message } from './messages.ts'
import { pack, unpack } from './msgpack.ts'

/** @throws {RangeError} if `message` or `sender` contains a number that `decodeMessage` would not accept */
export function encodeMessage(sender: Sender, message: Message): Uint8Array {
  const format = formatOf(message.type)
  const { fields, raw } = format.encode(message)
  const bytes = pack(fields, raw, headerBytes)
  seal(bytes, sender, format.kind)
  return bytes
}

/**
 * Why bytes cannot be decoded. `foreign`: not a message of Quorate. `damaged`: wrong checksum or content.
 * `version`: another format version. `kind`: this build does not know the kind of message.
 */
export type UnreadableReason = 'foreign' | 'damaged' | 'version' | 'kind'

type Decoded =
  | (Sender & { readonly ok: true; readonly message: Message })
  | { readonly ok: false; readonly reason: UnreadableReason }

/** Decodes a message. The result refers to `bytes`, which must therefore not change afterwards. */
export function decodeMessage(bytes: Uint8Array): Decoded {
  const header = readHeader(bytes)
  if (typeof header === 'string') return { ok: false, reason: header }
  const { kind, incarnation, group } = header
  const format = formatsByKind.get(kind)
  if (format === undefined) return { ok: false, reason: 'kind' }
  const unpacked = unpack(bytes, headerBytes)
  const message = unpacked && format.decode(unpacked)
  if (message === undefined) return { ok: false, reason: 'damaged' }
  return { ok: true, incarnation, group, message }
}

export interface Sender {
  readonly incarnation: Incarnation
  /** Random part of the sender's group id, or 0 if it has no group yet. */
  readonly group: number
}

export const headerBytes = 26

const magic = 0x51756f72
const version = 1
const checkedFrom = 8
const groupOrNone = integer()

/**
 * Writes the header of a message. All other bytes must be there already, because the checksum covers them.
 */
export function seal(bytes: Uint8Array, sender: Sender, kind: number): void {
  const header = new DataView(bytes.buffer, bytes.byteOffset, headerBytes)
  header.setUint32(0, magic)
  header.setUint8(8, version)
  header.setUint8(9, kind)
  header.setBigUint64(10, BigInt(groupOrNone.encode(sender.group)))
  header.setBigUint64(18, BigInt(incarnation.encode(sender.incarnation)))
  header.setUint32(4, crc32(bytes.subarray(checkedFrom)))
}

export function readHeader(bytes: Uint8Array): (Sender & { readonly kind: number }) | UnreadableReason {
  if (bytes.length < headerBytes) return 'foreign'
  const header = new DataView(bytes.buffer, bytes.byteOffset, headerBytes)
  if (header.getUint32(0) !== magic) return 'foreign'
  if (header.getUint32(4) !== crc32(bytes.subarray(checkedFrom))) return 'damaged'
  if (header.getUint8(8) !== version) return 'version'
  const group = groupOrNone.decode(Number(header.getBigUint64(10)))
  const sender = incarnation.decode(Number(header.getBigUint64(18)))
  if (group === undefined || sender === undefined) return 'damaged'
  return { kind: header.getUint8(9), group, incarnation: sender }
}
