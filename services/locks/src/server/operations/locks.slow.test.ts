// Routes that show, validate and follow locks.

import { once } from 'node:events'
import { equal, is, ok } from 'uvu/assert'
import { nodesSuite } from '../service.test-support.ts'
import { showLock } from '../state-info.ts'

const test = nodesSuite('locks')

test('a lock is shown with its holders and waiters, and an unused lock has neither', async ({ nodes }) => {
  const application = 'backup.sh on web1'
  const a = (await nodes.submit('openSession', { application, ttlMs: 300_000 })).body.session
  const b = await nodes.openSession()
  const { body: granted } = await nodes.acquire(a, 'x', { value: 'hello', owner: 'o' })
  await nodes.acquire(b, 'x', { wants: [{ mode: 'shared', lock: 'x' }] })

  const { body } = await nodes.query('get', { lock: 'x' }, { node: 2 })
  const { tag, ...shown } = body
  ok(tag !== (await nodes.query('get', { lock: 'unused' })).body.tag)

  const heldSinceMs = body.holders[0].sinceMs
  const queuedSinceMs = body.waiters[0].sinceMs
  ok(heldSinceMs > 0 && queuedSinceMs >= heldSinceMs)
  equal(shown, {
    lock: 'x',
    permits: 0,
    used: 1,
    sharers: 0,
    waiting: 1,
    delayedUntilMs: 0,
    highestToken: granted.tokens.x,
    values: {},
    holders: [
      {
        session: a,
        application,
        id: 'x',
        owner: 'o',
        mode: 'exclusive',
        count: 1,
        value: 'hello',
        token: granted.tokens.x,
        sinceMs: heldSinceMs,
      },
    ],
    waiters: [
      {
        session: b,
        application: null,
        id: 'x',
        owner: '',
        mode: 'shared',
        count: 1,
        value: null,
        token: null,
        sinceMs: queuedSinceMs,
      },
    ],
  })

  const unused = await nodes.query('get', { lock: 'unused' })
  equal([unused.status, unused.body.holders, unused.body.waiting], [200, [], 0])
})

test('an exclusive lock has no sharers, even if its owner also acquires it in shared mode', async ({
  nodes,
}) => {
  const session = await nodes.openSession()
  await nodes.acquire(session, 'reentered')

  const wants = [{ mode: 'shared', lock: 'reentered' }]
  for (const id of ['1', '2']) {
    is((await nodes.acquire(session, id, { wants, reentrant: true })).body.status, 'granted')
  }

  const { holders, sharers } = (await nodes.query('get', { lock: 'reentered' })).body
  equal([holders.length, sharers], [3, 0])
})

test('names may be long and contain any characters, but `__proto__` is rejected', async ({ nodes }) => {
  const session = await nodes.openSession()

  for (const lock of ['a/b/c', 'Größe ?&#%', '語'.repeat(512)]) {
    const { body } = await nodes.acquire(session, lock.slice(0, 9), { wants: [{ mode: 'exclusive', lock }] })

    equal(Object.keys(body.tokens), [lock])
    is((await nodes.query('get', { lock })).body.holders[0].session, session)
    is((await nodes.query('validate', { lock, token: body.tokens[lock] })).body, true)
  }

  is((await nodes.acquire(session, '__proto__')).body.error.code, 'bad-request')
})

test('locks are listed by prefix, in pages', async ({ nodes }) => {
  const session = await nodes.openSession()

  for (const lock of ['list/1', 'list/2', 'list/3', 'lisu']) {
    await nodes.acquire(session, lock.replace('/', '-'), {
      wants: [{ mode: 'exclusive', lock }],
    })
  }

  // Returns the names on a page, followed by its cursor.
  const names = async (page: object): Promise<unknown[]> => {
    const { body } = await nodes.query('list', { prefix: 'list/', ...page })
    return [...body.items.map(({ lock }: { lock: string }) => lock), body.cursor]
  }

  equal(await names({ limit: 2 }), ['list/1', 'list/2', 'list/2'])
  equal(await names({ limit: 2, cursor: 'list/2' }), ['list/3', null])
  equal(await names({ limit: 3, cursor: 'a' }), ['list/1', 'list/2', 'list/3', null])
  equal(await names({ cursor: 'z' }), [null])
})

