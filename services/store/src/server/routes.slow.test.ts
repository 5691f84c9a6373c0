// Tests the HTTP API against three replicas on the in-memory network, which some tests partition.

import { once } from 'node:events'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { DevGroup } from '@quorate/server'
import { asJson } from '@quorate/test-support/store-visitor'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { keyContent } from './schemas.ts'
import { storeService } from './service.ts'
import { type Context, openNodes, patient } from './three-nodes.test-support.ts'

const ifRevision = (revision: number | undefined): Record<string, string> => ({ 'if-match': `"${revision}"` })

const nodes = [1, 2, 3]

const test = suite<Context>('HTTP')

test.before.each(async (context) => {
  Object.assign(context, await openNodes())
})

test.after.each(({ group }) => group.close())

test('a value written on one replica is read on another, with its revision as the ETag', async ({
  group,
  visitor,
}) => {
  const put = await visitor.ask(1, 'PUT /keys/a/b', { value: 'x' })
  is(put.status, 201)

  const response = await fetch(`${group.url(2)}/keys/a/b`)
  is(response.headers.get('etag'), `"${put.body.revision}"`)
  equal(await response.json(), { key: 'a/b', value: 'x', revision: put.body.revision, expiresAtMs: null })
})

test('keys and values are stored unchanged', async ({ group }) => {
  const { port } = new URL(group.url(1))
  const raw = async (method: string, path: string, body = ''): Promise<string> => {
    const [response] = await once(request({ port, method, path }).end(body), 'response')
    return text(response)
  }

  await raw('PUT', '/keys/a/../b', '\ufeffx')

  match(await raw('GET', '/keys/a/../b'), /"key":"a\/..\/b","value":"\ufeffx"/)
  match(await raw('GET', '/keys/b'), /not-found/)
  match(await raw('GET', '//'), /There is no GET \/\/ here/)
})

test('a second put returns 200 with a higher revision, and a deleted key returns 404', async ({
  visitor,
}) => {
  const first = await visitor.ask(1, 'PUT /keys/a', { value: 'x' })
  const second = await visitor.ask(2, 'PUT /keys/a', { value: 'y' })

  is(second.status, 200)
  ok((second.body.revision ?? 0) > (first.body.revision ?? 0))

  is((await visitor.ask(3, 'DELETE /keys/a')).status, 200)
  is((await visitor.ask(1, 'GET /keys/a')).body.error?.code, 'not-found')
  is((await visitor.ask(1, 'DELETE /keys/a')).status, 404)
})

test('the keys with a prefix are listed in order', async ({ visitor }) => {
  for (const key of ['b/2', 'a/1', 'b/1']) await visitor.ask(1, `PUT /keys/${key}`, { value: key })

  const { body } = await visitor.ask(2, 'POST /queries/store/list', asJson({ prefix: 'b/' }))

  equal(
    body.result?.items.map(({ key }) => key),
    ['b/1', 'b/2'],
  )
})

test('a page is bounded by its limit and by its size', async ({ visitor }) => {
  for (let key = 0; key < 10; key++) await visitor.ask(1, `PUT /keys/${key}`, { value: '.'.repeat(120_000) })

  const pages = []
  for (const input of [{ limit: 3 }, {}, { prefix: '1', limit: 1 }]) {
    const { result } = (await visitor.ask(1, 'POST /queries/store/list', asJson(input))).body
    pages.push([result?.items.length, result?.cursor !== null])
  }

  // Each row has the number of keys, and whether more follow. Eight of these values fit into a page of 1 MB.
  equal(pages, [
    [3, true],
    [8, true],
    [1, false],
  ])
})

test('HEAD and GET send the same Content-Length, or both send none', async ({ group, visitor }) => {
  await visitor.ask(1, 'PUT /keys/small', { value: '.' })
  await visitor.ask(1, 'PUT /keys/large', { value: '.'.repeat(1_500_000) })

  for (const path of ['/keys/small', '/keys/large', '/watches/admin/status']) {
    const [head, get] = await Promise.all(
      ['HEAD', 'GET'].map(async (method) => {
        const { headers, body } = await fetch(`${group.url(1)}${path}`, { method })
        await body?.cancel()
        return headers.get('content-length')
      }),
    )
    is(head, get, path)
  }
})

