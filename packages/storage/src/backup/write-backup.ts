// Writes backups. `encodeBackup` yields the bytes of a backup, and `writeBackup` saves them in a file. A
// network can be between the two. `backUp` does both for a replica in this process.

import { createHash, randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { link, open, rename, rm } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { checkSignalOption, QuorateError, type Replica } from '@quorate/core'
import { endOf } from '@quorate/core/internal/tools'
import { encodeRecord, type Stored } from '@quorate/core/ports'
import { isStorage } from '../directory.ts'
import { syncFile } from '../disk.ts'
import { digestBytes, endHead, frameHead, frameHeadBytes, type Header, kinds, prefix } from './format.ts'
import { checkBackup, Damage } from './read-backup.ts'

/**
 * Writes a backup of an open replica. It contains everything that was confirmed before this call. The replica
 * accepts commands meanwhile, because the state is encoded in chunks.
 *
 * ```ts
 * await backUp(replica, `/var/backups/service-${Date.now()}.backup`)
 * ```
 *
 * If the backup fails, no file is left, unless only the sync of its directory has failed.
 *
 * @param file path of the new file
 * @throws {QuorateError} as `Replica.read`, for example `NoQuorum`; `BadOption`: the file exists, or its
 * folder belongs to a data directory; `StorageFailed`: the file cannot be written; `Unserializable`: the
 * state cannot be encoded
 * @throws the signal's reason, if the signal interrupts the writing
 */
export async function backUp(replica: Replica, file: string, work: LongWork = {}): Promise<BackupSummary> {
  checkSignalOption(work)
  const { signal } = work
  const stored = await replica.admin.capture({ signal })
  return writeBackup(resolve(file), encodeBackup(stored), work)
}

/** Progress and cancellation of work that takes long. */
export interface LongWork {
  /** Called now and then with the number of bytes processed so far. */
  readonly progress?: ((bytes: number) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

export interface BackupSummary {
  readonly file: string
  readonly bytes: number
  /** SHA-256 of everything before the digest at the end of the file, in hexadecimal. */
  readonly digest: string
  /** Index of the last entry. */
  readonly index: number
}

/**
 * Saves a backup in a new file with mode 0600. The file gets its name only after it has passed the checks of
 * `openBackup`. If anything fails before that, no file is left.
 *
 * @param file absolute path of the new file
 * @param blocks the bytes from {@link encodeBackup} or `GET /backup`. They are read only if the file can be
 * created
 * @throws {QuorateError} `BadOption` and `StorageFailed` as {@link backUp}; `Malformed`: the bytes are not a
 * complete backup; `VersionTooNew`: they have a newer format
 * @throws the signal's reason, or the error of reading `blocks`
 */
export async function writeBackup(
  file: string,
  blocks: AsyncIterable<Uint8Array>,
  work: LongWork = {},
): Promise<BackupSummary> {
  checkSignalOption(work)
  const { progress, signal } = work
  checkFolder(dirname(file))
  checkAbsent(file)
  // The file gets its name only when it is complete and on disk. Until then, its name is random. A name with
  // the process id would not be unique: the next process in a container can have the same id.
  const unfinished = join(dirname(file), `.${basename(file)}.${randomUUID()}.unfinished`)
  // Only the owner may read the file, since a backup contains all data of the group.
  const handle = await attempt(file, () => open(unfinished, 'wx+', 0o600))
  let bytes = 0
  try {
    for await (const block of blocks) {
      signal?.throwIfAborted()
      await attempt(file, () => handle.appendFile(block))
      bytes += block.length
      progress?.(bytes)
    }
    const { stored, digest } = await checkBackup(handle, bytes, { signal }).catch((error: Error) => {
      signal?.throwIfAborted()
      throw notWritten(file, error)
    })
    await attempt(file, async () => {
      await handle.sync()
      await handle.close()
      await nameFile(unfinished, file)
    })
    try {
      // `force` ignores a missing file: `nameFile` may have renamed it.
      await rm(unfinished, { force: true })
      await syncFile(dirname(file))
    } catch (cause) {
      const message = `The backup ${file} is complete, but a power failure could still delete it: ${(cause as Error).message}. Copy it to another disk`
      throw new QuorateError('StorageFailed', message, { cause })
    }
    return { file, bytes, digest, index: endOf(stored).index }
  } catch (error) {
    await handle.close().catch(() => {})
    await rm(unfinished, { force: true })
    throw error
  }
}

/**
 * Passes the bytes of a backup on, for example to a pipe.
 *
 * @throws {QuorateError} `Malformed`, after the last block: the bytes do not match the digest at their end
 */
export async function* checkBlocks(blocks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  let tail = Buffer.alloc(0)
  for await (const block of blocks) {
    const bytes = Buffer.concat([tail, block])
    hash.update(bytes.subarray(0, -digestBytes))
    tail = bytes.subarray(-digestBytes)
    yield block
  }
  if (!hash.digest().equals(tail)) throw new QuorateError('Malformed', 'The backup is incomplete or damaged')
}

/** Rejects a folder within a data directory. A backup there would be lost together with the data. */
function checkFolder(folder: string): void {
  const storage = [folder, dirname(folder)].find(isStorage)
  if (storage === undefined) return
  throw new QuorateError(
    'BadOption',
    `${folder} belongs to the storage of a replica, which must not contain other files. Choose another folder`,
  )
}

/**
 * Yields the bytes of a backup. Each block is encoded only when it is read, so a slow reader costs no memory.
 */
export async function* encodeBackup(stored: Stored): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  for await (const block of blocksOf(stored)) {
    hash.update(block)
    yield block
  }
  yield hash.digest()
}

const blockBytes = 2 ** 20

/**
 * Yields everything before the digest, in blocks of at least `blockBytes`. Only the last block may be
 * smaller.
 */
async function* blocksOf(stored: Stored): AsyncGenerator<Buffer> {
  let [frames, bytes]: [Uint8Array[], number] = [[prefix], prefix.length]
  for await (const [kind, content] of framesOf(stored)) {
    frames.push(frameHead(kind, content.length), content)
    bytes += frameHeadBytes + content.length
    if (bytes < blockBytes) continue
    yield Buffer.concat(frames)
    frames = []
    bytes = 0
  }
  yield Buffer.concat([...frames, endHead])
}

/** Yields the kind and the content of each frame except the last one. */
async function* framesOf(stored: Stored): AsyncGenerator<readonly [number, Uint8Array]> {
  const { owner, snapshot, start } = stored
  const at = snapshot && { index: snapshot.index, chain: snapshot.chain }
  const header: Header = { owner, snapshot: at, start, end: endOf(stored) }
  yield [kinds.header, Buffer.from(JSON.stringify(header))]
  yield [kinds.record, encodeRecord(stored.record)]
  for await (const chunk of snapshot?.chunks ?? []) yield [kinds.chunk, chunk]
  for (const { payload } of stored.entries) yield [kinds.entry, payload]
}

/** Runs `act`, and adds the name of the file to errors of the file system. */
async function attempt<T>(file: string, act: () => Promise<T>): Promise<T> {
  try {
    return await act()
  } catch (cause) {
    throw notWritten(file, cause as Error)
  }
}

function notWritten(file: string, cause: Error): QuorateError {
  if (cause instanceof QuorateError) return cause
  const [code, problem] =
    cause instanceof Damage
      ? (['Malformed', cause.problem] as const)
      : (['StorageFailed', cause.message] as const)
  const message = `The backup ${file} could not be written: ${problem}. No file was left`
  return new QuorateError(code, message, { cause })
}

/**
 * Gives the complete file its name by a link. Unlike a rename, a link never replaces another file, even if
 * two writers finish at the same time.
 */
async function nameFile(unfinished: string, file: string): Promise<void> {
  try {
    await link(unfinished, file)
  } catch {
    // The name is taken, or the file system does not support links. `checkAbsent` rejects the first case.
    checkAbsent(file)
    await rename(unfinished, file)
  }
}

function checkAbsent(file: string): void {
  if (existsSync(file)) {
    throw new QuorateError('BadOption', `${file} exists and would be overwritten. Choose another name`)
  }
}
