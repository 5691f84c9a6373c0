// Behavior common to all operations: the OpenAPI document, unknown keys, limits and metrics.

import { equal, is, match, ok } from 'uvu/assert'
import { nodesSuite } from './service.test-support.ts'

const test = nodesSuite('the lock service')

test('the OpenAPI document describes the parameters and responses of every route', async ({
  nodes: { ask },
}) => {
  const { body: document } = await ask('GET', '/openapi.json')
  is(document.openapi, '3.1.0')

  const { body: builtIn } = await ask('GET', '/admin/openapi.json')
  const paths = { ...document.paths, ...builtIn.paths }
  const operations = Object.entries<Record<string, Operation>>(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      path,
      name: `${method.toUpperCase()} ${path}`,
      ...operation,
    })),
  )

  is(Object.keys(document.paths).filter((path) => path.includes('/locks/')).length, 21)

  for (const { name, path, summary, parameters = [], responses, security } of operations) {
    ok(summary, name)

    const inPath = parameters
      .filter((parameter) => parameter.in === 'path')
      .map((parameter) => parameter.name)
    equal(
      inPath,
      [...path.matchAll(/\{(\w+)\}/g)].map(([, parameter]) => parameter),
      name,
    )
    ok(responses['default'], name)
    ok(
      Object.keys(responses).some((status) => /^20\d$/.test(status)),
      name,
    )

    // An empty `security` list marks a route that needs no token.
    is(security?.length === 0, /healthz|readyz|metrics|openapi|websocket|tls\/ca/.test(path), name)
  }
})

interface Operation {
  readonly summary?: string
  readonly parameters?: readonly { readonly in: string; readonly name: string }[]
  readonly responses: Readonly<Record<string, object>>
  readonly security?: readonly object[]
}

test('an unknown key is rejected, and the error lists the known keys', async ({ nodes }) => {
  const session = await nodes.openSession()
  const wants = [{ mode: 'exclusive', lock: 'x', count: 2 }]

  for (const [url, body, message] of [
    [
      '/commands/locks/openSession',
      { ttl: 3000 },
      /ttl; known parameters: id, application, ttlMs, lockDelayMs$/,
    ],
    [
      '/queries/locks/list',
      { prefx: 'a' },
      /unknown parameter prefx; known parameters: prefix, cursor, limit$/,
    ],
    ['/watches/locks/changes', { lok: 'a' }, /unknown parameter lok; known parameters: prefix/],
    ['/commands/locks/openSession?ttlMs=3000', {}, /unknown parameter ttlMs$/],
    [
      '/commands/locks/acquire',
      { session, id: '1', wants },
      /wants\.0: unknown parameter count; known parameters: mode, lock$/,
    ],
  ] as const) {
    const response = await nodes.ask('POST', url, body)
    equal([response.status, response.body.error.code], [400, 'bad-request'], url)
    match(response.body.error.message, message)
  }

  const { body: document } = await nodes.ask('GET', '/openapi.json')
  const { schema } =
    document.paths['/commands/locks/openSession'].post.requestBody.content['application/json']
  is(schema.additionalProperties, false)
})

test('a request that would exceed a configured limit is rejected with the right status and code', async ({
  nodes,
}) => {
  const { settings } = nodes.replica().state
  const setLimits = (limits: object) => nodes.replica().submit.$settings({ ...settings, ...limits })

  const session = await nodes.openSession()
  const held = await nodes.acquire(session, 'bound/held')
  const waiter = await nodes.openSession()
  is(held.status, 200)
  await nodes.acquire(waiter, 'bound/held')

  for (const [limit, code, status, send] of [
    ['sessionsMax', 'too-many-sessions', 429, () => nodes.submit('openSession', {})],
    ['sessionsPerClientMax', 'too-many-sessions', 429, () => nodes.submit('openSession', {})],
    ['requestsPerSessionMax', 'too-many-requests', 429, () => nodes.acquire(session, 'bound/2')],
    ['locksMax', 'too-many-locks', 507, () => nodes.acquire(session, 'bound/2')],
    ['waitersPerLockMax', 'too-many-waiters', 429, () => nodes.acquire(waiter, 'bound/held', { id: '2' })],
    ['waitersMax', 'too-many-waiters', 429, () => nodes.acquire(waiter, 'bound/held', { id: '2' })],
  ] as const) {
    await setLimits({ [limit]: 1 })
    const response = await send()
    equal([response.status, response.body.error.code], [status, code], limit)
  }

  await setLimits({})
})

test('metrics describe the locks and the node', async ({ nodes }) => {
  const session = await nodes.openSession({ node: 2 })

  await nodes.acquire(session, 'measured', {}, { node: 2 })
  const { body } = await nodes.ask('GET', '/metrics', undefined, { node: 2 })

  const readMetric = (name: string): number => Number(new RegExp(`^${name} (.*)$`, 'm').exec(body)?.[1])
  const { sessions, locks, holders, waiting } = nodes.replica(2).state
  equal(
    ['sessions', 'in_use', 'holds', 'waiters'].map((name) => readMetric(`quorate_locks_${name}`)),
    [sessions.size, locks.size, holders.size, waiting],
  )
  ok(readMetric('quorate_locks_grants_total') >= 1)
  is(readMetric('quorate_locks_paused'), 0)
})

test('each node counts the grants', async ({ nodes }) => {
  const { collectMetrics, replica } = nodes.node(3)
  const countGrants = async (): Promise<number | undefined> => {
    await replica.read(() => undefined)
    await new Promise(setImmediate)
    return (await collectMetrics().getSingleMetric('quorate_locks_grants_total')?.get())?.values[0]?.value
  }

  const session = await nodes.openSession()
  const first = await countGrants()

  await nodes.acquire(session, 'heard')
  const second = await countGrants()

  is(second, (first ?? 0) + 1)
})

test.run()
