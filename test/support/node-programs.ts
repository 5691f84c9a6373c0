// Runs the scripts in test/support/programs, and uses them to probe the network between two nodes.

import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { ClusterNode } from '@quorate/testkit'

/** Returns the arguments with which Node.js runs a script in test/support/programs from its source. */
export function programArgs(name: string, ...args: string[]): string[] {
  const path = fileURLToPath(new URL(`./programs/${name}.ts`, import.meta.url))
  return [...process.execArgv, path, ...args]
}

/** Sends and receives UDP messages on a node, through programs/udp-lines.ts. */
export class UdpLines {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string>

  private constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]()
    child.stderr.pipe(process.stderr)
  }

  /** Starts the process and waits for its first line, which says that it is ready to receive. */
  static async start(node: ClusterNode): Promise<UdpLines> {
    const program = new UdpLines(node.spawn(process.execPath, programArgs('udp-lines')))
    await program.received()
    return program
  }

  send(to: ClusterNode, text: string): void {
    this.#child.stdin.write(`${to.address} ${text}\n`)
  }

  /** Returns the next message that arrives, or `ended` if the process has exited. */
  async received(): Promise<string> {
    const next = await this.#lines.next()
    return next.done === true ? 'ended' : next.value
  }
}

/** After this long without a reply, packets count as lost. Replies are much faster, even on a busy host. */
const lostAfterMs = 10_000

/** Result of `measureRoundTrips`. */
export interface RoundTrips {
  /** Ratio of packets that did not come back. */
  readonly lostRatio: number

  /** Shortest round trip of the packets that came back. */
  readonly minMs: number

  readonly medianMs: number
}

/** Sends `count` packets to another node's `udp-lines` and waits for them to come back. */
export async function measureRoundTrips(
  from: ClusterNode,
  to: ClusterNode,
  count: number,
): Promise<RoundTrips> {
  const args = programArgs('round-trips', to.address, String(count), String(lostAfterMs))
  const { stdout, stderr, code } = await from.exec(process.execPath, args)
  if (code !== 0) throw new Error(`round-trips exited with ${code}: ${stderr}`)

  const roundTripsMs = JSON.parse(stdout) as (number | null)[]
  const sortedMs = roundTripsMs.filter((ms) => ms !== null).sort((a, b) => a - b)
  return {
    lostRatio: 1 - sortedMs.length / roundTripsMs.length,
    minMs: sortedMs[0] ?? Number.NaN,
    medianMs: sortedMs[Math.floor(sortedMs.length / 2)] ?? Number.NaN,
  }
}
