// Routes that acquire, wait for and release locks.

import { setTimeout as sleep } from 'node:timers/promises'
import { Waits } from '@quorate/server/internal'
import { waitUntil } from '@quorate/test-support/wait-until'
import { equal, is, match } from 'uvu/assert'
import { Nodes, nodesSuite } from '../service.test-support.ts'

const test = nodesSuite('requests')

const exclusive = (lock: string) => ({ mode: 'exclusive', lock })

test('several locks are granted in one step, and a repeated request gets the same tokens', async ({
  nodes,
}) => {
  const session = await nodes.openSession()
  const wants = [exclusive('a/b'), { mode: 'permits', lock: 'pool', count: 2, of: 3 }]

  const granted = await nodes.acquire(session, 'first', { wants })

  is(granted.status, 200)
  is(granted.body.status, 'granted')
  equal(Object.keys(granted.body.tokens), ['a/b', 'pool'])

  equal((await nodes.acquire(session, 'first', { wants }, { node: 2 })).body, granted.body)
  is((await nodes.acquire(session, 'first', { wants: [exclusive('other')] })).status, 400)

  equal((await nodes.release(session, 'first', { node: 3 })).body, { released: true })
  equal((await nodes.release(session, 'first')).body, { released: false })
})

test('a request with waitMs 0 is not queued if the lock is held', async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'try')

  const rejected = await nodes.acquire(b, 'try', { waitMs: 0 }, { holdMs: 10_000 })
  equal([rejected.status, rejected.body], [200, { status: 'none' }])

  const waiting = await nodes.acquire(b, 'try', { id: 'later' })
  equal([waiting.status, waiting.body], [200, { status: 'waiting', others: 0 }])
})

test('a long poll returns as soon as the lock is granted, even if it was released on another node', async ({
  nodes,
}) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'held')

  const waiting = nodes.acquire(b, 'held', {}, { holdMs: 50_000, node: 2 })
  await nodes.untilPolling({ node: 2 })
  await nodes.release(a, 'held')
  const { status, body } = await waiting

  equal([status, body.status], [200, 'granted'])
  is(await nodes.polling(2), 0)
})

test('a long poll returns after holdMs, and the request stays queued', async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'slow')

  const first = await nodes.acquire(b, 'slow', {}, { holdMs: 20 })
  equal([first.status, first.body], [200, { status: 'waiting', others: 0 }])

  const followed = nodes.query('request', { session: b, id: 'slow' }, { holdMs: 50_000, node: 3 })
  await nodes.untilPolling({ node: 3 })
  await nodes.release(a, 'slow')
  is((await followed).body.status, 'granted')
  for (const node of [1, 3]) is(await nodes.polling(node), 0)
})

test("a long poll returns as soon as the request's waitMs expires", async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'impatient')

  const { status, body } = await nodes.acquire(b, 'impatient', { waitMs: 50 }, { holdMs: 50_000 })

  equal([status, body], [200, { status: 'none' }])
})

test('a long poll returns when the request is withdrawn or its session is closed', async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'given-up')

  const cancelled = nodes.acquire(b, 'given-up', { id: '1' }, { holdMs: 50_000 })
  await nodes.untilPolling()
  await nodes.release(b, '1')
  equal((await cancelled).body, { status: 'none' })

  const ended = nodes.acquire(b, 'given-up', { id: '2' }, { holdMs: 50_000 })
  await nodes.untilPolling()
  await nodes.submit('closeSession', { session: b }, { node: 2 })
  const { status, body } = await ended
  equal([status, body.error.code], [410, 'session-ended'])
  is(await nodes.polling(), 0)
})

