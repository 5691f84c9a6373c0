// Tests which node the page uses and what it tells its user. Failover itself is tested in `@quorate/client`.

import dns from 'node:dns'
import { once } from 'node:events'
import type { Server, ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type LiveSnapshot, ServiceError } from '@quorate/client'
import { createStandIn } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal, instance, is, match } from 'uvu/assert'
import { Requests } from './requests.ts'
import { parseToken } from './tokens.ts'

type Responder = (response: ServerResponse) => unknown

const json =
  (status: number, body: unknown): Responder =>
  (response) =>
    response.writeHead(status).end(JSON.stringify(body))
const succeedWith = (result: unknown): Responder => json(200, { result })
const rejectWith = (status: number, code: string): Responder =>
  json(status, { error: { code, message: `${code}!` } })
const dead: Responder = (response) => response.destroy()
const stream =
  (data: string): Responder =>
  (response) =>
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(`event: item\ndata: "${data}"\n\n`)

const servers: Server[] = []

const { lookup } = dns

test.after.each(() => {
  Object.assign(dns, { lookup })
  for (const server of servers.splice(0)) server.close().closeAllConnections()
})

/** Starts two nodes that send these responses in order and then repeat the last. The page uses node `a`. */
async function startNodes(responses: { a: Responder[]; b: Responder[] }) {
  const requested: string[] = []
  const keys: unknown[] = []

  const start = async (name: 'a' | 'b'): Promise<string> => {
    const remaining = responses[name]
    const server = createStandIn(({ url, headers }, response) => {
      if (url === '/websocket') return void response.writeHead(404).end()

      if ('quorate-client' in headers) {
        keys.push(`${headers['quorate-client']} ${headers['quorate-sequence']}`)
      }

      requested.push(`${name}${url}`)
      const respond = remaining.length > 1 ? remaining.shift() : remaining[0]
      respond?.(response)
    })

    servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  }

  const a = await start('a')
  const b = await start('b')
  const requests = new Requests(a, null)
  requests.setFallbacks([b])
  return { requests, requested, keys, a, b }
}

const get = (requests: Requests) => requests.query(({ store }) => store.query.get, { key: 'x' })
const put = (requests: Requests) => requests.submit(({ store }) => store.submit.put({ key: 'x', value: '' }))
const follow = (requests: Requests, listener: (snapshot: LiveSnapshot<unknown>, isFirst: boolean) => void) =>
  requests.follow(({ jobs }) => jobs.live.changes, undefined, listener)

const catchError = (response: Promise<unknown>): Promise<ServiceError> =>
  response.then(
    () => Promise.reject(new Error('not refused')),
    (error) => error,
  )

/** Follows a stream until it has sent `last`. Returns the calls that the listener received. */
function followUntil(
  last: string,
  requests: Requests,
  onEvent = (): unknown => undefined,
): Promise<string[]> {
  const calls: string[] = []
  return new Promise((resolve) => {
    const unsubscribe = follow(requests, ({ value, isLive }, isFirst) => {
      if (!isLive) return
      calls.push(...(isFirst ? ['open'] : []), `${value}`)
      if (value !== last) return void onEvent()
      unsubscribe()
      resolve(calls)
    })
  })
}

test('if a node is dead or has no majority, a read and all later requests go to another node', async () => {
  for (const failing of [dead, rejectWith(503, 'no-quorum')]) {
    const { requests, requested, b } = await startNodes({ a: [failing], b: [succeedWith({ value: 1 })] })

    equal(await get(requests), { value: 1 })

    await get(requests)
    equal(requested, ['a/queries/store/get', 'b/queries/store/get', 'b/queries/store/get'])
    is(requests.url.value, b)
  }
})

const clusterTime = succeedWith({ nowMs: 0 })

