// Sessions and their locks, on three nodes with real sockets.

import { LockClient, type LockSession, permits, ServiceError, shared } from '@quorate/client'
import { waitUntil } from '@quorate/test-support/wait-until'
import { equal, is, ok } from 'uvu/assert'
import { type ClientContext, clientSuite, openSessions, timeouts } from './client-suite.test-support.ts'

const test = clientSuite('client sessions')

/** Returns the error of a call that must fail. */
const rejection = async (call: Promise<unknown>): Promise<ServiceError> => {
  const error = await call.then(
    () => null,
    (reason: unknown) => reason,
  )
  if (error instanceof ServiceError) return error
  throw new Error(`No ServiceError: ${error}`)
}

/** Resolves when `count` requests wait for the lock. */
async function untilWaiting({ nodes }: ClientContext, lock: string, count = 1): Promise<void> {
  await waitUntil(async () => (await nodes.query('get', { lock })).body.waiting === count)
}

test('a lock is released at the end of its block, and the next holder gets a higher token', async (context) => {
  const [a, b] = (await openSessions(context, 2)) as [LockSession, LockSession]
  let next: ReturnType<LockSession['acquire']>
  let first: number

  {
    await using lock = await a.acquire('reports/daily')
    first = lock.token
    is(await b.tryAcquire('reports/daily'), null)

    next = b.acquire('reports/daily')
    await untilWaiting(context, 'reports/daily')
    is(lock.signal.aborted, false)
  }

  ok((await next).token > first)
})

test('tasks of the same session exclude each other', async (context) => {
  const [session] = (await openSessions(context, 1)) as [LockSession]
  let holders = 0
  let holdersMax = 0

  await Promise.all(
    Array.from({ length: 20 }, async () => {
      await using _ = await session.acquire('tasks')
      holdersMax = Math.max(holdersMax, ++holders)
      await session.tryAcquire('another')
      holders -= 1
    }),
  )

  is(holdersMax, 1)
})

test('a request may combine exclusive and shared locks and permits', async (context) => {
  const [a, b] = (await openSessions(context, 2)) as [LockSession, LockSession]

  await using both = await a.acquire(['10', shared('2'), permits('pool', 2, 3)])

  equal(Object.keys(both.tokens).sort(), ['10', '2', 'pool'])

  // `token` belongs to the first lock of the request, although an object lists the key '2' before '10'.
  is(both.token, both.tokens['10'])
  ok(await b.tryAcquire([shared('2'), permits('pool', 1, 3)]))
  is(await b.tryAcquire(permits('pool', 1, 3)), null)
})

test('a request leaves the queue when it times out or its signal fires', async (context) => {
  const [a, b] = (await openSessions(context, 2)) as [LockSession, LockSession]

  const held = await a.acquire('busy')
  is((await rejection(b.acquire('busy', { waitMs: 20 }))).code, 'timeout')

  const controller = new AbortController()
  const reason = new Error('enough')
  const waiting = b.acquire('busy', { signal: controller.signal })
  await untilWaiting(context, 'busy')
  controller.abort(reason)
  is(await waiting.catch((error) => error), reason)

  await untilWaiting(context, 'busy', 0)
  await held.release()
  ok(await b.tryAcquire('busy'))
})

test('a call with an aborted signal acquires nothing', async (context) => {
  const [a, b] = (await openSessions(context, 2)) as [LockSession, LockSession]
  is(await a.acquire('aborted', { signal: AbortSignal.abort('no') }).catch((error) => error), 'no')
  ok(await b.tryAcquire('aborted'))
})

test('many calls can share a signal without a warning', async (context) => {
  const [session] = (await openSessions(context, 1)) as [LockSession]
  const warnings: Error[] = []
  const recordWarning = (warning: Error): void => void warnings.push(warning)

  process.on('warning', recordWarning)
  const { signal } = new AbortController()
  const names = Array.from({ length: 20 }, (_, i) => `signal ${i}`)
  await Promise.all(names.map((name) => session.acquire(name, { signal })))
  process.off('warning', recordWarning)

  equal(warnings, [])
})

