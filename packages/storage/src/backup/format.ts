// The format of a backup. The file starts with the magic bytes and the number of the format, and then
// contains frames. A frame has a kind, a length and its content. The frames contain the header, the
// `StorageRecord`, the chunks of the snapshot, the payloads of the entries, and at the end the SHA-256 of
// everything before it. The snapshot is written and read chunk by chunk, but all entries are in memory at the
// same time.

import type { Position, StorageOwner } from '@quorate/core/ports'

/** First bytes of each backup. Copying the file as text changes the line end, which reveals the damage. */
export const magic: Buffer = Buffer.from('quorate-backup\r\n')

/** Incremented with each change that an older build would misread. */
export const format = 1

export const prefix: Buffer = Buffer.concat([magic, Buffer.of(0, 0, 0, format)])

/** Kinds of frames, in their order in the file. */
export const kinds = { header: 1, record: 2, chunk: 3, entry: 4, end: 5 } as const

export const frameHeadBytes = 5

export const digestBytes = 32

/** The header, which is stored as JSON. */
export interface Header {
  readonly owner: StorageOwner
  /** Position of the snapshot. `null` if there is none: the log then starts at index 1. */
  readonly snapshot: Position | null
  /** Position before the first entry. */
  readonly start: Position
  /** Position of the last entry. */
  readonly end: Position
}

export function frameHead(kind: number, bytes: number): Buffer {
  const head = Buffer.alloc(frameHeadBytes)
  head[0] = kind
  head.writeUInt32BE(bytes, 1)
  return head
}

/** The bytes between the last entry and the digest. */
export const endHead: Buffer = frameHead(kinds.end, digestBytes)
