// The directory of a replica. It contains `storage` and the folder `lock` (directory-lock.ts). A new
// storage is built under another name, and renamed once it is complete. So a crash at any moment leaves a
// directory that can be opened.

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
import { syncFile } from './disk.ts'
import { unusable } from './errors.ts'
import { checkFormat, formatName, formatText, segmentName, storageFolder } from './format.ts'
import { toSectors } from './sectors.ts'

const unfinishedName = 'storage.unfinished'
const names: readonly string[] = ['storage', unfinishedName, 'lock']

export const lockFolder = (path: string): string => join(path, 'lock')

/** Lists a directory. Leaves out `lost+found`, which a dedicated disk has from the start. */
export const listContents = (path: string): string[] =>
  readdirSync(path).filter((name) => name !== 'lost+found')

export const isStorage = (path: string): boolean => existsSync(join(storageFolder(path), formatName))

/**
 * Checks that the directory can be used, and creates it if it is missing.
 *
 * @throws {QuorateError} `BadOption`: it cannot be used; `VersionTooNew`: it has a newer format; `Malformed`:
 * it is damaged
 */
export async function checkDirectory(path: string): Promise<void> {
  await makeDirectory(path)
  checkAccess(path)
  // A service's `--dev` keeps its separate data in the same directory.
  const foreign = listContents(path).find((name) => !names.includes(name) && !name.startsWith('dev-'))
  // A new directory with other files is probably the wrong one. But no stray file may keep a replica from
  // starting.
  if (foreign !== undefined && isStorage(path)) {
    process.emitWarning(`${path} holds '${foreign}', which is not part of its data. Move it elsewhere`, {
      code: 'QUORATE_UNKNOWN_FILE',
    })
  } else if (foreign !== undefined) {
    throw unusable(
      path,
      `holds '${foreign}', which is not part of a data directory`,
      'give a directory that is empty or does not exist',
    )
  }
  rejectLinks(path, unusable)
  if (existsSync(storageFolder(path))) checkFormat(path)
}

/**
 * Rejects a directory that contains a symbolic link, through which its owner could lead root to other files.
 * The directory itself may be a link.
 */
export function rejectLinks(
  path: string,
  rejection: (path: string, found: string, hint: string) => QuorateError,
): void {
  const entries = ['', ...names].flatMap((folder) =>
    listFolder(join(path, folder)).map((entry) => ({ entry, name: join(folder, entry.name) })),
  )
  const link = entries.find(({ entry }) => entry.isSymbolicLink())
  if (link === undefined) return
  const hint =
    'find out who made the link, and replace it with the real file. To use another disk, link the whole directory'
  throw rejection(path, `holds the symbolic link '${link.name}'`, hint)
}

/**
 * Returns nothing for a folder that is missing or closed to this user. Later steps report this if it matters.
 */
function listFolder(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException
    if (['ENOENT', 'ENOTDIR', 'EACCES', 'ELOOP'].includes(code)) return []
    throw error
  }
}

async function makeDirectory(path: string): Promise<void> {
  try {
    const found = statSync(path, { throwIfNoEntry: false })
    if (found?.isDirectory()) return
    if (found !== undefined) {
      throw unusable(path, 'is not a directory', 'give the path of a directory, or one that does not exist')
    }
    // With the option `recursive`, Node would loop for ever where `mkdir` fails with ENOENT, as in /proc.
    const missing = [path]
    for (let above = dirname(path); !existsSync(above); above = dirname(above)) missing.unshift(above)
    for (const folder of missing) makeFolder(folder)
    statSync(path) // Fails if the path is a broken symbolic link.
    // A sync of the folder above brings the name of a new folder to disk.
    for (const folder of missing.reverse()) await syncFile(dirname(folder))
  } catch (error) {
    if (error instanceof QuorateError) throw error
    throw unusable(
      path,
      `cannot be created (${(error as Error).message})`,
      'correct the path, mount its disk, or let this user write there',
      error,
    )
  }
}

/** Creates a folder, unless another process has already done so. */
function makeFolder(path: string): void {
  try {
    mkdirSync(path, { mode: 0o700 })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
}

function checkAccess(path: string): void {
  try {
    accessSync(path, constants.R_OK | constants.W_OK | constants.X_OK)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EROFS') {
      throw unusable(path, 'is on a file system that is mounted read-only', 'mount it for writing', error)
    }
    throw unusable(
      path,
      `cannot be read and written by user ${process.getuid?.()} (${message})`,
      'change its owner, or run the replica as its owner',
      error,
    )
  }
}

/** Creates an empty storage if there is none. Only the process that holds the lock calls this. */
export async function ensureStorage(path: string): Promise<void> {
  const unfinished = join(path, unfinishedName)
  rmSync(unfinished, { recursive: true, force: true })
  if (existsSync(storageFolder(path))) return
  mkdirSync(unfinished, { mode: 0o700 })
  // The first segment is created right away. Otherwise a data directory that lost all segments would look
  // like a new one.
  const firstSegment = toSectors(1, Buffer.concat(new Contents().beginSegment(1)))
  const options = { mode: 0o600, flush: true }
  await writeFile(join(unfinished, formatName), formatText, options)
  await writeFile(join(unfinished, segmentName(1)), firstSegment, options)
  await syncFile(unfinished)
  renameSync(unfinished, storageFolder(path))
}
