// Three replicas of a machine on a virtual cluster.

import { type Machine, openReplica, type Replica } from '@quorate/core'
import { VirtualCluster } from '@quorate/testkit'

const nodes = [1, 2, 3]

export class VirtualGroup<M extends Machine> {
  readonly #machine: M
  readonly #open: typeof openReplica

  /** Set by `run`. The cluster and its replicas are only available inside the test that it runs. */
  #cluster!: VirtualCluster<Replica<M>>

  /** @param open `openReplica`, or a copy of it with a seeded fault */
  constructor(machine: M, open: typeof openReplica = openReplica) {
    this.#machine = machine
    this.#open = open
  }

  /** Opens the replicas, runs a test, and closes them. */
  async run(test: (group: this) => Promise<void>): Promise<void> {
    const machine = this.#machine
    this.#cluster = await VirtualCluster.start({
      nodes,
      start: (ports) => this.#open({ ...ports, machine, group: 'test', voters: nodes }),
    })

    try {
      await test(this)
    } finally {
      await this.#cluster.close()
    }
  }

  get cluster(): VirtualCluster<Replica<M>> {
    return this.#cluster
  }

  get replicas(): readonly Replica<M>[] {
    return [...this.#cluster.services.values()]
  }

  replica(nodeid: number): Replica<M> {
    return this.#cluster.service(nodeid)
  }
}
