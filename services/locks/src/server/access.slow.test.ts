// Access control: each operation requires a role, and clients can use only their own sessions.

import { equal, is } from 'uvu/assert'
import { nodesSuite } from './service.test-support.ts'

const users = [
  ['ann', 'client'],
  ['annie', 'client'],
  ['ron', 'reader'],
  ['olga', 'operator'],
] as const

const tokenOf = (name: string): string => `token-of-${name}`

/** Options to send a request as this user. */
const asUser = (name: string) => ({ token: tokenOf(name) })

const test = nodesSuite('roles and sessions', { insecure: false })

test.before(async ({ nodes }) => {
  for (const [name, role] of users) await nodes.group.createToken(name, { role, token: tokenOf(name) })
})

test('each operation requires its role', async ({ nodes: { submit, query } }) => {
  const statuses = ['ron', 'ann', 'olga'].map(
    async (name) => (await submit('openSession', {}, asUser(name))).status,
  )
  equal(await Promise.all(statuses), [403, 200, 200])
  is((await query('list', {}, asUser('ron'))).status, 200)

  for (const [call, name, input] of [
    [query, 'sessions'],
    [submit, 'forceRelease', { lock: 'x' }],
    [submit, 'endSession', { session: 'x' }],
    [submit, 'pause', { paused: false }],
    [query, 'audit'],
    [query, 'isPaused'],
  ] as const) {
    is((await call(name, input, asUser('ann'))).status, 403, name)

    // 404 and 410 also show that access was granted: there is no lock or session `x`.
    is([200, 404, 410].includes((await call(name, input, asUser('olga'))).status), true, name)
  }
})

test('a client can use only its own sessions, and an operator can end any session', async ({ nodes }) => {
  const session = await nodes.openSession(asUser('ann'))
  const commands = Object.entries({
    keepAlive: { session },
    acquire: { session, id: 'x', wants: [{ mode: 'exclusive', lock: 'x' }] },
    proclaim: { session, id: 'x', value: 'v' },
    setValue: { session, id: 'x', lock: 'x', name: 'v', value: 'v' },
    release: { session, id: 'x' },
    closeSession: { session },
  })

  for (const user of ['annie', 'olga']) {
    for (const [name, input] of commands) {
      const denied = await nodes.submit(name, input, asUser(user))
      equal([denied.status, denied.body.error.code], [403, 'forbidden'], name)
    }
  }

  for (const [name, input] of commands.slice(0, -1)) {
    is((await nodes.submit(name, input, asUser('ann'))).status, 200, name)
  }

  is((await nodes.query('session', { session }, asUser('ron'))).status, 200)
  is((await nodes.submit('endSession', { session }, asUser('olga'))).status, 200)
})

test('an audit record names the operator', async ({ nodes: { submit, query } }) => {
  await submit('pause', { paused: false }, asUser('olga'))
  is((await query('audit', {}, asUser('olga'))).body.items.at(-1).by, 'olga')
})

test.run()
