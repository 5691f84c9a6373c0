// A child process that opens many CPG handles concurrently, or many channels that each join a separate group.

import { setTimeout as sleep } from 'node:timers/promises'
import { Cpg, cpgTransport } from '@quorate/cpg-transport'
import { serve } from '../remote.ts'

/** Each channel must receive only one view. A second one would arrive within this time. */
const settleMs = 500

serve({
  /** Opens `count` handles concurrently, checks that they work, and closes them. Does this `rounds` times. */
  async openAll(count: number, rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      const handles = await Promise.all(Array.from({ length: count }, () => Cpg.open()))
      for (const handle of handles) {
        if (handle.nodeid === 0) throw new Error('A handle has no node id')
      }
      await Promise.all(handles.map((handle) => handle.close()))
    }
  },

  /** Joins `count` groups concurrently. Returns the events of each channel, except `quorum`. */
  async joinAll(prefix: string, count: number): Promise<string[]> {
    const eventsByChannel = Array.from({ length: count }, () => [] as string[])
    await Promise.all(
      eventsByChannel.map((events, i) =>
        cpgTransport().join(`${prefix}-${i}`, (event) => {
          events.push(event.type === 'view' ? `view ${event.cause}` : event.type)
        }),
      ),
    )

    await sleep(settleMs)
    return eventsByChannel.map((events) => events.filter((event) => event !== 'quorum').join())
  },
})
