// Samples the resident memory of replicas and daemons, and the heaps of replicas after a garbage collection.

import { readFileSync } from 'node:fs'
import type { CorosyncCluster } from '@quorate/testkit'
import type { Row } from '../../scripts/bench/bench.ts'
import type { Members } from '../support/replicas/members.ts'
import type { MemoryUse } from '../support/replicas/memory-use.ts'
import { Series } from './series.ts'

/**
 * This node's replica is never forced to collect garbage. A forced collection could hide a leak outside V8's
 * heap.
 */
const uncollected = 3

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

  async take(minute: number): Promise<void> {
    for (const { id, daemon } of this.#cluster.nodes) {
      const { resident } = await this.#members.ask<MemoryUse>(id, 'memoryUse')
      this.#resident.add(id, minute, resident)
      this.#daemon.add(id, minute, residentBytes(daemon.pid))
    }
  }

  /** Samples the heaps after a garbage collection. */
  async takeCollected(minute: number): Promise<void> {
    for (const { id } of this.#cluster.nodes) {
      if (id === uncollected) continue
      const { heap } = await this.#members.ask<MemoryUse>(id, 'memoryUseAfterGc')
      this.#heap.add(id, minute, heap)
    }
  }

  get latest(): string {
    return `heap after collection ${this.#heap.latest}; resident ${this.#resident.latest}; daemons ${this.#daemon.latest}`
  }

  rows(): Row[] {
    return [...this.#heap.rows('heap'), ...this.#resident.rows('rss'), ...this.#daemon.rows('daemon_rss')]
  }
}

/** @throws {Error} the daemon has ended */
function residentBytes(pid: number | undefined): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const kibibytes = /^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]
  return Number(kibibytes) * 1024
}
