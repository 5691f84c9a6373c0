// Tests nodes with real sockets: the loss of clients, nodes and majorities, as well as TLS, shutdown,
// configuration and combined machines.

import dns from 'node:dns'
import { once } from 'node:events'
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs'
import { Agent, request } from 'node:https'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TLSSocket } from 'node:tls'
import { Nodes } from '@quorate/client/base'
import { MemoryMap } from '@quorate/cmap-config'
import { defineMachine, MemoryNetwork } from '@quorate/core'
import { countPolls } from '@quorate/test-support/count-polls'
import { reloadMap } from '@quorate/test-support/node-maps'
import { certify } from '@quorate/test-support/self-signed-certificate'
import { waitUntil } from '@quorate/test-support/wait-until'
import { pino } from 'pino'
import { suite } from 'uvu'
import { equal, is, match, throws, unreachable } from 'uvu/assert'
import { allow } from '../adapters/http/access.ts'
import type { Routes } from '../adapters/http/schemas.ts'
import { Tls } from '../adapters/tls/files.ts'
import {
  type CounterGroup,
  counter,
  counterService,
  openCounters,
  patientLimits,
} from '../counter.test-support.ts'
import { combineServices } from '../service/combine-services.ts'
import { defineService } from '../service/define-service.ts'
import { DevGroup, type DevOptions } from './dev-group.ts'
import { openNode } from './node.ts'

interface Context {
  folder: string

  /** The maps of nodes 1 to 3. */
  maps: readonly MemoryMap[]

  open: (options?: DevOptions) => Promise<CounterGroup>
  group: CounterGroup | undefined
}

const test = suite<Context>('node')

const configure = ({ maps }: Context, service: object): Promise<unknown> =>
  Promise.all(maps.map((map) => reloadMap(map, { quorate: { dev: service } })))

const withMaps = ({ maps }: Context): DevOptions => ({
  optionsOf: (nodeid) => ({ map: maps[nodeid - 1] as MemoryMap }),
})

test.before.each(async (context) => {
  context.folder = mkdtempSync(join(tmpdir(), 'quorate-node-'))
  context.maps = [1, 2, 3].map(() => new MemoryMap())
  await configure(context, { http: patientLimits })
  context.open = async (options = {}) => {
    context.group = await openCounters({ ...withMaps(context), ...options })
    return context.group
  }
})

test.after.each(async (context) => {
  await context.group?.close()
  context.group = undefined
  rmSync(context.folder, { recursive: true })
})

/** Sets the deadline of all nodes, and waits until they use it. */
async function setDeadline(context: Context, deadlineMs: number): Promise<void> {
  await configure(context, { http: { deadlineMs } })
  await waitUntil(() => !context.group?.nodes.some(({ service }) => service.limits.deadlineMs !== deadlineMs))
}

async function untilPolling({ group }: Context, nodeid: number, count: number): Promise<void> {
  await waitUntil(async () => !group || (await countPolls(group.node(nodeid))) === count)
}

const add = (url: string, by = 1): Promise<Response> =>
  fetch(`${url}/value`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ by }),
  })

// biome-ignore lint/suspicious/noExplicitAny: tests read any field of a response.
const readError = async (response: Response): Promise<any> =>
  ((await response.json()) as { error: unknown }).error

// Clients that disconnect, and lost majorities

test('a long poll is cancelled when its client disconnects', async (context) => {
  const url = (await context.open()).url(1)
  const client = new AbortController()
  const response = fetch(`${url}/queries/counted?holdMs=50000`, { signal: client.signal })
  await untilPolling(context, 1, 1)

  client.abort()

  // The fetch must reject.
  is(await response.then(Boolean, () => false), false)
  await untilPolling(context, 1, 0)
})

test('many requests on one connection leave no listeners behind', async (context) => {
  const warnings: Error[] = []
  const warn = (warning: Error): void => void warnings.push(warning)
  process.on('warning', warn)

  const url = (await context.open()).url(1)
  for (let n = 0; n < 30; n++) await (await fetch(`${url}/queries/counted?holdMs=1`)).text()
  process.off('warning', warn)

  equal(warnings, [])
})

