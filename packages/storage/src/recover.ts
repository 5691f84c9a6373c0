// Rebuilds the contents of a data directory, or of one of its archives, by replaying the operations in its
// log segments (format.ts). Recovery only reads. It tolerates an incomplete last batch, which a crash can
// leave behind, and reports any other inconsistency in the log as damage.

import { readdirSync, statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Entry, Stored } from '@quorate/core/ports'
import { chainAfter, decodeRecord } from '@quorate/core/ports'
import { Contents } from './contents.ts'
import { DamageError, OtherBuildError, openFailedError } from './errors.ts'
import { parseFileNumbers, segmentName, snapshotName, storageFolder } from './format.ts'
import { IndexedValues } from './indexed-values.ts'
import { type Archive, decodeOperations, type Head, type SnapshotFile } from './operations.ts'
import { SectorReader } from './sectors.ts'
import { toStoredSnapshot } from './snapshots.ts'

/** Recovery yields to the event loop this often, so that it does not stall other replicas in this process. */
const operationsPerTurn = 500

export interface Recovered {
  readonly contents: Contents
  readonly entries: readonly Entry[]

  /** Numbers of the segments that were replayed, oldest first. Never empty. */
  readonly segments: readonly number[]

  /** Number of the last complete batch. */
  readonly lastBatch: number

  /** The encoded operations of that batch. */
  readonly lastBatchContent: Uint8Array

  /** Size of the complete batches in the last segment. */
  readonly lastSegmentBytes: number
}

/**
 * Recovers the current contents of the data directory at `path`.
 *
 * @throws {DamageError} if a segment is damaged or missing
 */
export async function recover(path: string): Promise<Recovered> {
  const folder = storageFolder(path)
  const existing = parseFileNumbers(readdirSync(folder), 'log')
  const newest = existing.at(-1)
  if (newest === undefined) throw new DamageError(`${folder} has no segment`)

  // The newest segment is created ahead of time, so the log may still end in the one before it.
  for (const last of [newest, newest - 1]) {
    if (!existing.includes(last)) continue

    const head = await readHead(folder, last)
    if (head === undefined) continue

    const segments = selectSegments(existing, head.archives.at(-1), last)
    const recovered = await replaySegments(folder, segments)

    // Make sure that the segment we skipped is really unused, and not damaged.
    if (last < newest) {
      const skipped = await loadSegment(folder, newest)
      skipped.checkTail(recovered.lastBatch + 1)
    }
    return recovered
  }

  throw new DamageError(`${segmentPath(folder, newest - 1)} is missing or incomplete`)
}

/**
 * Reads the contents of each archive, oldest first.
 *
 * @throws {QuorateError} `Malformed` if an archive is damaged; `StorageFailed` if it cannot be read
 */
export async function readArchives(path: string, archives: readonly Archive[]): Promise<readonly Stored[]> {
  const folder = storageFolder(path)
  const existing = parseFileNumbers(readdirSync(folder), 'log')
  const results: Stored[] = []

  try {
    for (const [index, { segment, lastBatch }] of archives.entries()) {
      const segments = selectSegments(existing, archives[index - 1], segment)
      const recovered = await replaySegments(folder, segments)
      if (recovered.lastBatch !== lastBatch) {
        throw new DamageError(`${segmentPath(folder, segment)} does not end with batch ${lastBatch}`)
      }

      // The result is never `null`, because only contents with an owner and a record are archived.
      results.push(toStored(path, recovered) as Stored)
    }
  } catch (error) {
    throw openFailedError(path, error as Error)
  }

  return results
}

/**
 * Converts recovered contents into the result of `Storage.load`.
 *
 * @throws {OtherBuildError} if the record cannot be decoded
 * @throws {DamageError} if the snapshot is missing or has the wrong size
 */
export function toStored(path: string, { contents, entries }: Recovered): Stored | null {
  const { owner, start, snapshot } = contents.head
  if (owner === null || contents.record === null) return null

  const record = decodeRecord(contents.record)
  if (record === undefined) throw new OtherBuildError('its record')

  if (snapshot !== null) checkSnapshotSize(path, snapshot)
  return { owner, record, start, entries, snapshot: snapshot && toStoredSnapshot(path, snapshot) }
}

