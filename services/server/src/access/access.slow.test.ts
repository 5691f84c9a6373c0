// Tests authentication and authorization: tokens, roles, revocation, expiry and the audit log.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Writable } from 'node:stream'
import type { IdentityInfo } from '@quorate/client'
import { countPolls } from '@quorate/test-support/count-polls'
import { waitUntil } from '@quorate/test-support/wait-until'
import { pino } from 'pino'
import { suite } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { type CounterGroup, openCounters } from '../counter.test-support.ts'
import { actionBytesMax, rejectionsMax } from '../dispatch/audit.ts'
import { errorsMax } from '../overload/log-limits.ts'
import { roles } from './rules.ts'
import { hashToken } from './tokens.ts'

interface Context {
  group: CounterGroup
}

const test = suite<Context>('tokens and roles')

const tokenFor = (name: string): string => `token-of-${name}`

/** The lines that the nodes have logged. */
const logged: string[] = []
const log = pino(
  new Writable({
    write(line, _, done) {
      logged.push(`${line}`)
      done()
    },
  }),
)

test.before(async (context) => {
  context.group = await openCounters({ insecure: false, log })
  for (const role of roles) await context.group.createToken(`the-${role}`, { role, token: tokenFor(role) })
})

test.after(({ group }) => group.close())

const authAs = (name: string) => ({ authorization: `Bearer ${tokenFor(name)}` })

/** Bodies for the routes that `fetchStatus` calls with POST. */
const inputs: Record<string, object> = {
  '/value': { by: 0 },
  '/queries/admin/log': {},
  '/queries/admin/logState': { index: 1 },
}

async function fetchStatus(
  { group }: Context,
  headers: Record<string, string>,
  url: string,
): Promise<number> {
  const request = url in inputs ? ({ method: 'POST', payload: inputs[url] as object } as const) : {}
  return (await group.node(1).app.inject({ url, headers, ...request })).statusCode
}

test('requests without a valid token are denied, except for health, metrics and the OpenAPI document', async (context) => {
  const { app } = context.group.node(1)

  for (const headers of [
    {},
    authAs('nobody'),
    { authorization: `Bearer ${hashToken(tokenFor('client'))}` },
  ]) {
    const response = await app.inject({ url: '/value', headers })
    equal([response.statusCode, response.json().error.code], [401, 'unauthorized'])
    equal([response.headers['www-authenticate'], response.headers['quorate-node']], ['Bearer', '1'])
  }

  for (const path of ['/healthz', '/readyz', '/metrics', '/openapi.json', '/admin/openapi.json']) {
    is(await fetchStatus(context, {}, path), 200, path)
  }
})

test('a route accepts tokens with its role or a higher one, and denies all others', async (context) => {
  // The statuses are for a reader, a client and an operator. `/broken` throws once a caller is admitted.
  const expectedStatuses = {
    '/queries/admin/status': [200, 200, 200],
    '/queries/admin/load': [200, 200, 200],
    '/value': [403, 200, 200],
    '/queries/admin/log': [403, 403, 200],
    '/queries/admin/logState': [403, 403, 200],
    '/broken': [403, 403, 500],
  }

  for (const [url, expected] of Object.entries(expectedStatuses)) {
    equal(
      await Promise.all(
        ['reader', 'client', 'operator'].map((name) => fetchStatus(context, authAs(name), url)),
      ),
      expected,
      url,
    )
  }
})

test('an insecure node denies requests from foreign web pages, unless they have a token', async () => {
  await using group = await openCounters({ allowedHosts: ['counter.example'] })
  const context = { group }
  await context.group.createToken('ann', { role: 'client', token: tokenFor('ann') })

  const foreign = [
    { host: 'evil.example' },
    { origin: 'https://evil.example' },
    { 'sec-fetch-site': 'cross-site' },
  ] as Record<string, string>[]

  for (const headers of foreign) {
    is(await fetchStatus(context, { ...headers, ...authAs('ann') }, '/value'), 200)
    is(await fetchStatus(context, headers, '/value'), 403)
    is(await fetchStatus(context, headers, '/healthz'), 200)
  }
  is(await fetchStatus(context, { host: 'counter.example' }, '/value'), 200)

  // Creating a token needs a token even here, or else anybody could give themselves a proven identity.
  const sha256 = hashToken('mine')
  for (const [url, payload] of [
    ['/commands/admin/createToken', { identity: 'ann', sha256 }],
    ['/commands/admin/createPageToken', { sha256 }],
  ] as const) {
    const response = await context.group.node(1).app.inject({ method: 'POST', url, payload })
    is(response.json().error.code, 'identity-needed')
  }
})

