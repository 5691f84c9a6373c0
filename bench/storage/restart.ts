// Measures how long a replica takes to restart with a long log. The replica is the only voter, on the
// in-memory network. `fill` writes the log, and `open` then times a restart from it. Both print a JSON line.
//
// Usage: restart.ts fill|open DATA_DIRECTORY COMMAND_COUNT LOG_KIND

import { setImmediate as nextTurn } from 'node:timers/promises'
import { MemoryNetwork, openReplica, type Storage } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { repeatConcurrently } from '../support/callers.ts'
import { type BenchmarkReplica, payload } from '../support/replicas/loads.ts'
import { createMachine } from '../support/replicas/machine.ts'

/**
 * - `default`: the replica has its default limits.
 * - `entries`: each command gets its own log entry, and all entries are retained.
 * - `replayed`: like `entries`, but without snapshots, so that a restart has to apply every entry again.
 */
export type LogKind = 'default' | 'entries' | 'replayed'

/** Durations in seconds. */
export interface RestartTimes {
  /** Time spent reading and verifying the data directory. */
  readonly reading: number

  /** Time spent applying entries and joining. */
  readonly applying: number

  /** Time until the replica was ready. */
  readonly all: number

  /** CPU time until the replica was ready, including process startup. */
  readonly cpu: number

  /** Longest turn of the event loop. */
  readonly pause: number
}

const [action, path, count, kind] = process.argv.slice(2) as ['fill' | 'open', string, string, LogKind]
const commands = Number(count)

const unlimited = 2 ** 40
const inFlight = 2000
const readyTimeoutMs = 60_000

const entryPerCommandLimits = {
  batchCommandsMax: 1,
  proposalsInFlightMax: inFlight,
  uncommittedEntriesMax: inFlight,
  retainedBytesMax: unlimited,
  retainedEntriesMax: unlimited,
}

const optionsByKind = {
  default: {},
  entries: { limits: entryPerCommandLimits },
  replayed: {
    limits: { ...entryPerCommandLimits, logBytesMax: unlimited },
    timeouts: { snapshotMs: unlimited },
  },
}

function openSoleVoter(storage: Storage): Promise<BenchmarkReplica> {
  return openReplica({
    machine: createMachine({ hasTable: false }),
    group: 'bench',
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    voters: [1],
    guard: false,
    storage,
    ...optionsByKind[kind],
  })
}

/** Returns the number of commands that the replica has applied. */
async function fillLog(): Promise<number> {
  const replica = await openSoleVoter(await openStorage({ path }))
  await replica.ready({ deadlineMs: readyTimeoutMs })

  await repeatConcurrently(commands, inFlight, async () => {
    await replica.submit.write(payload)
  })

  const { writes } = replica.state
  await replica.close()
  return writes
}

async function measureRestart(): Promise<RestartTimes> {
  const pauseMonitor = new PauseMonitor()

  const startMs = performance.now()
  const storage = await openStorage({ path })
  const stored = await storage.load()
  const loadedMs = performance.now()

  // Hand the replica the data that is already loaded, so that reading and applying are timed separately.
  const replica = await openSoleVoter({
    load: async () => stored,
    write: (write, done) => storage.write(write, done),
    close: () => storage.close(),
  })
  const appliedMs = performance.now()

  await replica.ready({ deadlineMs: readyTimeoutMs })
  const readyMs = performance.now()
  const { user, system } = process.cpuUsage()

  const { writes } = replica.state
  if (writes !== commands) throw new Error(`The replica applied ${writes} of ${commands} commands`)

  const pause = await pauseMonitor.stop()
  await replica.close()
  return {
    reading: (loadedMs - startMs) / 1000,
    applying: (appliedMs - loadedMs) / 1000,
    all: (readyMs - startMs) / 1000,
    cpu: (user + system) / 1e6,
    pause,
  }
}

/** Times every turn of the event loop, from its construction until `stop` is called. */
class PauseMonitor {
  #longestMs = 0
  #isStopped = false
  readonly #finished = this.#timeTurns()

  /** Returns the longest turn in seconds. */
  async stop(): Promise<number> {
    this.#isStopped = true
    await this.#finished
    return this.#longestMs / 1000
  }

  async #timeTurns(): Promise<void> {
    while (!this.#isStopped) {
      const startMs = performance.now()
      await nextTurn()
      this.#longestMs = Math.max(this.#longestMs, performance.now() - startMs)
    }
  }
}

const result = action === 'fill' ? await fillLog() : await measureRestart()
console.log(JSON.stringify(result))
