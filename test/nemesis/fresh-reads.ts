// Checks linearizable reads beside a workload that has none. Each node writes and reads one key of the store.
// Meanwhile, connections break, and no put may be applied twice.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { ServiceError, StoreClient } from '@quorate/client'
import type { Journal } from '@quorate/testkit'
import { breakConnections } from './broken-connections.ts'
import type { Setting } from './workload.ts'

const key = 'nemesis/fresh-reads'
const readPauseMs = 100
const writePauseMs = 500

/**
 * Versions only grow. So a read must return at least the highest revision that any call returned before it
 * started.
 */
export class FreshReads {
  /** Number of reads that have returned. */
  count = 0
  readonly #journal: Journal
  readonly #clients: readonly StoreClient[]
  #revision = 0
  #isClosed = false

  /** @param urls the operator's socket of each node, which no partition cuts. A balancer replaces each */
  constructor(urls: readonly string[], { journal, balancer }: Setting) {
    breakConnections()
    this.#journal = journal
    this.#clients = urls.map((url) => new StoreClient({ urls: [balancer?.socketUrl ?? url] }))
    for (const [place, client] of this.#clients.entries()) {
      void this.#repeat(writePauseMs, () => client.put(key, ''))
      void this.#repeat(writePauseMs, () => this.#create(client))
      void this.#repeat(readPauseMs, () => this.#read(client, balancer ? 'A node' : `Node ${place + 1}`))
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    for (const client of this.#clients) await client.close()
  }

  /** If the group applied a repeated put again, its condition would fail. */
  async #create(client: StoreClient): Promise<number> {
    const name = `${key}/${randomUUID()}`
    await client.put(name, '', { condition: 'absent' }).catch((error) => {
      if (error.code !== 'revision-mismatch') throw error
      this.#journal.addViolation(`The put of '${name}' was applied twice.`)
    })
    return 0
  }

  async #read(client: StoreClient, name: string): Promise<number> {
    const before = this.#revision
    const revision = (await client.get(key))?.revision ?? 0
    this.count += 1
    if (revision < before) {
      this.#journal.addViolation(`${name} read revision ${revision} of '${key}' after revision ${before}.`)
    }
    return revision
  }

  /** @param call returns a revision of the key */
  async #repeat(pauseMs: number, call: () => Promise<number>): Promise<void> {
    while (!this.#isClosed) {
      try {
        const revision = await call()
        this.#revision = Math.max(this.#revision, revision)
      } catch (error) {
        // Faults make calls fail.
        if (!(error instanceof ServiceError) && !this.#isClosed) this.#journal.addTrouble(error as Error)
      }
      await sleep(pauseMs)
    }
  }
}