test("a node's web page can read responses from all nodes, but a foreign page cannot", async ({ group }) => {
  const { app } = group.node(2)
  const allowedOrigin = (headers: Readonly<Record<string, unknown>>) => headers['access-control-allow-origin']
  const origin = group.url(1)

  // The page must also be able to read a denial, so that it can prompt for a token.
  for (const [token, status] of [
    [authAs('nobody'), 401],
    [authAs('reader'), 200],
  ] as const) {
    const response = await app.inject({ url: '/queries/admin/status', headers: { origin, ...token } })
    equal([response.statusCode, allowedOrigin(response.headers)], [status, origin])
    is(response.headers['access-control-expose-headers'], 'quorate-node')
  }

  const preflightHeaders = {
    'access-control-request-method': 'PUT',
    'access-control-request-headers': 'authorization',
  }
  const preflight = await app.inject({
    url: '/value',
    method: 'OPTIONS',
    headers: { origin, ...preflightHeaders },
  })
  equal([preflight.statusCode, allowedOrigin(preflight.headers)], [204, origin])
  match(`${preflight.headers['access-control-allow-methods']}`, 'PUT')
  is(preflight.headers['access-control-allow-headers'], 'authorization')

  const foreign = { origin: 'https://evil.example', ...authAs('reader') }
  is(allowedOrigin((await app.inject({ url: '/queries/admin/status', headers: foreign })).headers), undefined)
})

// Creating and revoking tokens

/** Sends a request to node 1 with the operator's token. */
function requestAsOperator(group: CounterGroup, method: 'GET' | 'POST', url: string, payload?: object) {
  return group.node(1).app.inject({ method, url, headers: authAs('operator'), ...(payload && { payload }) })
}

const createToken = (group: CounterGroup, name: string, token: string, fields: object = {}) =>
  requestAsOperator(group, 'POST', '/commands/admin/createToken', {
    identity: name,
    sha256: hashToken(tokenFor(token)),
    ...fields,
  })

const revoke = (group: CounterGroup, identity: string, id?: string) =>
  requestAsOperator(group, 'POST', '/commands/admin/revoke', { identity, id })

const drain = { method: 'POST', url: '/commands/admin/drain', payload: { node: 1 } } as const

const requestAt = (group: CounterGroup, nodeid: number, name: string, url = '/value?stale=true') =>
  group.node(nodeid).app.inject({ url, headers: authAs(name) })

/** Opens a stream and a long poll. The returned `cut` resolves when the node has closed both. */
async function keepOpen(group: CounterGroup, nodeid: number, name: string) {
  const headers = authAs(name)
  const before = await countPolls(group.node(nodeid))

  const stream = await fetch(`${group.url(nodeid)}/watches/changes`, { headers })
  is(stream.status, 200)

  const responses = Promise.allSettled([
    stream.text(),
    fetch(`${group.url(nodeid)}/queries/counted?holdMs=50000`, { headers }),
  ])
  const isOpen = async () => (await countPolls(group.node(nodeid))) > before
  await waitUntil(isOpen)

  // The stream must end with a `reauthenticate` event, and the long poll must lose its connection.
  const cut = responses.then((outcomes) =>
    equal(
      outcomes.map((outcome) =>
        outcome.status === 'rejected' ? 'cut' : `${outcome.value}`.split('\n\n').at(-2),
      ),
      ['event: reauthenticate\ndata: {}', 'cut'],
    ),
  )

  return { isOpen, cut }
}

test('a new token works on all nodes, and revoking it closes its streams and long polls', async ({
  group,
}) => {
  is((await createToken(group, 'ann', 'ann', { role: 'reader' })).statusCode, 200)

  const open = await Promise.all([1, 2, 3].map((nodeid) => keepOpen(group, nodeid, 'ann')))
  is((await revoke(group, 'ann')).statusCode, 200)

  await Promise.all(open.map(({ cut }) => cut))
  for (const nodeid of [1, 2, 3]) is((await requestAt(group, nodeid, 'ann')).statusCode, 401)
  is((await revoke(group, 'ann')).statusCode, 404)
})

