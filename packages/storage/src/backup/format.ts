// The format of a backup file. It starts with a preamble, made up of the magic bytes and the format version,
// and continues with frames. A frame is its kind (1 byte), the length of its content (4 bytes) and the
// content. The frames appear in this order:
//
// | kind     | count | content                                      |
// | -------- | ----- | -------------------------------------------- |
// | `header` | 1     | a `BackupHeader`, as JSON                    |
// | `record` | 1     | the encoded `StorageRecord`                  |
// | `chunk`  | any   | one chunk of the snapshot                    |
// | `entry`  | any   | the payload of one log entry                 |
// | `end`    | 1     | the digest: a SHA-256 of all preceding bytes |
//
// The snapshot is streamed chunk by chunk, whereas all entries are held in memory at the same time.

import type { Position, StorageOwner } from '@quorate/core/ports'

/** The magic bytes end in CRLF to expose a copy that was made in text mode, which converts line endings. */
export const magic: Buffer = Buffer.from('quorate-backup\r\n')

/** Incremented with each change that an older build would misread. Stored as a big-endian uint32. */
export const formatVersion = 1

export const preamble: Buffer = Buffer.concat([magic, Buffer.of(0, 0, 0, formatVersion)])

export const frameKinds = { header: 1, record: 2, chunk: 3, entry: 4, end: 5 } as const

const kindOffset = 0
const lengthOffset = 1
export const frameHeaderBytes = 5

export const digestBytes = 32

/** The bytes between the last entry and the digest. */
export const endFrameHeader: Buffer = encodeFrameHeader(frameKinds.end, digestBytes)

export interface BackupHeader {
  readonly owner: StorageOwner

  /** Position of the snapshot, or `null` if there is none, in which case the log starts at index 1. */
  readonly snapshot: Position | null

  /** Position before the first entry. */
  readonly start: Position

  /** Position of the last entry. */
  readonly end: Position
}

export interface FrameHeader {
  readonly kind: number
  readonly length: number
}

export function encodeFrameHeader(kind: number, length: number): Buffer {
  const header = Buffer.alloc(frameHeaderBytes)
  header[kindOffset] = kind
  header.writeUInt32BE(length, lengthOffset)
  return header
}

export function decodeFrameHeader(header: Buffer): FrameHeader {
  return { kind: header.readUInt8(kindOffset), length: header.readUInt32BE(lengthOffset) }
}
