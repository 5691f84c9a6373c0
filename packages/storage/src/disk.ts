// File system helpers that the log, the snapshots and the backups share.

import type { EventEmitter } from 'node:events'
import { readdirSync, statSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'

/** Stored data is not encrypted, so only its owner may access it. */
export const privateFileMode = 0o600
export const privateFolderMode = 0o700

const heldFiles = new Set<FileHandle>()

/**
 * Opens a file that outlives the call which needs it, and keeps it reachable until it is closed. Node.js would
 * otherwise terminate an application that has dropped its reference to the file's owner.
 */
export async function openAndHold(...args: Parameters<typeof open>): Promise<FileHandle> {
  // Node's types omit that a `FileHandle` emits events.
  const file = (await open(...args)) as FileHandle & EventEmitter
  heldFiles.add(file)
  file.once('close', () => heldFiles.delete(file))
  return file
}

/** Reads `length` bytes starting at `offset`. The result is shorter only if the file ends first. */
export async function readAt(file: FileHandle, offset: number, length: number): Promise<Buffer> {
  const buffer = Buffer.allocUnsafeSlow(length)
  let filled = 0

  while (filled < length) {
    const { bytesRead } = await file.read(buffer, filled, length - filled, offset + filled)
    if (bytesRead === 0) break
    filled += bytesRead
  }
  return buffer.subarray(0, filled)
}

/** Writes all of `bytes` starting at `offset`, which can take several system calls. */
export async function writeAt(file: FileHandle, offset: number, bytes: Uint8Array): Promise<void> {
  let written = 0

  while (written < bytes.length) {
    const { bytesWritten } = await file.write(bytes, written, bytes.length - written, offset + written)
    written += bytesWritten
  }
}

/**
 * Flushes a file to disk, even if another process wrote it, but except for writes that have already failed.
 * Syncing a folder makes the creation, renaming and deletion of its files durable.
 */
export async function syncPath(path: string): Promise<void> {
  await using file = await open(path, 'r')
  await file.sync()
}

/** Returns the total size in bytes of the files directly inside `folder`. */
export function measureFolder(folder: string): number {
  let totalBytes = 0
  for (const name of readdirSync(folder)) {
    totalBytes += statSync(join(folder, name)).size
  }
  return totalBytes
}
