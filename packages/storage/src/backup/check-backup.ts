// Verifies that a backup is complete and unaltered. Every backup ends with a digest, the SHA-256 of all the
// bytes before it (format.ts), and a file is decoded only after it has been found to match its digest.

import { createHash } from 'node:crypto'
import type { FileHandle } from 'node:fs/promises'
import { QuorateError } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { findCompression } from './compression.ts'
import { decodeBackup } from './decode-backup.ts'
import { alteredBackupError, InvalidBackupError, truncatedBackupError, wrongFileError } from './errors.ts'
import { FileCursor } from './file-cursor.ts'
import { digestBytes, endFrameHeader, formatVersion, frameKinds, magic, preamble } from './format.ts'
import type { LongWork } from './long-work.ts'

/** How much is hashed between two progress reports. */
const hashBlockBytes = 1024 * 1024

export interface CheckedBackup {
  /** The snapshot, the log and the voters of the replica that was backed up. Pass this to `restore`. */
  readonly stored: Stored

  /** The backup's digest, in hexadecimal. */
  readonly digest: string
}

/**
 * Verifies a backup file and decodes it.
 *
 * @throws {InvalidBackupError} if the file is not an intact backup
 * @throws {QuorateError} `VersionTooNew` if it has a newer format
 */
export async function checkBackup(handle: FileHandle, size: number, work: LongWork): Promise<CheckedBackup> {
  await checkPreamble(handle, size)
  const digest = await checkDigest(handle, size, work)
  const stored = await decodeBackup(handle, size)
  return { stored, digest }
}

/**
 * Passes a streamed backup through unchanged, for example to a pipe, and verifies its digest along the way.
 *
 * @throws {QuorateError} `Malformed`, after the last block, if the bytes do not match the digest
 */
export async function* checkBlocks(blocks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')

  // Any block could be the last, so the bytes that might be the digest are hashed only when more arrive.
  let tail = Buffer.alloc(0)

  for await (const block of blocks) {
    const unhashed = Buffer.concat([tail, block])
    hash.update(unhashed.subarray(0, -digestBytes))
    tail = unhashed.subarray(-digestBytes)
    yield block
  }

  if (!hash.digest().equals(tail)) throw new QuorateError('Malformed', 'The backup is incomplete or damaged')
}

async function checkPreamble(handle: FileHandle, size: number): Promise<void> {
  const cursor = new FileCursor(handle, 0, size)
  const firstBytes = await cursor.read(Math.min(size, preamble.length))
  if (size === 0) throw new InvalidBackupError('it is empty')

  const compression = findCompression(firstBytes)
  if (compression !== null) {
    throw new InvalidBackupError(`it is compressed with ${compression.name}`, compression.hint)
  }

  // Compare only as much as the file has, so that a very short backup is still reported as truncated.
  const actualMagic = firstBytes.subarray(0, magic.length)
  const expectedMagic = magic.subarray(0, actualMagic.length)
  if (!actualMagic.equals(expectedMagic)) throw wrongFileError('it is not a backup of a replica')
  if (firstBytes.length < preamble.length) throw truncatedBackupError()

  const version = firstBytes.readUInt32BE(magic.length)
  if (version === 0) throw new InvalidBackupError('its format version is missing')
  if (version > formatVersion) {
    throw new QuorateError(
      'VersionTooNew',
      `The backup has format ${version}, and this build reads formats up to ${formatVersion}. ` +
        'Use a newer quorate',
    )
  }
}

/** Checks the file against its digest, and returns the digest in hexadecimal. */
async function checkDigest(
  handle: FileHandle,
  size: number,
  { progress, signal }: LongWork,
): Promise<string> {
  const digestStart = size - digestBytes
  const endFrameStart = digestStart - endFrameHeader.length
  if (endFrameStart < preamble.length) throw truncatedBackupError()

  const tail = new FileCursor(handle, endFrameStart, size)
  const lastHeader = await tail.read(endFrameHeader.length)
  if (!lastHeader.equals(endFrameHeader)) await rejectBadEnding(handle, size)
  const digest = await tail.read(digestBytes)

  const hash = createHash('sha256')
  const cursor = new FileCursor(handle, 0, digestStart)
  while (cursor.position < digestStart) {
    signal?.throwIfAborted()
    const block = await cursor.read(Math.min(hashBlockBytes, digestStart - cursor.position))
    hash.update(block)
    progress?.(cursor.position)
  }

  if (!hash.digest().equals(digest)) throw alteredBackupError()
  return digest.toString('hex')
}

/** Walks the frames to find out why the file does not finish with an `end` frame, and throws the reason. */
async function rejectBadEnding(handle: FileHandle, size: number): Promise<never> {
  const cursor = new FileCursor(handle, preamble.length, size)

  // If the file was truncated, the cursor throws along the way.
  let frame = await cursor.readFrameHeader()
  while (frame.kind !== frameKinds.end) {
    cursor.skip(frame.length)
    frame = await cursor.readFrameHeader()
  }
  cursor.skip(digestBytes)

  if (cursor.position < size) throw new InvalidBackupError('other data follows its end')
  throw alteredBackupError()
}
