// Runs the configuration store on three nodes.

import { join } from 'node:path'
import type { BenchCluster } from '../support/bench-cluster.ts'
import { LineProgram, sourceCommand } from '../support/line-program.ts'

const program = new URL('node.ts', import.meta.url)

export class Stores {
  readonly #cluster: BenchCluster
  readonly #folder: string
  readonly #nodes: Map<number, LineProgram> = new Map()

  /** @param folder for the storages of the nodes */
  constructor(cluster: BenchCluster, folder: string) {
    this.#cluster = cluster
    this.#folder = folder
  }

  /** Starts nodes. Resolves when they have joined the group. */
  async start(...nodeids: readonly number[]): Promise<void> {
    const started = nodeids.map((nodeid) => {
      const command = sourceCommand(program, join(this.#folder, `node-${nodeid}`))
      const node = new LineProgram(this.#cluster.node(nodeid), command)
      this.#nodes.set(nodeid, node)
      return node.respond()
    })
    await Promise.all(started)
  }

  node(nodeid: number): LineProgram {
    return this.#nodes.get(nodeid) as LineProgram
  }

  /** Kills a node's process with SIGKILL. */
  kill(nodeid: number): Promise<void> {
    return this.node(nodeid).kill()
  }
}
