// Runs programs/box-office.ts on the three nodes of a cluster. A node's *seat* is the one that its reducer
// chooses for `sellAny`, so nodes with different seats end up with different states.

import { join } from 'node:path'
import type { ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { equal } from 'uvu/assert'
import { Remote } from './remote.ts'
import { temporaryFolder } from './temporary-folder.ts'
import { waitUntil } from './wait-until.ts'

/** Its events are the warnings `states-differ`, each as the node ids grouped by state. */
export type BoxOffice = Remote<number[][]>

export type Launch = (node: ClusterNode) => Promise<BoxOffice>

const launchFromSources: Launch = (node) => Remote.start(node, 'box-office')

export class BoxOffices {
  readonly #cluster: CorosyncCluster
  readonly #seats: readonly number[]
  readonly #folder = temporaryFolder('box-office')
  readonly #running = new Map<number, BoxOffice>()

  /** @param seats the seat of each node, in the order of their ids */
  constructor(cluster: CorosyncCluster, seats: readonly number[]) {
    this.#cluster = cluster
    this.#seats = seats
  }

  on(nodeid: number): BoxOffice {
    return this.#running.get(nodeid) as BoxOffice
  }

  /** Starts nodes on their data directories, and does not wait for a majority. */
  async start(nodeids: readonly number[], launch = launchFromSources): Promise<void> {
    const startNode = async (nodeid: number): Promise<void> => {
      const office = await launch(this.#cluster.node(nodeid))
      this.#running.set(nodeid, office)
      await office.call('join', join(this.#folder, `${nodeid}`), this.#seats[nodeid - 1])
    }
    await Promise.all(nodeids.map(startNode))
  }

  async stop(nodeids: readonly number[]): Promise<void> {
    for (const nodeid of nodeids) {
      await this.on(nodeid).call('close')
      await this.on(nodeid).kill()
      this.#running.delete(nodeid)
    }
  }

  async waitUntilReady(nodeids: readonly number[]): Promise<void> {
    await Promise.all(nodeids.map((nodeid) => this.on(nodeid).call('catchUp')))
  }

  async waitForHalt(nodeids: readonly number[]): Promise<void> {
    for (const nodeid of nodeids) await waitUntil(() => this.isHalted(nodeid), `a halt on node ${nodeid}`)
  }

  async waitForEndOfHalt(nodeid: number): Promise<void> {
    await waitUntil(async () => !(await this.isHalted(nodeid)), `the end of the halt on node ${nodeid}`)
  }

  isHalted(nodeid: number): Promise<boolean> {
    return this.on(nodeid).call('statesDiffer')
  }

  /** Checks that these nodes neither sell a free seat nor serve a linearizable read. */
  async assertRejecting(nodeids: readonly number[]): Promise<void> {
    for (const nodeid of nodeids) {
      equal(await this.on(nodeid).call('sell', 99, 'eve'), ['StatesDiffer', 'unapplied'])
      equal(await this.on(nodeid).call('read'), ['StatesDiffer', undefined])
    }
  }

  /** Checks that a node sells another seat, and that it has otherwise only sold its own seat to Ann. */
  async assertSelling(nodeid: number): Promise<void> {
    await this.on(nodeid).call('sell', 99, 'bob')

    equal(await this.on(nodeid).call('read'), [
      [this.#seats[nodeid - 1], 'ann'],
      [99, 'bob'],
    ])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((office) => office.kill()))
  }
}
