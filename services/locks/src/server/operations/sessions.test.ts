import { once } from 'node:events'
import { request } from 'node:http'
import { equal, is, match, ok } from 'uvu/assert'
import { nodesSuite } from '../service.test-support.ts'

const test = nodesSuite('sessions')

test('a session is opened, kept alive on another node, and closed on a third', async ({
  nodes: { submit },
}) => {
  const opened = await submit('openSession', { ttlMs: 60_000 })
  is(opened.status, 200)
  is(opened.body.ttlMs, 60_000)

  const name = { session: opened.body.session }
  const renewed = await submit('keepAlive', name, { node: 2 })
  is(renewed.status, 200)
  ok(renewed.body.expiresAtMs >= opened.body.expiresAtMs)

  is((await submit('closeSession', name, { node: 3 })).status, 200)
  is((await submit('closeSession', name)).status, 200)

  const gone = await submit('keepAlive', name)
  is(gone.status, 410)
  is(gone.body.error.code, 'session-ended')
})

test('a client that disconnects before the response does not renew its session', async ({ nodes }) => {
  const abandoned = await nodes.openSession()
  const other = await nodes.openSession()
  const { body: before } = await nodes.query('session', { session: abandoned })
  const sent = request(`${nodes.urls[0]}/commands/locks/keepAlive`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
  }).end(JSON.stringify({ session: abandoned }))

  sent.on('error', () => {})
  const [received] = await once(nodes.node().app.server, 'request')
  await once(received, 'end')
  sent.destroy()

  // The node batches renewals for 300 ms, so if it renewed `abandoned`, it would do so before it responds to
  // the request for `other`.
  is((await nodes.submit('keepAlive', { session: other })).status, 200)
  is((await nodes.query('session', { session: abandoned })).body.expiresAtMs, before.expiresAtMs)
})

test('a repeated id returns the same session, named after the client and the id', async ({
  nodes: { submit },
}) => {
  const first = await submit('openSession', { id: 'mine', ttlMs: 60_000 })
  const second = await submit('openSession', { id: 'mine', ttlMs: 60_000 }, { node: 2 })

  is(first.body.session, 'anybody:mine')
  equal(second.body, first.body)
})

test('a session can be opened without a body', async ({ nodes }) => {
  const { app } = nodes.node()
  for (const headers of [{}, { 'content-type': 'application/json' }]) {
    const opened = await app.inject({ method: 'POST', url: '/commands/locks/openSession', headers })
    equal([opened.statusCode, opened.json().result.ttlMs], [200, 15_000])
  }
})

test('a session shows the locks that it holds and waits for', async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'shown', { value: 'x', owner: 'me' })
  await nodes.acquire(b, 'shown')

  const { body } = await nodes.query('session', { session: a }, { node: 2 })

  const { expiresAtMs, ...rest } = body
  ok(expiresAtMs > 0)
  equal(rest, {
    session: a,
    client: 'anybody',
    application: null,
    ttlMs: 60_000,
    lockDelayMs: 0,
    requests: 1,
    requestList: [
      {
        id: 'shown',
        owner: 'me',
        value: 'x',
        wants: [{ mode: 'exclusive', lock: 'shown' }],
        tokens: { shown: nodes.replica().state.lastToken },
      },
    ],
  })
  is((await nodes.query('session', { session: b })).body.requestList[0].tokens, null)
  is((await nodes.query('session', { session: 'nobody' })).status, 410)
})

test('sessions are listed in pages', async ({ nodes: { submit, query } }) => {
  for (const id of ['list-1', 'list-2', 'list-3']) await submit('openSession', { id, ttlMs: 60_000 })

  const first = await query('sessions', { prefix: 'anybody:list', limit: 2 })
  const names = ({ body }: typeof first) => body.items.map((item: { session: string }) => item.session)
  equal(names(first), ['anybody:list-1', 'anybody:list-2'])

  const rest = await query('sessions', { prefix: 'anybody:list', limit: 2, cursor: first.body.cursor })
  equal([names(rest), rest.body.cursor], [['anybody:list-3'], null])
  equal(names(await query('sessions', { prefix: 'anybody:list', cursor: 'a' })).length, 3)
})

test('invalid session options are rejected with the reason', async ({ nodes: { submit } }) => {
  for (const [body, message] of [
    [{ ttlMs: -1 }, /ttlMs/],
    [{ id: '' }, /id/],
    [{ id: 'a\0b' }, /NUL/],
    [{ id: 'x'.repeat(61) }, /id/],
  ] as const) {
    const { status, body: response } = await submit('openSession', body)

    is(status, 400)
    is(response.error.code, 'bad-request')
    match(response.error.message, message)
  }
})

test.run()
