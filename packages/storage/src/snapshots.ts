// Writes and reads snapshot files. Each snapshot has its own file, which is a sequence of chunks:
//
//   length (4 bytes) | CRC-32 of this and all earlier chunks (4 bytes) | content
//
// To be safe from crashes, a new snapshot is made durable in a fixed order: first its content, then its file
// name, and finally the reference to it in the log. Only then is the previous snapshot deleted.

import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Position, SnapshotChunk, StoredSnapshot } from '@quorate/core/ports'
import { openAndHold, privateFileMode, readAt, syncPath, writeAt } from './disk.ts'
import type { DiskSpace } from './disk-space.ts'
import { DamageError, damagedStorageError } from './errors.ts'
import { receivingName, snapshotName, storageFolder } from './format.ts'
import type { SnapshotFile } from './operations.ts'

const checksumOffset = 4
const chunkHeaderBytes = 8

/** Syncing in the background after this many bytes shortens the final sync, which holds up all writes. */
const unsyncedBytesMax = 8 * 1024 * 1024

/** A snapshot whose chunks are still arriving. */
interface PartialSnapshot {
  readonly file: FileHandle
  fileBytes: number

  /** Size of the chunks so far, without their headers. */
  contentBytes: number

  checksum: number
  unsyncedBytes: number
  backgroundSync: Promise<void>
}

/** Creates and deletes the snapshot files of a data directory. It writes one snapshot at a time. */
export class SnapshotWriter {
  readonly #folder: string
  readonly #space: DiskSpace
  #lastId: number

  /**
   * Set from a snapshot's first chunk until `complete` or `close`. The caller's `checkWrite` ensures that a
   * further chunk or a completion never arrives while this is `null`.
   */
  #partial: PartialSnapshot | null = null

  constructor(folder: string, space: DiskSpace, lastId: number) {
    this.#folder = folder
    this.#space = space
    this.#lastId = lastId
  }

  /** Size of the partial snapshot, or 0 if there is none. */
  get receivedBytes(): number {
    return this.#partial?.contentBytes ?? 0
  }

  /**
   * Appends a chunk to the partial snapshot, or starts a new snapshot if the chunk's offset is 0. The chunk
   * need not be durable yet, because a restart discards a partial snapshot anyway.
   */
  async writeChunk({ offset, bytes }: SnapshotChunk): Promise<void> {
    if (offset === 0) await this.#startSnapshot()
    const partial = this.#partial as PartialSnapshot

    const checksum = crc32(bytes, partial.checksum)
    const encoded = encodeChunk(bytes, checksum)
    this.#space.reserve(encoded.length)
    await writeAt(partial.file, partial.fileBytes, encoded)

    partial.checksum = checksum
    partial.fileBytes += encoded.length
    partial.contentBytes += bytes.length
    partial.unsyncedBytes += encoded.length
    await startSyncIfDue(partial)
  }

  /** Finishes the partial snapshot, and resolves once it is durable under its final name. */
  async complete({ index, chain }: Position): Promise<SnapshotFile> {
    const { file, fileBytes, checksum, backgroundSync } = this.#partial as PartialSnapshot
    await backgroundSync
    await file.sync()
    await file.close()
    this.#partial = null

    this.#lastId += 1
    const id = this.#lastId
    await rename(join(this.#folder, receivingName), join(this.#folder, snapshotName(id)))
    await syncPath(this.#folder)

    return { index, chain, id, bytes: fileBytes, checksum }
  }

  async delete({ id, bytes }: SnapshotFile): Promise<void> {
    await rm(join(this.#folder, snapshotName(id)))
    this.#space.release(bytes)
  }

  /** Abandons the partial snapshot, if there is one, and closes its file. */
  async close(): Promise<void> {
    await this.#partial?.backgroundSync.catch(() => {})
    await this.#partial?.file.close()
    this.#partial = null
  }

  async #startSnapshot(): Promise<void> {
    // The new snapshot overwrites any earlier one that was never completed.
    if (this.#partial !== null) this.#space.release(this.#partial.fileBytes)
    await this.close()

    const file = await openAndHold(join(this.#folder, receivingName), 'w', privateFileMode)
    this.#partial = {
      file,
      fileBytes: 0,
      contentBytes: 0,
      checksum: 0,
      unsyncedBytes: 0,
      backgroundSync: Promise.resolve(),
    }
  }
}

function encodeChunk(content: Uint8Array, checksum: number): Buffer {
  const encoded = Buffer.allocUnsafe(chunkHeaderBytes + content.length)
  encoded.writeUInt32BE(content.length)
  encoded.writeUInt32BE(checksum, checksumOffset)
  encoded.set(content, chunkHeaderBytes)
  return encoded
}

/** Starts a background sync once enough has been written, after waiting for the previous one to finish. */
async function startSyncIfDue(partial: PartialSnapshot): Promise<void> {
  if (partial.unsyncedBytes < unsyncedBytesMax) return

  await partial.backgroundSync
  partial.unsyncedBytes = 0
  partial.backgroundSync = partial.file.datasync()

  // A failure surfaces later, when `complete` or the next sync awaits this promise.
  partial.backgroundSync.catch(() => {})
}

/** Returns a snapshot in the form that `Storage.load` uses. Its chunks are read and verified on demand. */
export function toStoredSnapshot(path: string, snapshot: SnapshotFile): StoredSnapshot {
  const chunks = { [Symbol.asyncIterator]: () => readChunks(path, snapshot) }
  return { index: snapshot.index, chain: snapshot.chain, chunks }
}

async function* readChunks(path: string, snapshot: SnapshotFile): AsyncGenerator<Uint8Array> {
  const filePath = join(storageFolder(path), snapshotName(snapshot.id))
  const damageAt = (offset: number): Error =>
    damagedStorageError(path, new DamageError(`${filePath} is damaged at byte ${offset}`))

  await using file = await open(filePath, 'r')
  let checksum = 0
  let offset = 0

  while (offset < snapshot.bytes) {
    const header = await readAt(file, offset, chunkHeaderBytes)
    if (header.length < chunkHeaderBytes) throw damageAt(offset)

    // A damaged length can be as large as 4 GB, so check it before allocating memory for the chunk.
    const length = header.readUInt32BE()
    const chunkEnd = offset + chunkHeaderBytes + length
    if (chunkEnd > snapshot.bytes) throw damageAt(offset)

    const chunk = await readAt(file, offset + chunkHeaderBytes, length)
    checksum = crc32(chunk, checksum)
    if (chunk.length < length || checksum !== header.readUInt32BE(checksumOffset)) throw damageAt(offset)

    yield chunk
    offset = chunkEnd
  }

  if (checksum !== snapshot.checksum) {
    throw damagedStorageError(path, new DamageError(`${filePath} has a wrong checksum`))
  }
}
