// Everybody who can open the operator's socket is an operator, even on a node with tokens and TLS.

import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Nodes, resultOf } from '@quorate/client/base'
import type { NodeRequest } from '@quorate/client/internal'
import { ServiceCalls } from '@quorate/client/internal'
import { MemoryNetwork } from '@quorate/core'
import { nobodyId, setEffectiveUser } from '@quorate/test-support/switch-user'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { hashToken } from '../../access/tokens.ts'
import { type CounterGroup, counterService, openCounters } from '../../counter.test-support.ts'
import { openNode } from '../../node/node.ts'
import { Tls } from '../tls/files.ts'
import { openOperatorSocket } from './operator-socket.ts'

interface Context {
  path: string
  group: CounterGroup
  socket: AsyncDisposable
  client: Nodes
}

const test = suite<Context>('operator socket')
const folder = mkdtempSync(join(tmpdir(), 'quorate-operator-'))

test.before(async (context) => {
  context.path = join(folder, 'a socket')

  // A killed process leaves its socket behind. `openOperatorSocket` must replace it.
  const script = 'require("net").createServer().listen(process.argv[1], () => process.kill(process.pid, 9))'
  spawnSync(process.execPath, ['-e', script, context.path])
  is(statSync(context.path).isSocket(), true)

  const cert = join(folder, 'cert.pem')
  const key = join(folder, 'key.pem')
  const request = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']
  execFileSync('openssl', [...request, '-subj', '/CN=localhost', '-keyout', key, '-out', cert], {
    stdio: 'ignore',
  })

  context.group = await openCounters({ insecure: false, tls: new Tls({ cert, key }) })
  await context.group.createToken('ann', { role: 'operator', token: 'secret' })
  context.socket = await openOperatorSocket(context.group.node(1).app, context.path)
  context.client = new Nodes([`unix:${context.path.replace(' ', '%20')}`], { responseTimeoutMs: 60_000 })
})

test.after(async ({ group, socket, client }) => {
  client.close()
  await socket[Symbol.asyncDispose]()
  await group.close()
  rmSync(folder, { recursive: true })
})

const send = ({ client }: Context, method: NodeRequest['method'], path: string, body?: object) =>
  client.ask(() => ({ method, path, body }))

test('only the owner of the socket can use it, and needs no token to be an operator', async (context) => {
  is(statSync(context.path).mode & 0o777, 0o600)

  const identity = { name: 'operator', role: 'operator', prefixes: null, isProven: true }
  equal(resultOf(await send(context, 'GET', '/queries/admin/identity')), { result: identity })
  equal(resultOf(await send(context, 'POST', '/value', { by: 5 })), { value: 5 })

  for await (const data of new ServiceCalls(context.client).watch('changes', undefined)) {
    equal(data, { value: 5 })
    break
  }
})

test('a delegation has only the permissions that root has given it, and only its holder can renew or revoke it', async (context) => {
  const { group } = context
  const sha256 = hashToken('delegated')
  const delegate = '/commands/admin/delegate'
  const endDelegation = '/commands/admin/endDelegation'

  const fetchStatus = async (token: string, url: string, payload?: object): Promise<number> => {
    const headers = { authorization: `Bearer ${token}` }
    return (await group.node(2).app.inject({ method: 'POST', url, headers, ...(payload && { payload }) }))
      .statusCode
  }

  // 'secret' is an operator's token, but only the socket may create a delegation.
  is(await fetchStatus('secret', delegate, { sha256, role: 'operator' }), 403)

  await send(context, 'POST', delegate, { sha256, role: 'reader' })

  // The holder can renew the delegation, but remains a reader although it asks for a higher role.
  is(await fetchStatus('delegated', delegate, { sha256, role: 'operator' }), 200)
  is(await fetchStatus('delegated', '/queries/admin/status'), 200)
  is(await fetchStatus('delegated', '/queries/admin/identities'), 403)
  is(await fetchStatus('delegated', delegate, { sha256: hashToken('other'), role: 'reader' }), 403)

  // Only the holder can revoke it, and nobody can renew it afterwards.
  is(await fetchStatus('secret', endDelegation, { sha256 }), 403)
  is(await fetchStatus('delegated', endDelegation, { sha256 }), 200)
  is(await fetchStatus('delegated', delegate, { sha256 }), 401)
  is((await send(context, 'POST', delegate, { sha256 })).status, 404)
})

test('only the socket checks a recovery', async ({ group }) => {
  const headers = { authorization: 'Bearer secret' }
  const { app } = group.node(1)

  is((await app.inject({ url: '/value', headers })).statusCode, 200)

  const response = await app.inject({
    method: 'POST',
    url: '/queries/admin/checkRecovery',
    headers,
    payload: {},
  })
  equal([response.statusCode, response.json().error.code], [403, 'forbidden'])
})

test('a second process cannot take over the socket', async (context) => {
  const error = await openOperatorSocket(context.group.node(2).app, context.path).catch((thrown) => thrown)
  match(error.message, 'Another process listens')
  is((await send(context, 'GET', '/value')).status, 200)
})

test('a process cannot take over a socket to which it may not connect', async (context) => {
  chmodSync(context.path, 0)

  // Root may connect to every socket, so it becomes another user for a moment.
  const isRoot = process.geteuid?.() === 0
  if (isRoot) {
    chownSync(folder, 65_534, 65_534)
    setEffectiveUser(nobodyId)
  }

  const error = await openOperatorSocket(context.group.node(2).app, context.path).catch((thrown) => thrown)
  if (isRoot) setEffectiveUser(0)
  match(error.message, 'Another process may listen')

  chmodSync(context.path, 0o600)
  is((await send(context, 'GET', '/value')).status, 200)
})

test('a closing node aborts incomplete requests on the socket, so that its process can exit', async () => {
  const path = join(folder, 'alone')
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const options = { group: 'alone', transport, voters: [1], limits: { deadlineMs: 50 }, log: null }
  const { app, listen, close } = await openNode(counterService, options)
  await listen(0)
  const socket = await openOperatorSocket(app, path)

  const arrived = once(app.server, 'request')
  const client = connect(path).resume()
  client.write('POST /value HTTP/1.1\r\nhost: localhost\r\ncontent-length: 15\r\n\r\n{')
  await arrived

  const closed = once(client, 'close')
  await socket[Symbol.asyncDispose]()
  await close()
  await closed
})

test.run()
