// Routes that show, validate and follow locks.

import { once } from 'node:events'
import { equal, is, ok } from 'uvu/assert'
import { nodesSuite, noPolls, pathOf } from '../service.test-support.ts'
import { changeText, showLock } from '../state-info.ts'

const test = nodesSuite('locks')

test('a lock is shown with its holders and waiters, and an unused lock has neither', async ({ nodes }) => {
  const program = 'backup.sh on web1'
  const a = (await nodes.ask('POST', '/sessions', { program, ttlMs: 300_000 })).body.session
  const b = await nodes.openSession()
  const { body: granted } = await nodes.acquire(a, 'x', { value: 'hello', owner: 'o' })
  await nodes.acquire(b, 'x', { wants: [{ mode: 'shared', lock: 'x' }] })
  const { body } = await nodes.ask('GET', '/locks/x', undefined, { node: 2 })
  const { tag, ...shown } = body
  is(tag.length, 16)
  const [held, asked] = [body.holders[0].sinceMs, body.waiters[0].sinceMs]
  ok(held > 0 && asked >= held)
  equal(shown, {
    lock: 'x',
    permits: 0,
    used: 1,
    sharers: 0,
    waiting: 1,
    delayedUntilMs: 0,
    values: {},
    holders: [
      {
        session: a,
        program,
        id: 'x',
        owner: 'o',
        mode: 'exclusive',
        count: 1,
        value: 'hello',
        token: granted.tokens.x,
        sinceMs: held,
      },
    ],
    waiters: [
      {
        session: b,
        program: null,
        id: 'x',
        owner: '',
        mode: 'shared',
        count: 1,
        value: null,
        token: null,
        sinceMs: asked,
      },
    ],
  })
  const unused = await nodes.ask('GET', '/locks/unused')
  equal([unused.status, unused.body.holders, unused.body.waiting], [200, [], 0])
})

test('an exclusive lock has no sharers, even if its owner also acquires it in shared mode', async ({
  nodes,
}) => {
  const session = await nodes.openSession()
  await nodes.acquire(session, 'reentered')
  const wants = [{ mode: 'shared', lock: 'reentered' }]
  for (const id of ['1', '2']) is((await nodes.acquire(session, id, { wants, reentrant: true })).status, 200)
  const { holders, sharers } = (await nodes.ask('GET', '/locks/reentered')).body
  equal([holders.length, sharers], [3, 0])
})

test('names may be long, and contain any characters', async ({ nodes }) => {
  const session = await nodes.openSession()
  for (const lock of ['a/b/c', 'Größe ?&#%', '語'.repeat(512)]) {
    const { body } = await nodes.acquire(session, lock.slice(0, 9), { wants: [{ mode: 'exclusive', lock }] })
    equal(Object.keys(body.tokens), [lock])
    const path = `/locks/${encodeURIComponent(lock)}`
    is((await nodes.ask('GET', path)).body.holders[0].session, session)
    is((await nodes.ask('GET', `${path}/validate?token=${body.tokens[lock]}`)).body.valid, true)
  }
  is((await nodes.acquire(session, '__proto__')).body.error.code, 'bad-request')
})

test('locks are listed by prefix, in pages', async ({ nodes }) => {
  const session = await nodes.openSession()
  for (const lock of ['list/1', 'list/2', 'list/3', 'lisu'])
    await nodes.acquire(session, lock.replace('/', '-'), {
      wants: [{ mode: 'exclusive', lock }],
    })
  const names = async (query: string): Promise<unknown[]> => {
    const { body } = await nodes.ask('GET', `/locks?prefix=list/&${query}`)
    return [...body.locks.map(({ lock }: { lock: string }) => lock), body.after]
  }
  equal(await names('limit=2'), ['list/1', 'list/2', 'list/2'])
  equal(await names('limit=2&after=list/2'), ['list/3', null])
  equal(await names('limit=3&after=a'), ['list/1', 'list/2', 'list/3', 'list/3'])
  equal(await names('after=z'), [null])
})

test('long values make the pages of a list shorter, but no lock is left out', async ({ nodes }) => {
  const session = await nodes.openSession()
  const value = '\x01'.repeat(4_096)
  const names = Array.from({ length: 70 }, (_, place) => `long/${place + 100}`)
  await Promise.all(
    names.map((lock) =>
      nodes.acquire(session, lock.replace('/', '-'), { value, wants: [{ mode: 'exclusive', lock }] }),
    ),
  )
  const wants = [{ mode: 'shared', lock: 'much' }]
  await Promise.all(names.map((_, place) => nodes.acquire(session, `${place}`, { value, wants })))
  const listed: string[] = []
  for (let after: string | null = 'long/'; after !== null; ) {
    const { body } = await nodes.ask('GET', `/locks?prefix=long/&limit=1000&after=${after}`)
    const { length } = JSON.stringify(body)
    ok(length <= 1_000_000, `${length}`)
    listed.push(...body.locks.map(({ lock }: { lock: string }) => lock))
    after = body.after
  }
  equal(listed, names)
  const { sharers, holders } = (await nodes.ask('GET', '/locks/much')).body
  is(sharers, 70)
  ok(holders.length > 10 && holders.length < 70)
  const { requests, requestList } = (await nodes.ask('GET', pathOf(session))).body
  is(requests, 140)
  ok(requestList.length > 10 && requestList.length < 140)
  await nodes.ask('DELETE', pathOf(session))
})