test('a put or delete with an old revision is rejected with 412 and changes nothing', async ({ visitor }) => {
  const { body } = await visitor.ask(1, 'PUT /keys/a', { value: 'x' })
  await visitor.ask(2, 'PUT /keys/a', { value: 'y', headers: ifRevision(body.revision) })

  const late = await visitor.ask(3, 'PUT /keys/a', { value: 'z', headers: ifRevision(body.revision) })

  is(late.status, 412)
  match(late.body.error?.message ?? '', /has revision 3, not 2/)
  is((await visitor.ask(3, 'DELETE /keys/a', { headers: ifRevision(body.revision) })).status, 412)
  is((await visitor.ask(1, 'GET /keys/a')).body.value, 'y')
})

test('If-Match accepts a weak ETag, because proxies that compress responses weaken ETags', async ({
  visitor,
}) => {
  const { body } = await visitor.ask(1, 'PUT /keys/a', { value: 'x' })
  const headers = { 'if-match': `W/"${body.revision}"` }

  is((await visitor.ask(1, 'PUT /keys/a', { value: 'y', headers })).status, 200)
  is((await visitor.ask(1, 'PUT /keys/a', { value: 'z', headers })).status, 412)
})

test('HEAD behaves like GET, without the body', async ({ group, visitor }) => {
  await visitor.ask(1, 'PUT /keys/a', { value: 'x' })

  for (const [path, status] of [
    ['/healthz', 200],
    ['/queries/admin/status', 200],
    ['/keys/a', 200],
    ['/keys/b', 404],
    ['/watches/admin/status', 200],
  ] as const) {
    const response = await fetch(`${group.url(1)}${path}`, { method: 'HEAD' })
    equal([response.status, await response.text()], [status, ''], path)
  }

  const rejected = await fetch(`${group.url(1)}/watches/admin/status`, { method: 'PUT' })
  equal([rejected.status, rejected.headers.get('allow')], [405, 'POST, GET, HEAD'])
})

test('cross-origin requests are denied, but /healthz accepts any host name', async ({ group, visitor }) => {
  const { port } = new URL(group.url(1))

  const fetchStatus = async (
    method: string,
    path: string,
    headers: Record<string, string>,
  ): Promise<number> => {
    const sent = request({ port, method, path, headers }).end(method === 'PUT' ? 'x' : undefined)
    const [response] = await once(sent, 'response')
    response.resume()
    return response.statusCode
  }

  is(await fetchStatus('PUT', '/keys/a', { host: 'evil.example' }), 403)
  is(await fetchStatus('PUT', '/keys/a', { origin: 'https://evil.example' }), 403)
  is(await fetchStatus('GET', '/keys/a', { 'sec-fetch-site': 'cross-site' }), 403)
  is(await fetchStatus('GET', '/healthz', { host: 'node1.example' }), 200)
  is((await visitor.ask(1, 'GET /keys/a')).status, 404)
})

test('only one of several clients can create a key', async ({ visitor }) => {
  const create = { value: 'x', headers: { 'if-none-match': '*' } }

  const responses = await Promise.all(nodes.map((node) => visitor.ask(node, 'PUT /keys/lock', create)))

  equal(responses.map(({ status }) => status).sort(), [201, 412, 412])
})

test('a lease expires unless it is renewed', async ({ visitor }) => {
  const watched = visitor.watch(3, 'short')
  await watched.next()
  await visitor.ask(1, 'PUT /keys/kept?ttlMs=60000', { value: 'x' })

  const expiry = async (request: string): Promise<number> => {
    const { status, body } = await visitor.ask(2, request)
    is(status, 200)
    return (body as { expiresAtMs: number }).expiresAtMs
  }

  const before = await expiry('GET /keys/kept')
  ok((await expiry('PATCH /keys/kept?ttlMs=600000')) >= before + 540_000)

  await visitor.ask(1, 'PUT /keys/short?ttlMs=2000', { value: 'x' })
  for await (const { change } of watched) if (change === 'delete') break
  is((await visitor.ask(3, 'GET /keys/short')).status, 404)
  is((await visitor.ask(2, 'GET /keys/kept')).status, 200)
})

