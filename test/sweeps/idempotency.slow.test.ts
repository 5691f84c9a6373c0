// Checks that a client can safely retry every route in the OpenAPI document that changes something.

import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type Parts, type Route, readRoutes, sampleOf } from '@quorate/test-support/openapi'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { send } from './send.test-support.ts'
import { Clients, Stage } from './stage.test-support.ts'

/** The routes that need no `Idempotency-Key`, grouped by the reason. */
const withoutKey: Readonly<Record<string, readonly string[]>> = {
  'The client names the request by an id, and `generation` rejects late copies': [
    'POST /commands/locks/acquire',
    'POST /commands/locks/release',
    'POST /commands/locks/proclaim',
    'POST /commands/locks/setValue',
  ],
  'A copy renews the session again, or finds that it has ended': [
    'POST /commands/locks/keepAlive',
    'POST /commands/locks/closeSession',
  ],
  'A copy asks for the state that the first request has made': [
    'POST /commands/admin/delegate',
    'POST /commands/admin/endDelegation',
    'POST /commands/admin/changeVoters',
    'POST /commands/admin/createToken',
    'POST /commands/admin/createPageToken',
    'POST /commands/cluster/createToken',
    'POST /commands/cluster/revokeToken',
    'POST /commands/cluster/claimInvitation',
    'POST /commands/cluster/join',
    'POST /commands/cluster/remove',
  ],
  'A copy issues a second certificate for the same key, which is revoked with its identity': [
    'POST /commands/admin/issueCertificate',
  ],
  'The request changes nothing': ['POST /commands/store/checkImport'],
  'The request concerns only its node, and is no command': [
    'POST /commands/jobs/renewAttempt',
    'POST /commands/jobs/endAttempt',
    'POST /commands/admin/reportFenced',
  ],
}

const test = suite('sweep of idempotency keys')
let stage: Stage
let routes: readonly Route[]

test.before(async () => {
  stage = await Stage.open()
  routes = (await readRoutes(stage.url)).filter(({ isRead }) => !isRead)
})

test.after(() => stage.close())

const titleOf = ({ method, template }: Route): string => `${method} ${template}`
const acceptsKey = ({ headers }: Route): boolean => headers.includes('idempotency-key')
const isAdmin = ({ template }: Route): boolean => template.startsWith('/commands/admin/')

test('each route that changes something declares the header, or is known to need none', () => {
  const others = routes.filter((route) => !acceptsKey(route)).map(titleOf)
  equal(others.toSorted(), Object.values(withoutKey).flat().toSorted())
})

/** Creates a key, a job with a run, and a session with a lock. Returns a request that succeeds on them. */
async function prepare(route: Route, { store, jobs, locks }: Clients): Promise<Parts> {
  const name = stage.newName()
  await store.put(name, 'a', { ttlMs: 600_000 })
  await jobs.put(name, { handler: name, overlap: 'allow' })
  const [run] = await jobs.run(name)
  const session = await locks.openSession({ ttlMs: 60_000 })
  await session.acquire(name)

  const parts = sampleOf(route.schema, '', name) as Parts
  if (typeof parts.body !== 'object') return parts

  // An import takes only new keys, and compacts the history.
  if (route.template.endsWith('/import')) return sampleOf(route.schema, '', stage.newName()) as Parts

  const revision = (await store.get(name))?.revision
  const created: Record<string, unknown> = { run, session: session.id, spec: { handler: name }, revision }
  const fields = Object.entries(parts.body as object).map(([key, value]) => [key, created[key] ?? value])
  return { ...parts, body: Object.fromEntries(fields) }
}

/** Commands that nodes and sessions submit automatically. */
const background = /^(\$.*|announce|report|configure|keepAlive)$/

async function countCommands(): Promise<number> {
  const { replica } = stage.nodes.node(1)
  await replica.read(() => undefined)
  const records = [...replica.history.entries()].flatMap(({ records }) => records)
  return records.filter(({ kind, name }) => kind === 'command' && !background.test(name)).length
}

test('a request that is repeated at another node has one effect and gets the same response', async () => {
  await using clients = new Clients(stage.url)

  const keyed = routes.filter((route) => acceptsKey(route) && !isAdmin(route))
  ok(keyed.length >= 12)

  for (const route of keyed) {
    const parts = { ...(await prepare(route, clients)), headers: { 'idempotency-key': stage.newName() } }
    const before = await countCommands()
    const first = await send(stage.nodes.url(1), route, parts)
    const second = await send(stage.nodes.url(2), route, parts)
    const title = `${titleOf(route)}: ${JSON.stringify([first, second])}`

    ok(first.status < 300, title)
    equal(second, first, title)
    is((await countCommands()) - before, 1, title)
  }
})

