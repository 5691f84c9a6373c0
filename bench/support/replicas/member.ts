// One replica on `cpgTransport`, in a process of its own that `members.ts` starts. Argument: its settings, as
// JSON.

import { openReplica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { measureCalls } from '../callers.ts'
import { eventually } from '../eventually.ts'
import { type Commands, serveCommands } from '../line-program.ts'
import { fill, load, loadDuringJoin, seat } from './loads.ts'
import { machineOf } from './machine.ts'
import { memoryUse, memoryUseAfterGc } from './memory-use.ts'
import { type TimedSnapshot, TimedStorage } from './timed-storage.ts'

export interface MemberSettings {
  readonly voters: readonly number[]
  readonly group: string
  /** Folder of its storage, or `null` for none. */
  readonly storagePath: string | null
  /**
   * True if the state has a table, whose entries are called seats. The log then retains few entries, so that
   * joiners receive a snapshot.
   */
  readonly seats: boolean
  /** False to run without the direct channel. */
  readonly direct: boolean
}

/** How a replica caught up with its group. */
export interface Joined {
  /** Time from opening its storage until it had joined. */
  readonly openMs: number
  /** Time from its join until it had caught up. */
  readonly readyAfterMs: number
  /** Bytes of the snapshot that it received, or 0 if it received only entries. */
  readonly snapshotBytes: number
}

const readyTimeoutMs = 120_000

const { voters, group, storagePath, seats, direct } = JSON.parse(process.argv[2] ?? '') as MemberSettings
const beginMs = performance.now()
const storage = storagePath === null ? undefined : new TimedStorage(await openStorage({ path: storagePath }))
const transport = cpgTransport()
// As in production, the determinism guard is off.
const replica = await openReplica({
  machine: machineOf(seats),
  group,
  voters,
  storage,
  guard: false,
  transport: direct
    ? transport
    : { ...transport, join: (group, listener) => transport.join(group, listener) },
  ...(seats && { limits: { retainedEntriesMax: 16 } }),
})
const joinedMs = performance.now()
let snapshotBytes = 0
replica.on('transfer', ({ snapshot, bytes }) => {
  if (snapshot !== null) snapshotBytes = bytes
})
await replica.ready({ deadlineMs: readyTimeoutMs })
const joined: Joined = {
  openMs: joinedMs - beginMs,
  readyAfterMs: performance.now() - joinedMs,
  snapshotBytes,
}

/** Stores a snapshot of this replica's state while nothing else happens. */
async function snapshot(): Promise<TimedSnapshot | undefined> {
  const stored = storage?.nextSnapshot()
  replica.admin.tune({ timeouts: { snapshotMs: 1 } })
  await replica.submit.write('one more')
  const timed = await stored
  replica.admin.tune({ timeouts: { snapshotMs: undefined } })
  return timed
}

const commands: Commands = {
  load: (inFlight = 1, milliseconds = 1000) => load(replica, inFlight, milliseconds),
  loadDuringJoin: () => loadDuringJoin(replica),
  read: (milliseconds = 1000) => measureCalls(() => replica.read(({ writes }) => writes), 1, milliseconds),
  fill: (megabytes = 1) => fill(replica, megabytes),
  seat: (entries = 1) => seat(replica, entries),
  seats: () => replica.read((state) => state.seats?.size),
  joined: () => joined,
  untilComplete: () =>
    eventually('all voters to be up to date and connected', async () => {
      const { upToDate, unconnected } = replica.status
      return (upToDate.length === voters.length && unconnected.length === 0) || undefined
    }),
  writes: () => replica.read(({ writes }) => writes),
  snapshot,
  memoryUse,
  memoryUseAfterGc,
}

await serveCommands(commands)
await replica.close()
process.exit()
