// Commands and queries of a defined service, through `connect` and as plain JSON.

import { deepStrictEqual } from 'node:assert'
import { type Connection, connect, ServiceError } from '@quorate/client'
import { suite } from 'uvu'
import { equal, is, match, ok, throws } from 'uvu/assert'
import { z } from 'zod'
import { roles } from '../../access/rules.ts'
import { patientLimits } from '../../counter.test-support.ts'
import { notes } from '../../dispatch/notes.test-support.ts'
import { DevGroup } from '../../node/dev-group.ts'
import { defineService } from '../../service/define-service.ts'
import { query } from '../../service/shorthand.ts'

interface Context {
  group: DevGroup<typeof notes.machine>
  client: Connection<typeof notes>
}

const test = suite<Context>('derived routes')

test.before(async (context) => {
  context.group = await DevGroup.open(notes, { log: null, limits: patientLimits, insecure: false })
  for (const role of roles) await context.group.createToken(role, { role, token: role })
  context.client = connect<typeof notes>(context.group.url(1), { token: 'client', responseTimeoutMs: 60_000 })
})

test.after(async ({ group, client }) => {
  await client.close()
  await group.close()
})

async function post(
  { group }: Context,
  url: string,
  payload = '',
  { token = 'client', type = 'application/json' } = {},
) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': type }
  const response = await group.node(2).app.inject({ method: 'POST', url, headers, payload })
  return { status: response.statusCode, ...response.json() }
}

const expectFailure = (call: Promise<unknown>): Promise<ServiceError> =>
  call.then(
    () => Promise.reject(new Error('The call has succeeded')),
    (error) => (error instanceof ServiceError ? error : Promise.reject(error)),
  )

const date = new Date('2027-01-02T03:04:05.006Z')
const value = {
  date,
  bigint: 2n ** 64n,
  bytes: Uint8Array.of(0, 255),
  map: new Map([['a', [date]]]),
  set: new Set(['b']),
  either: { day: '2027-01-01', at: date },
}

test('values keep their types in inputs, results and the data of rejections', async ({ client }) => {
  deepStrictEqual(await client.submit.echo(value), value)

  const oddValues = [
    undefined,
    -0,
    Number.NaN,
    { $date: 1 },
    JSON.parse('{"__proto__": 1}'),
    { error: { code: 'a' } },
  ]
  await client.submit.put({ key: 'odd', value: oddValues })
  deepStrictEqual(await client.query.note('odd'), oddValues)

  const error = await expectFailure(client.submit.remove('none'))
  ok(
    client.isRejection(error, 'not-found') &&
      client.isRejection(error) &&
      !client.isRejection(error, 'too-many-timers'),
  )
  deepStrictEqual([error.data, error.outcome], [{ at: new Date(7) }, 'unapplied'])
})

test('plain JSON supports the same types, and a result can be sent back unchanged', async (context) => {
  const isoDate = date.toISOString()
  const plain = {
    date: isoDate,
    bigint: `${value.bigint}`,
    bytes: 'AP8=',
    map: [['a', [isoDate]]],
    set: ['b'],
    either: { day: '2027-01-01', at: isoDate },
  }

  equal(await post(context, '/commands/echo', JSON.stringify(plain)), { status: 200, result: plain })

  const { status, error } = await post(context, '/commands/echo', JSON.stringify({ ...plain, date: 'today' }))
  equal([status, error.code], [400, 'bad-request'])
  match(error.message, /^date must be a time with its zone/)

  equal(await post(context, '/commands/remove', '"none"'), {
    status: 409,
    error: {
      code: 'not-found',
      message: "There is no note 'none'",
      data: { at: '1970-01-01T00:00:00.007Z' },
      outcome: 'unapplied',
    },
  })
})