test('a token is valid while its holder has the lock', async ({ nodes }) => {
  const session = await nodes.openSession()
  const { body } = await nodes.acquire(session, 'fenced')
  const valid = async (token: number): Promise<unknown> =>
    (await nodes.ask('GET', `/locks/fenced/validate?token=${token}`, undefined, { node: 2 })).body
  const token = body.tokens.fenced
  equal([await valid(token), await valid(token + 1)], [{ valid: true }, { valid: false }])
  await nodes.release(session, 'fenced')
  equal(await valid(token), { valid: false })
  const { body: again } = await nodes.acquire(session, 'fenced')
  ok(again.tokens.fenced > token)
  is((await nodes.ask('GET', '/locks/fenced/validate?token=x')).status, 400)
})

test('each holder of a shared lock has a valid token', async ({ nodes }) => {
  const session = await nodes.openSession()
  const wants = [{ mode: 'shared', lock: 'shared' }]
  const tokens: number[] = []
  for (let id = 0; id < 30; id++)
    tokens.push((await nodes.acquire(session, `${id}`, { wants })).body.tokens.shared)
  for (const token of [tokens[0], tokens.at(-1)])
    is((await nodes.ask('GET', `/locks/shared/validate?token=${token}`)).body.valid, true)
  is((await nodes.ask('GET', '/locks?prefix=shared')).body.locks[0].holders.length, 10)
  is((await nodes.ask('GET', '/locks/shared')).body.holders.length, 30)
})

test('named values are set by the holder, and stay after the release', async ({ nodes }) => {
  const session = await nodes.openSession()
  await nodes.acquire(session, 'valued')
  const set = (name: string, value: string | null) =>
    nodes.ask('PUT', `/locks/valued/values/${name}`, { session, id: 'valued', value })
  is((await set('position', '42')).status, 204)
  for (let n = 1; n < 16; n++) await set(`${n}`, '')
  equal((await set('one-more', '')).body.error.code, 'too-many-values')
  for (let n = 1; n < 16; n++) await set(`${n}`, null)
  await nodes.release(session, 'valued')
  equal((await nodes.ask('GET', '/locks/valued')).body.values, { position: '42' })
  is((await set('position', '43')).body.error.code, 'not-holder')
})

test('a client that follows a lock also sees changes that happen between its requests', async ({ nodes }) => {
  const [a, b] = [await nodes.openSession(), await nodes.openSession()]
  const changes = (query: string) =>
    nodes.ask('GET', `/locks/followed/changes?${query}`, undefined, { node: 3 })
  const first = changes('holdMs=50000')
  await nodes.untilPolling({ node: 3 })
  await nodes.acquire(a, 'followed')
  const { body } = await first
  equal([body.changed, body.holders[0].session], [true, a])
  is((await changes(`seen=${body.tag}`)).body.changed, false)
  await nodes.release(a, 'followed')
  await nodes.acquire(b, 'followed')
  const { body: second } = await changes(`seen=${body.tag}&holdMs=50000`)
  equal([second.changed, second.holders[0].session], [true, b])
  const { body: same } = await changes(`seen=${second.tag}&holdMs=20`)
  equal(same, { changed: false, tag: second.tag })
  equal(await nodes.polling(3), noPolls)
})

test('a client that disconnects early leaves no long poll open', async ({ nodes }) => {
  const { app, service } = nodes.node(3)
  const controller = new AbortController()
  // The node cannot read until it receives messages again.
  nodes.network.withhold(3)
  const asked = once(app.server, 'request')
  const answer = fetch(`${nodes.urls[2]}/locks/left/changes?holdMs=50000`, { signal: controller.signal })
  const [, response] = await asked
  controller.abort()
  await Promise.all([answer.catch(() => undefined), once(response, 'close')])
  nodes.network.release(3)
  await service.read(() => undefined)
  equal(await nodes.polling(3), noPolls)
})

test('all clients that wait for the same change share the text of the answer', async ({ nodes }) => {
  await nodes.acquire(await nodes.openSession(), 'shared text')
  const text = () => changeText(showLock(nodes.replica().state, 'shared text'))
  is(text(), text())
})

test.run()
