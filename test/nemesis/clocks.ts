// The wrong clocks of all nodes. clock.ts applies them in each service.

import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ServiceOptions } from '../support/service-process.ts'
import { clockVariable } from './clock.ts'
import { setBackMs } from './jobs/verdict.ts'
import type { Setting } from './workload.ts'

export const hourMs = 3_600_000

/** The clock of one node, which is kept in a file. */
export class Clock {
  /** The options of a `ServiceProcess` that uses this clock. */
  readonly options: Required<Pick<ServiceOptions, 'preloaded' | 'env'>>
  readonly #path: string

  constructor(path: string) {
    this.options = { preloaded: [new URL('./clock.ts', import.meta.url)], env: { [clockVariable]: path } }
    this.#path = path
    this.set(0)
  }

  /** @param swingMs the clock is this much further ahead and behind, in turn */
  set(aheadMs: number, swingMs = 0): void {
    writeFileSync(`${this.#path}.new`, JSON.stringify([aheadMs, swingMs]))
    renameSync(`${this.#path}.new`, this.#path)
  }
}

export class Clocks {
  /**
   * Milliseconds by which the clocks are ahead of the right time. One node's is an hour ahead of that, or
   * behind.
   */
  aheadMs = 0
  readonly #setting: Setting
  readonly #clocks: readonly Clock[]
  #nudgeMs = setBackMs

  constructor(setting: Setting, aheadMs = 0) {
    this.#setting = setting
    this.#clocks = setting.cluster.nodes.map(({ id }) => new Clock(join(setting.folder, `${id}.clock`)))
    this.turn(aheadMs)
  }

  of(nodeid: number): Clock {
    return this.#clocks[nodeid - 1] as Clock
  }

  turn(byMs: number): void {
    const { seed, journal } = this.#setting
    this.aheadMs += byMs
    for (const [place, clock] of this.#clocks.entries()) {
      clock.set(this.aheadMs, place === seed % this.#clocks.length ? hourMs : 0)
    }
    journal.note(`the clocks are ahead by ${this.aheadMs} ms`)
  }

  /**
   * Sets the clocks back and forward in turn. The group does not notice the changes of a node that is cut
   * off. If they added up, its time of day could later jump by more than `judge` allows for.
   */
  nudge(): void {
    this.#nudgeMs = -this.#nudgeMs
    this.turn(this.#nudgeMs)
  }
}
