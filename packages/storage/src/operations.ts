// Encodes and decodes disk operations. An operation is a single change to the stored data, such as appending
// a log entry, and the operations that go to disk together form a batch. format.ts describes what each
// operation does, and contents.ts applies them.
//
// An encoded operation is its kind (1 byte), the length of its body (4 bytes) and the body. Entries and
// records have binary bodies, and all other bodies are JSON.

import type { Chain, Entry, EntryBody, Position, StorageOwner } from '@quorate/core/ports'
import { storedBody } from '@quorate/core/ports'
import { OtherBuildError } from './errors.ts'

/** A reference to a snapshot's file, along with the log position at which the snapshot was taken. */
export interface SnapshotFile extends Position {
  readonly id: number
  readonly bytes: number

  /** CRC-32 of all chunks. */
  readonly checksum: number
}

/** Earlier contents of the storage, kept so that they can be examined later. */
export interface Archive {
  /** Number of the archive's last segment. */
  readonly segment: number

  /** Number of the last batch in that segment. */
  readonly lastBatch: number

  /** Id of the archive's snapshot, or `null` if it has none. */
  readonly snapshot: number | null
}

/** A segment's first operation, which restates everything but the `StorageRecord` and the entries. */
export interface Head {
  readonly segment: number
  readonly owner: StorageOwner | null
  readonly snapshot: SnapshotFile | null

  /** Position before the first entry of the log. */
  readonly start: Position

  /** Position of the last entry, which equals `start` if the log is empty. */
  readonly end: Position

  /** All archives, oldest first. */
  readonly archives: readonly Archive[]
}

export type DiskOperation =
  | { readonly kind: 'head'; readonly value: Head }
  | { readonly kind: 'owner'; readonly value: StorageOwner }
  | { readonly kind: 'record'; readonly value: Uint8Array }
  | { readonly kind: 'snapshot'; readonly value: SnapshotFile }
  | { readonly kind: 'begin' | 'truncate' | 'forget'; readonly value: Position }
  | { readonly kind: 'entry'; readonly value: Entry }

/** A kind is stored as its index in this list, so the order must not change. */
const kinds = ['head', 'owner', 'record', 'snapshot', 'begin', 'truncate', 'forget', 'entry'] as const

const uint32Bytes = 4
const uint32Range = 2 ** 32

const kindBytes = 1
const headerBytes = kindBytes + uint32Bytes

/** An entry's chain, the running hash of the log up to that entry, is stored as a high and a low word. */
const chainBytes = 2 * uint32Bytes

/** Size of an `entry` operation without its payload. */
export const entryOverheadBytes: number = headerBytes + chainBytes

/** Returns the encoded operation in parts, so that an entry's payload does not have to be copied. */
export function encodeOperation({ kind, value }: DiskOperation): Uint8Array[] {
  if (kind === 'entry') return encodeEntry(value)

  const body = kind === 'record' ? value : Buffer.from(JSON.stringify(value))
  const header = Buffer.allocUnsafe(headerBytes)
  writeHeader(header, kind, body.length)
  return [header, body]
}

function encodeEntry({ chain, payload }: Entry): Uint8Array[] {
  const highWord = Math.floor(chain / uint32Range)
  const lowWord = chain >>> 0

  const prefix = Buffer.allocUnsafe(entryOverheadBytes)
  writeHeader(prefix, 'entry', chainBytes + payload.length)
  prefix.writeUInt32BE(highWord, headerBytes)
  prefix.writeUInt32BE(lowWord, headerBytes + uint32Bytes)
  return [prefix, payload]
}

function writeHeader(bytes: Buffer, kind: DiskOperation['kind'], bodyLength: number): void {
  bytes[0] = kinds.indexOf(kind)
  bytes.writeUInt32BE(bodyLength, kindBytes)
}

/**
 * Yields the operations of a batch. Entries and records point into `batch`, which must not change afterwards.
 *
 * @throws {OtherBuildError} if an operation is of an unknown kind
 */
export function* decodeOperations(batch: Buffer): Generator<DiskOperation> {
  let offset = 0

  while (offset < batch.length) {
    const kindIndex = batch[offset] as number
    const bodyStart = offset + headerBytes
    const bodyEnd = bodyStart + batch.readUInt32BE(offset + kindBytes)

    const kind = kinds[kindIndex]
    if (kind === undefined) throw new OtherBuildError(`its operation of kind ${kindIndex}`)

    yield decodeOperation(kind, batch, bodyStart, bodyEnd)
    offset = bodyEnd
  }
}

function decodeOperation(
  kind: DiskOperation['kind'],
  batch: Buffer,
  bodyStart: number,
  bodyEnd: number,
): DiskOperation {
  if (kind === 'entry') return { kind, value: new LazyEntry(batch, bodyStart, bodyEnd) }
  if (kind === 'record') return { kind, value: batch.subarray(bodyStart, bodyEnd) }
  return { kind, value: JSON.parse(batch.toString('utf8', bodyStart, bodyEnd)) }
}

/** An entry that decodes its fields on demand, because a log may have a million entries. */
class LazyEntry implements Entry {
  readonly #batch: Buffer
  readonly #start: number
  readonly #end: number

  constructor(batch: Buffer, start: number, end: number) {
    this.#batch = batch
    this.#start = start
    this.#end = end
  }

  get chain(): Chain {
    const highWord = this.#batch.readUInt32BE(this.#start)
    const lowWord = this.#batch.readUInt32BE(this.#start + uint32Bytes)
    return (highWord * uint32Range + lowWord) as Chain
  }

  get payload(): Uint8Array {
    const { buffer, byteOffset } = this.#batch
    const payloadStart = this.#start + chainBytes
    return new Uint8Array(buffer, byteOffset + payloadStart, this.#end - payloadStart)
  }

  /** @throws {QuorateError} `UnknownFormat` if the payload cannot be decoded */
  get body(): EntryBody {
    return storedBody(this.payload)
  }
}
