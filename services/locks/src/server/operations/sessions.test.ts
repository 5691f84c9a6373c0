import { once } from 'node:events'
import { request } from 'node:http'
import { equal, is, match, ok } from 'uvu/assert'
import { nodesSuite, pathOf } from '../service.test-support.ts'

const test = nodesSuite('sessions')

test('a session is opened, kept alive on another node, and closed on a third', async ({ nodes: { ask } }) => {
  const opened = await ask('POST', '/sessions', { ttlMs: 60_000 })
  is(opened.status, 201)
  is(opened.body.ttlMs, 60_000)
  const path = pathOf(opened.body.session)
  const kept = await ask('PUT', `${path}/alive`, undefined, { node: 2 })
  is(kept.status, 200)
  ok(kept.body.expiresAtMs >= opened.body.expiresAtMs)
  is((await ask('DELETE', path, undefined, { node: 3 })).status, 204)
  is((await ask('DELETE', path)).status, 204)
  const gone = await ask('PUT', `${path}/alive`)
  is(gone.status, 410)
  is(gone.body.error.code, 'session-ended')
})

test('a client that disconnects before the answer does not renew its session', async ({ nodes }) => {
  const [left, other] = [await nodes.openSession(), await nodes.openSession()]
  const { body: before } = await nodes.ask('GET', pathOf(left))
  const sent = request(`${nodes.urls[0]}${pathOf(left)}/alive`, { method: 'PUT' }).end()
  sent.on('error', () => {})
  await once(nodes.node().app.server, 'request')
  sent.destroy()
  // The node collects renewals for 300 ms, and submits them as one command. So if it renewed `left`, it would do so
  // before it answers the request for `other`.
  is((await nodes.ask('PUT', `${pathOf(other)}/alive`)).status, 200)
  is((await nodes.ask('GET', pathOf(left))).body.expiresAtMs, before.expiresAtMs)
})

test('a repeated id returns the same session, named after the client and the id', async ({
  nodes: { ask },
}) => {
  const [first, second] = [
    await ask('POST', '/sessions', { id: 'mine', ttlMs: 60_000 }),
    await ask('POST', '/sessions', { id: 'mine', ttlMs: 60_000 }, { node: 2 }),
  ]
  is(first.body.session, 'anybody:mine')
  equal(second.body, first.body)
})

test('a session can be opened without a body', async ({ nodes }) => {
  const { app } = nodes.node()
  for (const headers of [{}, { 'content-type': 'application/json' }]) {
    const opened = await app.inject({ method: 'POST', url: '/sessions', headers })
    equal([opened.statusCode, opened.json().ttlMs], [201, 15_000])
  }
})

test('a session shows the locks that it holds and waits for', async ({ nodes }) => {
  const [a, b] = [await nodes.openSession(), await nodes.openSession()]
  await nodes.acquire(a, 'shown', { value: 'x', owner: 'me' })
  await nodes.acquire(b, 'shown')
  const { body } = await nodes.ask('GET', pathOf(a), undefined, { node: 2 })
  const { expiresAtMs, ...rest } = body
  ok(expiresAtMs > 0)
  equal(rest, {
    session: a,
    client: 'anybody',
    program: null,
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
  is((await nodes.ask('GET', pathOf(b))).body.requestList[0].tokens, null)
  is((await nodes.ask('GET', pathOf('nobody'))).status, 410)
})

test('sessions are listed in pages', async ({ nodes: { ask } }) => {
  for (const id of ['list-1', 'list-2', 'list-3']) await ask('POST', '/sessions', { id, ttlMs: 60_000 })
  const first = await ask('GET', '/sessions?prefix=anybody:list&limit=2')
  const names = ({ body }: typeof first) => body.sessions.map((each: { session: string }) => each.session)
  equal(names(first), ['anybody:list-1', 'anybody:list-2'])
  const rest = await ask('GET', `/sessions?prefix=anybody:list&limit=2&after=${first.body.after}`)
  equal([names(rest), rest.body.after], [['anybody:list-3'], null])
  equal(names(await ask('GET', '/sessions?prefix=anybody:list&after=a')).length, 3)
})

test('an invalid session is refused with the reason', async ({ nodes: { ask } }) => {
  for (const [body, message] of [
    [{ ttlMs: -1 }, /ttlMs/],
    [{ id: '' }, /id/],
    [{ id: 'a\0b' }, /NUL/],
    [{ id: 'x'.repeat(61) }, /id/],
  ] as const) {
    const { status, body: answer } = await ask('POST', '/sessions', body)
    is(status, 400)
    is(answer.error.code, 'bad-request')
    match(answer.error.message, message)
  }
})

test.run()
