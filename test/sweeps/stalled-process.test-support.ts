// A child process with one node, which runs all built-in services and a custom one. It sends its URL and
// socket path to the parent, and then responds to each `Question`.

import { randomUUID } from 'node:crypto'
import { type EventEmitter, once } from 'node:events'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { defineMachine, MemoryNetwork, Table } from '@quorate/core'
import { combineServices, defineService, limitGarbage, openNode, operationsOf, query } from '@quorate/server'
import { z } from 'zod'
import { createParts } from '../../services/quorate/src/serve.ts'

/** `load` is the fraction of time the node is busy, and `memory` its live objects and buffers in MiB. */
export type Question = 'load' | 'memory'

const rowCount = 2_000
const eventLength = 100_000

const turnCpuSecondsMax = 5
const watchdogIntervalMs = 100
const sampleMs = 20

/** Returns 4 kB of digits that differ from round to round. */
function createRow(round: number): string {
  const tenDigits = 1e9 + round
  return Array(400).fill(tenDigits).join('')
}

/** Nothing ever sets `isOpen`, so the calls that wait for it stay open. */
const machine = defineMachine({
  name: 'notes',
  version: 1,
  initial: () => ({ rows: new Table<string>(), isOpen: false }),
  rejections: ['closed'],
  inputs: { rewrite: z.number(), enter: z.unknown() },
  reducers: {
    /** Replaces all 8 MB of rows, and emits a large event. */
    rewrite({ rows }, round, ctx) {
      for (let row = 0; row < rowCount; row++) rows.set(`${row}`, createRow(round))
      ctx.emit(`${round}`.padEnd(eventLength))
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
  watches: {
    table: query(z.void(), ({ rows }) => rows, { role: 'reader' }),
    value: query(z.void(), ({ rows }) => [...rows.range({ limit: 25 })], { role: 'reader' }),
  },
  events: 'reader',
})

/**
 * Kills this process if one turn of the event loop takes too long, as systemd's watchdog would. It measures
 * CPU time, so that a busy host cannot trigger it.
 */
function startWatchdog(): void {
  let lastUsage = process.cpuUsage()

  setInterval(() => {
    const { user, system } = process.cpuUsage(lastUsage)
    const cpuSeconds = (user + system) / 1e6
    if (cpuSeconds > turnCpuSecondsMax) throw new Error(`One turn has taken ${cpuSeconds} s of CPU time`)

    lastUsage = process.cpuUsage()
  }, watchdogIntervalMs)
}

async function measureLoad(): Promise<number> {
  const before = performance.eventLoopUtilization()
  await sleep(sampleMs)
  return performance.eventLoopUtilization(before).utilization
}

async function measureMemoryMib(): Promise<number> {
  // Collect twice, because V8 frees the buffers of the first collection in the background.
  gc?.()
  await sleep(sampleMs)
  gc?.()

  const { heapUsed, external } = process.memoryUsage()
  return (heapUsed + external) / 2 ** 20
}

async function respond(question: Question): Promise<void> {
  const measure = question === 'load' ? measureLoad : measureMemoryMib
  process.send?.(await measure())
}

/** Listens on a Unix socket, and hands each connection to `target` by emitting `event`. */
async function forwardConnections(socketPath: string, target: EventEmitter, event: string): Promise<void> {
  const server = createServer((socket) => {
    socket.on('error', () => {})
    target.emit(event, socket)
  })
  await once(server.listen(socketPath), 'listening')
}

limitGarbage()

const parts = { ...createParts({ dev: true }), notes }
const node = await openNode(combineServices({ name: 'stalls', version: 1, parts }), {
  group: 'stalls',
  transport: new MemoryNetwork({ nodes: [1] }).node(1),
  voters: [1],
  limits: { deadlineMs: 60_000 },
  // The node must cope with stalled calls without timing them out.
  unreadMs: 3_600_000,
  log: null,
})
await node.replica.ready()

// The token of each client is its name.
for (const name of ['ann', 'bob', 'cat', 'dan']) {
  await node.service.identities.addToken(name, name, { role: 'operator' })
}

// Over TCP loopback, the kernel would buffer megabytes of each unread response on the node's behalf. A Unix
// socket buffers little, like a real network. The leading NUL makes it abstract, so it leaves no file.
const path = `\0quorate-stalls-${randomUUID()}`
await forwardConnections(path, node.app.server, 'connection')
await forwardConnections(`${path}-http2`, node.app.server, 'http2')

startWatchdog()
process.on('message', respond)
process.on('disconnect', () => process.exit())
process.send?.({ url: await node.listen(0, '127.0.0.1'), path })
