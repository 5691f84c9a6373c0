// Gives the storage commands one interface to everything they can read: a backup, a replica's data directory,
// or an archive, which is an earlier state that the replica set aside in that directory.

import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { QuorateError } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { type LongWork, openBackup, readStorage } from '@quorate/storage'

export interface Source {
  readonly stored: Stored

  /** Total size of the data directory or the backup. */
  readonly diskBytes: number

  /** Reads the archives. A backup has none. */
  archives(): Promise<readonly Stored[]>

  /** SHA-256 of a backup; `null` for a data directory. */
  readonly digest: string | null

  close(): Promise<void>
}

/** An open backup or data directory. `stored` is `null` if no replica has written to the directory yet. */
type Container = Omit<Source, 'stored'> & { readonly stored: Stored | null }

const stdinPath = '-'

/**
 * Opens a data directory or a backup. The caller must close the result.
 *
 * @param location a path, or `-` to read a backup from stdin
 * @param archive the archive to read, counting from 1 for the oldest, or `undefined` for the current contents
 * @throws {QuorateError} `BadOption` if the path is unreadable or lacks the requested contents, or any error
 * from `readStorage` or `openBackup`
 */
export async function openSource(location: string, archive?: number, work: LongWork = {}): Promise<Source> {
  const path = location === stdinPath ? location : resolve(location)
  const container = isBackup(path) ? await openBackupFile(path, work) : await openDataDirectory(path)

  try {
    const stored = await selectContents(path, container, archive)
    return { ...container, stored }
  } catch (error) {
    await container.close()
    throw error
  }
}

/** Anything that exists and is not a directory counts as a backup, including a pipe. */
function isBackup(path: string): boolean {
  if (path === stdinPath) return true

  try {
    const stats = statSync(path, { throwIfNoEntry: false })
    return stats !== undefined && !stats.isDirectory()
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const advice =
      code === 'EACCES' ? `Read it as its owner, not as user ${process.getuid?.()}` : 'Correct the cause'
    throw badOptionError(`${path} cannot be read (${message}). ${advice}`)
  }
}

async function openBackupFile(path: string, work: LongWork): Promise<Container> {
  const backup = await openBackup(path, work)
  return { ...backup, archives: async () => [] }
}

async function openDataDirectory(path: string): Promise<Container> {
  const reader = await readStorage(path)

  return {
    stored: await reader.load(),
    diskBytes: reader.diskBytes,
    digest: null,
    archives: () => reader.archives(),
    close: () => reader.close(),
  }
}

async function selectContents(
  path: string,
  container: Container,
  archive: number | undefined,
): Promise<Stored> {
  if (archive === undefined) {
    if (container.stored !== null) return container.stored
    throw badOptionError(`${path} is a data directory to which no replica has written yet`)
  }

  const archives = await container.archives()
  if (archives.length === 0) throw badOptionError(`${path} contains no archive`)

  const selected = archives[archive - 1]
  if (selected === undefined) {
    throw badOptionError(
      `${path} has no archive ${archive}. The highest archive number is ${archives.length}`,
    )
  }
  return selected
}

function badOptionError(message: string): QuorateError {
  return new QuorateError('BadOption', message)
}
