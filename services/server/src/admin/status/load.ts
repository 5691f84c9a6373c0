// Measures a node's load in one-second samples: the rate at which it applies commands, and the latency of the
// commands that are submitted through it.

import { createHistogram } from 'node:perf_hooks'
import type { Sample } from '@quorate/client'

/** Ten minutes' worth of samples. */
const samplesMax = 600

/** Number of samples that are recent enough to supply the current latency. */
const recentSampleCount = 10

const microsecondsPerMs = 1_000

export class Load {
  /** The retained samples, oldest first. */
  readonly samples: Sample[] = []

  /** Latencies in the current sample, in microseconds because a histogram only accepts positive integers. */
  readonly #latencies = createHistogram()

  #sampleStartMs = performance.now()
  #commandsAtSampleStart: number

  /** @param appliedCommands total number of commands applied so far */
  constructor(appliedCommands: number) {
    this.#commandsAtSampleStart = appliedCommands
  }

  /** The last measured latency; `null` if no command from this node has completed in the last ten seconds. */
  get latencyMs(): { p50: number; p99: number } | null {
    const newestFirst = this.samples.slice(-recentSampleCount).reverse()

    for (const { p50, p99 } of newestFirst) {
      if (p50 !== null && p99 !== null) return { p50, p99 }
    }
    return null
  }

  /** Submits a command and records its latency, whether it succeeds or fails. */
  async time<Result>(submit: () => Promise<Result>): Promise<Result> {
    const startMs = performance.now()

    try {
      return await submit()
    } finally {
      const microseconds = Math.round(microsecondsPerMs * (performance.now() - startMs))
      this.#latencies.record(Math.max(1, microseconds))
    }
  }

  /** Completes the current sample and starts the next one. Call this about once a second. */
  sample(appliedCommands: number): void {
    const nowMs = performance.now()
    const elapsedMs = nowMs - this.#sampleStartMs

    // The total can go down, because a replica that starts over counts from 0 again.
    const newCommands = Math.max(0, appliedCommands - this.#commandsAtSampleStart)

    this.samples.push({
      timeMs: Date.now(),
      commitsPerSecond: Math.round((1000 * newCommands) / elapsedMs),
      p50: this.#percentileMs(50),
      p99: this.#percentileMs(99),
    })
    if (this.samples.length > samplesMax) this.samples.shift()

    this.#latencies.reset()
    this.#commandsAtSampleStart = appliedCommands
    this.#sampleStartMs = nowMs
  }

  #percentileMs(percent: number): number | null {
    if (this.#latencies.count === 0) return null
    return this.#latencies.percentile(percent) / microsecondsPerMs
  }
}
