// A key can be written through an operation (over HTTP or a WebSocket), `/keys`, gRPC or etcd's gateway. All
// these endpoints must enforce the same roles, limits and auditing. The tests find the endpoints in the
// OpenAPI document and etcd's protocol, and use the log to tell which of them write.
// Needs its own process: it permanently wraps a method of `CommandWindow`.

import { MemoryNetwork } from '@quorate/core'
import { type OpenNode, openNode } from '@quorate/server'
import { CommandWindow } from '@quorate/server/internal'
import { formatTarget, type Parts, readRoutes, sampleOf } from '@quorate/test-support/openapi'
import { listEtcdTargets } from '@quorate/test-support/overload/etcd-targets'
import { isOperation, RawSocket } from '@quorate/test-support/raw-socket'
import { RecordingLog } from '@quorate/test-support/recording-log'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { GrpcClient } from '../etcd/client.test-support.ts'
import { storeService } from './service.ts'

interface Endpoint {
  readonly name: string

  /** Returns the first response as a string. `value` is the value to write, if the call takes one. */
  send(token: string, value: string): Promise<string>
}

const test = suite('write endpoints')
const log = new RecordingLog()
const endpoints: Endpoint[] = []
let node: OpenNode<typeof storeService.machine>
let url: string

/** The clients whose commands have passed a window. */
const windowed: string[] = []
const { run } = CommandWindow.prototype
CommandWindow.prototype.run = function (this: CommandWindow, sender, command, submit) {
  windowed.push(sender.identity.name)
  return run.call(this, sender, command, submit) as never
}

/** Makes each method write if it can, and respond immediately. Methods ignore unknown fields. */
const etcdRequest = (value: string) => ({
  key: btoa('key'),
  value: btoa(value),
  ID: 9,
  TTL: 60,
  revision: 1,
  name: btoa('leaders'),
  lease: 8,
  action: 'DEACTIVATE',
  alarm: 'NOSPACE',
  leader: { key: btoa('key') },
  create_request: { key: btoa('key') },
  success: [{ request_put: { key: btoa('key'), value: btoa(value) } }],
})

async function sendHttp(method: string, path: string, token: string, body: string | null): Promise<string> {
  const type = body === null ? {} : { 'content-type': 'application/json' }
  const response = await fetch(url + path, {
    method,
    body,
    headers: { authorization: `Bearer ${token}`, ...type },
  })

  const reader = (response.body as ReadableStream<Uint8Array>).getReader()
  const { value = [] } = await reader.read()
  await reader.cancel()
  return `${Buffer.from(value)}`
}

