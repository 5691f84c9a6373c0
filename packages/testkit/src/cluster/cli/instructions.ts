// Carries out the lines that the user types into `quorate-cluster`.

import type { CorosyncCluster } from '../cluster.ts'
import type { NodeRunner } from './node-runner.ts'

export const instructions = `Type one of these lines, or press Ctrl-C to stop everything:
  kill 2     kills the command on node 2
  crash 2    kills both Corosync and the command on node 2, like a power failure
  start 2    starts whatever is not running on node 2
  isolate 2  cuts node 2 off from the other nodes
  heal       connects all nodes again
  2 COMMAND  runs a shell command on node 2, such as: 2 corosync-cmapctl -s quorate.sum.step u32 1000`

export class Instructions {
  readonly #cluster: CorosyncCluster
  readonly #runners: readonly NodeRunner[]
  readonly #isolated = new Set<number>()

  constructor(cluster: CorosyncCluster, runners: readonly NodeRunner[]) {
    this.#cluster = cluster
    this.#runners = runners
  }

  /** Finishes each line before it reads the next, so that a script can pipe them in. A failure is only printed. */
  async obeyAll(lines: AsyncIterable<string>): Promise<void> {
    for await (const line of lines) {
      await this.#obey(line.trim()).catch((error: Error) => console.error(error.message))
    }
  }

  async #obey(line: string): Promise<void> {
    if (line === '') return
    if (line === 'heal') return this.#heal()

    const [, first = '', rest = ''] = /^(\S+)\s+(.+)$/.exec(line) ?? []
    const shellHost = this.#findRunner(first)
    if (shellHost !== undefined) return shellHost.runShell(rest)

    const target = this.#findRunner(rest)
    if (target === undefined) return console.log(instructions)

    switch (first) {
      case 'kill':
        return target.kill()
      case 'crash':
        return target.crash()
      case 'start':
        return target.start()
      case 'isolate':
        return this.#isolate(target.nodeid)
      default:
        return console.log(instructions)
    }
  }

  async #isolate(nodeid: number): Promise<void> {
    this.#isolated.add(nodeid)

    const connected = this.#cluster.nodes.map(({ id }) => id).filter((id) => !this.#isolated.has(id))
    await this.#cluster.partition([connected])
    console.log(`Node ${nodeid} is cut off`)
  }

  async #heal(): Promise<void> {
    this.#isolated.clear()

    await this.#cluster.heal()
    console.log('All nodes are connected')
  }

  #findRunner(id: string): NodeRunner | undefined {
    return this.#runners.find((runner) => `${runner.nodeid}` === id)
  }
}