test("a token can be rotated without downtime, but all of an identity's tokens have the same permissions", async ({
  group,
}) => {
  const first: IdentityInfo = (await createToken(group, 'bob', 'bob-1', { role: 'client' })).json().result
  equal((await createToken(group, 'bob', 'bob-1', { role: 'client' })).json().result, first)

  const tryCreate = async (...args: [string, string, object?]) =>
    (await createToken(group, ...args)).json().error?.code
  is(await tryCreate('bob', 'bob-2', { role: 'operator' }), 'other-permissions')
  is(await tryCreate('bob', 'bob-2', { role: 'client', prefixes: {} }), 'other-permissions')
  is(await tryCreate('bob', 'bob-2', { role: 'client', prefixes: { typo: ['a'] } }), 'bad-request')
  is(await tryCreate('eve', 'bob-1', { role: 'client' }), 'credential-in-use')
  is(await tryCreate('eve', 'eve'), 'not-found')
  is(await tryCreate('operator', 'eve', { role: 'reader' }), 'bad-request')
  is(await tryCreate('bob', 'bob-2'), undefined)

  const second = await keepOpen(group, 1, 'bob-2')
  await revoke(group, 'bob', first.credentials[0]?.id)
  is((await requestAt(group, 1, 'bob-1')).statusCode, 401)
  is((await requestAt(group, 1, 'bob-2', '/queries/admin/identity')).json().result.role, 'client')
  ok(await second.isOpen())

  await revoke(group, 'bob')
  await second.cut
})

test('an operator who revokes their own token still gets the response', async ({ group }) => {
  await createToken(group, 'leaving', 'leaving', { role: 'operator' })

  const revokeSelf = () =>
    fetch(`${group.url(1)}/commands/admin/revoke`, {
      method: 'POST',
      headers: { ...authAs('leaving'), 'content-type': 'application/json' },
      body: '{"identity":"leaving"}',
    })

  equal([(await revokeSelf()).status, (await revokeSelf()).status], [200, 401])
})

/** Returns the head of an HTTP request with a token. */
const formatHead = (request: string, name: string, bodyLength = 0): string =>
  `${request} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer ${tokenFor(name)}\r\n` +
  `content-type: application/json\r\ncontent-length: ${bodyLength}\r\n\r\n`

/** Writes raw HTTP to node 1, and resolves when the node has received `count` request heads. */
async function sendRaw(group: CounterGroup, text: string, count = 1): Promise<Socket> {
  const { server } = group.node(1).app
  let received = 0
  const countRequest = (): number => received++
  server.on('request', countRequest)

  const socket = connect(Number(new URL(group.url(1)).port), '127.0.0.1').on('error', () => {})
  socket.write(text)
  await waitUntil(() => received === count)

  server.off('request', countRequest)
  return socket
}

test('a revoked operator cannot revoke others with a request whose body it has held back', async ({
  group,
}) => {
  await createToken(group, 'slow', 'slow', { role: 'operator' })
  await createToken(group, 'victim', 'victim', { role: 'reader' })

  const body = '{"identity":"victim"}'
  const socket = await sendRaw(group, formatHead('POST /commands/admin/revoke', 'slow', body.length))
  await revoke(group, 'slow')
  socket.setEncoding('utf8').write(body)
  const [response] = await once(socket, 'data')
  socket.destroy()

  match(response, /^HTTP\/1.1 401 /)
  is((await requestAt(group, 1, 'victim')).statusCode, 200)
})

test('a request that waits behind a long poll is not applied after its token was revoked', async ({
  group,
}) => {
  await createToken(group, 'patient', 'patient', { role: 'operator' })

  const poll = `${formatHead('GET /queries/counted?holdMs=50000', 'reader', 2)}{}`
  await sendRaw(group, poll + formatHead('POST /commands/admin/enableTls', 'patient'), 2)
  await revoke(group, 'patient')

  logged.length = 0
  const { submit } = group.node(1).replica

  // Raising the counter completes the long poll, so that the node gets to the request behind it.
  await submit.add(1)
  await waitUntil(() => logged.some((line) => line.includes('enableTls')))
  await submit.add(-1)

  is(JSON.parse(`${logged.find((line) => line.includes('enableTls'))}`).audit.status, 401)

  // There is no CA, which shows that TLS was not enabled.
  is((await group.node(1).app.inject('/tls/ca')).statusCode, 404)
})

// The audit log and log limits

test('the audit log names the identity behind each operator action, and no log shows a token hash', async ({
  group,
}) => {
  logged.length = 0
  await createToken(group, 'cat', 'cat', { role: 'reader' })
  await group.node(2).app.inject({ ...drain, headers: authAs('cat') })
  await group.node(2).app.inject(drain)
  await requestAsOperator(group, 'GET', '/backup')
  const listed = await requestAsOperator(group, 'GET', '/queries/admin/identities')

  const audits = logged.map((line) => JSON.parse(line).audit).filter(Boolean)

  // An action is logged twice, first with its body, then with its status. The anonymous request is omitted.
  equal(
    audits.map(({ identity, method, url, status, body }) => [identity, `${method} ${url}`, status ?? body]),
    [
      ['the-operator', 'POST /commands/admin/createToken', { identity: 'cat', role: 'reader' }],
      ['the-operator', 'POST /commands/admin/createToken', 200],
      ['cat', 'POST /commands/admin/drain', 403],
      ['the-operator', 'GET /backup', undefined],
      ['the-operator', 'GET /backup', 200],
    ],
  )

  const shown = [
    ...logged,
    listed.body,
    (await requestAsOperator(group, 'POST', '/queries/admin/log')).body,
  ].join()
  for (const secret of [tokenFor('cat'), hashToken(tokenFor('cat')).slice(0, 12)]) not.match(shown, secret)
})