async function* listEndpoints(): AsyncIterable<Endpoint> {
  for (const route of await readRoutes(url)) {
    const { method, template, schema, isBodyText } = route
    if (!/^\/(keys|\w+\/store)\//.test(template) || method === 'HEAD') continue

    const parts = sampleOf(schema, '', 'key') as Parts
    const format = (value: string): string | null => {
      if (parts.body === undefined) return null
      return isBodyText ? value : JSON.stringify(parts.body, (name, old) => (name === 'value' ? value : old))
    }

    const path = formatTarget(template, parts)
    yield {
      name: `${method} ${template}`,
      send: (token, value) => sendHttp(method, path, token, format(value)),
    }
    if (!isOperation(route)) continue

    yield {
      name: `WebSocket ${template}`,
      async send(token, value) {
        using socket = await RawSocket.open(url)
        return (await socket.call(template, { token, body: format(value) ?? '' }))[1]
      },
    }
  }

  for (const { title, gatewayPath } of listEtcdTargets()) {
    yield {
      name: `gateway ${title}`,
      send: (token, value) => sendHttp('POST', gatewayPath, token, JSON.stringify(etcdRequest(value))),
    }
    yield {
      name: `gRPC ${title}`,
      async send(token, value) {
        using client = new GrpcClient(url, { token })
        return JSON.stringify(await client.ask(title, etcdRequest(value)))
      },
    }
  }
}

test.before(async () => {
  node = await openNode(storeService, {
    group: 'ways',
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    voters: [1],
    limits: { deadlineMs: 60_000 },
    callMemoryBytesMax: 2_000_000,
    log: log.logger,
  })

  await node.replica.ready()
  url = await node.listen(0)
  await node.service.identities.addToken('operator', 'operator', { role: 'operator' })
  for await (const endpoint of listEndpoints()) endpoints.push(endpoint)
})

test.after(() => node.close())

/** Creates a fresh identity, since the audit log omits repeated rejections. Its token equals its name. */
async function createToken(role: 'reader' | 'client' | 'fencer', index: number): Promise<string> {
  await node.service.identities.addToken(`${role}${index}`, `${role}${index}`, { role })
  return `${role}${index}`
}

/** Makes a call, and returns its response and side effects. */
async function observe(endpoint: Endpoint, token: string, value = 'short') {
  const { history } = node.replica
  const before = history.last
  windowed.length = 0
  log.takeOutcomes()

  const response = await endpoint.send(token, value)

  const records = [...history.since(before)].flatMap(({ records }) => records)
  const commands = records.filter(({ kind }) => kind === 'command')
  return { response, commands, windowed: [...windowed], audit: log.takeOutcomes() }
}

const denied = /forbidden|permission denied/

test('each call that writes checks the role, waits in the window, and is audited if it needs an operator', async () => {
  const reached = new Set<string>()

  for (const [index, endpoint] of endpoints.entries()) {
    await sendHttp('PUT', '/keys/leaders/first', 'operator', 'leads')
    const { commands, windowed, audit } = await observe(endpoint, 'operator')
    if (commands.length === 0) continue
    for (const { name } of commands) reached.add(name)

    // The window exists so that renewals overtake other commands.
    const queued = commands.filter(({ name }) => name !== 'keepAlive')
    const operators = queued.map(() => 'operator')
    equal(
      [endpoint.name, windowed, queued.map(({ caller }) => caller)],
      [endpoint.name, operators, operators],
    )

    const byClient = await observe(endpoint, await createToken('client', index))
    const needsOperator = denied.test(byClient.response)
    equal([endpoint.name, byClient.commands.length > 0], [endpoint.name, !needsOperator])
    equal(
      [endpoint.name, audit[0], audit.length],
      needsOperator ? [endpoint.name, 'start', 2] : [endpoint.name, undefined, 0],
    )

    for (const role of ['reader', 'fencer'] as const) {
      const { response, commands, audit } = await observe(endpoint, await createToken(role, index))
      match(response, denied, `${endpoint.name} by a ${role}: ${response}`)
      equal([endpoint.name, role, commands], [endpoint.name, role, []])

      // A fencer may not even list the alarms, so the node never learns that it wants to change one.
      const isAudited = needsOperator && !(role === 'fencer' && endpoint.name.endsWith('/Alarm'))
      equal([endpoint.name, role, audit], [endpoint.name, role, isAudited ? [403] : []])
    }
  }

  // The endpoints must have reached every command of the machine, or this test has missed a way to write.
  const { reducers } = storeService.machine.definition
  equal([...reached].sort(), Object.keys(reducers).sort())
})

test('a client whose streams have used up its memory can write only short values, on every endpoint', async () => {
  using socket = await RawSocket.open(url)
  const call = { token: 'operator', body: '{"prefix":"none"}' }
  let streams = 0

  while (streams < 500 && (await socket.begin('/watches/store/changes', call)).isStream) streams += 1
  ok(streams > 50 && streams < 500, `${streams} streams`)

  const puts = endpoints.filter(({ name }) => /^PUT |\/(put|putAll|Put|Txn)$/.test(name))
  is(puts.length, 9)

  for (const endpoint of puts) {
    is((await observe(endpoint, 'operator')).commands.length, 1, endpoint.name)

    const { response, commands } = await observe(endpoint, 'operator', 'x'.repeat(20_000))
    match(response, /overloaded|too many requests/, `${endpoint.name}: ${response}`)
    equal(commands, [])
  }
})

test.run()
