// The operations of a batch, and their encoding. contents.ts applies them; format.ts describes them.

import type { Chain, Entry, EntryBody, Position, StorageOwner } from '@quorate/core/ports'
import { storedBody } from '@quorate/core/ports'
import { Damage } from './errors.ts'

/** The file of a snapshot, with the position whose state it contains. */
export interface SnapshotFile extends Position {
  readonly id: number
  readonly bytes: number
  /** CRC-32 of all chunks. */
  readonly checksum: number
}

/** Old content of the storage, which is kept so that it can be examined later. */
export interface Archive {
  /** Number of its last segment. */
  readonly segment: number
  readonly lastBatch: number
  /** Number of its snapshot; `null` if it has none. */
  readonly snapshot: number | null
}

/**
 * First operation of a segment. Repeats what the storage contains, except the `StorageRecord` and the
 * entries.
 */
export interface Head {
  readonly segment: number
  readonly owner: StorageOwner | null
  readonly snapshot: SnapshotFile | null
  /** Position before the first entry of the log. */
  readonly start: Position
  readonly end: Position
  /** Oldest first. */
  readonly archives: readonly Archive[]
}

export type DiskOperation =
  | { readonly kind: 'head'; readonly value: Head }
  | { readonly kind: 'owner'; readonly value: StorageOwner }
  | { readonly kind: 'record'; readonly value: Uint8Array }
  | { readonly kind: 'snapshot'; readonly value: SnapshotFile }
  | { readonly kind: 'begin' | 'truncate' | 'forget'; readonly value: Position }
  | { readonly kind: 'entry'; readonly value: Entry }

/** Kinds of operations. On disk, a kind is its index in this list. */
const kinds = ['head', 'owner', 'record', 'snapshot', 'begin', 'truncate', 'forget', 'entry'] as const

const headBytes = 1 + 4
const chainBytes = 8

/** Size of an `entry` operation without the payload. */
export const entryHeadBytes: number = headBytes + chainBytes

export function encodeOperation(operation: DiskOperation): Buffer {
  const { kind, value } = operation
  if (kind === 'entry') return encodeEntry(value)
  const body = kind === 'record' ? value : Buffer.from(JSON.stringify(value))
  const bytes = withHead(kind, body.length)
  bytes.set(body, headBytes)
  return bytes
}

function encodeEntry({ chain, payload }: Entry): Buffer {
  const bytes = withHead('entry', chainBytes + payload.length)
  bytes.writeUInt32BE(Math.floor(chain / 2 ** 32), headBytes)
  bytes.writeUInt32BE(chain >>> 0, headBytes + 4)
  bytes.set(payload, entryHeadBytes)
  return bytes
}

function withHead(kind: DiskOperation['kind'], length: number): Buffer {
  const bytes = Buffer.allocUnsafe(headBytes + length)
  bytes[0] = kinds.indexOf(kind)
  bytes.writeUInt32BE(length, 1)
  return bytes
}

/** Decodes the operations of a batch. Entries refer to `bytes`, which must not change. */
export function* operationsIn(bytes: Buffer): Generator<DiskOperation> {
  for (let at = 0; at < bytes.length; ) {
    const number = bytes[at] as number
    const kind = kinds[number]
    const from = at + headBytes
    at = from + bytes.readUInt32BE(at + 1)
    if (kind === 'entry') yield { kind, value: new LazyEntry(bytes, from, at) }
    else if (kind === 'record') yield { kind, value: bytes.subarray(from, at) }
    else if (kind !== undefined) yield { kind, value: JSON.parse(bytes.toString('utf8', from, at)) }
    else throw new Damage(`a batch has an operation of kind ${number}, which does not exist`)
  }
}

/** An entry that decodes its fields on demand, since a log may have a million entries. */
class LazyEntry implements Entry {
  readonly #bytes: Buffer
  readonly #from: number
  readonly #to: number

  constructor(bytes: Buffer, from: number, to: number) {
    this.#bytes = bytes
    this.#from = from
    this.#to = to
  }

  get chain(): Chain {
    return (this.#bytes.readUInt32BE(this.#from) * 2 ** 32 +
      this.#bytes.readUInt32BE(this.#from + 4)) as Chain
  }

  get payload(): Uint8Array {
    const { buffer, byteOffset } = this.#bytes
    const from = this.#from + chainBytes
    return new Uint8Array(buffer, byteOffset + from, this.#to - from)
  }

  /** @throws {QuorateError} `Malformed`: the payload cannot be decoded */
  get body(): EntryBody {
    return storedBody(this.payload)
  }
}
