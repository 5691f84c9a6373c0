// Starts and kills the nodes of the `store` benchmark, each of which is a process of node.ts.

import { join } from 'node:path'
import type { BenchmarkCluster } from '../support/bench-cluster.ts'
import { LineProgram, sourceCommand } from '../support/line-program.ts'

const nodeSource = new URL('node.ts', import.meta.url)

/** The store's quota follows the heap limit, and with the default of 4 GiB it is too low for a million keys. */
const largerHeap = 'NODE_OPTIONS=--max-old-space-size=6144'

export class Stores {
  readonly #cluster: BenchmarkCluster
  readonly #folder: string
  readonly #nodes: Map<number, LineProgram> = new Map()

  /** @param folder the parent of the nodes' data directories */
  constructor(cluster: BenchmarkCluster, folder: string) {
    this.#cluster = cluster
    this.#folder = folder
  }

  /** Starts nodes, and waits until they have joined the group. */
  async start(...nodeids: readonly number[]): Promise<void> {
    const readyLines = nodeids.map((nodeid) => {
      const command = sourceCommand(nodeSource, this.dataDir(nodeid))
      const node = new LineProgram(this.#cluster.node(nodeid), ['env', largerHeap, ...command])
      this.#nodes.set(nodeid, node)
      return node.readLine()
    })

    await Promise.all(readyLines)
  }

  dataDir(nodeid: number): string {
    return join(this.#folder, `node-${nodeid}`)
  }

  /** Returns the process of a node that has been started. */
  node(nodeid: number): LineProgram {
    return this.#nodes.get(nodeid) as LineProgram
  }

  /** Kills a node's process with SIGKILL. */
  kill(nodeid: number): Promise<void> {
    return this.node(nodeid).kill()
  }
}
