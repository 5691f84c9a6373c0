// Decodes the frames of a backup file (format.ts) into the data of a replica.
//
// A backup stores only the payload of each log entry. The entry's chain, which is the running hash of the log
// up to that entry, is recomputed here and checked against the positions in the backup's header.

import type { FileHandle } from 'node:fs/promises'
import { endOf } from '@quorate/core/internal/tools'
import {
  chainAfter,
  decodeBody,
  decodeRecord,
  type Entry,
  type Position,
  type Stored,
  StoredEntry,
} from '@quorate/core/ports'
import { OtherBuildError } from '../errors.ts'
import { InvalidBackupError } from './errors.ts'
import { FileCursor } from './file-cursor.ts'
import { type BackupHeader, digestBytes, frameKinds, preamble } from './format.ts'

/**
 * Decodes a backup whose digest has been verified. The snapshot is read on demand, so `handle` must stay open
 * for as long as its chunks are needed.
 *
 * @throws {OtherBuildError} if a frame, the record or an entry has an unknown format
 * @throws {InvalidBackupError} if the log contradicts the header
 */
export async function decodeBackup(handle: FileHandle, size: number): Promise<Stored> {
  const digestStart = size - digestBytes
  const cursor = new FileCursor(handle, preamble.length, digestStart)

  const headerJson = await readFrame(cursor, frameKinds.header)
  const header: BackupHeader = JSON.parse(headerJson.toString())
  const { owner, start } = header

  const record = decodeRecord(await readFrame(cursor, frameKinds.record))
  if (record === undefined) throw new OtherBuildError('its record')

  // The snapshot gets its own lazy reader, while our cursor skips ahead to the entries.
  const chunks = readChunks(handle, cursor.position, digestStart)
  let frame = await cursor.readFrameHeader()
  while (frame.kind === frameKinds.chunk) {
    cursor.skip(frame.length)
    frame = await cursor.readFrameHeader()
  }

  const entries: Entry[] = []
  while (frame.kind === frameKinds.entry) {
    const payload = toUint8Array(await cursor.read(frame.length))
    entries.push(decodeNextEntry(payload, start, entries))
    frame = await cursor.readFrameHeader()
  }

  if (frame.kind !== frameKinds.end) throw new OtherBuildError(`its part of kind ${frame.kind}`)

  const snapshot = header.snapshot && { ...header.snapshot, chunks }
  const stored = { owner, record, snapshot, start, entries }
  checkLogEnd(stored, header.end)
  checkSnapshotPosition(stored)
  return stored
}

async function readFrame(cursor: FileCursor, expectedKind: number): Promise<Buffer> {
  const { kind, length } = await cursor.readFrameHeader()
  if (kind !== expectedKind) throw new OtherBuildError(`its part of kind ${kind}`)

  return cursor.read(length)
}

async function* readChunks(
  handle: FileHandle,
  startOffset: number,
  endOffset: number,
): AsyncGenerator<Uint8Array> {
  const cursor = new FileCursor(handle, startOffset, endOffset)

  let frame = await cursor.readFrameHeader()
  while (frame.kind === frameKinds.chunk) {
    yield toUint8Array(await cursor.read(frame.length))
    frame = await cursor.readFrameHeader()
  }
}

function decodeNextEntry(payload: Uint8Array, logStart: Position, earlierEntries: readonly Entry[]): Entry {
  if (decodeBody(payload) === undefined) {
    const index = logStart.index + earlierEntries.length + 1
    throw new OtherBuildError(`its entry ${index}`)
  }

  const previous = earlierEntries.at(-1) ?? logStart
  return new StoredEntry(payload, chainAfter(previous.chain, payload))
}

function checkLogEnd(stored: Stored, expected: Position): void {
  const actual = endOf(stored)
  if (actual.index !== expected.index || actual.chain !== expected.chain) {
    throw new InvalidBackupError(`its entries up to index ${actual.index} do not match its header`)
  }
}

/** Checks that the snapshot was taken either at the start of the log or at one of its entries. */
function checkSnapshotPosition({ snapshot, start, entries }: Stored): void {
  if (snapshot === null) return

  const coveredEntries = snapshot.index - start.index
  const logChain = coveredEntries === 0 ? start.chain : entries[coveredEntries - 1]?.chain
  if (logChain !== snapshot.chain) {
    throw new InvalidBackupError(`its snapshot at index ${snapshot.index} does not match its entries`)
  }
}

/** Returns a plain view of the same memory, without copying it. */
function toUint8Array({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length)
}
