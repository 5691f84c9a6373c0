// Measures a table of a million entries in a replicated state: reads, writes, snapshots, and how long these
// block the event loop.

import { closeSync, openSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { ChunkDecoder } from '@quorate/core/internal/simulation'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import type { Bench, Efforts, Row } from '../scripts/bench/bench.ts'
import { memoryUseAfterGc } from './support/replicas/memory-use.ts'
import { row } from './support/results.ts'
import { createSeat, type Seat, seatKey } from './support/seats.ts'
import { BoxOffice } from './tables/box-office.ts'
import { measureCpuNs, measureTurns, type TurnStats } from './tables/turns.ts'

const entryCounts: Efforts<number> = { thorough: 1_000_000, quick: 100_000, smoke: 10_000 }

/** The chunk size that replicas use for snapshots. */
const chunkBytes = 128 * 1024

/** Commands applied in each turn of the event loop, in addition to encoding one chunk of the snapshot. */
const commandsPerTurn = 16
const entriesPerFill = 1000
const entryBytes = 200
const digestCalls = 100

/** Distance between the indexes of two entries that are accessed one after the other. */
const accessStride = 31

export const bench: Bench = {
  description:
    'a table of a million entries of 200 B: reads, writes, memory, snapshot, restore, pauses, digest',

  published: {
    snapshot_s: 'time to encode a snapshot of a million rows of 200 bytes',
    snapshot_pause_ms: 'longest pause of the event loop meanwhile, after a warm-up',
  },

  async run({ effort, progress }) {
    const entries = entryCounts[effort]

    progress(`Filling ${entries} entries ...`)
    const office = new BoxOffice()
    office.initialize()
    const fillRows = await measureFill(office, entries)

    progress('Reading and writing ...')
    const accessRows = measureAccess(office, entries)

    // The first snapshot is slower, because V8 has not optimised the code yet and is still collecting the
    // garbage from earlier measurements.
    progress('Taking a snapshot while commands are applied ...')
    const coldSnapshotRows = await measureSnapshot('first_snapshot', office, entries)
    const warmSnapshotRows = await measureSnapshot('snapshot', office, entries)

    progress('Restoring ...')
    const restoreRows = await measureRestore(office)

    const rows = [...fillRows, ...accessRows, ...coldSnapshotRows, ...warmSnapshotRows, ...restoreRows]
    return { rows, versions: {} }
  },
}

async function measureFill(office: BoxOffice, entries: number): Promise<Row[]> {
  const heapBefore = memoryUseAfterGc().heap

  let filled = 0
  const { seconds, cpuSeconds } = await measureTurns(() => {
    office.fill(filled, entriesPerFill)
    filled += entriesPerFill
    return filled >= entries
  })

  const heapBytesPerEntry = (memoryUseAfterGc().heap - heapBefore) / entries
  return [
    row('fill_per_s', entries / seconds, 'entries/s', 'higher'),
    row('fill_per_cpu_s', entries / cpuSeconds, 'entries/s', 'higher'),
    row('beyond_data_bytes', heapBytesPerEntry - entryBytes, 'B'),
  ]
}

/** Times reads and writes of a fifth of the entries, with a plain `Map` of the same size as the baseline. */
function measureAccess(office: BoxOffice, entries: number): Row[] {
  const count = entries / 5
  const indexes = Array.from({ length: count }, (_, access) => (access * accessStride) % entries)
  const keys = indexes.map((index) => Buffer.from(seatKey(index)).toString())
  const seats = indexes.map(createSeat)
  const map = new Map<string, Seat>(
    Array.from({ length: entries }, (_, index) => [seatKey(index), createSeat(index)]),
  )

  // Compute the first digest outside the measurement.
  const { state } = office.replicated
  const computeDigest = () => office.replicated.digest()
  computeDigest()

  const getNs = measureCpuNs(count, (access) => state.seats.get(keys[access] as string))
  const mapGetNs = measureCpuNs(count, (access) => map.get(keys[access] as string))
  const fillNs = measureCpuNs(count / entriesPerFill, (batch) =>
    office.fill(batch * entriesPerFill, entriesPerFill),
  )
  const mapSetNs = measureCpuNs(count, (access) => map.set(keys[access] as string, seats[access] as Seat))
  const digestNs = measureCpuNs(digestCalls, computeDigest)

  return [
    row('get_ns', getNs, 'ns'),
    row('get_map_ns', mapGetNs, 'ns'),
    row('set_ns', fillNs / entriesPerFill, 'ns'),
    row('set_map_ns', mapSetNs, 'ns'),
    row('digest_us', digestNs / 1000, 'µs'),
  ]
}

/**
 * Takes a snapshot while commands are applied. For comparison, it then measures the same number of turns with
 * commands alone.
 *
 * Both measurements include garbage collections. No collection is forced beforehand, because that would
 * discard compiled code.
 */
async function measureSnapshot(name: string, office: BoxOffice, entries: number): Promise<Row[]> {
  let sold = 0
  const applyCommands = () => {
    office.sell(sold % entries, commandsPerTurn)
    sold += commandsPerTurn
  }

  let snapshotBytes = 0
  let snapshotTurns = 0
  const encoder = office.replicated.captureSnapshot()
  const withSnapshot = await measureTurns(() => {
    const chunk = encoder.next(chunkBytes)
    snapshotBytes += chunk.bytes.length
    snapshotTurns += 1
    applyCommands()
    return chunk.isLast
  })

  let remainingTurns = snapshotTurns
  const commandsAlone = await measureTurns(() => {
    applyCommands()
    remainingTurns -= 1
    return remainingTurns === 0
  })

  return [
    ...buildTurnRows(name, withSnapshot),
    row(`${name}_mb_per_s`, snapshotBytes / withSnapshot.seconds / 1e6, 'MB/s', 'higher'),
    row(`${name}_commands_alone_pause_ms`, commandsAlone.longestMs, 'ms'),
    row(`${name}_commands_alone_pause_cpu_ms`, commandsAlone.longestCpuMs, 'ms'),
  ]
}

/** The snapshot goes through a file, because keeping it in memory would burden the garbage collector. */
async function measureRestore(office: BoxOffice): Promise<Row[]> {
  const fd = openSync(join(temporaryFolder('bench'), 'snapshot'), 'w+')
  try {
    writeSnapshot(office, fd)
    const stats = await restoreSnapshot(fd, office.replicated.digest())
    return buildTurnRows('restore', stats)
  } finally {
    closeSync(fd)
  }
}

function writeSnapshot(office: BoxOffice, fd: number): void {
  const encoder = office.replicated.captureSnapshot()

  while (true) {
    const chunk = encoder.next(chunkBytes)
    writeSync(fd, chunk.bytes)
    if (chunk.isLast) return
  }
}

async function restoreSnapshot(fd: number, expectedDigest: number): Promise<TurnStats> {
  const decoder = new ChunkDecoder()
  const restored = new BoxOffice()
  const buffer = Buffer.allocUnsafeSlow(chunkBytes)
  let position = 0

  const stats = await measureTurns(() => {
    const bytesRead = readSync(fd, buffer, 0, chunkBytes, position)
    if (bytesRead === 0) {
      restored.replicated.restoreFrom(decoder)
      return true
    }

    position += bytesRead
    decoder.add(buffer.subarray(0, bytesRead))
    return false
  })

  if (restored.replicated.digest() !== expectedDigest) {
    throw new Error('The restored state differs from the original: their digests are not equal')
  }
  return stats
}

function buildTurnRows(
  name: string,
  { seconds, cpuSeconds, longestMs, longestCpuMs, p99CpuMs }: TurnStats,
): Row[] {
  return [
    row(`${name}_s`, seconds, 's'),
    row(`${name}_cpu_s`, cpuSeconds, 's'),
    row(`${name}_pause_ms`, longestMs, 'ms'),
    row(`${name}_pause_cpu_ms`, longestCpuMs, 'ms'),
    row(`${name}_pause_p99_cpu_ms`, p99CpuMs, 'ms'),
  ]
}
