// Empties a data directory without deleting anything, so that its replica joins the group with a new store.
//
// The `storage` folder moves into a new folder `old-TIME`, which is then itself a data directory that
// `readStorage` can read. The move is a single rename, and the files are never opened, so it also works if
// they are damaged.

import { existsSync, lstatSync, mkdirSync, renameSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { QuorateError } from '@quorate/core'
import { findStrayFile, isDataDirectory, lockFolder, oldDataPrefix } from './directory.ts'
import { lockDirectory } from './directory-lock.ts'
import { privateFolderMode, syncPath } from './disk.ts'
import { storageFolder } from './format.ts'

/**
 * Checks that `path` looks like a data directory, even if it is damaged or has no data yet.
 *
 * @throws {QuorateError} `BadOption` if it does not
 */
export function checkResettable(path: string): void {
  const hint = 'give the directory in which a node keeps its data'
  if (!statSync(path, { throwIfNoEntry: false })?.isDirectory()) {
    throw cannotResetError(path, 'is not a directory', hint)
  }

  const stray = isDataDirectory(path) ? undefined : findStrayFile(path)
  if (stray !== undefined) {
    throw cannotResetError(path, `holds '${stray}', which is not part of a data directory`, hint)
  }
}

/**
 * Sets the data of a stopped replica aside.
 *
 * @returns the directory that now has the data, or `null` if there was no data
 * @throws {QuorateError} `BadOption` if `path` is not a data directory, or is in use
 */
export async function resetStorage(path: string): Promise<string | null> {
  checkResettable(path)

  const lock = await lockDirectory(lockFolder(path), (problem) =>
    cannotResetError(path, problem, 'stop that process first'),
  )

  try {
    const hasStorage = lstatSync(storageFolder(path), { throwIfNoEntry: false }) !== undefined
    return hasStorage ? await moveStorageAside(path) : null
  } finally {
    await lock.release()
  }
}

async function moveStorageAside(path: string): Promise<string> {
  const oldPath = chooseOldPath(path)

  // The new folder must be durable first, or a power failure could leave the data without a name.
  mkdirSync(oldPath, { mode: privateFolderMode })
  await syncPath(oldPath)
  await syncPath(path)

  renameSync(storageFolder(path), storageFolder(oldPath))
  await syncPath(oldPath)
  await syncPath(path)

  return oldPath
}

/** Returns an unused path such as `DIR/old-20270104T093000Z`. */
function chooseOldPath(path: string): string {
  const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '')
  const base = join(path, `${oldDataPrefix}${time}`)

  let candidate = base
  for (let number = 2; existsSync(candidate); number++) candidate = `${base}-${number}`
  return candidate
}

function cannotResetError(path: string, problem: string, hint: string): QuorateError {
  return new QuorateError('BadOption', `Cannot reset the storage: ${path} ${problem}; ${hint}`)
}
