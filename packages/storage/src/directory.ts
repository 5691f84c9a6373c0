// Validates and creates a replica's data directory, which has two folders: `storage` for the data (format.ts)
// and `lock` (directory-lock.ts). A new `storage` folder is built under a temporary name and renamed once it
// is complete, so that a crash at any moment leaves a directory that can be opened.

import {
  accessSync,
  constants,
  type Dirent,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { QuorateError } from '@quorate/core'
import { Contents } from './contents.ts'
import { privateFileMode, privateFolderMode, syncPath } from './disk.ts'
import { unusableDirectoryError } from './errors.ts'
import { checkFormat, formatName, formatText, segmentName, storageFolder } from './format.ts'
import { encodeSectors } from './sectors.ts'

const unfinishedName = 'storage.unfinished'
const knownFolders: readonly string[] = ['storage', unfinishedName, 'lock']

/** A service that runs with `--dev` keeps its separate data in the same directory, under this prefix. */
const devPrefix = 'dev-'

/** A reset moves `storage` into a folder with this prefix (reset.ts). */
export const oldDataPrefix = 'old-'

const firstSegment = 1
const firstBatch = 1

export function lockFolder(path: string): string {
  return join(path, 'lock')
}

/**
 * Lists a directory without `lost+found`, which even a freshly formatted disk has, and without the data that
 * was set aside by resets.
 */
export function listContents(path: string): string[] {
  return readdirSync(path).filter((name) => name !== 'lost+found' && !name.startsWith(oldDataPrefix))
}

/** Returns the name of a file that no data directory has, if there is one. */
export function findStrayFile(path: string): string | undefined {
  return listContents(path).find((name) => !knownFolders.includes(name) && !name.startsWith(devPrefix))
}

export function isDataDirectory(path: string): boolean {
  return existsSync(join(storageFolder(path), formatName))
}

/**
 * Creates the directory if it is missing, and checks that a replica can use it.
 *
 * @throws {QuorateError} `BadOption` if it cannot be used; `VersionTooNew` if it has a newer format;
 * `Malformed` if it is damaged
 */
export async function prepareDirectory(path: string): Promise<void> {
  await ensureDirectory(path)

  checkAccess(path)
  checkForStrayFiles(path)
  rejectLinks(path, unusableDirectoryError)
  if (existsSync(storageFolder(path))) checkFormat(path)
}

/** Creates an empty `storage` folder unless there already is one. The caller must hold the lock. */
export async function ensureStorage(path: string): Promise<void> {
  const unfinished = join(path, unfinishedName)
  rmSync(unfinished, { recursive: true, force: true })
  if (existsSync(storageFolder(path))) return

  const writeOptions = { mode: privateFileMode, flush: true }
  mkdirSync(unfinished, { mode: privateFolderMode })
  await writeFile(join(unfinished, formatName), formatText, writeOptions)

  // Write the first segment right away, so that a directory that lost its segments cannot pass for a new one.
  const batch = new Contents().startSegment(firstSegment)
  await writeFile(join(unfinished, segmentName(firstSegment)), encodeSectors(firstBatch, batch), writeOptions)

  await syncPath(unfinished)
  renameSync(unfinished, storageFolder(path))
}

/**
 * Throws if the directory contains a symbolic link, which its owner could use to trick root into accessing
 * other files. The directory itself may be a link.
 */
export function rejectLinks(
  path: string,
  createError: (path: string, problem: string, hint: string) => QuorateError,
): void {
  const [link] = ['.', ...knownFolders].flatMap((folder) => listLinks(path, folder))
  if (link === undefined) return

  const hint =
    'find out who made the link, and replace it with the real file. ' +
    'To use another disk, link the whole directory'
  throw createError(path, `holds the symbolic link '${link}'`, hint)
}

/** Returns the symbolic links in one folder of the data directory, relative to `path`. */
function listLinks(path: string, folder: string): string[] {
  return listIfAccessible(join(path, folder))
    .filter((entry) => entry.isSymbolicLink())
    .map((entry) => join(folder, entry.name))
}

/** Treats a missing or inaccessible folder as empty. A later step reports the problem if it matters. */
function listIfAccessible(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException
    if (['ENOENT', 'ENOTDIR', 'EACCES', 'ELOOP'].includes(code)) return []
    throw error
  }
}

/**
 * Unrelated files in a new directory suggest that the path is wrong, so they are an error. In an existing
 * data directory they only cause a warning, because a stray file must not keep a replica from starting.
 */
function checkForStrayFiles(path: string): void {
  const stray = findStrayFile(path)
  if (stray === undefined) return

  if (!isDataDirectory(path)) {
    throw unusableDirectoryError(
      path,
      `holds '${stray}', which is not part of a data directory`,
      'give a directory that is empty or does not exist',
    )
  }

  const message = `${path} holds '${stray}', which is not part of its data. Move it elsewhere`
  process.emitWarning(message, { code: 'QUORATE_UNKNOWN_FILE' })
}

function checkAccess(path: string): void {
  try {
    accessSync(path, constants.R_OK | constants.W_OK | constants.X_OK)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EROFS') {
      throw unusableDirectoryError(
        path,
        'is on a file system that is mounted read-only',
        'mount it for writing',
        error,
      )
    }

    throw unusableDirectoryError(
      path,
      `cannot be read and written by user ${process.getuid?.()} (${message})`,
      'change its owner, or run the replica as its owner',
      error,
    )
  }
}

/** Works like `mkdir -p`, and also makes the new folders durable. */
async function ensureDirectory(path: string): Promise<void> {
  try {
    const stats = statSync(path, { throwIfNoEntry: false })
    if (stats?.isDirectory()) return
    if (stats !== undefined) {
      throw unusableDirectoryError(
        path,
        'is not a directory',
        'give the path of a directory, or one that does not exist',
      )
    }

    // Node's `recursive` option would loop forever where `mkdir` fails with ENOENT, as it does in /proc.
    const missingFolders = [...findMissingAncestors(path), path]
    for (const folder of missingFolders) createFolder(folder)

    // This throws if the path is a dangling symbolic link.
    statSync(path)

    // A new folder is durable only after its parent has been synced.
    for (const folder of missingFolders.toReversed()) await syncPath(dirname(folder))
  } catch (error) {
    if (error instanceof QuorateError) throw error

    throw unusableDirectoryError(
      path,
      `cannot be created (${(error as Error).message})`,
      'correct the path, mount its disk, or let this user write there',
      error,
    )
  }
}

/** Returns the ancestors of `path` that do not exist, outermost first. */
function findMissingAncestors(path: string): string[] {
  const missing: string[] = []
  for (let ancestor = dirname(path); !existsSync(ancestor); ancestor = dirname(ancestor)) {
    missing.unshift(ancestor)
  }
  return missing
}

/** Creates a folder, unless another process has already done so. */
function createFolder(path: string): void {
  try {
    mkdirSync(path, { mode: privateFolderMode })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
}
