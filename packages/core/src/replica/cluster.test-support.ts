// A group of replicas on an in-memory network, for tests.

import { QuorateError, Rejection } from '../errors.ts'
import { MemoryNetwork } from '../in-process/memory-network.ts'
import { defineMachine } from '../machine/define/define-machine.ts'
import { openReplica } from './open/open-replica.ts'
import type { ReplicaOptions } from './open/options.ts'
import type { Replica } from './replica.ts'

export const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0, names: [] as string[] }),
  reducers: {
    add(state, by: number) {
      state.value += by
      return state.value
    },
    /** Accepts each name once. */
    register(state, name: string, ctx) {
      if (state.names.includes(name)) throw new Rejection('taken', `${name} is taken`, { name })
      state.names.push(name)
      ctx.emit({ registered: name })
      return { place: state.names.length }
    },
    reset(state) {
      state.value = 0
    },
    /** Fails after it has changed the state, so that the change must be rolled back. */
    crash(state, by: number): never {
      state.value -= by
      throw new Error('a bug')
    },
    /** Overflows the stack. */
    recurse: (_state, depth: number): number => 1 + recurseForever(depth),
  },
})

const recurseForever = (depth: number): number => 1 + recurseForever(depth + 1)

export type CounterReplica = Replica<typeof counter>

/** Timeout for a hung test. No single step takes this long, even on a busy host. */
const hangTimeoutMs = 120_000

export class Cluster {
  readonly network: MemoryNetwork
  readonly nodes: readonly number[]
  readonly #opened: CounterReplica[] = []

  constructor(nodes: readonly number[] = [1, 2, 3]) {
    this.nodes = nodes
    this.network = new MemoryNetwork({ nodes })
  }

  async open(nodeid: number, options: Partial<ReplicaOptions<typeof counter>> = {}): Promise<CounterReplica> {
    const replica = await openReplica({
      machine: counter,
      group: 'test',
      transport: this.network.node(nodeid),
      voters: this.nodes,
      ...options,
      // Reads wait for a majority, however slow the host is.
      timeouts: { noQuorumMs: hangTimeoutMs, ...options.timeouts },
    })

    this.#opened.push(replica)
    return replica
  }

  /** Opens a replica on each node, and waits until all are ready. */
  async openAll(
    options: (nodeid: number) => Partial<ReplicaOptions<typeof counter>> = () => ({}),
  ): Promise<CounterReplica[]> {
    const replicas = await Promise.all(this.nodes.map((nodeid) => this.open(nodeid, options(nodeid))))
    await Promise.all(replicas.map((replica) => replica.ready()))
    return replicas
  }

  async close(): Promise<void> {
    await Promise.all(this.#opened.map((replica) => replica.close()))
  }
}

/** Wraps a test so that it runs on a new cluster, which is closed afterwards. */
export function onCluster(run: (cluster: Cluster) => Promise<void>, nodes?: readonly number[]) {
  return async (): Promise<void> => {
    const cluster = new Cluster(nodes)
    try {
      await run(cluster)
    } finally {
      await cluster.close()
    }
  }
}

/** Like `onCluster`, for a replica that is the only voter. */
export const onOneNode = (run: (cluster: Cluster) => Promise<void>) => onCluster(run, [1])

/** Returns the code and outcome of a call's error, or `'fulfilled'`. */
export async function failureOf(call: Promise<unknown>): Promise<string> {
  try {
    await call
    return 'fulfilled'
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
    return error.outcome === undefined ? error.code : `${error.code} ${error.outcome}`
  }
}
