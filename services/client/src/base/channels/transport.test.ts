// Tests that both transports behave alike. Node.js has the same `fetch` as browsers.

import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { text } from 'node:stream/consumers'
import { listen } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal, instance, is, throws } from 'uvu/assert'
import * as withFetch from './browser-transport.ts'
import * as withNode from './node-transport.ts'
import { type Message, NoResponse, type Reply, type Transport } from './transport.ts'

const get: Message = { method: 'GET', path: '/keys/a', headers: {}, body: undefined }
const read = (reply: Reply | NoResponse): Promise<string> => (reply as Reply).readText(() => {})

for (const [name, { openTransport }] of Object.entries({ fetch: withFetch, 'node:http': withNode })) {
  const testWith = (
    title: string,
    handler: RequestListener,
    check: (transport: Transport) => Promise<void>,
  ): void =>
    test(`${name}: ${title}`, async () => {
      const server = createServer(handler)
      const transport = openTransport(`${await listen(server)}/below/`, {})

      try {
        await check(transport)
      } finally {
        transport.closeIdle()
        server.close().closeAllConnections()
      }
    })

  testWith(
    "a request arrives unchanged, under the URL's base path",
    async (request, response) => {
      const { method, url, headers } = request
      response.writeHead(201, { 'content-type': 'application/x+json' })
      response.end(JSON.stringify([method, url, headers['content-type'], await text(request)]))
    },
    async (transport) => {
      const headers = { 'content-type': 'application/y+json' }

      const reply = (await transport.send({ method: 'POST', path: '/a?b=%2F', headers, body: '"ä"' })
        .reply) as Reply

      equal([reply.status, reply.type], [201, 'application/x+json'])
      equal(JSON.parse(await read(reply)), ['POST', '/below/a?b=%2F', 'application/y+json', '"ä"'])
    },
  )

  const bytes = Buffer.from('\ufeffä')
  let sendRest = (): void => {}

  testWith(
    'a body keeps its byte order mark, and a character that is split across chunks',
    (_, response) => {
      response.write(bytes.subarray(0, -1))
      sendRest = () => void (response.writableEnded || response.end(bytes.subarray(-1)))
    },
    async (transport) =>
      is(await ((await transport.send(get).reply) as Reply).readText(() => sendRest()), '\ufeffä'),
  )

  testWith(
    'a redirect is not followed',
    ({ url }, response) =>
      void response.writeHead(url === '/moved' ? 200 : 301, { location: '/moved' }).end(),
    async (transport) => is(((await transport.send(get).reply) as Reply).status, 301),
  )

  testWith(
    'a request whose connection breaks may have been applied',
    ({ socket }) => void socket.destroy(),
    async (transport) => is(((await transport.send(get).reply) as NoResponse).mayHaveApplied, true),
  )

  let closed: Promise<unknown>

  testWith(
    'aborting stops reading the response and closes the connection',
    (_, response) => {
      closed = once(response, 'close')
      response.write('[')
    },
    async (transport) => {
      const exchange = transport.send(get)
      const reading = read(await exchange.reply).catch((error) => error)

      exchange.abort(new Error('enough'))

      instance(await reading, Error)
      await closed
    },
  )

  testWith(
    'aborting before the response arrives reports the abort reason',
    () => {},
    async (transport) => {
      const exchange = transport.send(get)

      exchange.abort(new Error('enough'))
      const reply = await exchange.reply

      is(reply instanceof NoResponse && reply.message, 'enough')
    },
  )
}

test('the browser transport rejects a Unix socket URL', () => {
  throws(() => withFetch.openTransport('unix:/run/quorate/operator'), /must start with http: or https:/)
})

test.run()
