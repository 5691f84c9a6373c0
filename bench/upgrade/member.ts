// Runs one replica for the `upgrade` benchmark. Version 1 of its machine stores people by their full name,
// and version 2 splits every name in two. A version 2 process runs version 1 until the whole group switches.
//
// Usage: member.ts DATA_DIRECTORY 1|2

import { setTimeout as sleep } from 'node:timers/promises'
import { defineMachine, openReplica, Table } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { waitUntil } from '../../test/support/wait-until.ts'
import { serveCommands } from '../support/line-program.ts'

/** The measurements taken between the commands `start` and `stop`. */
export interface WriterStats {
  /** Latency of each command, in milliseconds. */
  readonly latenciesMs: readonly number[]

  /** Number of epochs that the group started. */
  readonly epochs: number
}

const rowsPerCommand = 1000
const writeIntervalMs = 20

/** A group that has not switched after this time never will, and fails the benchmark. */
const switchTimeoutMs = 600_000

// Consecutive rows get surnames that are far apart in the index.
const surnameStride = 7919
const surnameCount = 100_000

const v1 = defineMachine({
  name: 'people',
  version: 1,
  initial: () => ({ writes: 0, rows: new Table<{ name: string }>().indexedBy({ name: ({ name }) => name }) }),
  reducers: {
    write(state) {
      state.writes += 1
      return state.writes
    },

    fill({ rows }, from: number) {
      for (let row = from; row < from + rowsPerCommand; row++) {
        rows.set(`person/${row}`, { name: `Ann Smith${(row * surnameStride) % surnameCount}` })
      }
    },
  },
})

function* splitNames(rows: Iterable<[string, { name: string }]>) {
  for (const [key, { name }] of rows) {
    const [first = '', last = ''] = name.split(' ')
    yield [key, { first, last }] as const
  }
}

const v2 = defineMachine({
  name: 'people',
  version: 2,
  previous: v1,
  initial: () => ({
    writes: 0,
    rows: new Table<{ first: string; last: string }>().indexedBy({ last: ({ last }) => last }),
  }),
  migrate: ({ writes, rows }) => ({ writes, rows: new Table(splitNames(rows)) }),
  reducers: {
    write(state) {
      state.writes += 1
      return state.writes
    },
  },
})

const [path = '', version] = process.argv.slice(2)
const options = {
  group: 'upgrade',
  // The determinism guard is off, as in production.
  guard: false,
  transport: cpgTransport(),
  storage: await openStorage({ path }),
}

// In a version 2 process, `replicaV1` is the same replica as `replicaV2`, with the old version's interface.
const replicaV2 = version === '2' ? await openReplica({ ...options, machine: v2 }) : null
const replicaV1 = replicaV2?.previous ?? (await openReplica({ ...options, machine: v1 }))
await replicaV1.ready()

/** Writes with whichever version the group is running. */
async function write(): Promise<unknown> {
  if (replicaV2?.version === 2) return replicaV2.submit.write()

  return replicaV1.submit.write().catch((error) => {
    // A command that was waiting during the switch has to be sent again.
    if (error.code === 'VersionTooNew') return write()
    throw error
  })
}

let isWriting = false

/** Set by `start`, and resolves after `stop` has cleared `isWriting`. */
let writerStats: Promise<WriterStats> | undefined

async function writeUntilStopped(): Promise<WriterStats> {
  const latenciesMs: number[] = []
  let epochs = 0
  const unsubscribe = replicaV1.on('epoch', () => {
    epochs += 1
  })

  while (isWriting) {
    // Time the sleep as well, because a migration can also block this process between two commands.
    const startMs = performance.now()
    await write()
    await sleep(writeIntervalMs)
    latenciesMs.push(performance.now() - startMs - writeIntervalMs)
  }

  unsubscribe()
  return { latenciesMs, epochs }
}

await serveCommands({
  async fill(rows = 0) {
    for (let from = 0; from < rows; from += rowsPerCommand) await replicaV1.submit.fill(from)
  },

  start() {
    isWriting = true
    writerStats = writeUntilStopped()
  },

  untilSwitched: () => waitUntil(() => replicaV2?.version === 2, 'the switch to version 2', switchTimeoutMs),

  stop() {
    isWriting = false
    return writerStats
  },

  rows: () => replicaV2?.read(({ rows }) => rows.size),
})
await replicaV1.close()
process.exit()
