// Measures a table of a million entries in a replicated state: reads, writes, snapshots, and how long these
// block the event loop.

import { closeSync, openSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { ChunkDecoder } from '@quorate/core/internal/simulation'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import type { Bench, Row } from '../scripts/bench/bench.ts'
import { row } from './support/figures.ts'
import { memoryUseAfterGc } from './support/replicas/memory-use.ts'
import { keyOf, type Seat, seatOf } from './support/seats.ts'
import { BoxOffice } from './tables/box-office.ts'
import { cpuNanosecondsEach, type Turns, takeTurns } from './tables/turns.ts'

/** Size of a snapshot's chunks, as in replicas. */
const chunkBytes = 128 * 1024
/** Commands applied in each turn of the event loop, in addition to encoding one chunk of the snapshot. */
const commandsPerTurn = 16
const fillBatch = 1000
const entryBytes = 200

export const bench: Bench = {
  description:
    'a table of a million entries of 200 B: reads, writes, memory, snapshot, restore, pauses, digest',
  async run({ effort, progress }) {
    const entries = { thorough: 1_000_000, quick: 100_000, smoke: 10_000 }[effort]
    progress(`Filling ${entries} entries ...`)
    const office = new BoxOffice().begin()
    const filled = await fill(office, entries)
    progress('Reading and writing ...')
    const each = accessTimes(office, entries)
    progress('Taking a snapshot while commands are applied ...')
    const first = await takeSnapshot('first_snapshot', office, entries)
    const taken = await takeSnapshot('snapshot', office, entries)
    progress('Restoring ...')
    return { rows: [...filled, ...each, ...first, ...taken, ...(await restore(office))], versions: {} }
  },
}

async function fill(office: BoxOffice, entries: number): Promise<Row[]> {
  const before = memoryUseAfterGc().heap
  let from = 0
  const { seconds, cpuSeconds } = await takeTurns(() => {
    office.fill(from, fillBatch)
    from += fillBatch
    return from >= entries
  })
  const beyondData = (memoryUseAfterGc().heap - before) / entries - entryBytes
  return [
    row('fill_per_s', entries / seconds, 'entries/s', 'higher'),
    row('fill_per_cpu_s', entries / cpuSeconds, 'entries/s', 'higher'),
    row('beyond_data_bytes', beyondData, 'B'),
  ]
}

function accessTimes(office: BoxOffice, entries: number): Row[] {
  const count = entries / 5
  const places = Array.from({ length: count }, (_, at) => (at * 31) % entries)
  const keys = places.map((place) => Buffer.from(keyOf(place)).toString())
  const seats = places.map(seatOf)
  const map = new Map<string, Seat>(Array.from({ length: entries }, (_, at) => [keyOf(at), seatOf(at)]))
  const { state } = office.replicated
  const digest = () => office.replicated.digest()
  digest()
  return [
    row(
      'get_ns',
      cpuNanosecondsEach(count, (at) => state.seats.get(keys[at] as string)),
      'ns',
    ),
    row(
      'get_map_ns',
      cpuNanosecondsEach(count, (at) => map.get(keys[at] as string)),
      'ns',
    ),
    row(
      'set_ns',
      cpuNanosecondsEach(count / fillBatch, (at) => office.fill(at * fillBatch, fillBatch)) / fillBatch,
      'ns',
    ),
    row(
      'set_map_ns',
      cpuNanosecondsEach(count, (at) => map.set(keys[at] as string, seats[at] as Seat)),
      'ns',
    ),
    row('digest_us', cpuNanosecondsEach(100, digest) / 1000, 'µs'),
  ]
}

/**
 * Takes a snapshot while commands are applied. For comparison, it then measures the same number of turns with
 * commands alone.
 *
 * Both measurements include garbage collections. No collection is forced first, because that would discard
 * compiled code. The first snapshot is slower: V8 has not optimised the code yet, and the garbage of earlier
 * measurements is still being collected.
 */
async function takeSnapshot(name: string, office: BoxOffice, entries: number): Promise<Row[]> {
  let at = 0
  let bytes = 0
  let turns = 0
  const sell = () => {
    office.sell(at % entries, commandsPerTurn)
    at += commandsPerTurn
  }
  const encoder = office.replicated.captureSnapshot()
  const taken = await takeTurns(() => {
    const chunk = encoder.next(chunkBytes)
    bytes += chunk.bytes.length
    turns += 1
    sell()
    return chunk.isLast
  })
  const alone = await takeTurns(() => {
    sell()
    return --turns === 0
  })
  return [
    ...rowsOf(name, taken),
    row(`${name}_mb_per_s`, bytes / taken.seconds / 1e6, 'MB/s', 'higher'),
    row(`${name}_commands_alone_pause_ms`, alone.longestMs, 'ms'),
    row(`${name}_commands_alone_pause_cpu_ms`, alone.longestCpuMs, 'ms'),
  ]
}

/**
 * Restores the snapshot from a file, since its bytes in memory would be additional work for the garbage
 * collector.
 */
async function restore(office: BoxOffice): Promise<Row[]> {
  const file = openSync(join(temporaryFolder('bench'), 'snapshot'), 'w+')
  try {
    save(office, file)
    return await restoreFrom(file, office.replicated.digest())
  } finally {
    closeSync(file)
  }
}

function save(office: BoxOffice, file: number): void {
  const encoder = office.replicated.captureSnapshot()
  for (let isLast = false; !isLast; ) {
    const chunk = encoder.next(chunkBytes)
    isLast = chunk.isLast
    writeSync(file, chunk.bytes)
  }
}

async function restoreFrom(file: number, digest: number): Promise<Row[]> {
  const decoder = new ChunkDecoder()
  const restored = new BoxOffice()
  const chunk = Buffer.allocUnsafeSlow(chunkBytes)
  let at = 0
  const turns = await takeTurns(() => {
    const bytes = readSync(file, chunk, 0, chunkBytes, at)
    at += bytes
    if (bytes > 0) decoder.add(chunk.subarray(0, bytes))
    else restored.replicated.restoreFrom(decoder)
    return bytes === 0
  })
  if (restored.replicated.digest() !== digest) {
    throw new Error('The restored state differs from the original: their digests are not equal')
  }
  return rowsOf('restore', turns)
}

function rowsOf(name: string, { seconds, cpuSeconds, longestMs, longestCpuMs, p99CpuMs }: Turns): Row[] {
  return [
    row(`${name}_s`, seconds, 's'),
    row(`${name}_cpu_s`, cpuSeconds, 's'),
    row(`${name}_pause_ms`, longestMs, 'ms'),
    row(`${name}_pause_cpu_ms`, longestCpuMs, 'ms'),
    row(`${name}_pause_p99_cpu_ms`, p99CpuMs, 'ms'),
  ]
}
