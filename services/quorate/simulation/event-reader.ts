// Follows the ledger's events. A stream may fail, but must never skip, repeat or invent an event (C5.3 of
// docs/internals/calls.md).

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { ServiceError, type Stream } from '@quorate/client'
import type { ServiceCluster } from '@quorate/testkit/internal/simulation'
import type { Acting } from '@quorate/testkit/service'

interface LedgerEvent {
  readonly count: number
  readonly id: string
}

export class EventReader {
  /** The events of the open stream. */
  #events: LedgerEvent[] = []

  /** Reads one stream, and returns the code with which it failed because no node could continue it. */
  async read(
    ledger: { events(options: { signal: AbortSignal }): Stream<LedgerEvent> },
    { random, signal }: Pick<Acting<never>, 'random' | 'signal'>,
  ): Promise<string> {
    try {
      for await (const event of ledger.events({ signal })) {
        const expected = (this.#events.at(-1)?.count ?? event.count - 1) + 1
        assert.equal(event.count, expected, `The events have reported ${event.count} instead of ${expected}`)
        this.#events.push(event)
        if (random.oneIn(30)) await sleep(random.below(5_000))
      }
    } catch (error) {
      if (error instanceof ServiceError && ['too-old', 'superseded'].includes(error.code)) return error.code
      throw error
    } finally {
      this.#events = []
    }
    return assert.fail('The events have ended without an error')
  }

  /** Checks that the open stream catches up with the ledger's entries, and has reported the same ids. */
  async check(cluster: ServiceCluster, entries: ReadonlyMap<string, string>): Promise<void> {
    const hasCaughtUp = (): boolean => (this.#events.at(-1)?.count ?? entries.size) >= entries.size
    await cluster.until('the events catch up', hasCaughtUp, 60_000)
    for (const { count, id } of this.#events.filter(({ count }) => count <= entries.size)) {
      assert.equal(id, entries.get(`${count}`), `The events have reported another entry ${count}`)
    }
  }
}
