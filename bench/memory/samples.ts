// Samples the resident memory of replicas and daemons, and the heaps of replicas after a garbage collection.

import type { CorosyncCluster } from '@quorate/testkit'
import type { Row } from '../../scripts/bench/bench.ts'
import type { Members } from '../support/replicas/members.ts'
import { type MemoryUse, readResidentBytes } from '../support/replicas/memory-use.ts'
import { Series } from './series.ts'

/** One replica is never forced to collect garbage, because doing so could hide a leak outside V8's heap. */
const nodeWithoutForcedGc = 3

export class Samples {
  readonly #cluster: CorosyncCluster
  readonly #members: Members
  readonly #heap = new Series()
  readonly #resident = new Series()
  readonly #daemon = new Series()

  constructor(cluster: CorosyncCluster, members: Members) {
    this.#cluster = cluster
    this.#members = members
  }

  async recordResident(minute: number): Promise<void> {
    for (const { id, daemon } of this.#cluster.nodes) {
      const { resident } = await this.#members.call<MemoryUse>(id, 'memoryUse')
      this.#resident.add(id, minute, resident)
      this.#daemon.add(id, minute, readResidentBytes(daemon.pid as number))
    }
  }

  async recordHeapAfterGc(minute: number): Promise<void> {
    for (const { id } of this.#cluster.nodes) {
      if (id === nodeWithoutForcedGc) continue

      const { heap } = await this.#members.call<MemoryUse>(id, 'memoryUseAfterGc')
      this.#heap.add(id, minute, heap)
    }
  }

  /** The most recent samples, formatted for a progress message. */
  get latest(): string {
    return [
      `heap after collection ${this.#heap.latest}`,
      `resident ${this.#resident.latest}`,
      `daemons ${this.#daemon.latest}`,
    ].join('; ')
  }

  rows(): Row[] {
    return [...this.#heap.rows('heap'), ...this.#resident.rows('rss'), ...this.#daemon.rows('daemon_rss')]
  }
}
