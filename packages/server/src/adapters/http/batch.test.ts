import { connect, ServiceError } from '@quorate/client'
import type { CallResponse } from '@quorate/client/base'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { patientLimits } from '../../counter.test-support.ts'
import { notes } from '../../dispatch/notes.test-support.ts'
import { DevGroup } from '../../node/dev-group.ts'
import { bodyBytesMax } from '../../overload/limits.ts'
import { openCallsMax, responseLengthMax } from './batch.ts'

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
  const { responses } = (await inject(calls, token)).json<{ responses: CallResponse[] }>()
  return responses.map((response) => {
    if (typeof response === 'string') return response
    const { result, error } = JSON.parse(response[1])
    return error === undefined ? result : `${response[0]} ${error.code}`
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
  ]
  const refusals = ['409 not-found', '400 bad-request', '403 forbidden', '410 command-expired']
  equal(await send(calls), [1, 1, ...refusals])
  equal(await send([once, post('/commands/count')]), [1, 2])
})

test('a batch needs a token, and its calls cannot bring another', async () => {
  is((await inject([post('/commands/count')], 'eve')).statusCode, 401)
  is((await inject([post('/commands/clear', undefined, { authorization: 'root' })])).statusCode, 400)
})

test('a call that needs more of HTTP is not run', async () => {
  const calls = [
    post('/nothing'),
    post('/watches/notes'),
    post('/queries/size?stale=true'),
    post('/commands/remove', 'a', { 'content-type': 'text/plain' }),
    post('/commands/remove', 'a', { 'content-type': undefined }),
    post('/commands/remove', 'é'.repeat(bodyBytesMax / 2)),
    { ...post('/commands/count'), body: '{' },
    { ...post('/commands/count'), body: '{"__proto__":1}' },
    { method: 'GET', path: '/count' },
  ]
  equal(await send(calls), Array(calls.length).fill('not-run'))
})

test('a long answer is dropped, and the client fetches it alone', async () => {
  const value = 'x'.repeat(responseLengthMax)
  await using client = connect<typeof notes>(group.url(1), { token: 'ann', responseTimeoutMs: 60_000 })
  await client.submit.put({ key: 'long', value })
  equal(await send([post('/queries/note', 'long'), post('/queries/size')]), ['response-too-long', 1])
  equal(await Promise.all([client.query.note('long'), client.query.size()]), [value, 1])
})

test('calls beyond the limit are not run, and the node has room again afterwards', async () => {
  const calls = Array.from({ length: 128 }, () => post('/commands/count'))
  const before = group.node(1).replica.state.count
  const sendAll = async (): Promise<unknown[]> =>
    (await Promise.all(Array.from({ length: openCallsMax / calls.length + 1 }, () => send(calls)))).flat()
  const run = (await sendAll()).filter((response) => response !== 'not-run')
  is(run.length, openCallsMax)
  equal(await send([post('/commands/count')]), [before + openCallsMax + 1])
})

test("a client's calls of one turn share one log entry, and each gets its own outcome", async () => {
  await using client = connect<typeof notes>(group.url(1), { token: 'ann', responseTimeoutMs: 60_000 })
  const first = await client.submit.count()
  const { applied } = group.node(1).replica.status
  const [rejection, ...counts] = await Promise.all([
    client.submit.clear(undefined).catch((error) => error),
    ...Array.from({ length: 20 }, () => client.submit.count()),
  ])
  ok(rejection instanceof ServiceError && rejection.code === 'forbidden')
  equal(new Set(counts), new Set(counts.map((_, place) => first + 1 + place)))
  // On a slow host, the node's turn can end within a batch.
  ok(group.node(1).replica.status.applied - applied < counts.length / 2)
})

test.run()
