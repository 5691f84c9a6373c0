// Controls three peers, which are processes of either peer.c or peer.ts. They form their own CPG group, in
// which only the first peer sends.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterNode } from '@quorate/testkit'
import { type CommandLine, LineProgram } from '../support/line-program.ts'

const deliveryTimeoutMs = 10_000
const pollIntervalMs = 20

export class Peers {
  readonly #peers: readonly LineProgram[]

  private constructor(peers: readonly LineProgram[]) {
    this.#peers = peers
  }

  /** Starts `commandLine` on each node, and waits until all peers see each other. */
  static async start(nodes: readonly ClusterNode[], commandLine: CommandLine): Promise<Peers> {
    const peers = await Promise.all(nodes.map((node) => LineProgram.start(node, commandLine)))
    return new Peers(peers)
  }

  /**
   * Returns the messages per second with `window` messages in flight, measured for `durationMs`.
   *
   * @throws {Error} if a peer does not receive all messages
   */
  async measureThroughput(bytes: number, window: number, durationMs: number): Promise<number> {
    const response = await this.#sender.request(`throughput ${bytes} ${window} ${durationMs}`)
    const [messages = 0, nanoseconds = 0] = response.split(' ').map(Number)

    await this.#waitForDelivery()
    return (messages / nanoseconds) * 1e9
  }

  /**
   * Returns the time in µs until the sender receives its own message, for each message sent within
   * `durationMs`.
   */
  async measureRoundTripsUs(bytes: number, durationMs: number): Promise<number[]> {
    const response = await this.#sender.request(`roundtrip ${bytes} ${durationMs}`)
    return response.split(' ').map((nanoseconds) => Number(nanoseconds) / 1000)
  }

  async stop(): Promise<void> {
    await Promise.all(this.#peers.map((peer) => peer.stop()))
  }

  get #sender(): LineProgram {
    return this.#peers[0] as LineProgram
  }

  /** Waits until every peer has received as many messages as the sender. */
  async #waitForDelivery(): Promise<void> {
    const deadlineMs = performance.now() + deliveryTimeoutMs

    while (true) {
      const received = await Promise.all(this.#peers.map((peer) => peer.request('received')))
      if (new Set(received).size === 1) return

      if (performance.now() > deadlineMs) {
        throw new Error(`The members delivered different numbers of messages: ${received.join(', ')}.`)
      }
      await sleep(pollIntervalMs)
    }
  }
}
