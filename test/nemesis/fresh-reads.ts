// Adds two checks on the store to workloads that make no linearizable reads themselves:
//
// - No read is stale. A client for each node keeps writing and reading one shared key. Revisions only grow,
//   so a read must return at least the highest revision that any call returned before the read started.
// - No put is applied twice, even though connections break and the clients retry.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { ServiceError, StoreClient } from '@quorate/client'
import type { Journal } from '@quorate/testkit'
import { breakConnections } from './broken-connections.ts'
import type { WorkloadContext } from './workload.ts'

const sharedKey = 'nemesis/fresh-reads'
const readPauseMs = 100
const writePauseMs = 500

/** Runs the checks in the background until it is closed, and reports violations to the journal. */
export class FreshReads {
  /** Number of reads that were checked. */
  count = 0

  readonly #journal: Journal
  readonly #clients: readonly StoreClient[]
  #highestRevision = 0
  #isClosed = false

  /**
   * @param urls each node's operator socket, which stays reachable during a partition. If there is a
   * balancer, all clients connect to it instead
   */
  constructor(urls: readonly string[], { journal, balancer }: WorkloadContext) {
    breakConnections()
    this.#journal = journal
    this.#clients = urls.map((url) => new StoreClient({ urls: [balancer?.socketUrl ?? url] }))

    for (const [index, client] of this.#clients.entries()) {
      const nodeName = balancer ? 'A node' : `Node ${index + 1}`
      void this.#repeat(writePauseMs, () => this.#writeSharedKey(client))
      void this.#repeat(writePauseMs, () => this.#createUniqueKey(client))
      void this.#repeat(readPauseMs, () => this.#readSharedKey(client, nodeName))
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    for (const client of this.#clients) await client.close()
  }

  async #writeSharedKey(client: StoreClient): Promise<void> {
    const revision = await client.put(sharedKey, '')
    this.#recordRevision(revision)
  }

  async #readSharedKey(client: StoreClient, nodeName: string): Promise<void> {
    const revisionMin = this.#highestRevision
    const entry = await client.get(sharedKey)
    const revision = entry?.revision ?? 0

    this.count += 1
    if (revision < revisionMin) {
      this.#journal.addViolation(
        `${nodeName} read revision ${revision} of '${sharedKey}' after revision ${revisionMin}.`,
      )
    }
    this.#recordRevision(revision)
  }

  #recordRevision(revision: number): void {
    this.#highestRevision = Math.max(this.#highestRevision, revision)
  }

  async #createUniqueKey(client: StoreClient): Promise<void> {
    const key = `${sharedKey}/${randomUUID()}`

    // Only this client knows the key, so the condition fails only if the group applies a retried put again.
    await client.put(key, '', { condition: 'absent' }).catch((error) => {
      if (error.code !== 'revision-mismatch') throw error
      this.#journal.addViolation(`The put of '${key}' was applied twice.`)
    })
  }

  async #repeat(pauseMs: number, operation: () => Promise<void>): Promise<void> {
    while (!this.#isClosed) {
      try {
        await operation()
      } catch (error) {
        // Calls fail during faults, and when their client is closed.
        const isExpected = error instanceof ServiceError || this.#isClosed
        if (!isExpected) this.#journal.addTrouble(error as Error)
      }

      await sleep(pauseMs)
    }
  }
}
