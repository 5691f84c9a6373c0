// Test program: one node with all services and a large state, in which the largest things have the name
// `large`. Its argument is the memory for calls, in megabytes.
// Sends its URL and socket to the parent. Then answers each message with the part of the time in which it was
// busy.

import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { MemoryNetwork } from '@quorate/core'
import { limitGarbage, openNode } from '@quorate/server'
import { service } from 'quorate'

/**
 * Length of the history, and of the log in memory. The defaults would grow by up to 75 MB with the commands
 * of the attacks, depending on the host's speed. That would hide what the attacks themselves cost.
 */
const keptEntries = 1_000

limitGarbage()
const node = await openNode(service, {
  group: 'large',
  transport: new MemoryNetwork({ nodes: [1] }).node(1),
  voters: [1],
  limits: { deadlineMs: 60_000 },
  callMemoryBytesMax: Number(process.argv[2]) * 2 ** 20,
  history: { entriesMax: keptEntries },
  log: null,
})
node.replica.admin.tune({ limits: { retainedEntriesMax: keptEntries } })
await node.replica.ready()
// The token of each client is its name.
for (const name of ['ann', 'bob']) await node.service.identities.addToken(name, name, { role: 'operator' })

/** Runs `act` for the numbers below `count`, a hundred at a time. */
async function repeat(count: number, act: (place: number) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < count; first += 100) {
    await Promise.all(Array.from({ length: Math.min(100, count - first) }, (_, place) => act(first + place)))
  }
}

async function send(method: 'PUT' | 'POST', url: string, payload: object | string = {}): Promise<void> {
  const response = await node.app.inject({ method, url, payload, headers: { authorization: 'Bearer ann' } })
  if (response.statusCode >= 300) throw new Error(`${method} ${url}: ${response.payload}`)
}

const text = 'x'.repeat(1_000)
const sessions = ['large', ...'123456789']
for (const id of sessions) await send('POST', '/commands/locks/openSession', { id, ttlMs: 300_000 })
setInterval(
  () =>
    Promise.all(sessions.map((id) => send('POST', '/commands/locks/keepAlive', { session: `ann:${id}` }))),
  60_000,
)

// 8,000 holders and 1,000 waiters of one lock, and 1,000 other locks.
await repeat(10_000, (place) =>
  node.replica.part('locks').submit.acquire({
    session: `ann:${sessions[Math.floor(place / 1_000)]}`,
    id: place === 0 ? 'large' : `${place}`,
    owner: `${place}`,
    wants: [
      { lock: place < 9_000 ? 'large' : `other/${place}`, mode: place < 8_000 ? 'shared' : 'exclusive' },
    ],
    waitMs: null,
    reentrant: false,
    detectDeadlock: false,
    value: text,
  }),
)
await repeat(300, (place) => send('PUT', `/keys/large${place || ''}`, text.repeat(60)))
await repeat(20, (part) => {
  const keys = Array.from({ length: 1_000 }, (_, place) => ({ key: `many/${part}/${place}`, value: 'x' }))
  return send('POST', '/commands/store/putAll', { keys })
})
for (const ID of [1, 2]) await send('POST', '/v3/lease/grant', { ID, TTL: 86_400 })
await send('POST', '/v3/lock/lock', { name: btoa('contest'), lease: 1 })
await send('POST', '/commands/jobs/put', { job: 'large', spec: { command: 'seq 200000' } })
await send('POST', '/commands/jobs/run', { job: 'large' })
await repeat(500, async (place) => {
  const job = `job${place}`
  await send('POST', '/commands/jobs/put', {
    job,
    spec: { handler: 'absent', description: text, cron: '0 2 1 1 *' },
  })
  await send('POST', '/commands/jobs/run', { job })
})

process.on('message', async () => {
  const before = performance.eventLoopUtilization()
  await sleep(20)
  process.send?.(performance.eventLoopUtilization(before).utilization)
})
process.on('disconnect', () => process.exit())
// Over loopback, the kernel would take megabytes of each unread answer. At this socket it takes little, as in
// a network.
const path = `\0quorate-overload-${randomUUID()}`
for (const event of ['connection', 'http2']) {
  const server = createServer((socket) =>
    node.app.server.emit(
      event,
      socket.on('error', () => {}),
    ),
  )
  await once(server.listen(event === 'http2' ? `${path}-http2` : path), 'listening')
}
// Without an address, an attack on `enableTls` would open the port to the network.
process.send?.({ url: await node.listen(0, '127.0.0.1'), path })
