// services/jobs tests the client with real nodes. This test needs a node of an older release.

import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { listen } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { JobClient } from './client.ts'

test('`listRelated` lists all jobs, each once, if it reaches a node of 0.2.0 halfway through', async () => {
  let requestCount = 0
  const server = createServer(async (request, response) => {
    const input = (await json(request)) as object
    requestCount += 1
    response.setHeader('quorate-node', 1)

    if ('relatedTo' in input && requestCount > 1) {
      response
        .writeHead(400)
        .end(JSON.stringify({ error: { code: 'bad-request', message: 'Unknown field' } }))
    } else {
      const names = 'relatedTo' in input ? ['b'] : ['a', 'b']
      response.end(JSON.stringify({ result: { items: names.map((name) => ({ name })), cursor: null } }))
    }
  })
  const client = new JobClient({ urls: [await listen(server)], webSocket: false, responseTimeoutMs: 60_000 })

  const jobs = await Array.fromAsync(
    client.listRelated(Array.from({ length: 101 }, (_, index) => `${index}`)),
  )

  await client.close()
  server.close()

  equal(jobs, [{ name: 'b' }, { name: 'a' }])
})

test.run()