test('long values shorten the pages of a listing, but no lock is omitted', async ({ nodes }) => {
  const session = await nodes.openSession()

  // JSON needs six characters for each of these, so 70 values exceed a page of 1 MB.
  const value = '\x01'.repeat(4_096)
  const names = Array.from({ length: 70 }, (_, index) => `long/${index + 100}`)
  await Promise.all(
    names.map((lock) =>
      nodes.acquire(session, lock.replace('/', '-'), { value, wants: [{ mode: 'exclusive', lock }] }),
    ),
  )

  const wants = [{ mode: 'shared', lock: 'much' }]
  await Promise.all(names.map((_, index) => nodes.acquire(session, `${index}`, { value, wants })))

  const listed: string[] = []
  for (let cursor: string | null = 'long/'; cursor !== null;) {
    const { body } = await nodes.query('list', { prefix: 'long/', limit: 1_000, cursor: cursor })
    const { length } = JSON.stringify(body)
    ok(length <= 1_000_000, `${length}`)

    listed.push(...body.items.map(({ lock }: { lock: string }) => lock))
    cursor = body.cursor
  }

  equal(listed, names)

  // The lists within a lock or a session are cut short too, but the counts stay complete.
  const { sharers, holders } = (await nodes.query('get', { lock: 'much' })).body
  is(sharers, 70)
  ok(holders.length > 10 && holders.length < 70)

  const { requests, requestList } = (await nodes.query('session', { session })).body
  is(requests, 140)
  ok(requestList.length > 10 && requestList.length < 140)

  await nodes.submit('closeSession', { session })
})

test('a token is valid while its holder has the lock', async ({ nodes }) => {
  const session = await nodes.openSession()
  const { body } = await nodes.acquire(session, 'fenced')
  const isValid = async (token: number): Promise<unknown> =>
    (await nodes.query('validate', { lock: 'fenced', token }, { node: 2 })).body
  const token = body.tokens.fenced

  equal([await isValid(token), await isValid(token + 1)], [true, false])

  await nodes.release(session, 'fenced')
  is(await isValid(token), false)

  const { body: again } = await nodes.acquire(session, 'fenced')
  ok(again.tokens.fenced > token)
  is((await nodes.query('validate', { lock: 'fenced', token: 'x' })).status, 400)
})

test('each holder of a shared lock has a valid token', async ({ nodes }) => {
  const session = await nodes.openSession()
  const wants = [{ mode: 'shared', lock: 'shared' }]
  const tokens: number[] = []

  for (let id = 0; id < 30; id++) {
    tokens.push((await nodes.acquire(session, `${id}`, { wants })).body.tokens.shared)
  }

  for (const token of [tokens[0], tokens.at(-1)]) {
    is((await nodes.query('validate', { lock: 'shared', token })).body, true)
  }

  // A listing shows only ten holders per lock.
  is((await nodes.query('list', { prefix: 'shared' })).body.items[0].holders.length, 10)
  is((await nodes.query('get', { lock: 'shared' })).body.holders.length, 30)
})

test('named values are set by the holder and survive the release', async ({ nodes }) => {
  const session = await nodes.openSession()
  await nodes.acquire(session, 'valued')
  const set = (name: string, value: string | null) =>
    nodes.submit('setValue', { session, id: 'valued', lock: 'valued', name, value })

  is((await set('position', '42')).status, 200)

  // A lock can have 16 named values.
  for (let n = 1; n < 16; n++) await set(`${n}`, '')
  equal((await set('one-more', '')).body.error.code, 'too-many-values')

  for (let n = 1; n < 16; n++) await set(`${n}`, null)
  await nodes.release(session, 'valued')
  equal((await nodes.query('get', { lock: 'valued' })).body.values, { position: '42' })
  is((await set('position', '43')).body.error.code, 'not-holder')
})

test('a client that follows a lock also sees changes that happen between its requests', async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  const get = (seen?: string, holdMs = 0) =>
    nodes.query('get', { lock: 'followed', seen }, { holdMs, node: 3 })
  const first = get((await get()).body.tag, 50_000)

  await nodes.untilPolling({ node: 3 })
  await nodes.acquire(a, 'followed')
  const { body } = await first
  is(body.holders[0].session, a)
  equal((await get(body.tag)).body, body)

  await nodes.release(a, 'followed')
  await nodes.acquire(b, 'followed')
  const { body: second } = await get(body.tag, 50_000)
  is(second.holders[0].session, b)
  equal((await get(second.tag, 20)).body, second)
  is(await nodes.polling(3), 0)
})

test('a client that disconnects early leaves no long poll open', async ({ nodes }) => {
  const { app } = nodes.node(3)
  const { tag: seen } = (await nodes.query('get', { lock: 'left' })).body
  const controller = new AbortController()

  // The node cannot read until it receives messages again.
  nodes.network.withhold(3)
  const received = once(app.server, 'request')
  const result = fetch(`${nodes.urls[2]}/queries/locks/get?holdMs=50000`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ lock: 'left', seen }),
    signal: controller.signal,
  })

  const [, response] = await received
  await nodes.untilPolling({ node: 3 })
  controller.abort()
  await Promise.all([result.catch(() => undefined), once(response, 'close')])

  nodes.network.release(3)
  await nodes.untilPolling({ polls: 0, node: 3 })
})

test('clients that wait for the same change share one frozen response', async ({ nodes }) => {
  await nodes.acquire(await nodes.openSession(), 'shared text')

  const show = () => showLock(nodes.replica().state, 'shared text', nodes.replica().history.id)
  is(show(), show())
  ok(Object.isFrozen(show()))
})

test.run()
