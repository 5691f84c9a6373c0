// Runs three replicas on the in-memory network in this process, and measures them under load.

import { defineMachine, MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { quantile } from '../support/results.ts'

const machine = defineMachine({
  name: 'bench',
  version: 1,
  initial: () => ({ writes: 0, last: '' }),
  reducers: {
    write(state, text: string) {
      state.writes += 1
      state.last = text
      return state.writes
    },
  },
})

/** Brings an encoded `write` command to exactly 100 bytes. */
const payload = 'x'.repeat(87)

export type BenchmarkReplica = Replica<typeof machine>

export interface Load {
  /** Identifies the load in the names of its rows. */
  readonly name: string

  /** Number of replicas to which commands are submitted. */
  readonly origins: number

  /** Number of commands in flight on each of these replicas. */
  readonly inFlight: number
}

export interface CommitStats {
  readonly commitsPerSecond: number
  readonly p50Us: number
  readonly p99Us: number

  /** CPU time per commit of the whole process, which includes all three replicas. */
  readonly cpuUs: number
}

const nodes = [1, 2, 3]

/** Opens three replicas without the determinism guard, as in production. */
export async function openGroup(): Promise<BenchmarkReplica[]> {
  const network = new MemoryNetwork({ nodes })
  const open = (nodeid: number): Promise<BenchmarkReplica> =>
    openReplica({ machine, group: 'bench', transport: network.node(nodeid), voters: nodes, guard: false })

  const replicas = await Promise.all(nodes.map(open))
  await Promise.all(replicas.map((replica) => replica.ready({ deadlineMs: 10_000 })))
  return replicas
}

export async function measureCommits(
  replicas: readonly BenchmarkReplica[],
  { origins, inFlight }: Load,
  durationMs: number,
): Promise<CommitStats> {
  const latenciesMs: number[] = []
  const startMs = performance.now()
  const cpuAtStart = process.cpuUsage()
  const endMs = startMs + durationMs

  const callers = replicas
    .slice(0, origins)
    .flatMap((replica) => Array.from({ length: inFlight }, () => writeUntil(replica, endMs, latenciesMs)))
  await Promise.all(callers)

  const elapsedMs = performance.now() - startMs
  const { user, system } = process.cpuUsage(cpuAtStart)
  return {
    commitsPerSecond: (latenciesMs.length / elapsedMs) * 1000,
    p50Us: quantile(latenciesMs, 0.5) * 1000,
    p99Us: quantile(latenciesMs, 0.99) * 1000,
    cpuUs: (user + system) / latenciesMs.length,
  }
}

/** Commits one command at a time, and appends each latency to `latenciesMs`. */
async function writeUntil({ submit }: BenchmarkReplica, endMs: number, latenciesMs: number[]): Promise<void> {
  let nowMs = performance.now()

  while (nowMs < endMs) {
    const sentMs = nowMs
    await submit.write(payload)
    nowMs = performance.now()
    latenciesMs.push(nowMs - sentMs)
  }
}

/** @throws {Error} if the replicas have applied different numbers of commands */
export async function checkConsistency(replicas: readonly BenchmarkReplica[]): Promise<void> {
  const counts = await Promise.all(replicas.map((replica) => replica.read(({ writes }) => writes)))
  if (new Set(counts).size !== 1) {
    throw new Error(`The replicas applied different numbers of writes: ${counts}`)
  }
}