test("padding the URL does not hide an operator's change from the audit log", async ({ group }) => {
  logged.length = 0
  const url = `/commands/admin/resume?${'&'.repeat(2_000)}`
  is((await requestAsOperator(group, 'POST', url, { node: 3 })).statusCode, 200)

  const audit = logged.map((line) => JSON.parse(line).audit).find(Boolean)
  equal([audit.url, audit.body], ['/commands/admin/resume', { node: 3 }])
})

test('a reader cannot flood the log with denied requests', async () => {
  await using group = await openCounters({ insecure: false, log })

  await group.createToken('noisy', { role: 'reader', token: tokenFor('noisy') })
  for (let count = 0; count < 3 * rejectionsMax; count++) {
    await group.node(1).app.inject({ ...drain, headers: authAs('noisy') })
  }

  // The extra line says that further rejections are omitted.
  is(logged.filter((line) => JSON.parse(line).audit?.identity === 'noisy').length, rejectionsMax + 1)
})

test('a fencer that uses up its audit log quota is rejected, but an operator is not', async () => {
  await using group = await openCounters({ insecure: false, log })
  const url = '/commands/admin/reportFenced'

  for (const [role, isLimited] of [
    ['fencer', true],
    ['operator', false],
  ] as const) {
    await group.createToken(role, { role, token: tokenFor(role) })
    logged.length = 0

    let actions = 0
    for (let count = 0; count < 2_400; count++) {
      const request = { method: 'POST', url, headers: authAs(role), payload: { node: 2, atMs: 1 } } as const
      if ((await group.node(1).app.inject(request)).statusCode !== 429) actions++
    }

    const lines = logged.filter((line) => line.includes('"audit"'))
    equal([actions < 2_400, lines.join('').length < 1.1 * actionBytesMax], [isLimited, isLimited])

    // Each action logs two lines. Rejections are logged up to their limit, plus a line that says so.
    is(lines.length, 2 * actions + (isLimited ? rejectionsMax + 1 : 0))
  }
})

test('a bug in a route cannot fill the log', async () => {
  await using group = await openCounters({ log })

  logged.length = 0
  for (let count = 0; count < 2 * errorsMax; count++) await group.node(1).app.inject('/broken')

  // Level 50 is pino's `error`. The extra line says that further errors are omitted.
  is(logged.filter((line) => JSON.parse(line).level === 50).length, errorsMax + 1)
})

// Nodes without a majority

test('without a majority, a node uses the tokens it last knew, and still expires them', async () => {
  await using group = await openCounters({ insecure: false, optionsOf: () => ({ storage: undefined }) })
  const expiresAtMs = Date.now() + 3_600_000
  await group.createToken('ann', { role: 'reader', token: tokenFor('ann'), expiresAtMs })
  const { cut } = await keepOpen(group, 1, 'ann')

  await Promise.all([group.crash(2), group.crash(3)])
  await waitUntil(() => !group.node(1).replica.status.primary)
  is((await requestAt(group, 1, 'ann')).statusCode, 200)
  is((await requestAt(group, 1, 'unknown')).statusCode, 503)

  const { now } = Date
  Date.now = () => expiresAtMs

  try {
    await cut
    match((await requestAt(group, 1, 'ann')).json().error.message, /^The token expired at 20/)
  } finally {
    Date.now = now
  }

  // This node has no state, so it knows no token.
  await group.crash(1)
  await group.restart(1)
  is((await requestAt(group, 1, 'ann')).statusCode, 503)
})

test('a rejoining node rejects commands whose token was revoked while it was away', async () => {
  await using group = await openCounters({ insecure: false })
  await group.createToken('ann', { role: 'client', token: tokenFor('ann') })
  const { replica, app } = group.node(3)

  group.network.partition([[1, 2], [3]])
  await waitUntil(() => !replica.status.primary)
  await group.node(1).service.identities.revoke('ann')

  const response = app
    .inject({ method: 'POST', url: '/value', headers: authAs('ann'), payload: { by: 1 } })
    .then(
      ({ statusCode }) => statusCode,
      () => 'cut off',
    )
  await waitUntil(() => replica.status.pending.reads + replica.status.pending.commands > 0)
  group.network.heal()

  is(await response, 401)
  is(await replica.read(({ value }) => value), 0)
})

test.run()
