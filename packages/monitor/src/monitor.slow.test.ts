// Tests the monitor of bare replicas on an in-memory network.

import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { serve } from '@hono/node-server'
import { MemoryMap, shareSettings, tuneReplica } from '@quorate/cmap-config'
import { defineMachine, MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import Fastify from 'fastify'
import { Hono } from 'hono'
import { Gauge, Registry } from 'prom-client'
import { test } from 'uvu'
import { equal, is, match, ok, throws } from 'uvu/assert'
import { z } from 'zod'
import { type Monitor, monitorReplica } from './monitor.ts'

const defineShop = (nodeid: number) =>
  defineMachine({
    name: 'shop',
    version: 1,
    settings: z.object({ step: z.int().default(1) }),
    initial: () => ({ origin: 0 }),
    timers: {
      fail() {
        throw new Error('a bug\nin two lines')
      },
    },
    reducers: {
      differ(state) {
        state.origin = nodeid
      },
      failSoon: (_state, _: undefined, ctx) => ctx.schedule('fail', { afterMs: 0 }, 'fail'),
    },
  })

interface Node {
  readonly replica: Replica<ReturnType<typeof defineShop>>
  readonly monitor: Monitor
  readonly lines: string[]
}

async function openGroup(voters = [1, 2, 3]) {
  const network = new MemoryNetwork({ nodes: voters })
  const nodes: Node[] = []

  for (const nodeid of voters) {
    const transport = network.node(nodeid)
    const replica = await openReplica({ machine: defineShop(nodeid), group: 'shop', transport, voters })
    const lines: string[] = []
    const write = (level: string) => (_fields: object, message: string) =>
      void lines.push(`${level}: ${message}`)
    const log = { info: write('info'), warn: write('warn'), error: write('error') }
    nodes.push({ replica, lines, monitor: monitorReplica(replica, { log }) })
  }
  await Promise.all(nodes.map(({ replica }) => replica.ready()))

  return {
    network,
    first: nodes[0] as Node,
    nodes,
    async [Symbol.asyncDispose]() {
      for (const { monitor } of nodes) monitor.close()
      await Promise.all(nodes.map(({ replica }) => replica.close()))
    },
  }
}

async function get({ monitor }: Node, url: string): Promise<string> {
  const response = await monitor.fetch({ url })
  return `${response.status} ${await response.text()}`
}

const untilLogged = ({ lines }: Node, pattern: RegExp) =>
  waitUntil(() => lines.some((line) => pattern.test(line)), `the log matches ${pattern}`)

const mounts: Record<string, (monitor: Monitor) => Promise<Server>> = {
  'node:http': async (monitor) => createServer(monitor.listener).listen(0, '127.0.0.1'),

  async Fastify(monitor) {
    const app = Fastify()
    for (const path of monitor.paths) app.get(`/ops${path}`, monitor.fetch)
    await app.listen({ port: 0, host: '127.0.0.1' })
    return app.server
  },

  async Hono(monitor) {
    const app = new Hono()
    for (const path of monitor.paths) app.get(`/ops${path}`, (c) => monitor.fetch(c.req))
    return serve({ fetch: app.fetch, port: 0, hostname: '127.0.0.1', overrideGlobalObjects: false }) as Server
  },
}

for (const [name, mount] of Object.entries(mounts)) {
  test(`the handler mounts in ${name}`, async () => {
    await using group = await openGroup([1])
    await using server = await mount(group.first.monitor)
    if (!server.listening) await once(server, 'listening')
    const request = (path: string) =>
      fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/ops${path}`)

    equal(await (await request('/healthz?from=probe')).json(), { healthy: true })
    equal(await (await request('/readyz')).json(), { ready: true })
    is((await request('/other')).status, 404)

    const metrics = await request('/metrics')
    match(metrics.headers.get('content-type') ?? '', 'text/plain')
    match(await metrics.text(), /^quorate_primary 1$/m)

    await group.first.replica.close()
    is((await request('/readyz')).status, 503)
    server.closeAllConnections()
  })
}

test('a missing voter and a lost majority reach the log, the metrics and the checks', async () => {
  await using group = await openGroup()
  const { first, nodes } = group

  await nodes[2]?.replica.close()
  await untilLogged(first, /^info: Node 3 has left the group/)
  await untilLogged(first, /^warn: Node 3 is missing/)
  match(await get(first, '/metrics'), 'quorate_problems{code="silent",critical="true",node="3"} 1')

  await nodes[1]?.replica.close()
  await untilLogged(first, /^warn: Nothing can be committed here: nodes 2, 3 are missing.*recover\(storage\)/)
  match(await get(first, '/metrics'), /^quorate_primary 0$/m)
  match(await get(first, '/readyz'), /^503 .*"not-ready"/)
  match(await get(first, '/healthz'), /^503 .*"no-quorum"/)
})

test('a halt fails both checks, and its hint names a call', async () => {
  await using group = await openGroup()
  const { first } = group

  await first.replica.submit.differ()
  await waitUntil(() => first.monitor.availability === 'halted')

  match(await get(first, '/metrics'), 'quorate_problems{code="states-differ",critical="true",node="1"} 1')
  match(await get(first, '/readyz'), /^503 .*"states-differ"/)
  await waitUntil(async () => /^503 .*"states-differ"/.test(await get(first, '/healthz')))
  await untilLogged(first, /backUp\(replica, file\)/)
})

test('a drained replica is healthy, but not ready', async () => {
  await using group = await openGroup()

  await group.first.replica.admin.drain()

  match(await get(group.first, '/readyz'), /^503 .*"draining"/)
  await waitUntil(async () => (await get(group.first, '/healthz')).startsWith('200'))
})

test('a rejected setting or limit is a problem until its key is corrected', async () => {
  await using group = await openGroup([1])
  const { first } = group
  const map = new MemoryMap({})
  await using _settings = await shareSettings(first.replica, map, { warning() {} })
  await using _tuning = await tuneReplica(first.replica, map, { warning() {} })
  const countProblems = () =>
    first.replica.status.problems.filter(({ code }) => code === 'setting-rejected').length

  await map.set('quorate.shop.step', 'string', 'many')
  await map.set('quorate.shop.limits.batchCommandsMax', 'string', 'few')
  await waitUntil(() => countProblems() === 2)
  await untilLogged(first, /^warn: A value in Corosync's map is not used: quorate.shop.step/)

  await map.set('quorate.shop.step', 'string', '2')
  await map.set('quorate.shop.limits.batchCommandsMax', 'string', '64')
  await waitUntil(() => countProblems() === 0)
  await untilLogged(first, /^info: Resolved: A value/)
})

test('without a logger, each message is one line on stderr', async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  await using replica = await openReplica({ machine: defineShop(1), group: 'shop', transport, voters: [1] })
  using _monitor = monitorReplica(replica)
  const lines: string[] = []
  const { error } = console
  console.error = (line: string) => lines.push(line)

  try {
    await replica.submit.failSoon(undefined)
    await waitUntil(() => lines.some((line) => line.includes('a bug in two lines')))
  } finally {
    console.error = error
  }
})

test("the metrics join the application's registry, but only once", async () => {
  await using group = await openGroup([1])
  const { replica } = group.first
  const registry = new Registry()
  new Gauge({ name: 'shop_stock', help: 'Items in stock', registers: [registry] }).set(7)

  using monitor = monitorReplica(replica, { registry, log: { info() {}, warn() {}, error() {} } })

  const text = await (await monitor.fetch(new Request('http://localhost/metrics'))).text()
  ok(text.includes('shop_stock 7') && text.includes('quorate_voters 1'), text)
  throws(() => monitorReplica(replica, { registry }), /already has the metrics/)
})

test('wrong arguments are rejected', async () => {
  await using group = await openGroup([1])
  const { replica } = group.first

  throws(() => monitorReplica(Promise.resolve(replica) as never), /await openReplica/)
  throws(() => monitorReplica(replica, { logger: console } as never), /no option logger/)
  throws(() => monitorReplica(replica, { log: console.log as never }), /info, warn, error/)
})

test.run()
