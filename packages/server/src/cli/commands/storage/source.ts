// The source that a command reads: the storage of a replica, one of its archives, or a backup.

import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { QuorateError } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { type LongWork, readStorage } from '@quorate/storage'
import { openBackup } from '@quorate/storage/internal'

export interface Source {
  readonly stored: Stored
  /** Size of all files of the storage, or of the backup. */
  readonly diskBytes: number
  /** Reads the archives. A backup has none. */
  archives(): Promise<readonly Stored[]>
  /** SHA-256 of a backup; `null` for a data directory. */
  readonly digest: string | null
  close(): Promise<void>
}

/**
 * Opens a data directory or a backup.
 *
 * @param archive number of the archive to read, 1 for the oldest; `undefined` for the current contents
 * @throws {QuorateError} as `readStorage` and `openBackup`; `BadOption`: there is no such archive
 */
export async function openSource(given: string, archive?: number, work: LongWork = {}): Promise<Source> {
  const path = given === '-' ? given : resolve(given)
  const source = await (isFile(path) ? fromBackup(path, work) : fromDirectory(path))
  try {
    return { ...source, stored: await chosen(path, source, archive) }
  } catch (error) {
    await source.close()
    throw error
  }
}

function isFile(path: string): boolean {
  try {
    return path === '-' || statSync(path, { bigint: true, throwIfNoEntry: false })?.isDirectory() === false
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const todo =
      code === 'EACCES' ? `Read it as its owner, not as user ${process.getuid?.()}` : 'Correct the cause'
    return bad(`${path} cannot be read (${message}). ${todo}`)
  }
}

type Found = Omit<Source, 'stored'> & { readonly stored: Stored | null }

async function fromBackup(path: string, work: LongWork): Promise<Found> {
  return { ...(await openBackup(path, work)), archives: async () => [] }
}

async function fromDirectory(path: string): Promise<Found> {
  const reader = await readStorage(path)
  const stored = await reader.load()
  const { diskBytes } = reader
  return { stored, diskBytes, digest: null, archives: () => reader.archives(), close: () => reader.close() }
}

async function chosen(
  path: string,
  { stored, archives }: Found,
  archive: number | undefined,
): Promise<Stored> {
  if (archive === undefined) {
    return stored ?? bad(`${path} is a data directory to which no replica has written yet`)
  }
  const all = await archives()
  return (
    all[archive - 1] ??
    bad(
      all.length === 0
        ? `${path} contains no archive`
        : `${path} has no archive ${archive}. The highest archive number is ${all.length}`,
    )
  )
}

function bad(message: string): never {
  throw new QuorateError('BadOption', message)
}
