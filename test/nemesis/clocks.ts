// Controls the wall clocks of the nodes. Each clock's skew is stored in a file, which clock.ts reads inside
// the node's service.

import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ServiceOptions } from '../support/service-process.ts'
import { clockVariable } from './clock.ts'
import { setBackMs } from './jobs/verdict.ts'
import type { WorkloadContext } from './workload.ts'

export const hourMs = 3_600_000

/** The clock of one node. It initially shows the real time. */
export class Clock {
  /** The options that make a `ServiceProcess` use this clock. */
  readonly options: Required<Pick<ServiceOptions, 'preloaded' | 'env'>>

  readonly #path: string

  constructor(path: string) {
    this.options = { preloaded: [new URL('./clock.ts', import.meta.url)], env: { [clockVariable]: path } }
    this.#path = path
    this.set(0)
  }

  /** @param swingMs an additional error, which is alternately added and subtracted */
  set(aheadMs: number, swingMs = 0): void {
    // Replace the file atomically, because the service may read it at any time.
    const temporaryPath = `${this.#path}.new`
    writeFileSync(temporaryPath, JSON.stringify([aheadMs, swingMs]))
    renameSync(temporaryPath, this.#path)
  }
}

/**
 * The clocks of all nodes. They move together, except that one of them, chosen by the seed, is alternately an
 * hour ahead of the rest and an hour behind.
 */
export class Clocks {
  /** How far the clocks are ahead of the real time. Negative if they are behind. */
  aheadMs = 0

  readonly #context: WorkloadContext
  readonly #clocks: readonly Clock[]
  #nextNudgeMs = -setBackMs

  constructor(context: WorkloadContext, aheadMs = 0) {
    this.#context = context
    this.#clocks = context.cluster.nodes.map(({ id }) => new Clock(join(context.folder, `${id}.clock`)))
    this.shift(aheadMs)
  }

  forNode(nodeid: number): Clock {
    return this.#clocks[nodeid - 1] as Clock
  }

  /** Sets all clocks forward, or back if `byMs` is negative. */
  shift(byMs: number): void {
    const { seed, journal } = this.#context
    const swingingIndex = seed % this.#clocks.length

    this.aheadMs += byMs
    for (const [index, clock] of this.#clocks.entries()) {
      clock.set(this.aheadMs, index === swingingIndex ? hourMs : 0)
    }

    journal.note(`the clocks are ahead by ${this.aheadMs} ms`)
  }

  /**
   * Shifts the clocks slightly, alternating between back and forward. The shifts must not accumulate: the
   * group does not notice them on a node that is cut off, so its time of day could later jump further than
   * `checkJobs` tolerates.
   */
  nudge(): void {
    this.shift(this.#nextNudgeMs)
    this.#nextNudgeMs = -this.#nextNudgeMs
  }
}