test('each route needs its role, and other commands are not exposed', async (context) => {
  const fetchStatus = async (url: string, token: string) => (await post(context, url, '', { token })).status

  // The roles are reader, client and operator.
  equal(await Promise.all(roles.map((role) => fetchStatus('/commands/clear', role))), [403, 403, 200])
  equal([await fetchStatus('/commands/count', 'reader'), await fetchStatus('/events', 'reader')], [403, 403])
  equal(
    [await fetchStatus('/queries/size', 'reader'), await fetchStatus('/queries/size', 'nobody')],
    [200, 401],
  )
  for (const name of ['hidden', 'unchecked', '$drain', '$once', 'constructor']) {
    is(await fetchStatus(`/commands/${name}`, 'operator'), 404)
  }
})

test('an idempotency key works across connections, and hand-written routes coexist with derived routes', async ({
  group,
  client,
}) => {
  await using other = connect<typeof notes>(group.url(3), { token: 'client', responseTimeoutMs: 60_000 })

  const first = await client.submit.count(undefined, { idempotencyKey: 'k' })

  is(await other.submit.count(undefined, { idempotencyKey: 'k' }), first)
  is((await expectFailure(other.submit.remove('a', { idempotencyKey: 'k' }))).code, 'key-reused')
  equal(
    (await group.node(2).app.inject({ url: '/count', headers: { authorization: 'Bearer reader' } })).json(),
    { count: first },
  )
})

test('a retry with reordered fields counts as the same request', async ({ client }) => {
  const sameKey = { idempotencyKey: 'reordered' }

  await client.submit.put({ key: 'reordered', value: [{ a: 1, b: 2 }] }, sameKey)
  await client.submit.remove('reordered')
  await client.submit.put({ value: [{ b: 2, a: 1 }], key: 'reordered' }, sameKey)

  is(await client.query.note('reordered'), undefined)
  is(
    (await expectFailure(client.submit.put({ key: 'reordered', value: [{ a: 2, b: 1 }] }, sameKey))).code,
    'key-reused',
  )
})

test('no input makes a route crash or hang', async (context) => {
  const nestArrays = (levels: number): string => '['.repeat(levels) + ']'.repeat(levels)
  const bodies = [
    '{',
    '{"$map": 1}',
    '{"$object": [[{"toString": 1}, 1]]}',
    nestArrays(501),
    nestArrays(30_000),
    `{"key": "a", "value": ${nestArrays(500)}}`,
  ]

  const urls = Object.keys(context.group.node(2).app.swagger().paths ?? {}).filter((url) =>
    /^\/(commands|queries|watches)\/(?!admin)/.test(url),
  )

  is(urls.length, 15)
  for (const url of urls) {
    for (const type of ['application/json', 'application/vnd.quorate+json']) {
      for (const body of bodies) {
        is(
          (await post(context, url, body, { type, token: 'operator' })).status,
          400,
          `${url} ${type} ${body.slice(0, 30)} ${body.length}`,
        )
      }
    }
  }
})

test('the error message for an input with many mistakes is short', async (context) => {
  const { error } = await post(context, '/commands/climb', JSON.stringify(Array(1000).fill(0)))
  match(error.message, /; 9: [^;]*; and 990 more$/)
})

test('a schema that throws counts as a bug, and the node continues', async (context) => {
  is((await post(context, '/queries/host', '"no URL"')).status, 500)
  is((await expectFailure(context.client.query.host('no URL'))).code, 'schema-failed')
  is(await context.client.query.host('http://a.example/b'), 'a.example')
})

test('an input that cannot be sent fails in the client, and a result that cannot be sent in the node', async ({
  client,
}) => {
  match(
    (await expectFailure(client.submit.put({ key: 'a', value: () => {} }))).message,
    /value\.value is a Function/,
  )
  is((await expectFailure(client.query.table())).code, 'bad-result')
})