test('a holder can wait for the loss of its lock', async ({ nodes }) => {
  const session = await nodes.openSession()
  const untilLost = (id: string) =>
    nodes.query('request', { session, id, until: 'lost' }, { holdMs: 50_000, node: 2 })

  for (const [lock, loseLock] of [
    ['forced', () => nodes.submit('forceRelease', { lock: 'forced' })],
    ['given-back', () => nodes.release(session, 'given-back', { node: 3 })],
  ] as const) {
    await nodes.acquire(session, lock)
    const response = untilLost(lock)
    await nodes.untilPolling({ node: 2 })
    await loseLock()

    equal((await response).body, { status: 'none' })
  }

  await nodes.acquire(session, 'ended')
  const response = untilLost('ended')
  await nodes.untilPolling({ node: 2 })
  await nodes.submit('endSession', { session })

  is((await response).status, 410)
  is(await nodes.polling(2), 0)
})

test('an expired session loses its locks to the waiting requests', async ({ nodes }) => {
  const short = await nodes.openSession({ ttlMs: 2_000 })
  const long = await nodes.openSession()
  await nodes.acquire(short, 'expiring')

  const response = nodes.query(
    'request',
    { session: short, id: 'expiring', until: 'lost' },
    { holdMs: 50_000 },
  )

  is((await nodes.acquire(long, 'expiring', {}, { holdMs: 50_000, node: 2 })).body.status, 'granted')
  is((await response).status, 410)
  is(await nodes.polling(), 0)
})

test('a request that can never be granted is rejected with the reason', async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'x')
  await nodes.acquire(b, 'y')
  await nodes.acquire(a, 'y', { id: 'waits' })

  const deadlock = await nodes.acquire(b, 'x')
  equal([deadlock.status, deadlock.body.error.code], [409, 'deadlock'])
  equal(
    deadlock.body.error.data.cycle.map(({ session, lock }: Record<string, string>) => [session, lock]),
    [
      [b, 'x'],
      [a, 'y'],
    ],
  )
  is((await nodes.acquire(b, 'x', { detectDeadlock: false })).body.status, 'waiting')

  await nodes.acquire(a, 's', { wants: [{ mode: 'shared', lock: 's' }] })
  is((await nodes.acquire(a, 's', { id: 'up' })).body.error.code, 'upgrade-rejected')

  const other = await nodes.acquire(a, 'p', { wants: [{ mode: 'permits', lock: 's', count: 1, of: 2 }] })
  equal([other.status, other.body.error.code, other.body.error.data.lock], [409, 'permits-differ', 's'])
})

test('a holder can change its value until it releases the lock', async ({ nodes }) => {
  const session = await nodes.openSession()
  await nodes.acquire(session, 'leader', { value: 'one' })
  const proclaim = (value: string) => nodes.submit('proclaim', { session, id: 'leader', value })

  is((await proclaim('two')).status, 200)
  is((await nodes.query('get', { lock: 'leader' })).body.holders[0].value, 'two')

  await nodes.release(session, 'leader')
  const rejected = await proclaim('three')
  equal([rejected.status, rejected.body.error.code], [409, 'not-holder'])
})

test('a request is rejected if it is invalid or has no session', async ({ nodes }) => {
  is((await nodes.acquire('anybody:gone', 'x')).status, 410)
  is((await nodes.query('request', { session: 'anybody:gone', id: 'x' })).status, 410)

  const session = await nodes.openSession()

  for (const [body, message] of [
    [{ wants: [] }, /wants/],
    [{ wants: [{ mode: 'alone', lock: 'x' }] }, /mode/],
    [{ wants: [{ mode: 'permits', lock: 'x', count: 3, of: 2 }] }, /count/],
    [{ wants: [exclusive('x'), exclusive('x')] }, /twice/],
    [{ wants: [exclusive('x'.repeat(513))] }, /lock/],
    [{ value: 'x'.repeat(5000) }, /value/],
  ] as const) {
    const response = await nodes.acquire(session, 'x', body)
    equal([response.status, response.body.error.code], [400, 'bad-request'])
    match(response.body.error.message, message)
  }

  is((await nodes.acquire(session, 'x', {}, { holdMs: 60_001 })).status, 400)
})

