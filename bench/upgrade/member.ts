// One replica of the benchmark `upgrade`. Arguments: the folder of its storage, and the version of its
// program.

import { setTimeout as sleep } from 'node:timers/promises'
import { defineMachine, openReplica, Table } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { waitUntil } from '../../test/support/wait-until.ts'
import { serveCommands } from '../support/line-program.ts'

/** What a client of this replica has seen. */
export interface Observed {
  /** Latency of each command, in milliseconds. */
  readonly latenciesMs: readonly number[]
  readonly epochs: number
}

const rowsInCommand = 1000
const writeEveryMs = 20
/** A group that has not switched after this time never will, and fails the benchmark. */
const switchMsMax = 600_000

const v1 = defineMachine({
  name: 'people',
  version: 1,
  initial: () => ({ writes: 0, rows: new Table<{ name: string }>().indexedBy({ name: ({ name }) => name }) }),
  reducers: {
    write: (state) => ++state.writes,
    fill({ rows }, from: number) {
      for (let row = from; row < from + rowsInCommand; row++) {
        rows.set(`person/${row}`, { name: `Ann Smith${(row * 7919) % 100_000}` })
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
  reducers: { write: (state) => ++state.writes },
})

const [path = '', version] = process.argv.slice(2)
// As in production, the determinism guard is off.
const options = {
  group: 'upgrade',
  guard: false,
  transport: cpgTransport(),
  storage: await openStorage({ path }),
}
const newer = version === '2' ? await openReplica({ ...options, machine: v2 }) : null
const replica = newer?.previous ?? (await openReplica({ ...options, machine: v1 }))
await replica.ready()

/** Writes with the version that the group runs. A command that waits during the switch must be sent again. */
async function write(): Promise<unknown> {
  if (newer?.version === 2) return newer.submit.write()
  return replica.submit
    .write()
    .catch((error) => (error.code === 'VersionTooNew' ? write() : Promise.reject(error)))
}

let isWriting = false
let observed: Promise<Observed> | undefined

async function observe(): Promise<Observed> {
  const latenciesMs: number[] = []
  let epochs = 0
  const unlisten = replica.on('epoch', () => epochs++)
  for (isWriting = true; isWriting; ) {
    // The sleep is included, because a migration can also block this process between two commands.
    const startMs = performance.now()
    await write()
    await sleep(writeEveryMs)
    latenciesMs.push(performance.now() - startMs - writeEveryMs)
  }
  unlisten()
  return { latenciesMs, epochs }
}

await serveCommands({
  async fill(rows = 0) {
    for (let from = 0; from < rows; from += rowsInCommand) await replica.submit.fill(from)
  },
  start() {
    observed = observe()
  },
  untilSwitched: () => waitUntil(() => newer?.version === 2, 'the switch to version 2', switchMsMax),
  stop() {
    isWriting = false
    return observed
  },
  rows: () => newer?.read(({ rows }) => rows.size),
})
await replica.close()
process.exit()