test('the OpenAPI document has the input schemas, headers, rejection codes and methods of operations', async ({
  group,
}) => {
  const { paths } = (await group.node(1).app.inject('/openapi.json')).json()
  const { requestBody, parameters, responses } = paths['/commands/echo'].post
  const { properties } = requestBody.content['application/json'].schema

  equal([properties.date, properties.bytes.format], [{ type: 'string', format: 'date-time' }, 'byte'])
  equal(
    parameters.map(({ name }: { name: string }) => name),
    ['idempotency-key', 'quorate-client', 'quorate-sequence', 'quorate-deadline'],
  )
  ok(
    responses[409].content['application/json'].schema.properties.error.properties.code.enum.includes(
      'not-found',
    ),
  )
  equal(
    [Object.keys(paths['/queries/size']).sort(), Object.keys(paths['/queries/note'])],
    [['get', 'post'], ['post']],
  )
})

test('the OpenAPI document has the schemas of results, and a unique id for each operation', async ({
  group,
}) => {
  const readPaths = async (url: string) => (await group.node(1).app.inject(url)).json().paths
  const paths = { ...(await readPaths('/admin/openapi.json')), ...(await readPaths('/openapi.json')) }

  const resultSchema = (path: string) => paths[path].post.responses[200].content['application/json'].schema

  equal(resultSchema('/commands/echo').properties.result.properties.date, {
    type: 'string',
    format: 'date-time',
  })
  equal(
    [resultSchema('/queries/size').required, resultSchema('/queries/firstKey').required],
    [['result'], []],
  )

  const ids = Object.values<object>(paths).flatMap((path) =>
    Object.values(path).map(({ operationId }) => operationId),
  )
  ok(
    ids.includes('submit_echo') && ids.includes('getHealthz') && ids.every((id) => /^[\w.]+$/.test(id ?? '')),
  )
  is(new Set(ids).size, ids.length)
})

test('an invalid definition is rejected', () => {
  const { machine } = notes

  throws(() => defineService({ machine, concurrency: { mail: 1 } }), /concurrency\.mail names no/)
  throws(
    () => defineService({ machine, commands: { unchecked: 'client' } }),
    /no schema for a command 'unchecked'/,
  )
  // @ts-expect-error: the machine has no such command.
  throws(() => defineService({ machine, commands: { pat: 'client' } }), /no schema for a command 'pat'/)
  // @ts-expect-error: there is no such role.
  throws(() => defineService({ machine, commands: { put: 'admin' } }), /commands\.put must be a role/)
  // @ts-expect-error: there is no such option.
  throws(() => defineService({ machine, watch: {} }), /no option 'watch'/)
  throws(
    () => defineService({ machine, queries: { get: (state, key: string) => state.notes.get(key) } }),
    /needs a schema/,
  )
  throws(
    () => defineService({ machine, commands: { put: 'client' }, queries: { put: () => 1 } }),
    /queries\.put has the name of one of the commands/,
  )
  throws(() => defineService({ machine, queries: { ':any': () => 1 } }), /cannot have the name/)
  throws(() => defineService({ machine, previous: notes }), /previous must be/)
})

/** Type-checked, but never called. */
export async function checkTypes(client: Connection<typeof notes>): Promise<unknown[]> {
  // @ts-expect-error: the command is not exposed.
  client.submit.hidden()

  // @ts-expect-error: the input has another type.
  client.submit.remove(5)

  // @ts-expect-error: the query needs an input.
  client.query.note()

  // @ts-expect-error: the machine has no such code.
  client.isRejection(null, 'not-fund')

  defineService({
    machine: notes.machine,
    // @ts-expect-error: the state has no such property.
    queries: { a: query(z.string(), (state, key) => state.nodes.get(key)) },
  })

  // @ts-expect-error: the result is a number.
  const text: string = await client.submit.count()
  for await (const changes of client.watch.notes()) for (const { key } of changes) key satisfies string
  for await (const keys of client.watch.keys('a')) keys satisfies string[]

  // @ts-expect-error: the event has no such property.
  for await (const { removed } of client.events()) return [removed]
  return [text, (await client.submit.echo(value)).date satisfies Date]
}

test.run()
