import { equal, is, match } from 'uvu/assert'
import { nodesSuite } from '../service.test-support.ts'

const test = nodesSuite('operators')

test('an operator can take a lock from its holder', async ({ nodes }) => {
  const session = await nodes.openSession()
  await nodes.acquire(session, 'x')

  equal((await nodes.submit('forceRelease', { lock: 'x' })).body, { requests: 1 })

  const { status, body } = await nodes.submit('forceRelease', { lock: 'x' })
  equal([status, body.error.code], [404, 'no-lock'])
})

test('an operator can end a session', async ({ nodes }) => {
  const session = await nodes.openSession()
  is((await nodes.submit('endSession', { session })).status, 200)
  is((await nodes.submit('endSession', { session })).status, 410)
})

test('nothing is granted while grants are paused', async ({ nodes }) => {
  const session = await nodes.openSession()
  is((await nodes.submit('pause', { paused: true })).status, 200)

  const waiting = nodes.acquire(session, 'paused', {}, { holdMs: 30_000 })
  await nodes.untilPolling()
  match((await nodes.ask('GET', '/metrics')).body, '\nquorate_locks_paused 1\n')
  is((await nodes.query('isPaused')).body, true)

  await nodes.submit('pause', { paused: false })
  is((await waiting).body.status, 'granted')
})

test('a drained node is not ready, but its running jobs can still open sessions', async ({ nodes }) => {
  const readinessStatus = async (node: number): Promise<number> =>
    (await nodes.ask('GET', '/readyz', undefined, { node })).status
  const session = await nodes.openSession({ node: 2 })

  is((await nodes.ask('POST', '/commands/admin/drain', { node: 2 }, { node: 2 })).status, 200)
  equal([await readinessStatus(1), await readinessStatus(2)], [200, 503])
  is((await nodes.submit('openSession', {}, { node: 2 })).status, 200)

  // Existing sessions of the drained node continue.
  is((await nodes.acquire(session, 'drained', {}, { node: 2 })).status, 200)
  is((await nodes.ask('GET', '/readyz', undefined, { node: 2 })).body.error.code, 'draining')

  await nodes.ask('POST', '/commands/admin/resume', { node: 2 })
  await nodes.ask('GET', '/healthz', undefined, { node: 2 })
  is(await readinessStatus(2), 200)
})

test('the audit log records each action', async ({ nodes: { submit, query } }) => {
  for (const paused of [true, false]) await submit('pause', { paused })

  const { items } = (await query('audit', { limit: 1_000 })).body
  const { number, atMs, ...last } = items.at(-1)
  equal(last, { by: 'anybody', action: 'resume', details: {} })
  equal([number, typeof atMs], [items.length, 'number'])

  const { cursor } = (await query('audit', { limit: number - 2 })).body
  equal((await query('audit', { limit: 1, cursor })).body.items, [items.at(-2)])
})

test.run()
