// Tests of access: each role may do certain things, and clients use only their own sessions.

import { equal, is } from 'uvu/assert'
import { nodesSuite, pathOf } from './service.test-support.ts'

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

test('each route requires its role', async ({ nodes: { ask } }) => {
  const status = async (name: string, ...call: Parameters<typeof ask>): Promise<number> =>
    (await ask(call[0], call[1], call[2], by(name))).status
  const opens = ['POST', '/sessions', {}] as const
  equal(
    [await status('ron', ...opens), await status('ann', ...opens), await status('olga', ...opens)],
    [403, 201, 201],
  )
  is(await status('ron', 'GET', '/locks'), 200)
  for (const [method, path, body] of [
    ['GET', '/sessions'],
    ['POST', '/operator/force-release', { lock: 'x' }],
    ['DELETE', '/operator/sessions/x'],
    ['PUT', '/operator/paused', { paused: false }],
    ['DELETE', '/drains/3'],
    ['GET', '/operator/audit'],
    ['GET', '/operator/config'],
  ] as const) {
    is(await status('ann', method, path, body), 403, path)
    is([200, 204, 404, 410].includes(await status('olga', method, path, body)), true, path)
  }
})

test('a client can use only its own sessions, and an operator can end any session', async ({ nodes }) => {
  const session = await nodes.openSession(by('ann'))
  const path = pathOf(session)
  const uses = [
    ['PUT', `${path}/alive`],
    ['POST', `${path}/requests`, { id: 'x', wants: [{ mode: 'exclusive', lock: 'x' }] }],
    ['PUT', `${path}/requests/x/value`, { value: 'v' }],
    ['PUT', '/locks/x/values/v', { session, id: 'x', value: 'v' }],
    ['DELETE', `${path}/requests/x`],
    ['DELETE', path],
  ] as const
  for (const name of ['annie', 'olga'])
    for (const [method, url, given] of uses) {
      const refused = await nodes.ask(method, url, given, by(name))
      equal([refused.status, refused.body.error.code], [403, 'forbidden'], url)
    }
  for (const [method, url, given] of uses.slice(0, -1))
    is((await nodes.ask(method, url, given, by('ann'))).status < 300, true, url)
  is((await nodes.ask('GET', path, undefined, by('ron'))).status, 200)
  is((await nodes.ask('DELETE', `/operator${path}`, undefined, by('olga'))).status, 204)
})

test('an audit record names the operator', async ({ nodes: { ask } }) => {
  await ask('PUT', '/operator/paused', { paused: false }, by('olga'))
  is((await ask('GET', '/operator/audit', undefined, by('olga'))).body.records.at(-1).by, 'olga')
})

test.run()
