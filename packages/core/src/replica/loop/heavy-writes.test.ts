// A snapshot must keep up with heavy writes (R9.7), or the log grows to many times the size of the state.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { Table } from '../../machine/tables/table.ts'
import type { Storage, StorageWrite } from '../../ports/storage.ts'
import { systemClock } from '../open/clock.ts'
import { openReplica } from '../open/open-replica.ts'

const valueBytes = 2000
const rows = 200
const commands = 10 * rows
const limits = { chunkBytesMax: 1024, logBytesMax: 10_000 }

const machine = defineMachine({
  name: 'values',
  version: 1,
  initial: () => ({ values: new Table<string>() }),
  reducers: {
    put(state, { key, value }: { key: string; value: string }) {
      state.values.set(key, value)
    },
  },
})

interface Load {
  readonly writers: number
  readonly stopwatchMs?: () => number

  /** Called when the replica hands a write to its storage. */
  onWrite(write: StorageWrite): void
}

/** Overwrites all rows several times, with one command in flight for each writer. */
async function overwriteRows({ writers, stopwatchMs = () => 0, onWrite }: Load): Promise<void> {
  const disk = new MemoryDisk().open()
  const storage: Storage = {
    load: () => disk.load(),
    close: () => disk.close(),
    write(write, done) {
      onWrite(write)
      disk.write(write, done)
    },
  }

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const clock = { ...systemClock, stopwatchMs }
  const options = { machine, group: 'heavy', voters: [1], timeouts: { noQuorumMs: 120_000 } }
  await using replica = await openReplica({ ...options, transport, storage, clock, limits })
  await replica.ready()

  let count = 0
  const runWriter = async (): Promise<void> => {
    while (count < commands) {
      await replica.submit.put({ key: `${count++ % rows}`, value: 'x'.repeat(valueBytes) })
    }
  }
  await Promise.all(Array.from({ length: writers }, runWriter))
}

for (const writers of [1, 8, 64]) {
  test(`with ${writers} writers, the log stays within the formula of the storage guide`, async () => {
    /** Size of the log up to each index. */
    const logBytesAt = [0]
    const endBytes = (): number => logBytesAt.at(-1) as number
    let coveredBytes = 0
    let peakBytes = 0

    await overwriteRows({
      writers,
      onWrite({ append = [], snapshot }) {
        for (const { payload } of append) logBytesAt.push(endBytes() + payload.length)
        peakBytes = Math.max(peakBytes, endBytes() - coveredBytes)
        if (snapshot !== undefined) coveredBytes = logBytesAt[snapshot.index] as number
      },
    })

    // Keys and headers add less than 5 %.
    const itemBytes = 1.05 * valueBytes
    const peakBytesMax = (2 * rows + 3 * writers) * itemBytes
    assert.ok(endBytes() > commands * valueBytes)
    assert.ok(peakBytes <= peakBytesMax, `the log grew to ${peakBytes} bytes, instead of ${peakBytesMax}`)
  })
}

test('a snapshot that catches up with the log pauses for the event loop (R7.8)', async () => {
  const chunkCostMs = 10
  let workMs = 0
  let turnStartMs = 0
  let longestTurnMs = 0

  let immediate = setImmediate(function startTurn() {
    turnStartMs = workMs
    immediate = setImmediate(startTurn)
  })

  await overwriteRows({
    writers: 64,
    stopwatchMs: () => workMs,
    onWrite({ chunk }) {
      if (chunk === undefined) return

      assert.ok(chunk.bytes.length <= limits.chunkBytesMax)
      workMs += chunkCostMs
      longestTurnMs = Math.max(longestTurnMs, workMs - turnStartMs)
    },
  }).finally(() => clearImmediate(immediate))

  // Without pauses, the 64 commands of one turn would be followed by 125 chunks, which take 1,250 ms.
  assert.ok(longestTurnMs <= 150, `one turn took ${longestTurnMs} ms`)
})

test.run()
