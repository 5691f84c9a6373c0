// The process that the overload test attacks: a single node with all services and a large state. The largest
// key, lock and job are all named `large`. The only argument is the memory limit for calls, in megabytes.
//
// Once it is ready, the process sends its URL and socket path to its parent. From then on, it responds to
// every message with its event loop utilization.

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

const batchSize = 100
const utilizationSampleMs = 20
const kilobyte = 'x'.repeat(1_000)
const sessions = ['large', ...'123456789']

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

// Each client's token is the same as its name.
for (const name of ['ann', 'bob']) await node.service.identities.addToken(name, name, { role: 'operator' })

await openSessions()
await createLocks()
await createKeys()
await createEtcdLock()
await createJobs()

process.on('message', reportUtilization)
process.on('disconnect', () => process.exit())

// Over loopback, the kernel would buffer megabytes of each unread response. A Unix socket buffers little,
// like a real network.
const path = `\0quorate-overload-${randomUUID()}`
await forwardConnections(path, 'connection')
await forwardConnections(`${path}-http2`, 'http2')

// Without an explicit address, an attack on `enableTls` would open the port to the network.
process.send?.({ url: await node.listen(0, '127.0.0.1'), path })

/** Runs `action` for each index below `count`, in concurrent batches. */
async function repeat(count: number, action: (index: number) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < count; first += batchSize) {
    const length = Math.min(batchSize, count - first)
    await Promise.all(Array.from({ length }, (_, offset) => action(first + offset)))
  }
}

async function send(method: 'PUT' | 'POST', url: string, payload: object | string = {}): Promise<void> {
  const response = await node.app.inject({ method, url, payload, headers: { authorization: 'Bearer ann' } })
  if (response.statusCode >= 300) throw new Error(`${method} ${url}: ${response.payload}`)
}

async function openSessions(): Promise<void> {
  for (const id of sessions) await send('POST', '/commands/locks/openSession', { id, ttlMs: 300_000 })

  const keepAlive = (id: string) => send('POST', '/commands/locks/keepAlive', { session: `ann:${id}` })
  setInterval(() => Promise.all(sessions.map(keepAlive)), 60_000)
}

/** Creates one lock with many holders and waiters, and many other locks with one holder each. */
async function createLocks(): Promise<void> {
  const holders = 8_000
  const waiters = 1_000
  const otherLocks = 1_000
  const requestsPerSession = 1_000

  await repeat(holders + waiters + otherLocks, (index) => {
    const lock = index < holders + waiters ? 'large' : `other/${index}`
    const mode = index < holders ? 'shared' : 'exclusive'

    return node.replica.part('locks').submit.acquire({
      session: `ann:${sessions[Math.floor(index / requestsPerSession)]}`,
      id: index === 0 ? 'large' : `${index}`,
      owner: `${index}`,
      wants: [{ lock, mode }],
      waitMs: null,
      reentrant: false,
      detectDeadlock: false,
      value: kilobyte,
    })
  })
}

/** Creates 300 large keys (`large`, `large1`, …) and 20,000 small keys. */
async function createKeys(): Promise<void> {
  await repeat(300, (index) => send('PUT', `/keys/large${index || ''}`, kilobyte.repeat(60)))

  await repeat(20, (part) => {
    const keys = Array.from({ length: 1_000 }, (_, index) => ({ key: `many/${part}/${index}`, value: 'x' }))
    return send('POST', '/commands/store/putAll', { keys })
  })
}

/** Lets lease 1 hold the lock that etcd-targets.ts requests with lease 2. */
async function createEtcdLock(): Promise<void> {
  for (const ID of [1, 2]) await send('POST', '/v3/lease/grant', { ID, TTL: 86_400 })
  await send('POST', '/v3/lock/lock', { name: btoa('contest'), lease: 1 })
}

/** Runs one job with a lot of output, and 500 jobs whose handler does not exist. */
async function createJobs(): Promise<void> {
  await send('POST', '/commands/jobs/put', { job: 'large', spec: { command: 'seq 200000' } })
  await send('POST', '/commands/jobs/run', { job: 'large' })

  await repeat(500, async (index) => {
    const job = `job${index}`
    const spec = { handler: 'absent', description: kilobyte, cron: '0 2 1 1 *' }
    await send('POST', '/commands/jobs/put', { job, spec })
    await send('POST', '/commands/jobs/run', { job })
  })
}

async function reportUtilization(): Promise<void> {
  const before = performance.eventLoopUtilization()
  await sleep(utilizationSampleMs)
  process.send?.(performance.eventLoopUtilization(before).utilization)
}

/** Listens on a Unix socket, and hands each connection to the node's server by emitting `event`. */
async function forwardConnections(socketPath: string, event: string): Promise<void> {
  const server = createServer((socket) => {
    socket.on('error', () => {})
    node.app.server.emit(event, socket)
  })
  await once(server.listen(socketPath), 'listening')
}
