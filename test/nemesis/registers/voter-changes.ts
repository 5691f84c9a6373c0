// An operator who orders random changes of the voters at random nodes, while the faults go on.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Journal } from '@quorate/testkit'
import type { ReplicaSlot } from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'

const pauseMsMax = 1500
const deadlineMs = 3000

export class VoterChanges {
  /** Number of confirmed changes. */
  done = 0
  /** Number of orders that were refused, or whose outcome is unknown. */
  failed = 0
  readonly #running: Promise<void>
  #isStopping = false

  constructor(replicas: readonly ReplicaSlot[], seed: number, journal: Journal) {
    this.#running = this.#run(replicas, new Random(seed), journal)
  }

  /** Resolves when the last order has its answer. */
  stop(): Promise<void> {
    this.#isStopping = true
    return this.#running
  }

  async #run(replicas: readonly ReplicaSlot[], random: Random, journal: Journal): Promise<void> {
    const nodes = replicas.map(({ process }) => process.nodeid)
    while (!this.#isStopping) {
      const { process } = random.pick(replicas)
      const first = random.pick(nodes)
      const add = nodes.filter((node) => node === first || random.oneIn(2))
      const remove = nodes.filter((node) => !add.includes(node))
      try {
        const { from, to } = await process.order('changeVoters', { add, remove, deadlineMs })
        if (`${from}` !== `${to}`) this.done += 1
        journal.note(`node ${process.nodeid} has changed the voters from ${from} to ${to}`)
      } catch (error) {
        this.failed += 1
        journal.note(`the change to the voters ${add} has failed: ${(error as Error).message.split('\n')[0]}`)
      }
      await sleep(random.below(pauseMsMax))
    }
  }
}
