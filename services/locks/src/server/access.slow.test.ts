// Tests of access: each role may do certain things, and clients use only their own sessions.

import { equal, is } from 'uvu/assert'
import { nodesSuite } from './service.test-support.ts'

const people = [
  ['ann', 'client'],
  ['annie', 'client'],
  ['ron', 'reader'],
  ['olga', 'operator'],
] as const

const tokenOf = (name: string): string => `token-of-${name}`

/** Options to send a request as this person. */
const by = (name: string) => ({ token: tokenOf(name) })

const test = nodesSuite('roles and sessions', { insecure: false })

test.before(async ({ nodes }) => {
  for (const [name, role] of people) await nodes.group.createToken(name, { role, token: tokenOf(name) })
})

test('each operation requires its role', async ({ nodes: { submit, query } }) => {
  const opens = ['ron', 'ann', 'olga'].map(async (name) => (await submit('openSession', {}, by(name))).status)

  equal(await Promise.all(opens), [403, 200, 200])
  is((await query('list', {}, by('ron'))).status, 200)
  for (const [call, name, input] of [
    [query, 'sessions'],
    [submit, 'forceRelease', { lock: 'x' }],
    [submit, 'endSession', { session: 'x' }],
    [submit, 'pause', { paused: false }],
    [query, 'audit'],
    [query, 'isPaused'],
  ] as const) {
    is((await call(name, input, by('ann'))).status, 403, name)
    is([200, 404, 410].includes((await call(name, input, by('olga'))).status), true, name)
  }
})

test('a client can use only its own sessions, and an operator can end any session', async ({ nodes }) => {
  const session = await nodes.openSession(by('ann'))
  const uses = Object.entries({
    keepAlive: { session },
    acquire: { session, id: 'x', wants: [{ mode: 'exclusive', lock: 'x' }] },
    proclaim: { session, id: 'x', value: 'v' },
    setValue: { session, id: 'x', lock: 'x', name: 'v', value: 'v' },
    release: { session, id: 'x' },
    closeSession: { session },
  })

  for (const person of ['annie', 'olga']) {
    for (const [name, input] of uses) {
      const refused = await nodes.submit(name, input, by(person))
      equal([refused.status, refused.body.error.code], [403, 'forbidden'], name)
    }
  }

  for (const [name, input] of uses.slice(0, -1)) {
    is((await nodes.submit(name, input, by('ann'))).status, 200, name)
  }
  is((await nodes.query('session', { session }, by('ron'))).status, 200)
  is((await nodes.submit('endSession', { session }, by('olga'))).status, 200)
})

test('an audit record names the operator', async ({ nodes: { submit, query } }) => {
  await submit('pause', { paused: false }, by('olga'))
  is((await query('audit', {}, by('olga'))).body.items.at(-1).by, 'olga')
})

test.run()
