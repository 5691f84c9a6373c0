// A single voter with a storage, on the in-memory network. It fills a log, or opens it again, and prints a
// line of JSON. Arguments: `fill` or `open`, the path of the storage, the number of commands, and the kind of
// log.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { MemoryNetwork, openReplica, type Storage } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { inParallel } from '../support/callers.ts'
import { type BenchReplica, text } from '../support/replicas/loads.ts'
import { machineOf } from '../support/replicas/machine.ts'

/**
 * `default` uses a replica's default limits. With `entries`, each command is an entry of its own, and all
 * entries are retained. `replayed` is like `entries`, but without snapshots, so a restart applies all entries
 * again.
 */
export type LogKind = 'default' | 'entries' | 'replayed'

/** Durations in seconds. */
export interface Restarted {
  /** Time for reading and checking the storage. */
  readonly reading: number
  /** Time for applying entries and joining. */
  readonly applying: number
  /** Time until the replica was ready. */
  readonly all: number
  /** Processor time until the replica was ready, including the start of the program. */
  readonly cpu: number
  /** Longest turn of the event loop. */
  readonly pause: number
}

const [order, path, count, kind] = process.argv.slice(2) as ['fill' | 'open', string, string, LogKind]
const commands = Number(count)
const never = 2 ** 40
const inFlight = 2000
const readyTimeoutMs = 60_000

const eachAnEntry = {
  batchCommandsMax: 1,
  proposalsInFlightMax: inFlight,
  uncommittedEntriesMax: inFlight,
  retainedBytesMax: never,
  retainedEntriesMax: never,
}
const bounds = {
  default: {},
  entries: { limits: eachAnEntry },
  replayed: { limits: { ...eachAnEntry, logBytesMax: never }, timeouts: { snapshotMs: never } },
}

function open(storage: Storage): Promise<BenchReplica> {
  return openReplica({
    machine: machineOf(false),
    group: 'bench',
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    voters: [1],
    guard: false,
    storage,
    ...bounds[kind],
  })
}

async function fill(): Promise<number> {
  const replica = await open(await openStorage({ path }))
  await replica.ready({ deadlineMs: readyTimeoutMs })
  let left = commands
  await inParallel(inFlight, async () => {
    if (left-- <= 0) return false
    await replica.submit.write(text)
    return true
  })
  const { writes } = replica.state
  await replica.close()
  return writes
}

async function reopen(): Promise<Restarted> {
  const turns = new Turns()
  const beginMs = performance.now()
  const storage = await openStorage({ path })
  const stored = await storage.load()
  const loadedMs = performance.now()
  const replica = await open({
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
  const pause = await turns.end()
  await replica.close()
  return {
    reading: (loadedMs - beginMs) / 1000,
    applying: (appliedMs - loadedMs) / 1000,
    all: (readyMs - beginMs) / 1000,
    cpu: (user + system) / 1e6,
    pause,
  }
}

/** Measures the turns of the event loop until `end` is called. */
class Turns {
  #longestMs = 0
  #ended = false
  readonly #watch = this.#count()

  /** Returns the longest turn in seconds. */
  async end(): Promise<number> {
    this.#ended = true
    await this.#watch
    return this.#longestMs / 1000
  }

  async #count(): Promise<void> {
    for (let beginMs = performance.now(); !this.#ended; beginMs = performance.now()) {
      await nextTurn()
      this.#longestMs = Math.max(this.#longestMs, performance.now() - beginMs)
    }
  }
}

console.log(JSON.stringify(order === 'fill' ? await fill() : await reopen()))
