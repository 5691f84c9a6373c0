// Recovers the contents of a data directory, or of an archive, from its segments. Nothing in the storage is
// changed.

import { readdirSync, statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as turn } from 'node:timers/promises'
import type { Entry, Stored } from '@quorate/core/ports'
import { chainAfter, decodeRecord } from '@quorate/core/ports'
import { Contents, IndexedValues } from './contents.ts'
import { Damage, openFailed } from './errors.ts'
import { numbersOf, segmentName, snapshotName, storageFolder } from './format.ts'
import { type Archive, type Head, operationsIn } from './operations.ts'
import { SectorReader } from './sectors.ts'
import { storedSnapshot } from './snapshots.ts'

/**
 * After this many operations, the event loop gets a turn, so that other replicas of this process can
 * continue.
 */
const operationsInTurn = 500

export interface Recovered {
  readonly contents: Contents
  readonly entries: readonly Entry[]
  /** Segments that were read, oldest first. */
  readonly segments: readonly number[]
  readonly lastBatch: number
  /** Size of the batches in the last segment. */
  readonly usedBytes: number
}

/**
 * Reads the current contents of the storage in a directory.
 *
 * @throws {Damage} a segment is damaged or missing
 */
export async function readCurrent(path: string): Promise<Recovered> {
  const folder = storageFolder(path)
  const segments = numbersOf(readdirSync(folder), 'log')
  const newest = segments.at(-1)
  if (newest === undefined) throw new Damage(`${folder} has no segment`)
  for (const last of [newest, newest - 1]) {
    const head = segments.includes(last) ? await readHead(folder, last) : undefined
    if (head === undefined) continue
    const recovered = await read(folder, segmentsAfter(segments, head.archives.at(-1), last))
    // If the newest segment has no complete batch, check that damage is not the cause.
    if (last < newest) (await readerOf(folder, newest)).checkRest(recovered.lastBatch + 1)
    return recovered
  }
  throw new Damage(`${join(folder, segmentName(newest - 1))} is missing or incomplete`)
}

/**
 * Reads the archives, oldest first.
 *
 * @throws {QuorateError} `Malformed`: an archive is damaged; `StorageFailed`: it cannot be read
 */
export async function readArchives(path: string, archives: readonly Archive[]): Promise<readonly Stored[]> {
  const folder = storageFolder(path)
  const segments = numbersOf(readdirSync(folder), 'log')
  const all: Stored[] = []
  try {
    for (const [place, { segment, lastBatch }] of archives.entries()) {
      const recovered = await read(folder, segmentsAfter(segments, archives[place - 1], segment))
      if (recovered.lastBatch !== lastBatch) {
        throw new Damage(`${join(folder, segmentName(segment))} does not end with batch ${lastBatch}`)
      }
      // Only contents with an owner and a `StorageRecord` are archived.
      all.push(storedOf(path, recovered) as Stored)
    }
    return all
  } catch (error) {
    throw openFailed(path, error as Error)
  }
}

/**
 * Returns the contents as `Storage.load` does.
 *
 * @throws {Damage} the record cannot be decoded, or the snapshot is missing or has another size
 */
export function storedOf(path: string, { contents, entries }: Recovered): Stored | null {
  const { owner, start, snapshot } = contents.head
  if (owner === null || contents.record === null) return null
  const record = decodeRecord(contents.record)
  if (record === undefined) throw new Damage('its record cannot be decoded')
  if (snapshot !== null) checkSize(join(storageFolder(path), snapshotName(snapshot.id)), snapshot.bytes)
  return { owner, record, start, entries, snapshot: snapshot && storedSnapshot(path, snapshot) }
}

function checkSize(name: string, bytes: number): void {
  const size = statSync(name, { throwIfNoEntry: false })?.size
  if (size === undefined) throw new Damage(`${name} is missing`)
  if (size !== bytes) throw new Damage(`${name} has ${size} bytes instead of ${bytes}`)
}

/**
 * Returns the segments after `archive`, up to `last`. The oldest ones may have been deleted, so this counts
 * back from `last` to the first number that is missing.
 */
function segmentsAfter(segments: readonly number[], archive: Archive | undefined, last: number): number[] {
  const numbers: number[] = []
  for (let number = last; number > (archive?.segment ?? 0) && segments.includes(number); number--) {
    numbers.unshift(number)
  }
  return numbers
}

async function readerOf(folder: string, segment: number): Promise<SectorReader> {
  const name = join(folder, segmentName(segment))
  return new SectorReader(name, await readFile(name))
}

/**
 * Returns the head of a segment, or `undefined` if it has no complete batch since it was created or reused.
 */
async function readHead(folder: string, segment: number): Promise<Head | undefined> {
  const reader = await readerOf(folder, segment)
  return headIn(reader.next(reader.number), segment)
}

/** Returns the head in a segment's first batch; `undefined` if the batch is left from an older segment. */
function headIn(batch: Buffer | undefined, segment: number): Head | undefined {
  if (batch === undefined) return undefined
  const [first] = operationsIn(batch)
  return first?.kind === 'head' && first.value.segment === segment ? first.value : undefined
}

async function read(folder: string, segments: readonly number[]): Promise<Recovered> {
  if (segments.length === 0) throw new Damage('the segments of an archive are missing')
  const contents = new Contents()
  const entries = new IndexedValues<Entry>()
  let lastBatch = 0
  let usedBytes = 0
  for (const segment of segments) {
    const reader = await readerOf(folder, segment)
    if (lastBatch === 0) lastBatch = reader.number - 1
    let batch = reader.next(lastBatch + 1)
    if (headIn(batch, segment) === undefined) {
      throw new Damage(`${join(folder, segmentName(segment))} does not start with batch ${lastBatch + 1}`)
    }
    for (; batch !== undefined; batch = reader.next(lastBatch + 1)) {
      await redo(batch, segment, contents, entries)
      lastBatch += 1
    }
    usedBytes = reader.position
    if (segment === segments.at(-1)) reader.checkRest(lastBatch + 1)
  }
  const log = entries.values.slice(contents.head.start.index + 1, contents.head.end.index + 1)
  await checkLog(contents.head, log)
  return { contents, entries: log, segments, lastBatch, usedBytes }
}

async function redo(
  batch: Buffer,
  segment: number,
  contents: Contents,
  entries: IndexedValues<Entry>,
): Promise<void> {
  let count = 0
  for (const operation of operationsIn(batch)) {
    contents.apply(operation, segment)
    if (operation.kind === 'entry') entries.set(contents.head.end.index, operation.value)
    else if (operation.kind === 'forget') entries.values.dropBefore(contents.head.start.index + 1)
    if (++count % operationsInTurn === 0) await turn()
  }
}

/** Checks that the log has all its entries, and that their chains are right. */
async function checkLog({ start, end }: Head, log: readonly Entry[]): Promise<void> {
  if (log.length !== end.index - start.index) {
    throw new Damage(`it has only ${log.length} of the entries ${start.index + 1} to ${end.index}`)
  }
  let { index, chain } = start
  for (const entry of log) {
    index += 1
    chain = chainAfter(chain, entry.payload)
    if (entry.chain !== chain) throw new Damage(`entry ${index} does not follow the one before it`)
    if (index % operationsInTurn === 0) await turn()
  }
}
