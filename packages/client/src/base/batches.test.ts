// Tests when calls share a request, and what their callers learn if that request fails.

import { createServer, type ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { batchLimits } from './batches.ts'
import type { ServiceError } from './errors.ts'
import { Nodes, type Request } from './nodes.ts'
import { listen } from './stand-in.test-support.ts'

type RespondToBatch = (paths: string[], response: ServerResponse) => unknown

const echo: RespondToBatch = (paths, response) =>
  response.end(JSON.stringify({ responses: paths.map((path) => [200, JSON.stringify(path)]) }))

/** A node whose answer to a call is its path. `seen` has the size of each batch, and the path of each other request. */
async function open(respondToBatch: RespondToBatch, statusAlone = 200) {
  const seen: (string | number)[] = []
  const server = createServer(async (request, response) => {
    const body = await text(request)
    if (request.url === '/batch') {
      const paths = JSON.parse(body).calls.map(({ path }: Request) => path)
      seen.push(paths.length)
      return respondToBatch(paths, response)
    }
    seen.push(`${request.url}`)
    const error = { code: 'no-quorum', message: '' }
    return response.writeHead(statusAlone).end(JSON.stringify(statusAlone === 200 ? request.url : { error }))
  })
  const nodes = new Nodes([await listen(server)], { responseTimeoutMs: 60_000, deadlineMs: 0 })
  /** Returns the answer, or else the outcome of the error. */
  const ask = (path: string, more: Partial<Request> & { signal?: AbortSignal } = {}): Promise<unknown> =>
    nodes
      .ask(() => ({ method: 'PUT', path, batchable: true, ...more }), more)
      .then(
        ({ body }) => body,
        (error: ServiceError) => error.outcome ?? 'aborted',
      )
  const close = (): void => {
    nodes.close()
    server.close().closeAllConnections()
  }
  return { seen, ask, [Symbol.dispose]: close }
}

test('calls of one turn share requests. A lone call and a long one go alone', async () => {
  using node = await open(echo)
  is(await node.ask('/lone'), '/lone')
  const paths = Array.from({ length: batchLimits.callsMax + 2 }, (_, place) => `/${place}`)
  const long = node.ask('/long', { body: 'x'.repeat(batchLimits.callLengthMax) })
  equal(await Promise.all([long, ...paths.map((path) => node.ask(path))]), ['/long', ...paths])
  equal(new Set(node.seen), new Set(['/lone', '/long', batchLimits.callsMax, 2]))
})

test('if a proxy refuses batches, the calls go alone from then on', async () => {
  using node = await open((_, response) => response.writeHead(403).end())
  for (const _ of [1, 2]) equal(await Promise.all([node.ask('/a'), node.ask('/b')]), ['/a', '/b'])
  equal(node.seen.sort(), ['/a', '/a', '/b', '/b', 2])
})

const failures: readonly [name: string, response: RespondToBatch, outcomes: string[]][] = [
  ['a lost connection', (_, response) => response.destroy(), ['unknown', 'unknown']],
  [
    'half of an answer',
    (_, response) => response.write('{', () => response.destroy()),
    ['unknown', 'unknown'],
  ],
  ["a proxy's 503", (_, response) => response.writeHead(503).end(), ['unknown', 'unknown']],
  ['a refusal', (_, response) => response.writeHead(404).end(), ['unapplied', 'unapplied']],
  ['a foreign answer', (_, response) => response.end('<html>'), ['unknown', 'unknown']],
  ['a missing answer', (_, response) => response.end('{"responses":["not-run"]}'), ['unapplied', 'unknown']],
  [
    'a dropped answer',
    (_, response) => response.end('{"responses":["response-too-long","not-run"]}'),
    ['unknown', 'unapplied'],
  ],
]

for (const [name, respond, outcomes] of failures)
  test(`after ${name}, a call counts as unapplied only if the node cannot have run it`, async () => {
    using node = await open(respond, 503)
    equal(await Promise.all([node.ask('/a'), node.ask('/b')]), outcomes)
  })

test('an aborted call leaves the others alone, and requests that hang do not hold up later calls', async () => {
  const held: (() => void)[] = []
  using node = await open((paths, response) => held.push(() => echo(paths, response)))
  const [early, late] = [new AbortController(), new AbortController()]
  const calls = [
    node.ask('/a', { signal: early.signal }),
    node.ask('/b', { signal: late.signal }),
    node.ask('/c'),
  ]
  early.abort()
  while (held.length < 1) await sleep(1)
  late.abort()
  calls.push(node.ask('/d'), node.ask('/e'))
  while (held.length < 2) await sleep(1)
  is(await node.ask('/f'), '/f')
  for (const respond of held) respond()
  equal(await Promise.all(calls), ['aborted', 'aborted', '/c', '/d', '/e'])
  equal(node.seen, [2, 2, '/f'])
})

test.run()