test('a key without a lease cannot be renewed', async ({ visitor }) => {
  await visitor.ask(1, 'PUT /keys/a', { value: 'x' })

  const { status, body } = await visitor.ask(1, 'PATCH /keys/a?ttlMs=1000')

  is(status, 409)
  is(body.error?.code, 'no-lease')
})

test('an invalid request is rejected, and the error says what is wrong', async ({ visitor }) => {
  const cases: readonly (readonly [number, RegExp, string, object?])[] = [
    [404, /There is no GET \/nothing/, 'GET /nothing'],
    [405, /does not accept POST, only GET/, 'POST /keys/a'],
    [400, /1 to 1000 bytes/, `GET /keys/${'k'.repeat(1_001)}`],
    [400, /%ff/, 'GET /keys/%ff'],
    [400, /ttlMs/, 'PUT /keys/a?ttlMs=0', { value: 'x' }],
    [400, /stale/, 'GET /keys/a?stale=maybe'],
    [400, /ttlMs/, 'PATCH /keys/a'],
    [400, /If-Match must be/, 'DELETE /keys/a', { headers: { 'if-match': '7' } }],
    [400, /If-None-Match must be/, 'DELETE /keys/a', { headers: { 'if-none-match': '"7"' } }],
    [413, /at most 1572864 bytes/, 'PUT /keys/a', { value: 'x'.repeat(1_572_865) }],
    [400, /unknown parameter ttl; known parameters: ttlMs, keepLease$/, 'PUT /keys/a?ttl=1000'],
    [
      400,
      /unknown parameter prefx; known parameters: prefix, exact, cursor, limit/,
      'POST /queries/store/list',
      asJson({ prefx: 'a' }),
    ],
    [400, /cursor of the previous page/, 'POST /queries/store/list', asJson({ cursor: '2' })],
    [400, /cursor of the previous page/, 'POST /queries/store/history', asJson({ key: 'a', cursor: 'x' })],
    [400, /unknown parameter revision$/, 'DELETE /keys/a?revision=1'],
  ]

  for (const [status, message, request, options] of cases) {
    const response = await visitor.ask(1, request, options)
    is(response.status, status, request)
    match(response.body.error?.message ?? '', message)
  }

  is((await visitor.ask(1, 'GET /keys/a')).status, 404)
})

test('all endpoints accept the same keys', async ({ visitor }) => {
  const keys = {
    valid: ['.', '..', '-', 'a//b', '\0', 'é'.repeat(500)],
    invalid: ['', `${'é'.repeat(500)}x`, 'a\ud800'],
  }

  for (const key of [...keys.valid, ...keys.invalid]) {
    const isValid = keys.valid.includes(key)

    // A URL cannot express half of a surrogate pair. These are the bytes that a naive encoder would send.
    const path = `/keys/${key === 'a\ud800' ? 'a%ED%A0%80' : `-?name=${encodeURIComponent(key)}`}`
    const requests: [request: string, input?: object][] = [
      [`PUT ${path}`],
      [`GET ${path}`],
      [`DELETE ${path}`],
      ['POST /commands/store/putAll', { keys: [{ key, value: '' }] }],
      ['POST /queries/store/history', { key }],
      ['POST /commands/store/deletePrefix', { prefix: key }],
    ]
    if (key !== '') requests.push(['POST /queries/store/list', { prefix: key }])
    if (key !== '' && !isValid) requests.push(['POST /watches/store/changes', { prefix: key }])

    for (const [request, input] of requests) {
      const { status } = await visitor.ask(1, request, input && asJson(input))
      is(status < 300 ? 'accepted' : status, isValid ? 'accepted' : 400, `${request} ${JSON.stringify(key)}`)
    }

    is(keyContent.safeParse({ key, value: '' }).success, isValid, 'a line of an import file')
  }
})

