// Floods every method of etcd's API with requests from unprivileged clients, over gRPC and the gateway, and
// checks the log.

import { once } from 'node:events'
import { request } from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { openOperatorSocket } from '@quorate/server/internal'
import { RecordingLog } from '@quorate/test-support/recording-log'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import protobuf from 'protobufjs'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { type Context, openNodes } from '../server/three-nodes.test-support.ts'
import { GrpcClient } from './client.test-support.ts'
import { findPaths } from './gateway.ts'
import { readEtcdProtocol } from './protocol.ts'

const test = suite<Context>('auditing of the etcd API')
const log = new RecordingLog()

test.before(async (context) => {
  Object.assign(context, await openNodes({ insecure: false, log: log.logger }))
  for (const role of ['reader', 'client', 'fencer', 'operator'] as const) {
    await context.group.createToken(role, { role, token: role })
  }
  await context.group.createToken('tenant', { role: 'operator', prefixes: { keys: ['a/'] }, token: 'tenant' })
})

test.before.each(() => void log.takeOutcomes())
test.after(({ group }) => group.close())

const methods = (readEtcdProtocol().nestedArray as protobuf.Namespace[])
  .flatMap(({ nestedArray }) => nestedArray)
  .filter((nested) => nested instanceof protobuf.Service)
  .flatMap(({ name, methods }) => Object.keys(methods).map((method) => [name, method] as const))

/** Sends a padded request to the gateway, and returns its status. */
async function post(
  url: string,
  authorization: string,
  body: object,
  signal: AbortSignal | null = null,
): Promise<number> {
  const options = { method: 'POST', headers: { authorization }, body: JSON.stringify(body), signal }
  const response = await fetch(`${url}?${'&'.repeat(7_000)}`, options)
  await response.body?.cancel()
  return response.status
}

test('an unprivileged client cannot flood the log', async ({ group }) => {
  // These fields turn `Compact` and `Alarm` into writes. Other methods ignore them.
  const body = { revision: 1, action: 'ACTIVATE', alarm: 'NOSPACE' }

  for (const token of ['', 'unknown', 'reader', 'client', 'fencer', 'tenant']) {
    for (let round = 0; round < 5; round++) {
      using client = new GrpcClient(group.url(1), token === '' ? {} : { token })
      const controller = new AbortController()

      for (const [name, method] of methods) {
        const posts = findPaths(name, method).map((path) =>
          post(group.url(1) + path, token, body, controller.signal),
        )
        // Some calls never respond, such as a watch without keys.
        await Promise.race([Promise.all([...posts, client.ask(`${name}/${method}`, body)]), sleep(100)])
      }

      controller.abort()
    }
  }

  log.assertBounded([])
})

test('after the flood, each operator action still logs its start and its outcome', async ({ group }) => {
  using client = new GrpcClient(group.url(1), { token: 'operator' })

  for (const [name, method, body, status] of [
    ['KV', 'Compact', { revision: 1_000_000 }, 400],
    ['Maintenance', 'Alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE' }, 200],
    ['Maintenance', 'Snapshot', {}, 200],
  ] as const) {
    await client.ask(`${name}/${method}`, body)
    is(await post(group.url(1) + findPaths(name, method)[0], 'operator', body), status)

    // The first pair of lines is from gRPC, and the second from the gateway.
    equal([method, log.takeOutcomes()], [method, ['start', status, 'start', status]])
  }
})

test("the audit names the operator's socket as the origin", async ({ group }) => {
  const socketPath = join(temporaryFolder('audit'), 'operator')
  await using _ = await openOperatorSocket(group.node(1).app, socketPath)

  const sent = request({ socketPath, agent: false, method: 'POST', path: '/v3/kv/compaction' })
  const [response] = await once(sent.end('{"revision":1}'), 'response')
  await once(response.resume(), 'end')

  // One line is for the start of the action, and one for its outcome.
  equal(
    log.lines.flatMap(({ audit }) => audit?.from ?? []),
    ['socket', 'socket'],
  )
})

test.run()