test('a command without a response is sent to the next node, with the same sequence number', async () => {
  for (const failing of [dead, rejectWith(503, 'no-quorum'), rejectWith(504, 'deadline-exceeded')]) {
    const { requests, keys } = await startNodes({
      a: [clusterTime, failing],
      b: [succeedWith({ version: 2 })],
    })
    equal(await put(requests), { version: 2 })

    // Two requests were sent, and both had the same client id and sequence number.
    equal([keys.length, new Set(keys).size], [2, 1])
  }
})

test('a command is in doubt only if no node can tell its outcome', async () => {
  const forbidden = await startNodes({ a: [rejectWith(401, 'unauthorized')], b: [dead] })
  is((await catchError(put(forbidden.requests))).message, 'unauthorized!')

  const { requests } = await startNodes({ a: [clusterTime, dead], b: [rejectWith(401, 'unauthorized')] })
  match((await catchError(put(requests))).message, /may have been made/)
})

test('if no node can serve a request, the page stays with its node, and says whether any node responded', async () => {
  const { requests, a } = await startNodes({ a: [rejectWith(503, 'no-quorum')], b: [dead] })

  const { message, cause } = await catchError(get(requests))
  equal([message, requests.url.value], ['no-quorum!', a])
  instance(cause, ServiceError)

  const allDead = await startNodes({ a: [dead], b: [dead] })
  is((await catchError(get(allDead.requests))).message, 'No node responds.')
})

test('all streams move to another node when a request finds that their node has failed', async () => {
  const { requests } = await startNodes({
    a: [stream('from a'), dead],
    b: [succeedWith({}), stream('from b')],
  })

  const calls = await followUntil('from b', requests, () => get(requests))

  equal(calls, ['open', 'from a', 'open', 'from b'])
})

test('a stream can move to a node that the page discovered after the stream was opened', async () => {
  const { requests, b } = await startNodes({ a: [stream('from a'), dead], b: [stream('from b')] })

  requests.setFallbacks([])
  const calls = await followUntil('from b', requests, () => requests.setFallbacks([b]))

  equal(calls, ['open', 'from a', 'open', 'from b'])
})

test('a stream that closes without events is reopened without notifying the listener', async () => {
  const empty: Responder = (response) =>
    response.writeHead(200, { 'content-type': 'text/event-stream' }).end()
  const { requests } = await startNodes({ a: [empty], b: [stream('from b')] })

  equal(await followUntil('from b', requests), ['open', 'from b'])
})

test('if the nodes have too many streams, the stream is opened later', async () => {
  const full = rejectWith(429, 'too-many-streams')
  const { requests } = await startNodes({ a: [full, full, stream('later')], b: [dead] })

  equal(await followUntil('later', requests), ['open', 'later'])
})

test('a stream reports that it is rejected for lack of a valid token', async () => {
  const { requests, requested } = await startNodes({ a: [rejectWith(401, 'unauthorized')], b: [dead] })

  const error = await new Promise<ServiceError>((resolve) => {
    const unsubscribe = follow(requests, ({ error }) => {
      if (error === undefined) return
      unsubscribe()
      resolve(error)
    })
  })

  equal([error.code, requested.length], ['unauthorized', 1])
})

test('without a majority, a query returns the last state that the node knew', async () => {
  const { requests, requested } = await startNodes({
    a: [rejectWith(503, 'no-quorum'), succeedWith({ value: 1 })],
    b: [dead],
  })
  equal(await get(requests), { value: 1 })
  is(requested.at(-1), 'a/queries/store/get?stale=true')
})

test('changing a per-node setting does not fail over, and needs no cluster time', async () => {
  const { requests, requested, a } = await startNodes({ a: [dead, succeedWith({})], b: [succeedWith({})] })

  await requests.submit(({ admin }) => admin.submit.unsetSetting({ name: 'x', node: 1 }), a)

  equal(requested, ['a/commands/admin/unsetSetting', 'a/commands/admin/unsetSetting'])
})