test('without a majority, commands and long polls fail, and stale reads are marked', async (context) => {
  const group = await context.open()
  const url = group.url(3)
  const longPoll = fetch(`${url}/queries/counted?holdMs=50000`)
  const stream = await fetch(`${url}/watches/changes`)

  await untilPolling(context, 3, 1)
  await setDeadline(context, 200)
  group.network.partition([[1, 2], [3]])
  const failedPoll = await longPoll
  await setDeadline(context, patientLimits.deadlineMs)

  for (const response of [failedPoll, await add(url), await fetch(`${url}/value`)]) {
    const { code, message, outcome } = await readError(response)

    equal([response.status, code, outcome], [503, 'no-quorum', 'unapplied'])
    match(message, 'Ask another node')
    equal([response.headers.get('retry-after'), response.headers.get('quorate-node')], ['1', '3'])
  }

  const unready = await fetch(`${url}/readyz`)
  const unhealthy = await fetch(`${url}/healthz`)
  equal([unready.status, unhealthy.status], [503, 503])

  const { message } = await readError(unready)
  equal(await readError(unhealthy), { code: 'no-quorum', message, blockedNode: 3 })
  match(message, /nodes 1, 2 are missing, or this node is cut off/)

  const stale = await fetch(`${url}/value?stale=true`)
  equal([stale.status, stale.headers.get('quorate-stale')], [200, 'true'])
  is((await fetch(`${group.url(1)}/value`)).headers.get('quorate-stale'), null)

  group.network.heal()
  await group.node(3).replica.ready()
  equal([(await add(url)).status, (await fetch(`${url}/readyz`)).status], [200, 200])

  await group.node(3).app.close()
  const events = [...(await stream.text()).matchAll(/^event: (?!position)(.*)$/gm)].map(([, name]) => name)
  equal(events.slice(0, 3), ['value', 'no-quorum', 'value'])
})

test('a node whose Corosync is down says so', async (context) => {
  const group = await context.open()
  await setDeadline(context, 200)

  group.network.crashNode(3)
  await waitUntil(() => !group.node(3).replica.status.primary)

  equal(await readError(await fetch(`${group.url(3)}/healthz`)), {
    code: 'corosync-down',
    message: 'Corosync is down on this host. Start it: systemctl start corosync',
    blockedNode: 3,
  })
})

test('a node is unhealthy if its group does not respond', async (context) => {
  const group = await context.open()
  await setDeadline(context, 200)

  group.network.withhold(1)

  is((await readError(await fetch(`${group.url(1)}/healthz`))).code, 'no-response')
  is(group.node(1).replica.status.primary, true)

  group.network.release(1)
})

test('a command right after the loss of the majority fails within its deadline', async (context) => {
  const group = await context.open()
  await setDeadline(context, 200)

  group.network.partition([[1, 2], [3]])
  await waitUntil(() => !group.node(3).replica.status.primary)
  const { code, outcome } = await readError(await add(group.url(3)))

  equal([code, outcome], ['no-quorum', 'unapplied'])
})

// Shutdown and configuration

test('on shutdown, a node responds to waiting clients and accepts no new connections', async (context) => {
  const group = await context.open()
  const url = group.url(1)
  const longPoll = fetch(`${url}/queries/counted?holdMs=50000&stale=true`)
  await untilPolling(context, 1, 1)

  await group.node(1).close()
  const { status, headers } = await longPoll

  equal([status, headers.get('connection')], [200, 'close'])

  // The fetch must reject, because the port is closed.
  is(await fetch(`${url}/healthz`).then(Boolean, () => false), false)
})

test('a client that is busy while a node shuts down learns the outcome of each change', async (context) => {
  const group = await context.open()
  const urls = [1, 2].map((nodeid) => group.url(nodeid))
  const request = { method: 'POST', path: '/value', body: { by: 0 } } as const
  const clients = Array.from({ length: 8 }, () => new Nodes(urls, { responseTimeoutMs: 60_000 }))
  const change = async (nodes: Nodes) => {
    const next = (previous: { readonly outcome: string } | null) =>
      previous?.outcome === 'unknown'
        ? (unreachable('A request may have been applied, but got no response') as never)
        : request
    is((await nodes.ask(next)).status, 200)
  }

  await Promise.all(clients.map(change))
  let isClosed = false
  const busy = clients.map(async (nodes) => {
    while (!isClosed) await change(nodes)
    nodes.close()
  })

  await sleep(20)
  await group.node(1).close()
  isClosed = true
  await Promise.all(busy)
})

