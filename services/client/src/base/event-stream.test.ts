// Tests which events a client receives from a stream.

import { createServer } from 'node:http'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { follow } from './event-stream.ts'
import { Nodes } from './nodes.ts'
import { listen } from './stand-in.test-support.ts'

const eventText = (name: string, data: unknown): string => `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`

test('an event may contain line separators, which JSON does not escape', async () => {
  const data = { value: 'a\u2028b\u2029c\r\nd' }
  const server = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' })
    response.write(eventText('first', data) + eventText('second', {}))
  })
  const nodes = new Nodes([await listen(server)], { answerMs: 60_000 })
  for await (const { event, data: received } of follow(nodes, '/', new AbortController().signal)) {
    equal([event, received], ['first', data])
    break
  }
  nodes.close()
  server.close()
})

test("if the signal fires after the stream has ended, the client throws the signal's reason", async () => {
  const server = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).end(eventText('last', {}))
  })
  const nodes = new Nodes([await listen(server)], { answerMs: 60_000 })
  const end = new AbortController()
  const events = follow(nodes, '/', end.signal)
  is((await events.next()).value?.event, 'last')
  end.abort('enough')
  is(await events.next().catch((reason) => reason), 'enough')
  nodes.close()
  server.close()
})

test('a client that has had a stream waits for its node, however long it is away', async () => {
  let requests = 0
  const server = createServer((_, response) => {
    requests += 1
    if (requests === 2 || requests === 3) response.destroy()
    else response.writeHead(200, { 'content-type': 'text/event-stream' }).end(eventText(`${requests}`, {}))
  })
  const nodes = new Nodes([await listen(server)], {
    answerMs: 60_000,
    deadlineMs: 1,
  })
  const events = follow(nodes, '/', new AbortController().signal)
  equal([(await events.next()).value?.event, (await events.next()).value?.event], ['1', '4'])
  nodes.close()
  server.close()
})

test('a refused stream is opened on another node, but other requests stay with the first node', async () => {
  const refusal = { error: { code: 'too-many-streams', message: '' } }
  const full = createServer((_, response) => void response.writeHead(429).end(JSON.stringify(refusal)))
  /** Has no majority, and says so in each stream. */
  const cutOff = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).end(eventText('no-quorum', {}))
  })
  const free = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(eventText('current', {}))
  })
  const servers = [full, cutOff, free]
  const urls = await Promise.all(servers.map(listen))
  const nodes = new Nodes(urls, { answerMs: 60_000 })
  const { signal } = new AbortController()
  for await (const { event, node } of follow(nodes, '/', signal)) {
    equal([event, node.url, nodes.current.url], ['current', urls[2], urls[0]])
    break
  }
  nodes.close()
  const onlyFull = new Nodes(urls.slice(0, 1), { answerMs: 60_000 })
  const error = await follow(onlyFull, '/', signal)
    .next()
    .catch((each) => each)
  is(error.code, 'too-many-streams')
  onlyFull.close()
  for (const server of servers) server.close()
})

test.run()
