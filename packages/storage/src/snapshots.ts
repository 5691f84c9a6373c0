// Snapshots, each in its own file. The bytes of a new snapshot go to disk first, then its file name, then the
// reference to it in the log. Only then is the file of the previous snapshot deleted.

import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Position, SnapshotChunk, StoredSnapshot } from '@quorate/core/ports'
import { bytesAt, type DiskSpace, syncFile } from './disk.ts'
import { Damage, damaged } from './errors.ts'
import { receivingName, snapshotName, storageFolder } from './format.ts'
import type { SnapshotFile } from './operations.ts'

/** Size of the length and checksum before each chunk. */
const headBytes = 8

/** A background sync starts after this many bytes. This shortens the last sync, for which all writes wait. */
const unsyncedBytesMax = 8 * 1024 * 1024

/** A snapshot whose chunks are still arriving. */
interface Receiving {
  readonly file: FileHandle
  /** Size of the file. */
  bytes: number
  /** Size of the snapshot, without the heads of its chunks. */
  contentBytes: number
  checksum: number
  unsyncedBytes: number
  syncing: Promise<void>
}

export class Snapshots {
  readonly #folder: string
  readonly #space: DiskSpace
  #lastId: number
  #receiving: Receiving | null = null

  constructor(folder: string, space: DiskSpace, lastId: number) {
    this.#folder = folder
    this.#space = space
    this.#lastId = lastId
  }

  /** Size of the incomplete snapshot; 0 if there is none. */
  get receivedBytes(): number {
    return this.#receiving?.contentBytes ?? 0
  }

  /** Writes a chunk, without waiting for the disk: an incomplete snapshot is deleted at a restart anyway. */
  async receive({ offset, bytes }: SnapshotChunk): Promise<void> {
    if (offset === 0) await this.#begin()
    const receiving = this.#receiving as Receiving
    const checksum = crc32(bytes, receiving.checksum)
    const framed = Buffer.allocUnsafe(headBytes + bytes.length)
    framed.writeUInt32BE(bytes.length)
    framed.writeUInt32BE(checksum, 4)
    framed.set(bytes, headBytes)
    this.#space.take(framed.length)
    for (let at = 0; at < framed.length; ) {
      at += (await receiving.file.write(framed, at, framed.length - at, receiving.bytes + at)).bytesWritten
    }
    receiving.checksum = checksum
    receiving.bytes += framed.length
    receiving.contentBytes += bytes.length
    await syncSometimes(receiving, framed.length)
  }

  /** Turns the chunks that have arrived into a snapshot, and waits until it is on disk. */
  async complete({ index, chain }: Position): Promise<SnapshotFile> {
    const { file, bytes, checksum, syncing } = this.#receiving as Receiving
    await syncing
    await file.sync()
    await file.close()
    this.#receiving = null
    const id = ++this.#lastId
    await rename(join(this.#folder, receivingName), join(this.#folder, snapshotName(id)))
    await syncFile(this.#folder)
    return { index, chain, id, bytes, checksum }
  }

  async delete({ id, bytes }: SnapshotFile): Promise<void> {
    await rm(join(this.#folder, snapshotName(id)))
    this.#space.free(bytes)
  }

  async close(): Promise<void> {
    await this.#receiving?.syncing.catch(() => {})
    await this.#receiving?.file.close()
    this.#receiving = null
  }

  async #begin(): Promise<void> {
    this.#space.free(this.#receiving?.bytes ?? 0)
    await this.close()
    const file = await open(join(this.#folder, receivingName), 'w', 0o600)
    this.#receiving = {
      file,
      bytes: 0,
      contentBytes: 0,
      checksum: 0,
      unsyncedBytes: 0,
      syncing: Promise.resolve(),
    }
  }
}

/**
 * Starts a sync in the background after each `unsyncedBytesMax` bytes. Waits if the previous one still runs.
 */
async function syncSometimes(receiving: Receiving, bytes: number): Promise<void> {
  receiving.unsyncedBytes += bytes
  if (receiving.unsyncedBytes < unsyncedBytesMax) return
  await receiving.syncing
  receiving.unsyncedBytes = 0
  receiving.syncing = receiving.file.datasync()
  // `complete` or the next sync reports the error.
  receiving.syncing.catch(() => {})
}

/** Returns a snapshot as `Storage.load` does. Its chunks are read on demand. */
export function storedSnapshot(path: string, file: SnapshotFile): StoredSnapshot {
  const { index, chain } = file
  return { index, chain, chunks: { [Symbol.asyncIterator]: () => chunksOf(path, file) } }
}

async function* chunksOf(path: string, snapshot: SnapshotFile): AsyncGenerator<Uint8Array> {
  const filePath = join(storageFolder(path), snapshotName(snapshot.id))
  await using file = await open(filePath, 'r')
  const damageAt = (at: number): Error => damaged(path, new Damage(`${filePath} is damaged at byte ${at}`))
  let checksum = 0
  for (let at = 0; at < snapshot.bytes; ) {
    const head = await bytesAt(file, at, headBytes)
    if (head.length < headBytes) throw damageAt(at)
    const length = head.readUInt32BE()
    // A damaged length may be up to 4 GB. Check it before memory is allocated for the chunk.
    if (at + headBytes + length > snapshot.bytes) throw damageAt(at)
    const chunk = await bytesAt(file, at + headBytes, length)
    checksum = crc32(chunk, checksum)
    if (chunk.length < length || checksum !== head.readUInt32BE(4)) throw damageAt(at)
    yield chunk
    at += headBytes + length
  }
  if (checksum !== snapshot.checksum) throw damaged(path, new Damage(`${filePath} has a wrong checksum`))
}
