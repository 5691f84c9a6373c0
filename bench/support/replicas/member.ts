// A process that runs one replica on Corosync, under the control of members.ts. It reports that it is ready
// once the replica has caught up with its group.
//
// Usage: member.ts SETTINGS_JSON

import { openReplica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { measureCalls } from '../callers.ts'
import { eventuallyTrue } from '../eventually.ts'
import { serveCommands } from '../line-program.ts'
import { addBallast, addSeats, measureWrites, measureWritesDuringJoin } from './loads.ts'
import { createMachine } from './machine.ts'
import { memoryUse, memoryUseAfterGc } from './memory-use.ts'
import { type TimedSnapshot, TimedStorage } from './timed-storage.ts'

export interface MemberSettings {
  readonly voters: readonly number[]
  readonly group: string

  /** The data directory, or `null` to keep everything in memory. */
  readonly storagePath: string | null

  /** True if the state has a seats table. The log then keeps few entries, so that joiners get a snapshot. */
  readonly seats: boolean

  /** False to run without the direct channel, which lets replicas bypass Corosync's ring. */
  readonly direct: boolean
}

/** Describes how a replica caught up with its group. */
export interface JoinStats {
  /** Time that it took to open the data directory and join. */
  readonly openMs: number

  /** Time that it took to catch up after joining. */
  readonly readyAfterMs: number

  /** Size of the snapshot that the replica received, or 0 if it received only log entries. */
  readonly snapshotBytes: number
}

const readyTimeoutMs = 120_000

const { voters, group, storagePath, seats, direct } = JSON.parse(process.argv[2] ?? '') as MemberSettings

const startMs = performance.now()
const storage = storagePath === null ? undefined : new TimedStorage(await openStorage({ path: storagePath }))
const replica = await openReplica({
  machine: createMachine({ hasTable: seats }),
  group,
  voters,
  storage,
  inMemory: storage === undefined,
  // The determinism guard is off, as in production.
  guard: false,
  transport: createTransport(),
  ...(seats && { limits: { retainedEntriesMax: 16 } }),
})
const joinStats = await catchUp()

function createTransport(): ReturnType<typeof cpgTransport> {
  const transport = cpgTransport()
  if (direct) return transport

  // Drop the remaining argument of `join`, with which the replica asks for the direct channel.
  return { ...transport, join: (name, listener) => transport.join(name, listener) }
}

async function catchUp(): Promise<JoinStats> {
  const joinedMs = performance.now()
  let snapshotBytes = 0
  replica.on('transfer', ({ snapshot, bytes }) => {
    if (snapshot !== null) snapshotBytes = bytes
  })

  await replica.ready({ deadlineMs: readyTimeoutMs })
  return { openMs: joinedMs - startMs, readyAfterMs: performance.now() - joinedMs, snapshotBytes }
}

/** Makes the otherwise idle replica store a snapshot, by briefly shortening its snapshot interval. */
async function measureSnapshot(): Promise<TimedSnapshot | undefined> {
  // The snapshot must contain everything that was written through other nodes.
  await replica.barrier()

  const nextSnapshot = storage?.nextSnapshot()
  replica.admin.tune({ timeouts: { snapshotMs: 1 } })
  await replica.submit.write('one more')

  const snapshot = await nextSnapshot
  replica.admin.tune({ timeouts: { snapshotMs: undefined } })
  return snapshot
}

async function isGroupComplete(): Promise<boolean> {
  const { upToDate, unconnected } = replica.status
  return upToDate.length === voters.length && unconnected.length === 0
}

function readWriteCount(): Promise<number> {
  return replica.read(({ writes }) => writes)
}

await serveCommands({
  // Setup.
  fill: (megabytes = 1) => addBallast(replica, megabytes),
  seat: (count = 1) => addSeats(replica, count),
  untilComplete: () => eventuallyTrue('all voters to be up to date and connected', isGroupComplete),

  // Measurements.
  load: (callers = 1, durationMs = 1000) => measureWrites(replica, callers, durationMs),
  loadDuringJoin: () => measureWritesDuringJoin(replica),
  read: (durationMs = 1000) => measureCalls(readWriteCount, 1, durationMs),
  snapshot: measureSnapshot,
  joined: () => joinStats,
  memoryUse,
  memoryUseAfterGc,

  // Counts for checking that the replicas agree.
  writes: readWriteCount,
  seats: () => replica.read((state) => state.seats?.size),
})
await replica.close()
process.exit()
