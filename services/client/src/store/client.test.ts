// services/store tests the client with real nodes. These tests need responses in one exact order.

import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { listen } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { StoreClient } from './client.ts'

test('`deletePrefix` is unapplied only if none of its transactions was applied', async () => {
  const rejection = { error: { code: 'forbidden', message: 'The role was taken away' } }

  // The node returns the cluster time, applies the first call's first transaction, then denies everything.
  const bodies = [{ result: { nowMs: 0 } }, { result: { deleted: 1, remaining: 1 } }]
  const server = createServer((_, response) => {
    const body = bodies.shift()
    response.writeHead(body ? 200 : 403, { 'quorate-node': 1 }).end(JSON.stringify(body ?? rejection))
  })
  const client = new StoreClient({
    urls: [await listen(server)],
    webSocket: false,
    responseTimeoutMs: 60_000,
  })

  const tryDelete = () => client.deletePrefix('a').catch(({ code, outcome }) => `${code} ${outcome}`)
  const failures = [await tryDelete(), await tryDelete()]

  await client.close()
  server.close()

  equal(failures, ['forbidden unknown', 'forbidden unapplied'])
})

test('a single key can be tracked at a node of 0.2.0, which knows only prefixes', async () => {
  const server = createServer(async (request, response) => {
    const input = (await json(request)) as object
    response.setHeader('quorate-node', 1)

    if ('exact' in input) {
      response
        .writeHead(400)
        .end(JSON.stringify({ error: { code: 'bad-request', message: 'Unknown field' } }))
    } else if (request.url?.includes('/list')) {
      const items = ['app', 'apple'].map((key) => ({ key, value: '1', revision: 1 }))
      response.end(JSON.stringify({ result: { revision: 1, historyId: 'a', items, cursor: null } }))
    } else {
      response.writeHead(200, { 'content-type': 'text/event-stream' })
      response.write('event: item\ndata: [{"type":"current","revision":1}]\n\n')
    }
  })
  const client = new StoreClient({
    urls: [await listen(server)],
    webSocket: false,
    responseTimeoutMs: 60_000,
  })

  const { entries } = await client.track(
    { key: 'app' },
    () => {},
    () => {},
  )

  await client.close()
  server.closeAllConnections()
  server.close()

  equal(entries, [{ key: 'app', value: '1' }])
})

test.run()
