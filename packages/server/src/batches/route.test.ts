import { connect, ServiceError } from '@quorate/client'
import { type CallAnswer, Nodes } from '@quorate/client/base'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { allow } from '../access/rules.ts'
import { patientLimits } from '../counter.test-support.ts'
import { notes } from '../derived/notes.test-support.ts'
import type { Routes } from '../http/schemas.ts'
import { DevGroup } from '../node/dev-group.ts'
import { answerLengthMax, openCallsMax } from './route.ts'

const test = suite('batches')
let group: DevGroup<typeof notes.machine>

test.before(async () => {
  group = await DevGroup.open(notes, { log: null, limits: patientLimits, insecure: false })
  await group.createToken('ann', { role: 'client', token: 'ann' })
  await group.createToken('root', { role: 'operator', token: 'root' })
})
test.after(() => group.close())

const post = (path: string, input?: unknown, headers: object = {}) => ({
  method: 'POST',
  path,
  headers: { 'content-type': 'application/json', ...headers },
  body: JSON.stringify(input),
})

const inject = (calls: readonly object[], token = 'ann') =>
  group
    .node(1)
    .app.inject({ method: 'POST', url: '/batch', headers: { authorization: token }, payload: { calls } })

/** Returns the result of each call, or else its status and the code of its error. */
async function send(calls: readonly object[], token?: string): Promise<unknown[]> {
  const { answers } = (await inject(calls, token)).json<{ answers: CallAnswer[] }>()
  return answers.map((answer) => {
    if (typeof answer === 'string') return answer
    const { result, error } = JSON.parse(answer[1])
    return error === undefined ? result : `${answer[0]} ${error.code}`
  })
}

test('each call has its own outcome, permission, idempotency key and deadline', async () => {
  const once = post('/commands/count', undefined, { 'idempotency-key': 'a' })
  const calls = [
    once,
    once,
    post('/commands/remove', 'absent'),
    post('/commands/remove', 7),
    post('/commands/clear'),
    post('/commands/count', undefined, { 'idempotency-key': 'b', 'quorate-deadline': '1' }),
    post('/nothing'),
    post('/%ff'),
  ]
  const refusals = ['409 not-found', '400 bad-request', '403 forbidden', '410 too-late']
  equal(await send(calls), [1, 1, ...refusals, '404 no-such-route', '400 bad-request'])
  equal(await send([once, post('/commands/count')]), [1, 2])
})

test('a batch needs a token, and its calls cannot bring another', async () => {
  is((await inject([post('/commands/count')], 'eve')).statusCode, 401)
  is((await inject([post('/commands/clear', undefined, { authorization: 'root' })])).statusCode, 400)
})

test('every route of the OpenAPI document is refused in a batch, except for commands, queries and the time', async () => {
  const { paths } = (await group.node(1).app.inject('/openapi.json')).json<{
    paths: Record<string, object>
  }>()
  for (const [template, methods] of Object.entries(paths))
    for (const method of Object.keys(methods)) {
      const call = { method: method.toUpperCase(), path: template.replaceAll(/{.*?}/g, '1') }
      const isRefused = (await inject([call], 'root')).body.includes('must be sent alone')
      is(isRefused, !/^\/(commands\/|queries\/|time$)/.test(template), `${method} ${template}`)
    }
})

test('a long answer is dropped, and the client fetches it alone', async () => {
  const value = 'x'.repeat(answerLengthMax)
  await using client = connect<typeof notes>(group.url(1), { token: 'ann', answerMs: 60_000 })
  await client.submit.put({ key: 'long', value })
  equal(await send([post('/queries/note', 'long'), post('/queries/size')]), ['answer-too-long', 1])
  equal(await Promise.all([client.query.note('long'), client.query.size()]), [value, 1])
})

