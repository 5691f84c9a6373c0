// Follows the ledger's events. A stream is allowed to fail, but it must never skip, repeat or invent an event
// (C5.3 of docs/internals/calls.md).

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { ServiceError, type Stream } from '@quorate/client'
import type { ServiceCluster } from '@quorate/testkit/internal/simulation'
import type { CallerContext } from './service.ts'

interface LedgerEvent {
  /** Number of the ledger entry that was added. Entries are numbered consecutively. */
  readonly count: number

  /** Id of the command that added the entry. */
  readonly id: string
}

interface LedgerClient {
  events(options: { signal: AbortSignal }): Stream<LedgerEvent>
}

/** The error codes of a stream that no node can resume. */
const unresumableCodes = ['too-old', 'superseded']

const catchUpTimeoutMs = 60_000

export class EventReader {
  /** The events received on the current stream. Empty between streams. */
  #events: LedgerEvent[] = []

  /** Reads one stream, with occasional pauses, until no node can resume it. Returns the error code. */
  async read(
    ledger: LedgerClient,
    { random, signal }: Pick<CallerContext, 'random' | 'signal'>,
  ): Promise<string> {
    try {
      for await (const event of ledger.events({ signal })) {
        this.#checkIsNext(event)
        this.#events.push(event)

        if (random.oneIn(30)) await sleep(random.below(5_000))
      }
    } catch (error) {
      if (error instanceof ServiceError && unresumableCodes.includes(error.code)) return error.code
      throw error
    } finally {
      this.#events = []
    }

    return assert.fail('The events have ended without an error')
  }

  /** Checks that the current stream catches up with the ledger's entries, and reported the same ids. */
  async check(cluster: ServiceCluster, entries: ReadonlyMap<string, string>): Promise<void> {
    await cluster.until('the events catch up', () => !this.#isBehind(entries.size), catchUpTimeoutMs)

    // The ledger may have grown since `entries` was read.
    const comparableEvents = this.#events.filter(({ count }) => count <= entries.size)
    for (const { count, id } of comparableEvents) {
      assert.equal(id, entries.get(`${count}`), `The events have reported another entry ${count}`)
    }
  }

  /** A stream may start at any entry, but must have no gaps from there on. */
  #checkIsNext(event: LedgerEvent): void {
    const previous = this.#events.at(-1)
    const expected = previous === undefined ? event.count : previous.count + 1
    assert.equal(event.count, expected, `The events have reported ${event.count} instead of ${expected}`)
  }

  /** A stream without events is not behind, since it may have opened after the last entry was added. */
  #isBehind(entryCount: number): boolean {
    const latest = this.#events.at(-1)
    return latest !== undefined && latest.count < entryCount
  }
}
