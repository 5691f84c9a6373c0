// Tests of all routes together: the OpenAPI document, unknown keys, limits, metrics.

import { equal, is, match, ok } from 'uvu/assert'
import { nodesSuite, pathOf } from './service.test-support.ts'

const test = nodesSuite('routes')

const routes = `
  DELETE /operator/sessions/{session}
  DELETE /sessions/{session}
  DELETE /sessions/{session}/requests/{id}
  GET /events
  GET /locks
  GET /locks/{lock}
  GET /locks/{lock}/changes
  GET /locks/{lock}/validate
  GET /operator/audit
  GET /operator/config
  GET /sessions
  GET /sessions/{session}
  GET /sessions/{session}/requests/{id}
  POST /operator/force-release
  POST /sessions
  POST /sessions/{session}/requests
  PUT /locks/{lock}/values/{name}
  PUT /operator/paused
  PUT /sessions/{session}/alive
  PUT /sessions/{session}/requests/{id}/value`

test('the OpenAPI document describes the parameters and answers of every route', async ({
  nodes: { ask },
}) => {
  const { body: document } = await ask('GET', '/openapi.json')
  is(document.openapi, '3.1.0')
  const operations = Object.entries<Record<string, Operation>>(document.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      path,
      name: `${method.toUpperCase()} ${path}`,
      ...operation,
    })),
  )
  const own = operations.filter(({ path }) => /^\/(events|locks|operator|sessions)/.test(path))
  equal(own.map(({ name }) => name).sort(), routes.trim().split(/\n */))
  for (const { name, path, summary, parameters = [], responses, security } of operations) {
    ok(summary, name)
    const inPath = parameters.filter((each) => each.in === 'path').map((each) => each.name)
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
    is(security?.length === 0, /healthz|readyz|metrics|openapi|tls\/ca/.test(path), name)
  }
})

interface Operation {
  readonly summary?: string
  readonly parameters?: readonly { readonly in: string; readonly name: string }[]
  readonly responses: Readonly<Record<string, object>>
  readonly security?: readonly object[]
}

test('an unknown key is refused, and the answer lists the known ones', async ({ nodes }) => {
  const session = pathOf(await nodes.openSession())
  const wants = [{ mode: 'exclusive', lock: 'x', count: 2 }]
  for (const [method, url, body, message] of [
    [
      'POST',
      '/sessions',
      { ttl: 3000 },
      /unknown parameter ttl; known parameters: id, program, ttlMs, lockDelayMs$/,
    ],
    [
      'GET',
      '/locks?prefx=a',
      undefined,
      /unknown parameter prefx; known parameters: stale, prefix, after, limit$/,
    ],
    ['GET', '/events?lok=a', undefined, /unknown parameter lok; known parameters: lock, session, losses/],
    ['POST', '/sessions?ttlMs=3000', {}, /unknown parameter ttlMs$/],
    [
      'POST',
      `${session}/requests`,
      { id: '1', wants },
      /wants\/0 unknown parameter count; known parameters: mode, lock$/,
    ],
  ] as const) {
    const answer = await nodes.ask(method, url, body)
    equal([answer.status, answer.body.error.code], [400, 'bad-request'], url)
    match(answer.body.error.message, message)
  }
  const { body: document } = await nodes.ask('GET', '/openapi.json')
  const { schema } = document.paths['/sessions'].post.requestBody.content['application/json']
  is(schema.additionalProperties, false)
})

test('a request without a body may have the content type of JSON', async ({ nodes }) => {
  const session = await nodes.openSession()
  await nodes.acquire(session, 'no body')
  const headers = { 'content-type': 'application/json' }
  for (const [method, url] of [
    ['PUT', `${pathOf(session)}/alive`],
    ['DELETE', `${pathOf(session)}/requests/no%20body`],
  ] as const)
    is((await nodes.node().app.inject({ method, url, headers })).statusCode, 200, url)
})

test('a request that would exceed a configured limit is refused with the right status and code', async ({
  nodes,
}) => {
  const { config } = nodes.replica().state
  const set = (more: object) => nodes.replica().submit.configure({ ...config, ...more })
  const session = await nodes.openSession()
  const [held, waits] = [await nodes.acquire(session, 'bound/held'), await nodes.openSession()]
  is(held.status, 200)
  await nodes.acquire(waits, 'bound/held')
  for (const [bound, code, status, act] of [
    ['sessionsMax', 'too-many-sessions', 429, () => nodes.ask('POST', '/sessions', {})],
    ['sessionsPerClientMax', 'too-many-sessions', 429, () => nodes.ask('POST', '/sessions', {})],
    ['requestsPerSessionMax', 'too-many-requests', 429, () => nodes.acquire(session, 'bound/2')],
    ['locksMax', 'too-many-locks', 507, () => nodes.acquire(session, 'bound/2')],
    ['waitersPerLockMax', 'too-many-waiters', 429, () => nodes.acquire(waits, 'bound/held', { id: '2' })],
    ['waitersMax', 'too-many-waiters', 429, () => nodes.acquire(waits, 'bound/held', { id: '2' })],
  ] as const) {
    await set({ [bound]: 1 })
    const answer = await act()
    equal([answer.status, answer.body.error.code], [status, code], bound)
  }
  await set({})
})

test('metrics describe the locks and the node', async ({ nodes }) => {
  const session = await nodes.openSession({ node: 2 })
  await nodes.acquire(session, 'measured', {}, { node: 2 })
  const { body } = await nodes.ask('GET', '/metrics', undefined, { node: 2 })
  const value = (name: string): number => Number(new RegExp(`^${name} (.*)$`, 'm').exec(body)?.[1])
  const { sessions, locks, holders, waiting } = nodes.replica(2).state
  equal(
    ['sessions', 'in_use', 'holds', 'waiters'].map((name) => value(`quorate_locks_${name}`)),
    [sessions.size, locks.size, holders.size, waiting],
  )
  ok(value('quorate_locks_grants_total') >= 1)
  equal([value('quorate_locks_paused'), value('quorate_locks_waits')], [0, 0])
})

test('a closed application receives no more events of its replica', async ({ nodes }) => {
  const { app, service, replica } = nodes.node(3)
  const grants = async (): Promise<number | undefined> => {
    await replica.read(() => undefined)
    await new Promise(setImmediate)
    return (await service.metrics.getSingleMetric('quorate_locks_grants_total')?.get())?.values[0]?.value
  }
  const session = await nodes.openSession()
  const first = await grants()
  await nodes.acquire(session, 'heard')
  const second = await grants()
  is(second, (first ?? 0) + 1)
  await app.close()
  await nodes.acquire(session, 'not heard')
  is(await grants(), second)
})

test.run()
