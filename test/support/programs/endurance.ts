// A child process for leak tests, which joins and leaves a group many times, or rejoins it when the daemon
// restarts. It reports which resources it still holds.

import { readdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Channel, TransportEvent } from '@quorate/core/ports'
import { nativeCallbackCount } from '@quorate/corosync-ffi'
import { cpgTransport } from '@quorate/cpg-transport'
import { report, serve } from '../remote.ts'
import { waitUntil } from '../wait-until.ts'

const settleMs = 100
const bytesPerMb = 2 ** 20

const transport = cpgTransport()
let channel: Channel | undefined

serve({
  /** Joins the group, sends a message and leaves again, `count` times. */
  async cycles(count: number) {
    for (let i = 0; i < count; i++) {
      let eventCount = 0
      const joined = await transport.join('endurance', () => eventCount++)
      await waitUntil(() => eventCount > 0)

      joined.send(Buffer.from('x'))
      await joined.close()
    }
  },

  async join() {
    channel = await transport.join('endurance', (event: TransportEvent) => report(event))
  },

  close: () => channel?.close(),

  /** Measures every resource that could leak. */
  async resourceUse() {
    await sleep(settleMs)
    for (let i = 0; i < 3; i++) globalThis.gc?.()

    const { rss, heapUsed } = process.memoryUsage()
    return {
      rssMb: rss / bytesPerMb,
      heapMb: heapUsed / bytesPerMb,
      descriptors: readdirSync('/proc/self/fd').length,
      maps: readdirSync('/proc/self/map_files').length,
      callbacks: nativeCallbackCount(),
      resources: process.getActiveResourcesInfo(),
    }
  },
})
