// Runs three replicas on the in-memory network in this process, and measures them under load.

import { defineMachine, MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { quantile } from '../support/figures.ts'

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

/** A `write` with this text has 100 bytes in all. */
const text = 'x'.repeat(87)

export type BenchReplica = Replica<typeof machine>

export interface Load {
  /** Number of replicas to which commands are submitted. */
  readonly clients: number
  /** Number of commands in flight on each of these replicas. */
  readonly inFlight: number
}

export interface Measured {
  readonly commitsPerSecond: number
  readonly p50Us: number
  readonly p99Us: number
  /** Processor time of the whole process, with all three replicas, per commit. */
  readonly cpuUs: number
}

const nodes = [1, 2, 3]

/** Opens three replicas without the determinism guard, as in production. */
export async function openGroup(): Promise<BenchReplica[]> {
  const network = new MemoryNetwork({ nodes })
  const open = (nodeid: number): Promise<BenchReplica> =>
    openReplica({ machine, group: 'bench', transport: network.node(nodeid), voters: nodes, guard: false })
  const replicas = await Promise.all(nodes.map(open))
  await Promise.all(replicas.map((replica) => replica.ready({ deadlineMs: 10_000 })))
  return replicas
}

export async function measure(
  replicas: readonly BenchReplica[],
  { clients, inFlight }: Load,
  milliseconds: number,
): Promise<Measured> {
  const latenciesMs: number[] = []
  const startMs = performance.now()
  const cpu = process.cpuUsage()
  const endMs = startMs + milliseconds
  const callers = replicas
    .slice(0, clients)
    .flatMap((replica) => Array.from({ length: inFlight }, () => call(replica, endMs, latenciesMs)))
  await Promise.all(callers)
  const passedMs = performance.now() - startMs
  const { user, system } = process.cpuUsage(cpu)
  return {
    commitsPerSecond: (latenciesMs.length / passedMs) * 1000,
    p50Us: quantile(latenciesMs, 0.5) * 1000,
    p99Us: quantile(latenciesMs, 0.99) * 1000,
    cpuUs: (user + system) / latenciesMs.length,
  }
}

async function call({ submit }: BenchReplica, endMs: number, latenciesMs: number[]): Promise<void> {
  for (let nowMs = performance.now(); nowMs < endMs; ) {
    const sentMs = nowMs
    await submit.write(text)
    nowMs = performance.now()
    latenciesMs.push(nowMs - sentMs)
  }
}

/** @throws {Error} the replicas have applied different numbers of commands */
export async function checkGroup(replicas: readonly BenchReplica[]): Promise<void> {
  const counts = await Promise.all(replicas.map((replica) => replica.read(({ writes }) => writes)))
  if (new Set(counts).size !== 1) {
    throw new Error(`The replicas applied different numbers of writes: ${counts}`)
  }
}
