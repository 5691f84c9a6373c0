// Measures write amplification: how many bytes a replica writes to disk for each byte that it is given. The
// replica is the only voter, and its commands overwrite the values of a state whose size stays the same.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { MemoryNetwork, openReplica, type Storage } from '@quorate/core'
import type { StorageWrite } from '@quorate/core/ports'
import { openStorage } from '@quorate/storage'
import type { Row } from '../../scripts/bench/bench.ts'
import { machine } from '../compare/bank-machine.ts'
import { repeatConcurrently } from '../support/callers.ts'
import { row } from '../support/results.ts'
import { sampleText } from '../support/sample-text.ts'

/**
 * The load must be light. A snapshot writes one chunk between two batches of the log, so with large batches
 * the replica would write fewer snapshots than its rule asks for, and the result would look too good.
 */
const bytesInFlight = 10_000

/** The first passes fill the state, and then the part of the log that is retained for joiners. */
const warmUpPasses = 3

/** The result depends less on where the last snapshot falls if there are many of them. */
const measuredPasses = 10

export async function measureAmplification(
  folder: string,
  stateMb: number,
  valueBytes: number,
): Promise<Row[]> {
  const name = `amplification_${valueBytes}`
  const disk = await openStorage({ path: join(folder, name) })

  let dataBytes = 0
  const storage: Storage = {
    load: () => disk.load(),
    close: () => disk.close(),
    write(write, done) {
      dataBytes += measureWrite(write)
      disk.write(write, done)
    },
  }

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  await using replica = await openReplica({
    machine,
    group: name,
    transport,
    voters: [1],
    guard: false,
    storage,
  })

  const keyCount = (stateMb * 1e6) / valueBytes
  const value = sampleText(valueBytes)
  const inFlight = Math.ceil(bytesInFlight / valueBytes)
  const overwrite = (passes: number) =>
    repeatConcurrently(passes * keyCount, inFlight, (index) =>
      replica.submit.put({ key: `key${index % keyCount}`, value }),
    )

  await overwrite(warmUpPasses)
  const dataBytesBefore = dataBytes
  const writtenBytesBefore = readWrittenBytes()
  const cpuBefore = process.cpuUsage()

  await overwrite(measuredPasses)
  const { user, system } = process.cpuUsage(cpuBefore)
  const puts = measuredPasses * keyCount
  const givenBytes = puts * valueBytes

  return [
    row(name, (dataBytes - dataBytesBefore) / givenBytes, '×'),
    row(`${name}_with_zeros`, (readWrittenBytes() - writtenBytesBefore) / givenBytes, '×'),
    row(`${name}_cpu_per_put_us`, (user + system) / puts, 'µs'),
  ]
}

/** Returns the size of a write's log entries or of its snapshot chunk. */
function measureWrite({ append = [], chunk }: StorageWrite): number {
  return chunk?.bytes.length ?? append.reduce((sum, { payload }) => sum + payload.length, 0)
}

/** Returns the bytes that this process has passed to `write` and similar system calls (proc_pid_io(5)). */
function readWrittenBytes(): number {
  const counters = readFileSync('/proc/self/io', 'utf8')
  return Number(/^wchar: (\d+)$/m.exec(counters)?.[1])
}
