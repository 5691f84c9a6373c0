// Implements `--change-voters`: while the faults go on, it keeps asking a random replica to make a random
// subset of the nodes the group's voters.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Journal } from '@quorate/testkit'
import type { ReplicaProcess, ReplicaSlot } from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'

const pauseMsMax = 1500
const deadlineMs = 3000

export class VoterChanges {
  /** Number of confirmed requests that actually changed the voters. */
  confirmed = 0

  /** Number of requests that were rejected, or whose outcome is unknown. */
  failed = 0

  readonly #journal: Journal
  readonly #loop: Promise<void>
  #isStopping = false

  /** Starts changing the voters in the background. */
  constructor(slots: readonly ReplicaSlot[], seed: number, journal: Journal) {
    this.#journal = journal
    this.#loop = this.#run(slots, new Random(seed))
  }

  /** Resolves once the last request has finished. */
  stop(): Promise<void> {
    this.#isStopping = true
    return this.#loop
  }

  async #run(slots: readonly ReplicaSlot[], random: Random): Promise<void> {
    const nodes = slots.map(({ process }) => process.nodeid)

    while (!this.#isStopping) {
      const replica = random.pick(slots).process
      const voters = drawNonEmptySubset(nodes, random)
      const nonVoters = nodes.filter((node) => !voters.includes(node))

      await this.#requestChange(replica, voters, nonVoters)
      await sleep(random.below(pauseMsMax))
    }
  }

  async #requestChange(replica: ReplicaProcess, add: number[], remove: number[]): Promise<void> {
    try {
      const { from, to } = await replica.request('changeVoters', { add, remove, deadlineMs })
      const hasChanged = `${from}` !== `${to}`

      if (hasChanged) this.confirmed += 1
      this.#journal.note(`node ${replica.nodeid} has changed the voters from ${from} to ${to}`)
    } catch (error) {
      const [firstLine] = (error as Error).message.split('\n')

      this.failed += 1
      this.#journal.note(`the change to the voters ${add} has failed: ${firstLine}`)
    }
  }
}

function drawNonEmptySubset(nodes: readonly number[], random: Random): number[] {
  const guaranteedNode = random.pick(nodes)
  return nodes.filter((node) => node === guaranteedNode || random.oneIn(2))
}