test('an owner can reenter its lock, but never waits for itself', async (context) => {
  const [a, b] = (await openSessions(context, 2)) as [LockSession, LockSession]
  const owner = 'job'

  await a.acquire('x', { owner })
  await a.acquire('x', { owner, reentrant: true })
  await a.acquire(shared('y'), { owner })
  is((await rejection(a.acquire('y', { owner }))).code, 'upgrade-rejected')

  await b.acquire('z', { owner })
  const waiting = b.acquire('x', { owner })
  await untilWaiting(context, 'x')
  const { code, details, outcome } = await rejection(a.acquire('z', { owner }))
  equal([code, outcome], ['deadlock', 'unapplied'])
  equal(
    (details['cycle'] as Record<string, string>[]).map(({ session, lock }) => [session, lock]),
    [
      [a.id, 'z'],
      [b.id, 'x'],
    ],
  )

  await a.close()
  await waiting
})

test("when an operator takes a lock away, only that lock's signal fires", async (context) => {
  const [a] = (await openSessions(context, 1)) as [LockSession]
  const taken = await a.acquire('taken')
  const kept = await a.acquire('kept')
  const lost = new Promise((resolve) => taken.signal.addEventListener('abort', resolve))

  await context.nodes.submit('forceRelease', { lock: 'taken' })
  await lost

  is(taken.signal.reason.code, 'released-by-operator')
  is(kept.signal.aborted, false)
})

test('ending a session notifies its locks and its waiting calls', async (context) => {
  const [a, b] = (await openSessions(context, 2)) as [LockSession, LockSession]
  await b.acquire('waited for')
  const lock = await a.acquire('held')
  const waiting = rejection(a.acquire('waited for'))
  await untilWaiting(context, 'waited for')

  await context.nodes.submit('endSession', { session: a.id })

  is((await waiting).code, 'session-ended')
  is(lock.signal.reason.code, 'session-ended')
  is((await rejection(a.acquire('another'))).code, 'session-ended')

  // Releasing and closing have no effect now.
  await lock.release()
  await a.close()
})

test("other clients see a holder's value and a lock's named values", async (context) => {
  const [a] = (await openSessions(context, 1)) as [LockSession]
  await using lock = await a.acquire('told', { value: 'first' })

  await lock.proclaim('second')
  await lock.setValue('last run', 'today')
  const { holders, values } = await context.client.get('told')

  equal([holders[0]?.value, values], ['second', { 'last run': 'today' }])
})

test('a client can close even if a session had expired before `openSession` resolved', async ({ urls }) => {
  const client = new LockClient({ urls })

  // The client relies on a session for nine tenths of its TTL minus the grace, which leaves 0.01 ms.
  const session = await client.openSession({ ttlMs: 2_000, graceMs: 1_799.99 })

  is(session.signal.aborted, true)

  await client.close()
})

test('a client releases all locks even if it and its sessions are closed at the same time', async ({
  urls,
  client: other,
}) => {
  const client = new LockClient({ urls, ...timeouts })
  const sessions = await Promise.all([1, 2].map(() => client.openSession({ ttlMs: 60_000 })))

  await Promise.all(sessions.map((session) => session.acquire(shared('closed twice'))))
  const closed = [sessions[0]?.close(), client.close()]
  await client.close()

  is((await other.get('closed twice')).sharers, 0)

  await Promise.all(closed)
})

test('closing a client cancels its waits, and nothing is sent afterwards', async ({ urls }) => {
  const client = new LockClient({ urls })

  const leaders = client.observe('nobody leads')
  is((await leaders.next()).value, null)

  const next = rejection(leaders.next())
  await client.close()
  is((await next).code, 'unavailable')
  is((await rejection(client.openSession())).message, 'The client was closed')
})

test.run()