/** Gives a node a name that looks like another host, but still resolves to the loopback address. */
function toRemoteUrl(url: string): string {
  const lookupLoopback = (_host: string, options: dns.LookupOptions, callback: () => void) =>
    lookup('127.0.0.1', options, callback)
  Object.assign(dns, { lookup: lookupLoopback })

  return url.replace('127.0.0.1', 'node.example')
}

test('a page that was opened over plain HTTP from another host uses its token, and fails over', async () => {
  const { a, b } = await startNodes({ a: [dead], b: [succeedWith('from b')] })
  const requests = new Requests(toRemoteUrl(a), 'secret')
  requests.setFallbacks([toRemoteUrl(b)])

  is(await get(requests), 'from b')
})

test('any other page keeps its token from nodes on other hosts without TLS', async () => {
  const { requests, requested, a, b } = await startNodes({ a: [dead], b: [succeedWith('from b')] })
  requests.setFallbacks([toRemoteUrl(b)])

  // Without a token, there is nothing to protect.
  is(await get(requests), 'from b')
  requested.length = 0

  requests.authenticate('secret')
  requests.switchTo(toRemoteUrl(b))
  const { code } = await catchError(get(requests))

  equal([code, requests.url.value], ['unavailable', a])
  equal(new Set(requested), new Set(['a/queries/store/get']))
})

test('a chosen node gets all requests, even if it is dead or has no majority', async () => {
  for (const [failing, message] of [
    [dead, 'Node 2 does not respond.'],
    [rejectWith(503, 'no-quorum'), 'no-quorum!'],
  ] as const) {
    const { requests, requested, a, b } = await startNodes({
      a: [succeedWith({ quorum: true })],
      b: [failing],
    })
    requests.setFallbacks([a, b])
    requests.choose({ node: 2, url: b })

    const unsubscribe = follow(requests, () => {})
    const errors = await Promise.all([get(requests), put(requests)].map(catchError))
    await requests.switchToMajority()
    requests.switchTo(a)
    unsubscribe()

    equal(
      errors.map((error) => error.message),
      [message, message],
    )
    equal(
      requested.filter((path) => path.startsWith('a')),
      [],
    )
    is(requests.url.value, b)
  }
})

test('the page fails over again once the user has given up their choice', async () => {
  const { requests, a } = await startNodes({ a: [dead], b: [succeedWith('from b')] })
  requests.choose({ node: 1, url: a })

  requests.choose(null)

  is(await get(requests), 'from b')
})

test('neither a choice nor the check of a new token exposes a token to a node without TLS', async () => {
  const { requests, requested, a, b } = await startNodes({ a: [dead], b: [succeedWith({})] })
  const exposed = { node: 2, url: toRemoteUrl(b) }
  requests.setFallbacks([exposed.url])
  requests.choose(exposed)

  await catchError(requests.identify('secret'))
  requests.authenticate('secret')
  requests.choose(exposed)
  await catchError(get(requests))

  equal([requests.choice.value, requests.url.value], [null, a])
  equal(
    requested.filter((path) => path.startsWith('b')),
    [],
  )
})

test('the check of a token does not change the token in use', async () => {
  const { requests } = await startNodes({ a: [rejectWith(401, 'unauthorized')], b: [dead] })
  requests.authenticate('old')

  const { code } = await catchError(requests.identify('new'))

  equal([code, requests.token.value], ['unauthorized', 'old'])
})

test('pasted text either yields a token that the client accepts, or none', async () => {
  const { requests } = await startNodes({ a: [succeedWith('from a')], b: [dead] })

  for (const text of ['', 'two words', 'one\ntwo', 'quorate_…', 'x'.repeat(16_001)]) {
    is(parseToken(text), null)
  }

  for (const text of ['secret', ' secret\n', 'Bearer secret']) {
    requests.authenticate(parseToken(text))
    equal([requests.token.value, await get(requests)], ['secret', 'from a'])
  }
})

test.run()