test('a second call to close also waits until the node is closed', async (context) => {
  const { replica, close } = (await context.open()).node(1)

  void close()
  await close()

  is(replica.status.ended?.code, 'Closed')
})

test('a node without a URL (its IPv6 address has a zone) still shows its status, and denies unknown host names', async (context) => {
  const group = await context.open({ host: '0.0.0.0', addresses: ['fe80::1%eth0'] })
  const { app } = group.node(1)

  const { statusCode, payload } = await app.inject('/queries/admin/status')

  equal([statusCode, JSON.parse(payload).result.nodes[0].url], [200, null])
  is((await app.inject({ url: '/value', headers: { host: 'other.example' } })).statusCode, 403)
})

test('idle connections and incomplete requests do not keep a node from shutting down', async (context) => {
  const group = await context.open()
  await setDeadline(context, 200)
  const { port } = new URL(group.url(1))
  const [unused, slow] = [1, 2].map(() => connect({ port: Number(port), host: '127.0.0.1' })) as [
    Socket,
    Socket,
  ]

  const arrived = once(group.node(1).app.server, 'request')
  slow.write(
    'POST /value HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 15\r\n\r\n{',
  )
  await Promise.all([once(unused, 'connect'), arrived])

  const closed = [once(unused, 'close'), once(slow, 'close')]
  await group.node(1).close()
  for (const socket of [unused, slow]) socket.resume()
  await Promise.all(closed)
})

test("the group uses the leader's settings, and each node its own limits", async (context) => {
  const http = { ...patientLimits, streamsPerClientMax: 7 }
  await configure(context, { most: 7, http })
  const group = await context.open()
  const { replica, service } = group.node(2)
  const untilConfigured = async (most: number): Promise<void> => {
    await waitUntil(() => replica.state.settings.most === most)
  }

  await untilConfigured(7)

  // Adding 8 exceeds `most`, which the counter rejects with status 507.
  is((await add(group.url(3), 8)).status, 507)
  equal(service.limits, { ...http, pollsPerClientMax: 10_000 })

  await configure(context, { most: 8, http: patientLimits, limits: { openCommandsMax: 300 } })
  await untilConfigured(8)

  // `streamsPerClientMax` is no longer configured, and returns to its default.
  equal([service.limits.streamsPerClientMax, replica.admin.bounds.limits.openCommandsMax], [1_000, 300])
})

// TLS

/** Returns the status of /healthz, and the name in the node's certificate. */
function probeTls(url: string): Promise<readonly [number | undefined, string | undefined]> {
  return new Promise((resolve, reject) => {
    // Opens a new connection each time, and accepts any certificate.
    const agent = new Agent({ rejectUnauthorized: false, keepAlive: false })
    const outgoing = request(`${url}/healthz`, { agent }, (response) => {
      const { subject } = (response.socket as TLSSocket).getPeerCertificate()
      response.resume().on('end', () => resolve([response.statusCode, `${subject.CN}`]))
    })
    outgoing.on('error', reject).end()
  })
}

test('a certificate can be renewed while the node runs', async (context) => {
  const paths = certify(context.folder, 'first')
  const tls = new Tls(paths)
  const url = (await context.open({ tls })).url(1)

  match(url, /^https:/)
  equal(await probeTls(url), [200, 'first'])

  const second = certify(context.folder, 'second')

  // The new certificate does not match the old key, so the node keeps the old pair.
  copyFileSync(second.cert, paths.cert)
  throws(() => tls.reload(), /Cannot use certificate .*first\.crt/)
  equal(await probeTls(url), [200, 'first'])

  copyFileSync(second.key, paths.key)
  tls.reload()
  equal(await probeTls(url), [200, 'second'])
  is((await fetch(`${url.replace('https', 'http')}/healthz`)).status, 200)
})

