// Generates the load on the registers. Every node has several clients, each of which repeatedly sends a
// random operation to the node's replica, records the outcome in the history, and pauses briefly.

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

  /** Called if a client stops because of an error. A failed operation does not stop its client. */
  onFailure(error: Error): void
}

interface Client {
  readonly name: string
  readonly node: number
  readonly random: Random

  /** The value that this client last read from each register, which its compare-and-sets expect. */
  readonly lastReads: Map<RegisterKey, number>
}

const deadlineMs = 1500
const pauseMsMax = 50

/** Pause after a failure, and while a client is idle. */
const retryPauseMs = 40

// Now and then, a client sends a burst of concurrent operations, so that faults catch more of them in flight.
const burstOneIn = 8
const burstSize = 6

/** The clients move on to a new set of registers, called a slice, at this interval. */
const sliceMs = 4000

const registerNames = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']

export class Clients {
  readonly #options: ClientsOptions
  readonly #loops: Promise<void>[] = []
  #idleNodes: readonly number[] = []
  #isStopping = false
  #lastCommandId = 0

  /** Starts all clients. */
  constructor(options: ClientsOptions) {
    const { nodes, perNode, seed, onFailure } = options
    this.#options = options

    for (const node of nodes) {
      for (let index = 0; index < perNode; index++) {
        const random = new Random(mixSeeds(seed, node * perNode + index))
        const client: Client = { name: `${node}.${index}`, node, random, lastReads: new Map() }
        this.#loops.push(this.#run(client).catch(onFailure))
      }
    }
  }

  /** Pauses the clients of these nodes once their pending operations finish, and resumes all others. */
  setIdleNodes(nodes: readonly number[]): void {
    this.#idleNodes = nodes
  }

  /** Resolves once every client has received its last response. */
  async stop(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.#loops)
  }

  async #run(client: Client): Promise<void> {
    const { node, random } = client

    while (!this.#isStopping) {
      const operationCount = random.oneIn(burstOneIn) ? burstSize : 1
      const replica = this.#options.replica(node)
      if (!replica.alive || this.#idleNodes.includes(node)) {
        await sleep(retryPauseMs)
        continue
      }

      const inputs = Array.from({ length: operationCount }, () => this.#drawOperation(client))
      const successes = await Promise.all(inputs.map((input) => this.#send(client, replica, input)))

      await sleep(successes.every(Boolean) ? random.below(pauseMsMax) : retryPauseMs)
    }
  }

  /** Draws 40% reads, 40% writes and 20% compare-and-sets. */
  #drawOperation({ random, lastReads }: Client): ClientInput {
    const slice = Math.floor(instantMs() / sliceMs)
    const key = `${slice}/${random.pick(registerNames)}`

    const roll = random.below(10)
    if (roll < 4) return { type: 'read', key }

    this.#lastCommandId += 1
    const id = this.#lastCommandId
    if (roll < 8) return { type: 'write', key, id }
    return { type: 'compare-and-set', key, id, expected: lastReads.get(key) ?? 0 }
  }

  /** Sends and records an operation, and returns whether it succeeded. */
  async #send(client: Client, replica: ReplicaProcess, input: ClientInput): Promise<boolean> {
    const { history } = this.#options

    const operation = history.recordStart({ client: client.name, input, invokedAt: instantMs() })
    const outcome = await replica.perform(input, deadlineMs)
    history.recordEnd(operation, outcome)
    if (outcome.became !== 'ok') return false

    if (input.type === 'read') client.lastReads.set(input.key, outcome.value as number)
    return true
  }
}
