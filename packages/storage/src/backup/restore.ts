// Restores a backup as the storage of a new group. The storage is built in a folder inside the target
// directory, and moved into place when it is complete. So a replica cannot start with half of it. Files that
// another process creates in the directory meanwhile stay unchanged.

import { randomUUID } from 'node:crypto'
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify, types } from 'node:util'
import { checkSignalOption, QuorateError, type Storage } from '@quorate/core'
import { type NewGroup, type NewGroupOptions, newGroup } from '@quorate/core/internal/tools'
import type { Entry, StorageWrite, Stored } from '@quorate/core/ports'
import { listContents } from '../directory.ts'
import { syncFile } from '../disk.ts'
import { openStorage } from '../open-storage.ts'
import type { LongWork } from './write-backup.ts'

/**
 * Creates a data directory from a backup that was already checked. If it fails, it deletes the unfinished
 * storage.
 *
 * @param path absolute path of the directory, which must be empty or missing
 * @throws {QuorateError} `BadOption`: an option is wrong, the directory is not empty, or root would write in
 * a folder of another user; and the errors of `openStorage`
 * @throws the signal's reason, if the signal fires
 */
export async function restore(
  stored: Stored,
  path: string,
  options: NewGroupOptions,
  work: LongWork = {},
): Promise<NewGroup> {
  checkSignalOption(work)
  checkOwners(path)
  const group = newGroup(stored, options)
  const before = namesIn(path)
  if (before !== null && before.length > 0) fail(`${path} is not empty`)
  const unfinished = join(path, `unfinished-restore-${randomUUID()}`)
  try {
    const storage = await openStorage({ path: unfinished })
    await writeAll(storage, stored, group, work).finally(() => storage.close())
    await moveUp(unfinished, path)
    return group
  } catch (error) {
    if (existsSync(unfinished)) rmSync(unfinished, { recursive: true })
    if (before === null && namesIn(path)?.length === 0) rmdirSync(path)
    throw reworded(path, error)
  }
}

/**
 * Keeps root out of the folders of other users. They could replace a name with a link, and lead root to any
 * file.
 */
function checkOwners(path: string): void {
  if (process.geteuid?.() !== 0) return
  for (let folder = path; folder !== dirname(folder); folder = dirname(folder)) {
    // Both the owner of a link and the owner of its target count.
    const owners = existsSync(folder) ? [lstatSync(folder).uid, statSync(folder).uid] : []
    const other = owners.find((uid) => uid !== 0)
    if (other === undefined) continue
    throw new QuorateError(
      'BadOption',
      `${folder} belongs to user ${other}, who could lead root to other files. Restore as that user, or into a ` +
        'directory that belongs to root, like all folders above it',
    )
  }
}

/** Rewords the storage error for a failed write, because its advice is meant for a running replica. */
function reworded(path: string, error: unknown): unknown {
  if (!(error instanceof QuorateError) || error.code !== 'StorageFailed') return error
  const { message: problem } = types.isNativeError(error.cause) ? error.cause : error
  const message = `${path} could not be written: ${problem}. Nothing was left there. Correct the cause, then restore again`
  return new QuorateError('StorageFailed', message, { cause: error })
}

/** Returns the names in a directory, or `null` if it does not exist. */
function namesIn(path: string): string[] | null {
  if (!existsSync(path)) return null
  return statSync(path).isDirectory() ? listContents(path) : fail(`${path} is not a directory`)
}

/**
 * Moves the finished storage into place, starting with the folder `lock`. This first rename fails if a
 * process already uses the directory: the `lock` folder there then contains a socket, and a rename replaces
 * only an empty folder.
 */
async function moveUp(unfinished: string, path: string): Promise<void> {
  const moved: string[] = []
  try {
    for (const name of readdirSync(unfinished).sort()) {
      renameSync(join(unfinished, name), join(path, name))
      moved.push(name)
    }
    await syncFile(path)
    rmdirSync(unfinished)
    await syncFile(path)
  } catch (error) {
    // XFS reports `EEXIST`, and most other file systems `ENOTEMPTY`. If another restore has finished first,
    // our `lock` folder may have replaced the one from that restore. Do not move `lock` back: a replica may
    // already use it.
    if (['EEXIST', 'ENOTEMPTY'].includes(`${(error as NodeJS.ErrnoException).code}`)) {
      fail(`${path} is not empty`)
    }
    mkdirSync(unfinished, { recursive: true })
    for (const name of moved) renameSync(join(path, name), join(unfinished, name))
    throw error
  }
}

/** A write is full when its payloads reach this size. Larger writes would need too much memory. */
const writeBytes = 2 ** 20

async function writeAll(
  storage: Storage,
  stored: Stored,
  group: NewGroup,
  { progress, signal }: LongWork,
): Promise<void> {
  const { snapshot, start, entries } = stored
  let offset = 0
  for await (const bytes of snapshot?.chunks ?? []) {
    signal?.throwIfAborted()
    await writeTo(storage, { chunk: { offset, bytes } })
    offset += bytes.length
    progress?.(offset)
  }
  const at = snapshot && { index: snapshot.index, chain: snapshot.chain }
  await writeTo(storage, { ...group, ...(at && { snapshot: at }), begin: start })
  for (let count = 0; count < entries.length; ) {
    signal?.throwIfAborted()
    const append: Entry[] = []
    for (let bytes = 0; bytes < writeBytes && count < entries.length; count++) {
      const entry = entries[count] as Entry
      append.push(entry)
      bytes += entry.payload.length
      offset += entry.payload.length
    }
    await writeTo(storage, { append })
    progress?.(offset)
  }
  signal?.throwIfAborted()
}

const writeTo = (storage: Storage, write: StorageWrite): Promise<void> =>
  promisify(storage.write.bind(storage))(write)

function fail(found: string): never {
  throw new QuorateError(
    'BadOption',
    `${found}. Choose another directory: a restore never overwrites anything`,
  )
}
