// Reads a backup. All bytes are checked against the digest, and all entries against their chain, before
// anything is returned.

import { createHash, randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, open, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { addAbortSignal } from 'node:stream'
import { types } from 'node:util'
import { QuorateError } from '@quorate/core'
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
import { bytesAt } from '../disk.ts'
import { digestBytes, endHead, format, frameHeadBytes, type Header, kinds, magic, prefix } from './format.ts'
import type { LongWork } from './write-backup.ts'

/** An open backup. The chunks of its snapshot can be read until it is closed. */
interface Backup {
  readonly stored: Stored
  readonly diskBytes: number
  /** See `BackupSummary.digest`. */
  readonly digest: string
  close(): Promise<void>
}

/**
 * Opens and checks a backup. A pipe is first copied into a nameless file in `$TMPDIR` or /var/tmp.
 *
 * @param file path of a file or a pipe, or `-` for the standard input
 * @throws {QuorateError} `Malformed`: it is damaged, or not a backup; `VersionTooNew`: it has a newer format;
 * `StorageFailed`: it cannot be read
 * @throws the signal's reason, if the signal fires
 */
export async function openBackup(file: string, work: LongWork = {}): Promise<Backup> {
  const handle = await openSeekable(file, work).catch((cause: Error) => {
    work.signal?.throwIfAborted()
    throw unreadable(file, cause)
  })
  try {
    const found = await handle.stat()
    if (found.isDirectory()) throw new Damage('it is a directory, not a backup of a replica', chooseAnother)
    const { size } = found
    return {
      ...(await checkBackup(handle, size, work)),
      diskBytes: size,
      close: () => handle.close(),
    }
  } catch (error) {
    await handle.close()
    if (error instanceof Damage) {
      throw new QuorateError(
        'Malformed',
        `The backup ${describeSource(file)} cannot be used: ${error.message}`,
      )
    }
    // Only errors of the operating system name a system call.
    throw types.isNativeError(error) && 'syscall' in error ? unreadable(file, error) : error
  }
}

async function openSeekable(file: string, { signal }: LongWork): Promise<FileHandle> {
  if (file !== '-' && !(await stat(file)).isFIFO()) return open(file, 'r')
  const path = join(process.env['TMPDIR'] || '/var/tmp', `quorate-${randomUUID()}`)
  const copy = await open(path, 'wx+', 0o600)
  try {
    await rm(path)
    const input = file === '-' ? process.stdin : createReadStream(file)
    await writeFile(copy, signal === undefined ? input : addAbortSignal(signal, input))
    return copy
  } catch (error) {
    await copy.close()
    throw error
  }
}

/** @throws {Damage} the file is not a complete backup */
export async function checkBackup(
  handle: FileHandle,
  size: number,
  work: LongWork,
): Promise<Pick<Backup, 'stored' | 'digest'>> {
  await checkPrefix(handle, size)
  const digest = await checkDigest(handle, size, work)
  return { stored: await readStored(handle, size), digest }
}

const describeSource = (file: string): string => (file === '-' ? 'on the standard input' : file)

const unreadable = (file: string, cause: Error): QuorateError =>
  new QuorateError('StorageFailed', `The backup ${describeSource(file)} cannot be read: ${cause.message}`, {
    cause,
  })

export class Damage extends Error {
  readonly problem: string

  constructor(problem: string, hint = 'Copy it again, or use another backup') {
    super(`${problem}. ${hint}`)
    this.problem = problem
  }
}

const tooShort = 'it ends too early, like a copy that was interrupted'
const changed = 'its content has changed (SHA-256)'
const chooseAnother = 'Choose a file that was written by the command `backup`, or by `backUp`'

async function checkPrefix(handle: FileHandle, size: number): Promise<void> {
  const found = await new FileCursor(handle, 0, size).take(Math.min(size, prefix.length))
  const beginning = found.subarray(0, magic.length)
  if (size === 0) throw new Damage('it is empty')
  if (!beginning.equals(magic.subarray(0, beginning.length))) {
    throw new Damage('it is not a backup of a replica', chooseAnother)
  }
  if (found.length < prefix.length) throw new Damage(tooShort)
  const written = found.readUInt32BE(magic.length)
  if (written === 0) throw new Damage('the number of its format is missing')
  if (written > format) {
    throw new QuorateError(
      'VersionTooNew',
      `The backup has format ${written}, and this build reads formats up to ${format}. Use a newer quorate`,
    )
  }
}

/** Checks the digest, and returns it in hexadecimal. */
async function checkDigest(
  handle: FileHandle,
  size: number,
  { progress, signal }: LongWork,
): Promise<string> {
  const end = size - digestBytes
  if (end < prefix.length + endHead.length) throw new Damage(tooShort)
  const tail = new FileCursor(handle, end - endHead.length, size)
  if (!(await tail.take(endHead.length)).equals(endHead)) await rejectEnd(handle, size)
  const digest = await tail.take(digestBytes)
  const hash = createHash('sha256')
  const cursor = new FileCursor(handle, 0, end)
  while (cursor.position < end) {
    signal?.throwIfAborted()
    hash.update(await cursor.take(Math.min(2 ** 20, end - cursor.position)))
    progress?.(cursor.position)
  }
  if (!hash.digest().equals(digest)) throw new Damage(changed)
  return digest.toString('hex')
}

/**
 * Reports why the file does not end as a backup does: it was truncated or changed, or something follows its
 * end.
 */
async function rejectEnd(handle: FileHandle, size: number): Promise<never> {
  const cursor = new FileCursor(handle, prefix.length, size)
  for (let head = await cursor.head(); head.kind !== kinds.end; head = await cursor.head()) {
    cursor.skip(head.bytes)
  }
  cursor.skip(digestBytes)
  throw new Damage(cursor.position < size ? 'other data follows its end' : changed)
}

async function readStored(handle: FileHandle, size: number): Promise<Stored> {
  const end = size - digestBytes
  const cursor = new FileCursor(handle, prefix.length, end)
  const header: Header = JSON.parse((await bodyOf(cursor, kinds.header)).toString())
  const { owner, snapshot, start } = header
  const record = decodeRecord(await bodyOf(cursor, kinds.record))
  if (record === undefined) throw new Damage('its record cannot be decoded')
  const chunksFrom = cursor.position
  let head = await cursor.head()
  for (; head.kind === kinds.chunk; head = await cursor.head()) cursor.skip(head.bytes)
  const entries: Entry[] = []
  let { chain } = start
  for (; head.kind === kinds.entry; head = await cursor.head()) {
    const payload = plain(await cursor.take(head.bytes))
    if (decodeBody(payload) === undefined) {
      throw new Damage(`entry ${start.index + entries.length + 1} cannot be decoded`)
    }
    chain = chainAfter(chain, payload)
    entries.push(new StoredEntry(payload, chain))
  }
  const chunks = chunksOf(handle, chunksFrom, end)
  const stored = { owner, record, snapshot: snapshot && { ...snapshot, chunks }, start, entries }
  checkPositions(stored, header.end)
  return stored
}

async function bodyOf(cursor: FileCursor, kind: number): Promise<Buffer> {
  const head = await cursor.head()
  if (head.kind !== kind) throw new Damage(`it contains a part of kind ${head.kind} instead of kind ${kind}`)
  return cursor.take(head.bytes)
}

function checkPositions(stored: Stored, { index, chain }: Position): void {
  const end = endOf(stored)
  if (end.index !== index || end.chain !== chain) {
    throw new Damage(`its entries up to index ${end.index} do not match its header`)
  }
  const { snapshot, start, entries } = stored
  if (snapshot === null) return
  const at = snapshot.index === start.index ? start : entries[snapshot.index - start.index - 1]
  if (at?.chain !== snapshot.chain) {
    throw new Damage(`its snapshot at index ${snapshot.index} does not match its entries`)
  }
}

async function* chunksOf(handle: FileHandle, from: number, end: number): AsyncGenerator<Uint8Array> {
  const cursor = new FileCursor(handle, from, end)
  for (let head = await cursor.head(); head.kind === kinds.chunk; head = await cursor.head()) {
    yield plain(await cursor.take(head.bytes))
  }
}

const plain = ({ buffer, byteOffset, length }: Buffer): Uint8Array =>
  new Uint8Array(buffer, byteOffset, length)

const windowBytes = 2 ** 20

/** Reads a range of a file from front to back. */
class FileCursor {
  /** Offset of the next byte in the file. */
  position: number
  readonly #handle: FileHandle
  readonly #end: number
  /** Bytes from `position` on that are already in memory. */
  #window: Buffer = Buffer.alloc(0)

  constructor(handle: FileHandle, from: number, end: number) {
    this.#handle = handle
    this.position = from
    this.#end = end
  }

  /**
   * Returns the next bytes. Later calls do not change them.
   *
   * @throws {Damage} fewer bytes are left
   */
  async take(bytes: number): Promise<Buffer> {
    const left = this.#end - this.position
    if (this.#window.length < bytes && bytes <= left) {
      this.#window = await bytesAt(this.#handle, this.position, Math.min(Math.max(bytes, windowBytes), left))
    }
    if (this.#window.length < bytes) throw new Damage(tooShort)
    const taken = this.#window.subarray(0, bytes)
    this.skip(bytes)
    return taken
  }

  /** @throws {Damage} fewer bytes are left */
  skip(bytes: number): void {
    if (this.position + bytes > this.#end) throw new Damage(tooShort)
    this.position += bytes
    this.#window = this.#window.subarray(bytes)
  }

  async head(): Promise<{ readonly kind: number; readonly bytes: number }> {
    const head = await this.take(frameHeadBytes)
    return { kind: head.readUInt8(0), bytes: head.readUInt32BE(1) }
  }
}
