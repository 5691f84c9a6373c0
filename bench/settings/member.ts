// A replica whose one setting follows CMAP, under the control of ../settings.ts. Its commands return times on
// the host's monotonic clock, in milliseconds.
//
// Usage: member.ts DATA_DIRECTORY

import { EventEmitter, once } from 'node:events'
import { Cmap, shareSettings } from '@quorate/cmap-config'
import { defineMachine, openReplica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { z } from 'zod'
import { serveCommands } from '../support/line-program.ts'

const machine = defineMachine({
  name: 'settings',
  version: 1,
  settings: z.object({ step: z.int().default(0) }),
  initial: () => ({}),
  reducers: {},
})

const storage = await openStorage({ path: process.argv[2] ?? '' })
const replica = await openReplica({ machine, group: 'bench', transport: cpgTransport(), storage })
await replica.ready({ deadlineMs: 60_000 })

const cmap = await Cmap.open()
await shareSettings(replica, cmap)

const monotonicMs = (): number => Number(process.hrtime.bigint()) / 1e6

const changes = new EventEmitter()
let lastChangeMs = 0

replica.subscribe(
  (state) => state.settings.step,
  () => {
    lastChangeMs = monotonicMs()
    changes.emit('change')
  },
)

await serveCommands({
  async set(value = 0) {
    const startMs = monotonicMs()
    await cmap.set('quorate.bench.step', 'uint32', value)
    return startMs
  },

  async untilApplied(value = 0) {
    while (replica.state.settings.step !== value) await once(changes, 'change')
    return lastChangeMs
  },
})
process.exit()