test('calls beyond the limit are not run, and the node has room again afterwards', async () => {
  const calls = Array.from({ length: 128 }, () => post('/commands/count'))
  const before = group.node(1).replica.state.count
  const sendAll = async (): Promise<unknown[]> =>
    (await Promise.all(Array.from({ length: openCallsMax / calls.length + 1 }, () => send(calls)))).flat()
  const run = (await sendAll()).filter((answer) => answer !== 'not-run')
  is(run.length, openCallsMax)
  equal(await send([post('/commands/count')]), [before + openCallsMax + 1])
})

test("a client's calls of one turn share one log entry, and each gets its own outcome", async () => {
  await using client = connect<typeof notes>(group.url(1), { token: 'ann', answerMs: 60_000 })
  const first = await client.submit.count()
  const { applied } = group.node(1).replica.status
  const [refusal, ...counts] = await Promise.all([
    client.submit.clear(undefined).catch((error) => error),
    ...Array.from({ length: 20 }, () => client.submit.count()),
  ])
  ok(refusal instanceof ServiceError && refusal.code === 'forbidden')
  equal(new Set(counts), new Set(counts.map((_, place) => first + 1 + place)))
  // On a slow host, the node's turn can end within a batch.
  ok(group.node(1).replica.status.applied - applied < counts.length / 2)
})

test("a call to a hand-written route is subject to that route's role and prefixes, and can have bytes", async () => {
  const routes = (app: Routes): void => {
    app.addContentTypeParser('application/octet-stream', { parseAs: 'buffer' }, (_, body, done) =>
      done(null, body),
    )
    app.get('/high', { batchable: true, ...allow('operator', 'nameless') }, () => 'high')
    app.get('/all', { batchable: true, ...allow('reader') }, () => 'all')
    app.put('/keys/:key', { batchable: true, ...allow('client', { keys: 'key' }) }, ({ body }) => [
      ...(body as Buffer),
    ])
  }
  const own = await DevGroup.open(
    { machine: notes.machine, routes },
    { log: null, limits: patientLimits, insecure: false },
  )
  const token = await own.createToken('bob', { role: 'client', prefixes: { keys: ['bob'] } })
  const nodes = new Nodes([own.url(1)], { token, answerMs: 60_000 })
  const body = Uint8Array.of(0, 255)
  const requests = [
    ...['/high', '/all'].map((path) => ({ method: 'GET', path }) as const),
    ...['/keys/ann', '/keys/ann%2F1', '/keys/bob%2F1'].map(
      (path) => ({ method: 'PUT', path, body }) as const,
    ),
  ]
  const answers = await Promise.all(
    requests.map((request) => nodes.ask(() => ({ ...request, batchable: true }))),
  )
  equal(
    answers.map(({ status, body }) => (status === 200 ? body : status)),
    [403, 403, 403, 403, [0, 255]],
  )
  match((await own.node(1).app.inject('/metrics')).body, 'route="/batch",status="200"')
  nodes.close()
  await own.close()
})

test('calls that never end make room when their client has gone', async () => {
  let begun = 0
  const routes = (app: Routes): void => {
    app.get('/never', { batchable: true }, () => new Promise(() => void begun++))
    app.get('/now', { batchable: true }, () => ({}))
  }
  const own = await DevGroup.open(
    { machine: notes.machine, routes },
    { log: null, limits: { deadlineMs: 50 } },
  )
  const ask = (path: string, signal: AbortSignal | null = null): Promise<string> => {
    const body = JSON.stringify({ calls: Array(128).fill({ method: 'GET', path }) })
    const headers = { 'content-type': 'application/json' }
    return fetch(`${own.url(1)}/batch`, { method: 'POST', headers, body, signal }).then(
      (answer) => answer.text(),
      String,
    )
  }
  const leave = new AbortController()
  for (let sent = 0; sent < openCallsMax; sent += 128) void ask('/never', leave.signal)
  await waitUntil(() => begun === openCallsMax)
  match(await ask('/now'), 'not-run')
  leave.abort()
  await waitUntil(async () => (await ask('/now')).includes('200'))
  match(await ask('/now'), '200')
  await own.close()
})

test.run()
