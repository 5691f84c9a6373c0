// The format of a data directory.
//
// | file in `storage/`    | content                                                                                   |
// | --------------------- | ----------------------------------------------------------------------------------------- |
// | `format.json`         | number of this format; written once, and read first                                       |
// | `0000000017.log`      | segment 17: batches, in sectors (sectors.ts), then zeros or remains of an older segment   |
// | `0000000003.snapshot` | snapshot 3: chunks. Before each: length (4 bytes), CRC-32 of this and all earlier chunks  |
// | `receiving`           | a snapshot that is not complete; deleted when the storage is opened                       |
// | `spare`               | a segment that is being filled with zeros; deleted when the storage is opened             |
//
// A batch contains the writes that went to disk together. After a crash, either all of them are there, or
// none. A batch is a list of operations (operations.ts), each with its kind (1 byte) and length (4 bytes).
// Batches are numbered without a gap, through all segments.
//
// | operation  | content                                         | effect                                     |
// | ---------- | ----------------------------------------------- | ------------------------------------------ |
// | `head`     | segment, owner, snapshot, log bounds, archives  | replaces everything except the entries     |
// | `owner`    | JSON                                            | replaces the owner                         |
// | `record`   | a `StorageRecord`, by `encodeRecord`            | replaces the `StorageRecord`               |
// | `snapshot` | position, number, size and checksum of the file | replaces the snapshot                      |
// | `begin`    | position P                                      | empties the log, which continues after P   |
// | `truncate` | position P                                      | deletes the entries after P                |
// | `entry`    | chain (8 bytes), payload                        | appends an entry                           |
// | `forget`   | position P                                      | deletes the entries up to P                |
//
// Each segment starts with a `head`, and with a `record` if there is one. So an older segment is needed only
// for its entries. Once all its entries are forgotten, the segment is deleted or reused. The oldest segments
// go first.
//
// A write with `archive` archives the content of the storage, and starts an empty log in a new segment. The
// archived snapshot and segments are never deleted. Each `head` lists the archives, with the last segment of
// each.
//
// The last segment may have no complete batch yet. Its file then starts with zeros, with an incomplete
// batch, or with a batch of the older segment whose file was reused.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { QuorateError } from '@quorate/core'
import { Damage, damaged, unusable } from './errors.ts'

/** Returns the folder of the files in the table above. `path` is the directory of the replica. */
export const storageFolder = (path: string): string => join(path, 'storage')

export const formatName = 'format.json'
export const receivingName = 'receiving'
export const spareName = 'spare'

const digits = 10

export const segmentName = (segment: number): string => `${`${segment}`.padStart(digits, '0')}.log`
export const snapshotName = (id: number): string => `${`${id}`.padStart(digits, '0')}.snapshot`

/** Returns the numbers of the files among `names` with this ending, in ascending order. */
export function numbersOf(names: readonly string[], ending: 'log' | 'snapshot'): number[] {
  const numbers = names.map((name) => Number(new RegExp(`^(\\d{${digits},})\\.${ending}$`).exec(name)?.[1]))
  return numbers.filter((number) => !Number.isNaN(number)).sort((a, b) => a - b)
}

/** Incremented with each change that an older build would misread. */
const format = 1

const what = 'the storage of a Quorate replica, by @quorate/storage'

export const formatText: string = `${JSON.stringify({ what, format })}\n`

/**
 * @throws {QuorateError} `VersionTooNew`: the format is newer; `Malformed`: the file is unreadable or names
 * no format; `BadOption`: this user may not read the file
 */
export function checkFormat(path: string): void {
  const file = join(storageFolder(path), formatName)
  const text = readText(path, file)
  const found = /"format":(\d+)/.exec(text)?.[1]
  if (found === undefined || !text.startsWith(`{"what":"${what}"`)) {
    throw damaged(path, new Damage(`${file} does not name a format`))
  }
  if (Number(found) > format) {
    throw new QuorateError(
      'VersionTooNew',
      `The storage in ${path} has format ${found}, and this build knows formats up to ${format}: use a ` +
        'build with a newer @quorate/storage. Nothing in the storage was changed',
    )
  }
}

function readText(path: string, file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EACCES') {
      throw unusable(
        path,
        `holds files that user ${process.getuid?.()} may not read (${message})`,
        'change the owner of all files in it, or run the replica as their owner',
        error,
      )
    }
    throw damaged(path, new Damage(`${file} cannot be read (${message})`))
  }
}
