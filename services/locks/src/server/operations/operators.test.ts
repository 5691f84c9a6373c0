import { equal, is, match } from 'uvu/assert'
import { defaultConfig } from '../../machine/config.ts'
import { nodesSuite } from '../service.test-support.ts'

const test = nodesSuite('operators')

test('an operator can take a lock from its holder', async ({ nodes }) => {
  const session = await nodes.openSession()
  await nodes.acquire(session, 'x')
  equal((await nodes.ask('POST', '/operator/force-release', { lock: 'x' })).body, { requests: 1 })
  const { status, body } = await nodes.ask('POST', '/operator/force-release', { lock: 'x' })
  equal([status, body.error.code], [404, 'no-lock'])
})

test('an operator can end a session', async ({ nodes }) => {
  const path = `/operator/sessions/${encodeURIComponent(await nodes.openSession())}`
  is((await nodes.ask('DELETE', path)).status, 204)
  is((await nodes.ask('DELETE', path)).status, 410)
})

test('nothing is granted while grants are paused', async ({ nodes }) => {
  const session = await nodes.openSession()
  is((await nodes.ask('PUT', '/operator/paused', { paused: true })).status, 204)
  const waiting = nodes.acquire(session, 'paused', {}, { holdMs: 30_000 })
  await nodes.untilPolling()
  match((await nodes.ask('GET', '/metrics')).body, '\nquorate_locks_paused 1\n')
  await nodes.ask('PUT', '/operator/paused', { paused: false })
  is((await waiting).status, 200)
})

test('a drained node is not ready, but its running jobs can still open sessions', async ({ nodes }) => {
  const ready = async (node: number): Promise<number> =>
    (await nodes.ask('GET', '/readyz', undefined, { node })).status
  const session = await nodes.openSession({ node: 2 })
  is((await nodes.ask('PUT', '/drains/2', undefined, { node: 2 })).status, 200)
  equal([await ready(1), await ready(2)], [200, 503])
  is((await nodes.ask('POST', '/sessions', {}, { node: 2 })).status, 201)
  // Existing sessions of the drained node continue.
  is((await nodes.acquire(session, 'drained', {}, { node: 2 })).status, 200)
  is((await nodes.ask('GET', '/readyz', undefined, { node: 2 })).body.error.code, 'draining')
  await nodes.ask('DELETE', '/drains/2')
  await nodes.ask('GET', '/healthz', undefined, { node: 2 })
  is(await ready(2), 200)
})

test('the audit records each action, and the shared settings are shown', async ({ nodes: { ask } }) => {
  for (const paused of [true, false]) await ask('PUT', '/operator/paused', { paused })
  const { body } = await ask('GET', '/operator/audit?limit=1000')
  const { number, atMs, ...last } = body.records.at(-1)
  equal(last, { by: 'anybody', action: 'resume', details: {} })
  equal([number, typeof atMs], [body.records.length, 'number'])
  const { body: page } = await ask('GET', `/operator/audit?limit=1&after=${number - 2}`)
  equal([page.records[0].action, page.after], ['pause', number - 1])
  equal((await ask('GET', '/operator/config')).body, { config: defaultConfig, paused: false })
})

test.run()
