// Clients on every node. Each sends an operation to the replica there, waits for the answer, pauses, and
// continues.

import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ClientInput,
  instantMs,
  mixSeeds,
  type RegisterKey,
  type ReplicaProcess,
} from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'
import type { History } from './history.ts'

export interface ClientsOptions {
  readonly nodes: readonly number[]
  readonly perNode: number
  readonly seed: number
  readonly history: History
  /** Returns the running process of a node, or its last process if none runs. */
  replica(node: number): ReplicaProcess
  /** Called if a client ends with an error. An operation that merely fails does not end its client. */
  onFailure(error: Error): void
}

const deadlineMs = 1500
const pauseMsMax = 50
/** Pause in ms after a failure, and while a client has nothing to do. */
const failedPauseMs = 40
/**
 * One time in `burstEvery`, a client sends `burstSize` operations at once, so that faults hit more
 * operations.
 */
const burstEvery = 8
const burstSize = 6
/** Time in ms after which the clients switch to other registers. */
const sliceMs = 4000
const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']

export class Clients {
  readonly #options: ClientsOptions
  readonly #running: Promise<void>[]
  #resting: readonly number[] = []
  #stopping = false
  #lastId = 0

  constructor(options: ClientsOptions) {
    this.#options = options
    this.#running = options.nodes.flatMap((node) =>
      Array.from({ length: options.perNode }, (_, place) => this.#run(node, place).catch(options.onFailure)),
    )
  }

  /** Pauses the clients of these nodes once they have no pending operations. All other clients work. */
  rest(nodes: readonly number[]): void {
    this.#resting = nodes
  }

  /** Resolves when all clients have received their last answer. */
  async stop(): Promise<void> {
    this.#stopping = true
    await Promise.all(this.#running)
  }

  async #run(node: number, place: number): Promise<void> {
    const { seed, perNode, replica } = this.#options
    const random = new Random(mixSeeds(seed, node * perNode + place))
    const seen = new Map<RegisterKey, number>()
    while (!this.#stopping) {
      const count = random.oneIn(burstEvery) ? burstSize : 1
      const process = replica(node)
      const works = process.alive && !this.#resting.includes(node)
      const asked = works ? Array.from({ length: count }, () => this.#draw(random, seen)) : []
      const responses = asked.map((input) => this.#perform(`${node}.${place}`, process, input, seen))
      const isFine = works && (await Promise.all(responses)).every(Boolean)
      await sleep(isFine ? random.below(pauseMsMax) : failedPauseMs)
    }
  }

  #draw(random: Random, seen: ReadonlyMap<RegisterKey, number>): ClientInput {
    const key = `${Math.floor(instantMs() / sliceMs)}/${random.pick(names)}`
    const chance = random.below(10)
    if (chance < 4) return { type: 'read', key }
    const id = ++this.#lastId
    if (chance < 8) return { type: 'write', key, id }
    return { type: 'compare-and-set', key, id, expected: seen.get(key) ?? 0 }
  }

  /** Returns whether the operation has succeeded. */
  async #perform(
    client: string,
    process: ReplicaProcess,
    input: ClientInput,
    seen: Map<RegisterKey, number>,
  ): Promise<boolean> {
    const { history } = this.#options
    const recorded = history.begin({ client, input, invokedAt: instantMs() })
    const outcome = await process.perform(input, deadlineMs)
    history.end(recorded, outcome)
    if (input.type === 'read' && outcome.became === 'ok') seen.set(input.key, outcome.value as number)
    return outcome.became === 'ok'
  }
}
