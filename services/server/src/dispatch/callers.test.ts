// Tests the caller that reducers, queries and watches see, and users whom the service authenticates itself.

import { connect } from '@quorate/client'
import { defineMachine, isUser, Rejection } from '@quorate/core'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup } from '../node/dev-group.ts'
import { defineService } from '../service/define-service.ts'
import { query } from '../service/shorthand.ts'

declare module '@quorate/core' {
  interface Claims {
    readonly org: string
  }
}

const machine = defineMachine({
  name: 'callers',
  version: 1,
  initial: () => ({ count: 0 }),
  inputs: { who: z.unknown(), reset: z.void() },
  reducers: { who: (state, _, { caller }) => ({ caller, count: ++state.count }), reset() {} },
})

const seenTokens = new Set<string>()
let expiresAtMs: number | undefined

const service = defineService({
  machine,
  prefixKinds: ['things'],
  authenticate(token) {
    seenTokens.add(token)
    if (token === 'bug') throw new TypeError('secret')
    if (token === 'nameless') return { name: '' }
    return token.startsWith('jwt-') ? { name: token.slice(4), claims: { org: 'acme' }, expiresAtMs } : null
  },
  commands: { who: 'client', reset: 'operator' },
  queries: {
    me: query(z.void(), (_state, _, caller) => caller, { names: 'scoped' }),
    count({ count }, _, { role }) {
      if (role !== 'operator') throw new Rejection('not-for-you', 'Only for operators')
      return count
    },
  },
  watches: { me: (_state, _, caller) => caller.name },
  routes: (app) => void app.get('/own', { config: { role: 'reader' } }, () => ({})),
})

const test = suite<{ group: DevGroup<typeof machine> }>('callers')

test.before(async (context) => {
  context.group = await DevGroup.open(service, { log: null, limits: patientLimits, insecure: false })
  await context.group.createToken('ann', { role: 'client', token: 'ann' })
  await context.group.createToken('team', { role: 'reader', token: 'team', prefixes: { things: ['a/'] } })
})

test.after(({ group }) => group.close())

const connectAs = (group: DevGroup<typeof machine>, token: string) =>
  connect<typeof service>(group.url(1), { token, responseTimeoutMs: 60_000 })

const awaitCode = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'done',
    ({ code }) => code,
  )

test('reducers, queries and watches get the caller, and a user is distinct from an identity of the same name', async ({
  group,
}) => {
  const counts = new Set<number>()

  for (const [token, expected] of [
    ['ann', { name: 'ann', role: 'client' }],
    ['jwt-ann', { name: 'user:ann', role: 'client', claims: { org: 'acme' } }],
  ] as const) {
    await using client = connectAs(group, token)
    const forged = [{ name: 'root', role: 'operator' }, 'who', null]
    const { caller, count } = await client.submit.who(forged, { idempotencyKey: 'same' })
    counts.add(count)

    is(isUser(caller), token === 'jwt-ann')
    equal([caller, await client.query.me()], [expected, expected])

    for await (const name of client.watch.me()) {
      is(name, expected.name)
      break
    }
  }

  // Both commands were applied, so the two callers do not share idempotency keys.
  is(counts.size, 2)

  // `authenticate` never sees the group's own tokens.
  is(seenTokens.has('ann'), false)

  // A command that is submitted directly to a replica has no caller.
  equal((await group.node(2).replica.submit.who(0)).caller, null)
})

test('a user cannot reach routes outside the service definition through any adapter', async ({ group }) => {
  const { app } = group.node(1)
  const headers = { authorization: 'Bearer jwt-ann' }
  const paths = app.swagger().paths as Record<string, Record<string, { security?: unknown[] }>>
  using socket = await RawSocket.open(group.url(1))
  const admitted: string[] = []

  for (const [path, operations] of Object.entries(paths)) {
    for (const [verb, { security }] of Object.entries(operations)) {
      if (security?.length === 0 || path.startsWith('/watches/')) continue
      const method = verb.toUpperCase() as 'GET'
      const url = path.replace(/\{.*?\}/g, '1')
      const response = await app.inject({ method, url, headers })
      const [status] = await socket.call(url, { token: 'jwt-ann' })
      if (response.statusCode !== 401 || ![401, 404].includes(status)) admitted.push(path)
    }
  }

  ok(Object.keys(paths).length > 30)
  equal([...new Set(admitted)].sort(), [
    '/commands/reset',
    '/commands/who',
    '/queries/admin/time',
    '/queries/count',
    '/queries/me',
  ])

  // Within the service, a user has only the role of a client.
  await using user = connectAs(group, 'jwt-ann')
  equal(
    [await awaitCode(user.submit.reset()), await awaitCode(user.query.count())],
    ['forbidden', 'not-for-you'],
  )
})

test('an open query admits identities with prefixes', async ({ group }) => {
  await using team = connectAs(group, 'team')
  equal([await awaitCode(team.query.me()), await awaitCode(team.query.count())], ['done', 'forbidden'])
})

test('a bug in authenticate admits nobody, and is not reported as a wrong token', async ({ group }) => {
  for (const [token, code] of [
    ['wrong', 'unauthorized'],
    ['bug', 'authenticate-failed'],
    ['nameless', 'authenticate-failed'],
  ] as const) {
    await using client = connectAs(group, token)
    is(await awaitCode(client.query.me()), code)
  }
})

test("a watch is closed when its user's token expires", async ({ group }) => {
  await using user = connectAs(group, 'jwt-bob')
  expiresAtMs = Date.now() + 3_600_000
  const watch = user.watch.me()
  await watch.next()

  const now = Date.now
  Date.now = () => now() + 3_600_000
  const error = await watch.next().catch((thrown) => thrown)
  Date.now = now

  match(`${error.code}: ${error.message}`, /^unauthorized: The token has expired/)
})

test.run()
