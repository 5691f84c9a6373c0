// Tests which events a client receives from a stream.

import { text } from 'node:stream/consumers'
import { createStandIn, listen } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { Nodes } from '../nodes.ts'
import type { Request } from '../request.ts'
import { type FollowOptions, follow } from './event-stream.ts'

const formatEvent = (name: string, data: unknown): string =>
  `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`

const root = (): Request => ({ method: 'GET', path: '/' })

/** Yields only the events that the node has sent. */
async function* followRoot(nodes: Nodes, signal: AbortSignal, options?: FollowOptions) {
  for await (const event of follow(nodes, root, { ...options, signal })) {
    if (event.event !== 'open') yield event
  }
}

test('an event may contain line separators, which JSON does not escape', async () => {
  const data = { value: 'a\u2028b\u2029c\r\nd' }
  const server = createStandIn((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' })
    response.write(formatEvent('first', data) + formatEvent('second', {}))
  })
  const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000 })

  for await (const { event, data: received } of followRoot(nodes, new AbortController().signal)) {
    equal([event, received], ['first', data])
    break
  }

  nodes.close()
  server.close()
})

test("if the signal fires after the stream has ended, the client throws the signal's reason", async () => {
  const server = createStandIn((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).end(formatEvent('last', {}))
  })
  const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000 })
  const controller = new AbortController()

  const events = followRoot(nodes, controller.signal)
  is((await events.next()).value?.event, 'last')

  controller.abort('enough')
  is(await events.next().catch((reason) => reason), 'enough')

  nodes.close()
  server.close()
})

test('a client whose stream was open keeps reconnecting, however long its node is down', async () => {
  let requests = 0
  const server = createStandIn((_, response) => {
    requests += 1
    if (requests === 2 || requests === 3) response.destroy()
    else response.writeHead(200, { 'content-type': 'text/event-stream' }).end(formatEvent(`${requests}`, {}))
  })

  const nodes = new Nodes([await listen(server)], {
    responseTimeoutMs: 60_000,
    deadlineMs: 1,
  })
  const events = followRoot(nodes, new AbortController().signal)

  // Each event is named after its request, and requests 2 and 3 failed.
  equal([(await events.next()).value?.event, (await events.next()).value?.event], ['1', '4'])

  nodes.close()
  server.close()
})

test('a rejected stream is opened on another node, but other requests stay with the first node', async () => {
  const rejection = { error: { code: 'too-many-streams', message: '' } }
  const full = createStandIn(
    (_, response) => void response.writeHead(429, { 'quorate-node': 1 }).end(JSON.stringify(rejection)),
  )

  /** Has no majority, and says so in each stream. */
  const cutOff = createStandIn((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).end(formatEvent('no-quorum', {}))
  })
  const free = createStandIn((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(formatEvent('current', {}))
  })
  const servers = [full, cutOff, free]
  const urls = await Promise.all(servers.map(listen))
  const nodes = new Nodes(urls, { responseTimeoutMs: 60_000 })
  const { signal } = new AbortController()

  for await (const { event, node } of followRoot(nodes, signal)) {
    equal([event, node.url, nodes.current.url], ['current', urls[2], urls[0]])
    break
  }

  nodes.close()

  const onlyFull = new Nodes(urls.slice(0, 1), { responseTimeoutMs: 60_000 })
  const error = await followRoot(onlyFull, signal)
    .next()
    .catch((thrown) => thrown)
  is(error.code, 'too-many-streams')

  onlyFull.close()
  for (const server of servers) server.close()
})

test('each stream gets a new request, which can name the id of the last event', async () => {
  const server = createStandIn(async (request, response) => {
    const id = Number(JSON.parse(await text(request)).id) + 1
    const data = JSON.stringify([request.method, request.headers['content-type']])
    response.writeHead(200, { 'content-type': 'text/event-stream; charset=utf-8' })
    response.end(`:\r\n\r\nid: ${id}\r\ndata: ${data}\r\n\r\n`)
  })

  const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000 })
  const seen: unknown[] = []
  let lastId = '0'
  const request = (): Request => ({ method: 'POST', path: '/', body: { id: lastId } })

  for await (const { event, id, data } of follow(nodes, request)) {
    lastId = id ?? lastId
    if (seen.push(event === 'open' ? event : `${id} ${data}`) > 3) break
  }

  equal(seen, ['open', '1 POST,application/json', 'open', '2 POST,application/json'])

  nodes.close()
  server.close()
})

test('other nodes are tried only if a rejection may be specific to one node', async () => {
  let code = ''
  const servers = [
    createStandIn(
      (_, response) =>
        void response
          .writeHead(410, { 'quorate-node': 1 })
          .end(JSON.stringify({ error: { code, message: '' } })),
    ),
    createStandIn((_, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write(formatEvent('resumed', null))
    }),
  ]

  const nodes = new Nodes(await Promise.all(servers.map(listen)), { responseTimeoutMs: 60_000 })
  const firstEventAfter = (rejection: string): Promise<unknown> => {
    code = rejection
    return followRoot(nodes, new AbortController().signal)
      .next()
      .then(
        ({ value }) => value?.event,
        ({ code }) => code,
      )
  }

  // `superseded` reaches the caller, whereas `too-old` makes the client ask the second node.
  equal([await firstEventAfter('superseded'), await firstEventAfter('too-old')], ['superseded', 'resumed'])

  nodes.close()
  for (const server of servers) server.close()
})

test('a stream that falls silent is reopened', async () => {
  let requests = 0
  const server = createStandIn((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(formatEvent('count', ++requests))
  })
  const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000, silenceMs: 50 })

  for await (const { data } of followRoot(nodes, new AbortController().signal)) if (data === 2) break

  nodes.close()
  server.close()
})

test('while no node has a majority, streams are reopened with a growing backoff', async () => {
  const server = createStandIn((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(formatEvent('no-quorum', {}))
  })
  const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000 })
  const timesMs: number[] = []

  for await (const _ of follow(nodes, root)) if (timesMs.push(performance.now()) === 3) break

  // The backoff doubles from 200 to 400 ms, and jitter shortens it by at most a quarter.
  ok(Number(timesMs[2]) - Number(timesMs[1]) > 280)

  nodes.close()
  server.close()
})

test.run()
