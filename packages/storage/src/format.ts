// The on-disk format of a data directory.
//
// The log is split into numbered files called segments. A segment is a sequence of batches, and a batch holds
// the writes that went to disk together: after a crash, either all of them are there or none is. Batches are
// numbered consecutively across all segments.
//
// | file in `storage/`    | content                                                                     |
// | --------------------- | --------------------------------------------------------------------------- |
// | `format.json`         | the format version, which is written once and read before anything else     |
// | `0000000017.log`      | segment 17: batches (sectors.ts), then zeros or remains of an older segment |
// | `0000000003.snapshot` | snapshot 3: chunks, each preceded by a length and a checksum (snapshots.ts) |
// | `receiving`           | an incomplete snapshot; deleted when the storage is opened                  |
// | `spare`               | a segment being filled with zeros; deleted when the storage is opened       |
//
// A batch is encoded as a list of operations (operations.ts), each preceded by its kind (1 byte) and its
// length (4 bytes).
//
// | operation  | content                                         | effect                                   |
// | ---------- | ----------------------------------------------- | ---------------------------------------- |
// | `head`     | segment, owner, snapshot, log bounds, archives  | replaces everything except the entries   |
// | `owner`    | JSON                                            | replaces the owner                       |
// | `record`   | the result of `encodeRecord`                    | replaces the `StorageRecord`             |
// | `snapshot` | position, number, size and checksum of the file | replaces the snapshot                    |
// | `begin`    | position P                                      | empties the log, which continues after P |
// | `truncate` | position P                                      | deletes the entries after P              |
// | `entry`    | chain (8 bytes), payload                        | appends an entry                         |
// | `forget`   | position P                                      | deletes the entries up to P              |
//
// Every segment starts with a `head`, followed by a `record` if there is one, which means that older segments
// are needed only for their entries. Segments whose entries have all been forgotten are deleted or reused,
// oldest first.
//
// A write with `archive` sets the current contents aside as an archive, and starts an empty log in a new
// segment. An archive's snapshot and segments are never deleted. Every `head` lists the archives, along with
// the last segment of each.
//
// The newest segment may not contain a complete batch yet. In that case its file starts with zeros, with an
// incomplete batch or, if the file was reused, with a batch from the older segment.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { QuorateError } from '@quorate/core'
import { DamageError, damagedStorageError, unusableDirectoryError } from './errors.ts'

export const formatName = 'format.json'
export const receivingName = 'receiving'
export const spareName = 'spare'

/** Incremented with each change that an older build would misread. */
const formatVersion = 1

const formatDescription = 'the storage of a Quorate replica, by @quorate/storage'

/** The content of `format.json`. */
export const formatText: string = `${JSON.stringify({ what: formatDescription, format: formatVersion })}\n`

const fileNumberDigits = 10

/** Returns the `storage/` folder of the data directory at `path`. */
export function storageFolder(path: string): string {
  return join(path, 'storage')
}

export function segmentName(segment: number): string {
  return `${padFileNumber(segment)}.log`
}

export function snapshotName(id: number): string {
  return `${padFileNumber(id)}.snapshot`
}

function padFileNumber(number: number): string {
  return String(number).padStart(fileNumberDigits, '0')
}

/** Returns the numbers of the segments or snapshots in a directory listing, in ascending order. */
export function parseFileNumbers(names: readonly string[], extension: 'log' | 'snapshot'): number[] {
  const pattern = new RegExp(`^(\\d{${fileNumberDigits},})\\.${extension}$`)
  const numbers: number[] = []

  for (const name of names) {
    const match = pattern.exec(name)
    if (match !== null) numbers.push(Number(match[1]))
  }
  return numbers.sort((a, b) => a - b)
}

/**
 * Checks that this build understands the format of the data directory at `path`.
 *
 * @throws {QuorateError} `VersionTooNew` if the format is newer; `Malformed` if `format.json` is unreadable
 * or names no format; `BadOption` if this user may not read it
 */
export function checkFormat(path: string): void {
  const file = join(storageFolder(path), formatName)
  const text = readFormatFile(path, file)

  // The file is always written from `formatText`, so its exact layout is known. Matching the text lets one
  // check reject an empty, garbled or unrelated file, whether or not it is valid JSON.
  const version = /"format":(\d+)/.exec(text)?.[1]
  if (version === undefined || !text.startsWith(`{"what":"${formatDescription}"`)) {
    throw damagedStorageError(path, new DamageError(`${file} does not name a format`))
  }

  if (Number(version) > formatVersion) {
    throw new QuorateError(
      'VersionTooNew',
      `The storage in ${path} has format ${version}, and this build knows formats up to ${formatVersion}: ` +
        'use a build with a newer @quorate/storage. Nothing in the storage was changed',
    )
  }
}

function readFormatFile(path: string, file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EACCES') {
      throw unusableDirectoryError(
        path,
        `holds files that user ${process.getuid?.()} may not read (${message})`,
        'change the owner of all files in it, or run the replica as their owner',
        error,
      )
    }

    throw damagedStorageError(path, new DamageError(`${file} cannot be read (${message})`))
  }
}
