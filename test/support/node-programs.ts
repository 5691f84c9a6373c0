// Runs programs of test/support/programs, and measures the network between two nodes with them.

import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { ClusterNode } from '@quorate/testkit'

/** Returns the arguments with which Node.js runs a program of test/support/programs from its source. */
export function programArgs(name: string, ...args: string[]): string[] {
  return [...process.execArgv, fileURLToPath(new URL(`./programs/${name}.ts`, import.meta.url)), ...args]
}

/** The program `udp-lines`, running in a node. */
export class UdpLines {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string>

  private constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]()
    child.stderr.pipe(process.stderr)
  }

  /** Starts the program. Resolves when it can receive. */
  static async start(node: ClusterNode): Promise<UdpLines> {
    const program = new UdpLines(node.spawn(process.execPath, programArgs('udp-lines')))
    await program.received()
    return program
  }

  send(to: ClusterNode, text: string): void {
    this.#child.stdin.write(`${to.address} ${text}\n`)
  }

  /** Returns the next text that arrives. */
  async received(): Promise<string> {
    const next = await this.#lines.next()
    return next.done === true ? 'ended' : next.value
  }
}

/**
 * If no answer arrives for this time, the missing packets are lost. Even on a busy host, answers take much
 * less.
 */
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
  if (code !== 0) throw new Error(`round-trips ended with ${code}: ${stderr}`)
  const all = JSON.parse(stdout) as (number | null)[]
  const back = all.filter((ms) => ms !== null).sort((a, b) => a - b)
  const at = (index: number): number => back[index] ?? Number.NaN
  return { lostRatio: 1 - back.length / all.length, minMs: at(0), medianMs: at(back.length >> 1) }
}