test('a waiting client is woken only by changes to its own request', async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'calm')

  // A long poll calls `track` each time it goes to sleep, so a needless wake-up would add a call.
  const { track } = Waits.prototype
  let sleeps = 0
  Waits.prototype.track = function (read, wake) {
    sleeps += 1
    return track.call(this, read, wake) as never
  }

  const waiting = nodes.acquire(b, 'calm', {}, { holdMs: 50_000 })
  await waitUntil(() => sleeps > 0)
  await nodes.acquire(await nodes.openSession(), 'calm')
  await nodes.acquire(b, 'another')
  await nodes.release(a, 'calm')
  is((await waiting).body.status, 'granted')

  Waits.prototype.track = track
  is(sleeps, 1)
})

test('a long poll for the loss of a lock does not return when other sessions join the queue', async ({
  nodes,
}) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  const c = await nodes.openSession()
  await nodes.acquire(a, 'busy')

  const lost = nodes.query('request', { session: a, id: 'busy', until: 'lost' }, { holdMs: 50_000 })
  await nodes.untilPolling()
  for (const session of [b, c]) await nodes.acquire(session, 'busy')
  await sleep(20)
  is(await nodes.polling(), 1)

  await nodes.release(a, 'busy')
  is((await lost).body.status, 'none')
})

test('a request stays queued when its client disconnects', async ({ nodes }) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'left')

  const controller = new AbortController()
  const response = fetch(`${nodes.urls[0]}/commands/locks/acquire?holdMs=50000`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ session: b, id: 'left', wants: [exclusive('left')] }),
    signal: controller.signal,
  })

  await nodes.untilPolling()
  controller.abort()
  is(await response.catch(() => 'disconnected'), 'disconnected')

  await nodes.untilPolling({ polls: 0 })
  is(await nodes.polling(), 0)

  await nodes.release(a, 'left', { node: 2 })
  is((await nodes.query('request', { session: b, id: 'left' }, { node: 3 })).body.status, 'granted')
})

test('a node without a majority does not confirm a grant or a token, even for a stale query', async () => {
  const nodes = await Nodes.open({ limits: { deadlineMs: 100 } })
  try {
    await nodes.replica().ready()
    const { submit } = nodes.replica()
    await submit.openSession({ id: 's', client: 'ann', ttlMs: 60_000, lockDelayMs: 0 })
    nodes.network.partition([[1], [2, 3]])

    for (const [name, input] of [
      ['request', { session: 's', id: 'x' }],
      ['validate', { lock: 'x', token: 1 }],
    ] as const) {
      is((await nodes.ask('POST', `/queries/locks/${name}?stale=true`, input)).status, 503, name)
    }
  } finally {
    await nodes.close()
  }
})

test('a client whose node dies keeps its lock, and can continue on another node', async ({ nodes }) => {
  const a = await nodes.openSession({ node: 3 })
  const b = await nodes.openSession()
  const { body: granted } = await nodes.acquire(a, 'survives', {}, { node: 3 })
  const waiting = nodes.acquire(b, 'survives', {}, { holdMs: 50_000 })

  await nodes.untilPolling()
  nodes.network.crashNode(3)

  is((await nodes.submit('keepAlive', { session: a }, { node: 2 })).status, 200)
  equal((await nodes.acquire(a, 'survives', {}, { node: 2 })).body, granted)
  is((await nodes.release(a, 'survives', { node: 2 })).body.released, true)
  is((await waiting).body.status, 'granted')
})

test('a node that shuts down responds to its waiting clients, whose requests stay queued', async ({
  nodes,
}) => {
  const a = await nodes.openSession()
  const b = await nodes.openSession()
  await nodes.acquire(a, 'open')
  const waiting = nodes.acquire(b, 'open', {}, { holdMs: 50_000 })
  await nodes.untilPolling()

  await nodes.node(1).app.close()
  const { status, body } = await waiting

  equal([status, body], [200, { status: 'waiting', others: 0 }])
  is((await nodes.query('request', { session: b, id: 'open' }, { node: 2 })).body.status, 'waiting')
})

test.run()