test('over TLS, a long response is sent in small parts, so that a slow client is not disconnected', async (context) => {
  const length = 20_000_000
  const routes = (app: Routes): void =>
    void app.get('/long', allow('reader'), (_, reply) => reply.type('text/plain').send('x'.repeat(length)))
  const tls = new Tls(certify(context.folder, 'slow'))
  const node = await openNode(defineService({ machine: counter, routes }), { ...singleNodeOptions(), tls })

  try {
    const arrival = once(node.app.server, 'request')
    const outgoing = request(`${await node.listen(0)}/long`, { rejectUnauthorized: false }).end()
    const [response] = await once(outgoing, 'response')
    const [{ socket }] = await arrival

    // Wait until the socket buffers are full.
    await waitUntil(() => socket.writableLength > 0)

    is(socket.writableLength < 500_000, true)
    equal([(await text(response)).length, response.headers['content-length']], [length, `${length}`])
  } finally {
    await node.close()
  }
})

// Opening a node

const singleNodeOptions = () => ({
  group: 'alone',
  transport: new MemoryNetwork({ nodes: [1] }).node(1),
  voters: [1],
  insecure: true,
  log: null,
})
const service = counterService

test('a host name with several addresses gets one listener', async () => {
  const { lookup } = dns
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }))

  // Resolves localhost to two addresses, as on hosts where it also stands for ::1.
  const fakeLookup = (host: string, ...rest: unknown[]): void => {
    const callback = rest.pop() as (error: null, ...found: unknown[]) => void
    if (rest.length > 0) callback(null, addresses)
    else callback(null, host === 'localhost' ? '127.0.0.1' : host, 4)
  }

  const node = await openNode(service, singleNodeOptions())
  Object.assign(dns, { lookup: fakeLookup })

  try {
    const { port } = new URL(await node.listen(0, 'localhost'))
    const responses = addresses.map(({ address }) =>
      fetch(`http://${address}:${port}/healthz`).then(Boolean, () => false),
    )

    // Only the first address accepts connections.
    equal(await Promise.all(responses), [true, false])
  } finally {
    Object.assign(dns, { lookup })
    await node.close()
  }
})

test('a node closes its replica even if its routes fail to close', async () => {
  const fail = async (): Promise<never> => {
    throw new Error('a bug')
  }
  const routes = (app: Routes): void => void app.addHook('onClose', fail)

  const { close, replica } = await openNode(defineService({ machine: counter, routes }), singleNodeOptions())

  match(`${await close().catch((error: Error) => error)}`, 'a bug')
  is(replica.status.ended?.code, 'Closed')
})

test('a node that fails to open leaves nothing behind', async () => {
  // The second call of `track` comes after the replica was opened.
  let tracked = 0
  const failing = new MemoryMap()
  failing.track = async () => {
    if (++tracked === 2) throw new Error('no map')
    return { entries: [], stop: () => undefined }
  }

  const options = singleNodeOptions()
  const opening = openNode(service, { ...options, map: failing })
  match(`${await opening.catch((error: Error) => error)}`, 'no map')

  // The new replica becomes ready only if the first one was closed, because both need the vote of this node.
  const node = await openNode(service, options)
  await node.replica.ready()
  await node.close()
})

test('a bug in the machine is logged with its stack trace', async () => {
  const machine = defineMachine({
    name: 'buggy',
    version: 1,
    initial: () => ({}),
    reducers: {},
    onMembership() {
      throw new Error('a bug')
    },
  })

  const logged = new PassThrough()
  const node = await openNode(defineService({ machine }), { ...singleNodeOptions(), log: pino(logged) })

  for await (const line of createInterface(logged)) {
    const { event, err } = JSON.parse(line)
    if (event?.notice !== 'machine-failed') continue

    match(err.stack, /a bug\n +at .*node\.long\.test/)
    break
  }

  await node.close()
})

test('a node can serve the parts of a combined machine, each with its own state and settings', async (context) => {
  await configure(context, { http: patientLimits, left: { most: 1 } })
  const part = defineService({ machine: counter })
  const pair = combineServices({ name: 'pair', version: 1, parts: { left: part, right: part } })
  const group = await DevGroup.open(pair, { ...withMaps(context), log: null })
  await waitUntil(() => group.node(2).replica.state.left.settings.most === 1)

  const added = (['left', 'right'] as const).map((name) =>
    group
      .node(2)
      .replica.part(name)
      .submit.add(2)
      .catch(({ code }) => code),
  )

  equal(await Promise.all(added), ['too-high', 2])

  await group.close()
})

test.run()