test('the longest key that is not UTF-8 can be exported and imported', async ({ visitor }) => {
  const putAll = async (content: object): Promise<number> =>
    (await visitor.ask(1, 'POST /commands/store/putAll', asJson({ keys: [content] }))).status

  const keyWithLength = (bytes: number) => ({
    key: '?',
    keyBase64: Buffer.alloc(bytes, 0xff).toString('base64'),
    value: '',
  })

  for (const [bytes, status] of [
    [0, 400],
    [1_001, 400],
    [1_000, 200],
  ] as const) {
    is(await putAll(keyWithLength(bytes)), status)
  }

  const [listed] = (await visitor.ask(1, 'POST /queries/store/list')).body.result?.items ?? []
  is(await putAll({ key: listed?.key, keyBase64: listed?.keyBase64, value: '' }), 200)
})

test('validation of a list of keys stops at the first invalid key', async ({ visitor }) => {
  const keys = Array.from({ length: 1_000 }, () => 0)

  const { body } = await visitor.ask(1, 'POST /commands/store/putAll', asJson({ keys }))

  match(`${body.error?.message}`, /valid: keys\.0: [^;]*$/)
})

test('a value can be up to 1.5 MiB, and is returned in base64 unless it is UTF-8', async ({
  group,
  visitor,
}) => {
  for (const value of ['', 'é'.repeat(786_432)]) {
    is((await visitor.ask(1, 'PUT /keys/a', { value })).status < 300, true)
    is((await visitor.ask(1, 'GET /keys/a')).body.value, value)
  }
  is((await fetch(`${group.url(1)}/keys/a`, { method: 'PUT' })).status, 200)

  await fetch(`${group.url(1)}/keys/a`, { method: 'PUT', body: Buffer.from([0xff]) })
  match(await (await fetch(`${group.url(1)}/keys/a`)).text(), '"value":"/w==","encoding":"base64"')
})

test('a node without a majority returns its last state only on request', async ({ group, visitor }) => {
  await visitor.ask(1, 'PUT /keys/a', { value: 'old' })
  await visitor.ask(1, 'GET /keys/a')

  group.network.partition([[1], [2, 3]])
  await visitor.untilUnhealthy(1)
  await visitor.untilHealthy([2, 3])
  is((await visitor.ask(2, 'PUT /keys/a', { value: 'new' })).status, 200)
  is((await visitor.ask(1, 'GET /keys/a?stale=true')).body.value, 'old')

  group.network.heal()
  await visitor.untilHealthy([1])
  is((await visitor.ask(1, 'GET /keys/a')).body.value, 'new')
})

test('a reader can only read keys, a client can also change them, and the log names the client', async () => {
  const options = { ...patient, insecure: false }
  const group = await DevGroup.open(storeService, options)
  for (const role of ['reader', 'client'] as const) {
    await group.createToken(`the-${role}`, { role, token: role })
  }

  const fetchStatus = async (method: string, token: string): Promise<number> => {
    const headers = { authorization: `Bearer ${token}` }
    return (await fetch(`${group.url(1)}/keys/a`, { method, headers })).status
  }

  for (const [method, reader, client] of [
    ['PUT', 403, 201],
    ['GET', 200, 200],
    ['DELETE', 403, 200],
  ] as const) {
    equal(
      [await fetchStatus(method, 'reader'), await fetchStatus(method, 'client')],
      [reader, client],
      method,
    )
  }

  const logged = [...group.node(1).replica.history.entries()]
    .reverse()
    .flatMap(({ records }) => records)
    .filter(({ kind, name }) => kind === 'command' && !name.startsWith('$'))
    .map(({ name, input }) => [name, (input as { caller: { name: string } }).caller.name])

  equal(logged, [
    ['put', 'the-client'],
    ['delete', 'the-client'],
  ])

  await group.close()
})

test('a request changes nothing if its client disconnects before sending all of it', async ({
  group,
  visitor,
}) => {
  const client = new AbortController()
  const body = new ReadableStream({
    start: (controller) => controller.enqueue(new TextEncoder().encode('half')),
  })
  const options = { method: 'PUT', body, duplex: 'half', signal: client.signal } as const
  const sent = fetch(`${group.url(1)}/keys/a`, options).catch((error: Error) => error.name)

  setTimeout(() => client.abort(), 50)

  is(await sent, 'AbortError')
  is((await visitor.ask(1, 'GET /keys/a')).status, 404)
})

test.run()
