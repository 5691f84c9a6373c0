// Behaviour that the routes of all services share: errors, limits, the OpenAPI document, metrics.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { countPolls } from '@quorate/test-support/count-polls'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { type CounterGroup, openCounters, patientLimits } from '../../counter.test-support.ts'

interface Context {
  group: CounterGroup
}

const test = suite<Context>('application')

test.before(async (context) => {
  const limits = { ...patientLimits, pollsPerClientMax: 2, streamsPerClientMax: 2 }
  context.group = await openCounters({ limits })
})

test.after(({ group }) => group.close())

const listPaths = async (group: CounterGroup, url: string): Promise<[path: string, methods: object][]> =>
  Object.entries((await group.node(1).app.inject(url)).json().paths)

test("the service's OpenAPI document has only its own operations and routes", async ({ group }) => {
  const paths = (await listPaths(group, '/openapi.json')).map(([path]) => path)
  ok(paths.includes('/queries/counted'))
  equal(paths.filter((path) => !/^\/(commands|queries|watches)\/\w+$/.test(path)).sort(), [
    '/broken',
    '/value',
  ])
})

test('only built-in routes with a fixed format are hand-written, and only some of them are public', async ({
  group,
}) => {
  const paths = new Map(await listPaths(group, '/admin/openapi.json'))
  const publicPaths = [
    '/admin/openapi.json',
    '/healthz',
    '/metrics',
    '/openapi.json',
    '/readyz',
    '/tls/ca',
    '/websocket',
  ]

  const allPaths = [...paths.keys()].sort()

  ok(allPaths.includes('/commands/admin/drain'))
  equal(
    allPaths.filter((path) => !/^\/(commands|queries|watches)\/admin\//.test(path)),
    ['/backup', ...publicPaths].sort(),
  )
  equal(
    allPaths.filter((path) => JSON.stringify(paths.get(path)).includes('"security":[]')),
    publicPaths,
  )
})

test('the OpenAPI document is generated only once', async ({ group }) => {
  const { app } = group.node(2)
  const { payload } = await app.inject('/openapi.json')
  const failToGenerate = (): never => {
    throw new Error('made again')
  }

  Object.assign(app, { swagger: failToGenerate })

  is((await app.inject('/openapi.json')).payload, payload)
})

test('every GET route responds to HEAD without a body', async ({ group }) => {
  const { app } = group.node(1)
  for (const [url, { get }] of Object.entries(app.swagger().paths ?? {})) {
    // These fail here, or need a proven identity.
    if (!get || /broken|tls|backup|identities/.test(url)) continue
    const { statusCode, payload } = await app.inject({ method: 'HEAD', url })
    equal([statusCode, payload], [200, ''], url)
  }
})

test('an unknown path returns 404, and a wrong method returns 405 with the allowed methods', async ({
  group,
}) => {
  const { app } = group.node(1)

  const unknown = await app.inject({ method: 'POST', url: '/nothing' })
  equal([unknown.statusCode, unknown.json().error.code], [404, 'no-such-route'])
  match(unknown.json().error.message, 'POST /nothing')

  const rejected = await app.inject({ method: 'DELETE', url: '/value' })
  equal([rejected.statusCode, rejected.json().error.code], [405, 'no-such-method'])
  is(rejected.headers.allow, 'POST, GET, HEAD')
})

test('a wrong method returns 405 before the token or the body is read, also if a wildcard has that method', async ({
  group,
}) => {
  const headers = { authorization: 'Bearer wrong', 'content-type': 'application/json' }

  // The CORS plugin adds the route `OPTIONS *`.
  for (const method of ['PUT', 'OPTIONS'] as const) {
    const response = await group.node(1).app.inject({ method, url: '/value?a=1', headers, payload: '{' })

    is(response.statusCode, 405)
    is(response.json().error.message, `/value does not accept ${method}, only POST, GET, HEAD`)
  }
})

test('the response to an invalid URL is JSON and names the node', async ({ group }) => {
  const { statusCode, headers, payload } = await group.node(2).app.inject('/%ff')
  equal([statusCode, JSON.parse(payload).error.code, headers['quorate-node']], [400, 'bad-request', '2'])
})

test('an invalid or oversized body is rejected', async ({ group }) => {
  const send = async (payload: string, type = 'application/json') => {
    const headers = { 'content-type': type }
    const response = await group.node(1).app.inject({ method: 'POST', url: '/value', headers, payload })
    return [response.statusCode, response.json().error.code]
  }

  for (const payload of ['', '{', '[]', '{"by":"1"}']) equal(await send(payload), [400, 'bad-request'])
  equal(await send('by=1', 'application/x-www-form-urlencoded'), [415, 'bad-request'])

  // This is one byte more than the limit of 64 KiB.
  equal(await send(' '.repeat(65_537)), [413, 'body-too-large'])
})

test('an unknown parameter is rejected, and the error lists the known parameters', async ({ group }) => {
  const { app } = group.node(1)

  const unknown = await app.inject('/value?stal=1')

  match(unknown.json().error.message, /unknown parameter stal; known parameters: stale$/)
  match((await app.inject('/watches/changes?x=1')).json().error.message, /unknown parameter x$/)
  is((await app.inject('/healthz?x=1')).statusCode, 200)
})

test('every JSON response ends with a line feed', async ({ group }) => {
  for (const url of ['/value', '/nothing', '/%ff', '/value?stale=x', '/openapi.json']) {
    const { payload, headers } = await group.node(1).app.inject(url)
    match(payload, /^\{.*\}\n$/, url)
    is(Number(headers['content-length']), Buffer.byteLength(payload))
  }
})

test('malformed HTTP gets a JSON error response', async ({ group }) => {
  const { port } = new URL(group.url(2))
  for (const [sent, status] of [
    ['nonsense\r\n\r\n', 400],
    [`GET / HTTP/1.1\r\nx: ${'x'.repeat(20_000)}\r\n\r\n`, 431],
  ] as const) {
    const response = await text(connect(Number(port), '127.0.0.1').end(sent))
    match(
      response,
      new RegExp(`^HTTP/1.1 ${status} .*quorate-node: 2\r\n\r\n{"error":{"code":"bad-request".*}}\n$`, 's'),
    )
  }
})

test('a client that does not read its responses is disconnected', async () => {
  // Uses a separate group, because on a slow host this short timeout could close other tests' connections.
  const group = await openCounters({ limits: patientLimits, unreadMs: 200 })
  const { port } = new URL(group.url(1))
  const client = connect(Number(port), '127.0.0.1').on('error', () => {})

  // These responses overflow the socket buffers.
  client.write('GET /openapi.json HTTP/1.1\r\nhost: localhost\r\n\r\n'.repeat(30_000))
  const [socket] = (await once(group.node(1).app.server, 'connection')) as [Socket]

  await once(socket, 'close')
  await group.close()
})

test("the response to a rejected command has the rejection's data and HTTP status", async ({ group }) => {
  const rejected = await group.node(1).app.inject({ method: 'POST', url: '/value', payload: { by: 1_001 } })
  equal(
    [rejected.statusCode, rejected.json().error],
    [507, { code: 'too-high', message: 'The counter is full', most: 1_000, outcome: 'unapplied' }],
  )
})

test('an unexpected error is reported without its details', async ({ group }) => {
  const { statusCode, payload } = await group.node(1).app.inject('/broken')
  equal([statusCode, JSON.parse(payload).error.code], [500, 'internal'])
  is(payload.includes('secret'), false)
})

test('long polls and streams each have a per-client limit', async ({ group }) => {
  const { app } = group.node(1)
  const waiting = [1, 2].map(() => app.inject('/queries/counted?holdMs=50000'))
  await waitUntil(async () => (await countPolls(group.node(1))) >= 2)

  const rejected = await app.inject('/queries/counted?holdMs=50000')
  equal([rejected.statusCode, rejected.json().error.code], [429, 'too-many-polls'])
  is((await app.inject('/value')).statusCode, 200)

  await group.node(2).app.inject({ method: 'POST', url: '/value', payload: { by: 1 } })
  for (const { statusCode } of await Promise.all(waiting)) is(statusCode, 200)
  is(await countPolls(group.node(1)), 0)

  const url = `${group.url(1)}/watches/changes`
  const streams = [await fetch(url), await fetch(url)]
  equal(
    [(await fetch(url)).status, (await app.inject('/watches/changes')).json().error.code],
    [429, 'too-many-streams'],
  )

  // Closing the streams frees their slots as soon as the node notices it.
  for (const { body } of streams) await body?.cancel()
  for (let retry = await fetch(url); ; retry = await fetch(url)) {
    await retry.body?.cancel()
    if (retry.status === 200) break
  }
})

test('streams queued behind another response are released when their connection closes', async ({
  group,
}) => {
  const url = new URL(`${group.url(3)}/watches/changes`)
  const socket = connect(Number(url.port), url.hostname)

  socket.write('GET /watches/changes HTTP/1.1\r\nhost: localhost\r\n\r\n'.repeat(2))
  await once(socket, 'data')
  socket.destroy()

  // The limit is two streams, so both new streams open only if both old ones were released.
  let statuses = ''
  await waitUntil(async () => {
    const streams = [await fetch(url), await fetch(url)]
    for (const { body } of streams) await body?.cancel()
    statuses = `${streams.map(({ status }) => status)}`
    return statuses === '200,200'
  })

  is(statuses, '200,200')
})

test('metrics describe the replica and the requests', async ({ group }) => {
  const { app, replica } = group.node(2)

  await app.inject('/value')
  const { payload, headers } = await app.inject('/metrics')

  match(`${headers['content-type']}`, /^text\/plain; version=/)
  match(payload, `\nquorate_applied_index ${replica.status.applied}\n`)
  match(payload, '\nquorate_primary 1\n')
  match(payload, /request_duration_seconds_count\{method="GET",route="\/value",status="200"\} [1-9]/)
})

test('while the ring stalls, reads succeed, but /healthz and /time wait', async ({ group }) => {
  const { app } = group.node(2)

  // An aborted ring change stalls the ring until the next one completes.
  group.network.reform([1, 2, 3], { aborted: true })
  const statuses: number[] = []
  const probes = ['/healthz', '/queries/admin/time'].map(async (url) =>
    statuses.push((await app.inject(url)).statusCode),
  )
  for (let count = 0; count < 3; count++) is((await app.inject('/value')).statusCode, 200)
  equal(statuses, [])

  group.network.reform([1, 2, 3])
  await Promise.all(probes)
  equal(statuses, [200, 200])
})

test.run()
