// Runs the same program on three nodes. These three peers form a group of their own, in which the first one
// sends.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterNode } from '@quorate/testkit'
import { type Command, LineProgram } from '../support/line-program.ts'

const completeTimeoutMs = 10_000
const pollMs = 20

export class Peers {
  readonly #peers: readonly LineProgram[]

  private constructor(peers: readonly LineProgram[]) {
    this.#peers = peers
  }

  /** Starts `command` on three nodes. Resolves when all see each other. */
  static async start(nodes: readonly ClusterNode[], command: Command): Promise<Peers> {
    const peers = nodes.map((node) => new LineProgram(node, command))
    await Promise.all(peers.map((peer) => peer.respond()))
    return new Peers(peers)
  }

  /**
   * Returns the messages per second with `window` messages in flight, measured for `ms`.
   *
   * @throws {Error} a member has not delivered all messages
   */
  async throughput(bytes: number, window: number, ms: number): Promise<number> {
    const response = await this.#sender.ask(`throughput ${bytes} ${window} ${ms}`)
    const [messages = 0, nanoseconds = 0] = response.split(' ').map(Number)
    await this.#complete()
    return (messages / nanoseconds) * 1e9
  }

  /** Returns the time in µs until the sender receives its own message, for each message sent within `ms`. */
  async roundTripsUs(bytes: number, ms: number): Promise<number[]> {
    const response = await this.#sender.ask(`roundtrip ${bytes} ${ms}`)
    return response.split(' ').map((nanoseconds) => Number(nanoseconds) / 1000)
  }

  /** Ends the programs. */
  async end(): Promise<void> {
    await Promise.all(this.#peers.map((peer) => peer.end()))
  }

  get #sender(): LineProgram {
    return this.#peers[0] as LineProgram
  }

  /** Waits until all members have delivered as many messages as the sender. */
  async #complete(): Promise<void> {
    const endMs = performance.now() + completeTimeoutMs
    for (;;) {
      const received = await Promise.all(this.#peers.map((peer) => peer.ask('received')))
      if (new Set(received).size === 1) return
      if (performance.now() > endMs) {
        throw new Error(`The members delivered different numbers of messages: ${received.join(', ')}.`)
      }
      await sleep(pollMs)
    }
  }
}