test('a repeated admin command other than revoke gets the same response at another node', async () => {
  const identity = stage.newName()
  await stage.nodes.createToken(identity, { role: 'reader' })

  const bodies: Readonly<Record<string, object | undefined>> = {
    drain: { node: 3 },
    resume: { node: 3 },
    holdUpgrades: undefined,
    releaseUpgrades: undefined,
    setSetting: { name: 'locks.auditMax', value: 123 },
    unsetSetting: { name: 'locks.auditMax' },
    revoke: { identity },
  }

  // These would disable plain HTTP for the other tests. The server's tls.slow.test.ts repeats them.
  const testedElsewhere = ['enableTls', 'disableTls']
  const keyed = routes.filter((route) => acceptsKey(route) && isAdmin(route))
  const nameOf = ({ template }: Route): string => template.slice('/commands/admin/'.length)
  equal(keyed.map(nameOf).toSorted(), [...Object.keys(bodies), ...testedElsewhere].toSorted())

  for (const [name, body] of Object.entries(bodies)) {
    const route = keyed.find((candidate) => nameOf(candidate) === name) as Route
    const parts = { body, headers: { 'idempotency-key': stage.newName() } }

    const first = await send(stage.nodes.url(1), route, parts)
    ok(first.status < 300, `${name}: ${JSON.stringify(first)}`)

    const second = await send(stage.nodes.url(2), route, parts)
    // The identity is gone, so a copy cannot describe it again (C4.7 of docs/internals/calls.md).
    if (name === 'revoke') is(second.status, 404)
    else equal(second, first, name)
  }
})

/** Starts a proxy for node 1 that loses the response to each command. */
async function openLossyProxy() {
  const server = createServer((incoming, response) => {
    const { method, headers, url } = incoming
    const sent = request(`${stage.url}${url}`, { method, headers }, (result) => {
      if (method === 'GET' || url?.startsWith('/queries')) {
        result.pipe(response.writeHead(result.statusCode ?? 502, result.headers))
      } else {
        result.resume().on('end', () => response.destroy())
      }
    })

    incoming.pipe(sent)
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, [Symbol.dispose]: () => server.close().closeAllConnections() }
}

test('if the response to a write is lost, the client gets the original outcome from the next node', async () => {
  using proxy = await openLossyProxy()
  await using direct = new Clients(stage.url)
  const name = stage.newName()
  await (await direct.locks.openSession({ ttlMs: 60_000 })).acquire(name)

  // Each row has a write and the result of its first execution. It must add exactly one command to the log.
  const changes: readonly (readonly [(clients: Clients) => Promise<unknown>, unknown])[] = [
    [async ({ store }) => typeof (await store.put(name, 'a', { condition: 'absent' })), 'number'],
    [({ store }) => store.delete(name), true],
    [async ({ jobs }) => (await jobs.put(name, { handler: name })).created, true],
    [async ({ jobs }) => (await jobs.run(name)).length, 1],
    [({ jobs }) => jobs.delete(name), true],
    [({ locks }) => locks.forceRelease(name), 1],
  ]

  for (const [change, expected] of changes) {
    await using clients = new Clients(proxy.url, stage.nodes.url(2))
    const before = await countCommands()
    equal([await change(clients), (await countCommands()) - before], [expected, 1], `${change}`)
  }
})

test('a session is opened once, even if the limits change before the request is repeated', async () => {
  const route = { method: 'POST', template: '/commands/locks/openSession', isBodyText: false }
  const parts = { body: { ttlMs: 60_000 }, headers: { 'idempotency-key': stage.newName() } }
  const first = await send(stage.nodes.url(1), route, parts)
  const locks = stage.nodes.node(2).replica.part('locks')

  await locks.submit.$settings({ ...locks.state.settings, ttlMsMax: 50_000 })

  equal(await send(stage.nodes.url(2), route, parts), first)
  // Without the key, the request counts as new and exceeds the lowered limit.
  is((await send(stage.nodes.url(2), route, { body: parts.body })).status, 400)
})

test.run()