function checkSnapshotSize(path: string, { id, bytes }: SnapshotFile): void {
  const file = join(storageFolder(path), snapshotName(id))
  const stats = statSync(file, { throwIfNoEntry: false })

  if (stats === undefined) throw new DamageError(`${file} is missing`)
  if (stats.size !== bytes) throw new DamageError(`${file} has ${stats.size} bytes instead of ${bytes}`)
}

/**
 * Returns the segments of the log that ends in segment `last`, oldest first. Its oldest segments may have
 * been deleted, so we count back until we reach a missing segment or the previous archive.
 */
function selectSegments(
  existing: readonly number[],
  previousArchive: Archive | undefined,
  last: number,
): number[] {
  const lastArchived = previousArchive?.segment ?? 0
  const selected: number[] = []

  for (let segment = last; segment > lastArchived && existing.includes(segment); segment--) {
    selected.unshift(segment)
  }
  return selected
}

function segmentPath(folder: string, segment: number): string {
  return join(folder, segmentName(segment))
}

async function loadSegment(folder: string, segment: number): Promise<SectorReader> {
  const file = segmentPath(folder, segment)
  return new SectorReader(file, await readFile(file))
}

/** Returns a segment's head, or `undefined` if no batch was completed since it was created or reused. */
async function readHead(folder: string, segment: number): Promise<Head | undefined> {
  const reader = await loadSegment(folder, segment)
  const firstBatch = reader.readBatch(reader.peekBatchNumber())
  return decodeHead(firstBatch, segment)
}

function decodeHead(firstBatch: Buffer | undefined, segment: number): Head | undefined {
  if (firstBatch === undefined) return undefined

  const [operation] = decodeOperations(firstBatch)
  if (operation?.kind !== 'head') return undefined

  // A reused file may still start with the head of the older segment.
  return operation.value.segment === segment ? operation.value : undefined
}

async function replaySegments(folder: string, segments: readonly number[]): Promise<Recovered> {
  if (segments.length === 0) throw new DamageError('the segments of an archive are missing')

  const contents = new Contents()
  const entries = new IndexedValues<Entry>()
  let lastBatch = 0
  let lastBatchContent: Uint8Array = new Uint8Array()
  let lastSegmentBytes = 0

  for (const segment of segments) {
    const reader = await loadSegment(folder, segment)

    // The first segment may start with any batch number. From there on, the numbers must be consecutive.
    if (lastBatch === 0) lastBatch = reader.peekBatchNumber() - 1

    let batch = reader.readBatch(lastBatch + 1)
    if (decodeHead(batch, segment) === undefined) {
      throw new DamageError(`${segmentPath(folder, segment)} does not start with batch ${lastBatch + 1}`)
    }

    while (batch !== undefined) {
      await replayBatch(batch, segment, contents, entries)
      lastBatch += 1
      lastBatchContent = batch
      batch = reader.readBatch(lastBatch + 1)
    }

    lastSegmentBytes = reader.position
    if (segment === segments.at(-1)) reader.checkTail(lastBatch + 1)
  }

  const { head } = contents
  const log = entries.slice(head.start.index + 1, head.end.index + 1)
  await checkLog(head, log)

  return { contents, entries: log, segments, lastBatch, lastBatchContent, lastSegmentBytes }
}

async function replayBatch(
  batch: Buffer,
  segment: number,
  contents: Contents,
  entries: IndexedValues<Entry>,
): Promise<void> {
  let operationCount = 0

  for (const operation of decodeOperations(batch)) {
    contents.applyOperation(operation, segment)
    if (operation.kind === 'entry') {
      entries.set(contents.head.end.index, operation.value)
    } else if (operation.kind === 'forget') {
      entries.dropBefore(contents.head.start.index + 1)
    }

    operationCount += 1
    if (operationCount % operationsPerTurn === 0) await nextTurn()
  }
}

/** Checks that no entry is missing, and that each entry's chain (the running hash of the log) is correct. */
async function checkLog({ start, end }: Head, log: readonly Entry[]): Promise<void> {
  if (log.length !== end.index - start.index) {
    throw new DamageError(`it has only ${log.length} of the entries ${start.index + 1} to ${end.index}`)
  }

  let { index, chain } = start
  for (const entry of log) {
    index += 1
    chain = chainAfter(chain, entry.payload)
    if (entry.chain !== chain) throw new DamageError(`entry ${index} does not follow the one before it`)

    if (index % operationsPerTurn === 0) await nextTurn()
  }
}
