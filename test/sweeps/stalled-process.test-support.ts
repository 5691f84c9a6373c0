// A child process with one node, which runs all built-in services and a custom one. It sends its URL and
// socket path to the parent, and then responds to each `Question`.

import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { defineMachine, MemoryNetwork, Table } from '@quorate/core'
import { combineServices, defineService, limitGarbage, openNode, operationsOf } from '@quorate/server'
import { z } from 'zod'
import { createParts } from '../../services/quorate/src/serve.ts'

/**
 * `load` is the fraction of time that the node is busy, and `memory` its live objects and buffers in MiB.
 */
export type Question = 'load' | 'memory'

const machine = defineMachine({
  name: 'notes',
  version: 1,
  initial: () => ({ rows: new Table<string>(), isOpen: false }),
  rejections: ['closed'],
  inputs: { rewrite: z.number(), enter: z.unknown() },
  reducers: {
    /** Replaces 8 MB of rows. */
    rewrite({ rows }, round, ctx) {
      for (let row = 0; row < 2_000; row++) {
        rows.set(
          `${row}`,
          Array(400)
            .fill(1e9 + round)
            .join(''),
        )
      }

      ctx.emit(`${round}`.padEnd(100_000))
    },
    enter({ isOpen }, _, ctx) {
      if (!isOpen) throw ctx.rejection('closed', 'Nobody may enter')
    },
  },
})

const notes = defineService({
  machine,
  namespace: 'notes',
  authenticate: (name) => ({ name }),
  commands: {
    rewrite: 'client',
    enter: { role: 'client', retry: { on: 'closed', when: ({ isOpen }) => isOpen } },
  },
  queries: {
    untilOpen: operationsOf<typeof machine>().query({
      role: 'reader',
      waits: true,
      input: z.void(),
      result: z.boolean(),
      run: (_, call) => call.until(({ isOpen }) => isOpen, Boolean),
    }),
  },
  watches: { table: ({ rows }) => rows, value: ({ rows }) => [...rows.range({ limit: 25 })] },
  events: 'reader',
})

/**
 * Kills this process after a turn of 5 s, as systemd's watchdog does. It counts CPU time, so the host may be
 * slow.
 */
function startWatchdog(): void {
  let before = process.cpuUsage()
  setInterval(() => {
    const { user, system } = process.cpuUsage(before)
    if (user + system > 5e6) throw new Error(`One turn has taken ${(user + system) / 1e6} s of CPU time`)
    before = process.cpuUsage()
  }, 100)
}

async function respond(question: Question): Promise<number> {
  const before = performance.eventLoopUtilization()
  if (question === 'memory') gc?.()
  await sleep(20)
  if (question === 'load') return performance.eventLoopUtilization(before).utilization

  // V8 frees the buffers of the first collection in the background.
  gc?.()
  const { heapUsed, external } = process.memoryUsage()
  return (heapUsed + external) / 2 ** 20
}

limitGarbage()

const parts = { ...createParts({ dev: true }), notes }
const node = await openNode(combineServices({ name: 'stalls', version: 1, parts }), {
  group: 'stalls',
  transport: new MemoryNetwork({ nodes: [1] }).node(1),
  voters: [1],
  limits: { deadlineMs: 60_000 },
  // No timeout may relieve the node.
  unreadMs: 3_600_000,
  log: null,
})
await node.replica.ready()

// The token of each client is its name.
for (const name of ['ann', 'bob', 'cat', 'dan']) {
  await node.service.identities.addToken(name, name, { role: 'operator' })
}

// Over loopback, the kernel would take megabytes of each unread response. At this socket it takes little, as
// in a network.
const path = `\0quorate-stalls-${randomUUID()}`
for (const event of ['connection', 'http2']) {
  const server = createServer((socket) =>
    node.app.server.emit(
      event,
      socket.on('error', () => {}),
    ),
  )
  await once(server.listen(event === 'http2' ? `${path}-http2` : path), 'listening')
}

startWatchdog()
process.on('message', async (question: Question) => process.send?.(await respond(question)))
process.on('disconnect', () => process.exit())
process.send?.({ url: await node.listen(0, '127.0.0.1'), path })
