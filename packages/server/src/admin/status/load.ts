// How many commands a node applies, and the latency of the commands submitted there.

import { createHistogram } from 'node:perf_hooks'
import type { Sample } from '@quorate/client'

/** Number of seconds that are kept. */
const samplesMax = 600

export class Load {
  /** The last ten minutes, oldest first. */
  readonly samples: Sample[] = []
  /** Latencies since the last sample, in microseconds. */
  readonly #latencies = createHistogram()
  #commands: number
  #atMs = performance.now()

  /** @param commands number of commands that were applied so far */
  constructor(commands: number) {
    this.#commands = commands
  }

  /** Latency in the latest second with commands from this node; `null` if there were none for ten seconds. */
  get latencyMs(): { p50: number; p99: number } | null {
    for (const { p50, p99 } of this.samples.slice(-10).reverse()) {
      if (p50 !== null && p99 !== null) return { p50, p99 }
    }
    return null
  }

  /** Measures how long a command takes. */
  async time<Result>(submit: () => Promise<Result>): Promise<Result> {
    const startMs = performance.now()
    try {
      return await submit()
    } finally {
      this.#latencies.record(Math.max(1, Math.round(1000 * (performance.now() - startMs))))
    }
  }

  /** Ends a sample, which should last about a second. */
  sample(commands: number): void {
    const nowMs = performance.now()
    // When the replica starts over, it counts its commands from 0 again.
    const applied = Math.max(0, commands - this.#commands)
    const percentile = (percent: number): number | null =>
      this.#latencies.count === 0 ? null : this.#latencies.percentile(percent) / 1000
    this.samples.push({
      timeMs: Date.now(),
      commitsPerSecond: Math.round((1000 * applied) / (nowMs - this.#atMs)),
      p50: percentile(50),
      p99: percentile(99),
    })
    if (this.samples.length > samplesMax) this.samples.shift()
    this.#latencies.reset()
    this.#commands = commands
    this.#atMs = nowMs
  }
}
