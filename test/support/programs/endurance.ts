// A program that joins and leaves a group many times, or rejoins it when the daemon restarts. It reports
// which resources it still holds.

import { readdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Channel, TransportEvent } from '@quorate/core/ports'
import { nativeCallbackCount } from '@quorate/corosync-ffi'
import { cpgTransport } from '@quorate/cpg-transport'
import { report, serve } from '../remote.ts'
import { waitUntil } from '../wait-until.ts'

const transport = cpgTransport()
let channel: Channel | undefined

serve({
  async cycles(count: number) {
    for (let i = 0; i < count; i++) {
      let seen = 0
      const joined = await transport.join('endurance', () => seen++)
      await waitUntil(() => seen > 0)
      joined.send(Buffer.from('x'))
      await joined.close()
    }
  },
  async join() {
    channel = await transport.join('endurance', (event: TransportEvent) => report(event))
  },
  close: () => channel?.close(),
  /** Returns everything that could leak. */
  async resourceUse() {
    await sleep(100)
    for (let i = 0; i < 3; i++) globalThis.gc?.()
    const { rss, heapUsed } = process.memoryUsage()
    return {
      rssMb: rss / 2 ** 20,
      heapMb: heapUsed / 2 ** 20,
      descriptors: readdirSync('/proc/self/fd').length,
      maps: readdirSync('/proc/self/map_files').length,
      callbacks: nativeCallbackCount(),
      resources: process.getActiveResourcesInfo(),
    }
  },
})
