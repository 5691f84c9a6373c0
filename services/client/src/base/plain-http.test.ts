// Tests that a token crosses the network in clear text only if the application has allowed it. The name
// `node.example` stands for another host, and resolves to a server of this test.

import dns from 'node:dns'
import { createStandIn, listen } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal, instance, is, match, not, throws } from 'uvu/assert'
import { connect, downloadBackup, JobClient, LockClient, StoreClient } from '../index.ts'
import { Node } from './channels/node.ts'
import { Nodes } from './nodes.ts'

const token = 'secret'
const hint = /https:.*allowTokenOverHttp/
const { lookup } = dns

let connectionCount = 0
let authorizations: (string | undefined)[] = []
let remoteUrl = ''
let localUrl = ''

const server = createStandIn(({ url, headers }, response) => {
  authorizations.push(headers.authorization)
  if (url === '/moved') return void response.writeHead(307, { location: remoteUrl }).end()

  response.setHeader('content-type', 'application/json').end('{"result": null}')
}).on('connection', () => connectionCount++)

test.before(async () => {
  localUrl = await listen(server)
  remoteUrl = localUrl.replace('127.0.0.1', 'node.example')

  const lookupLoopback = (_host: string, options: dns.LookupOptions, callback: () => void) =>
    lookup('127.0.0.1', options, callback)
  Object.assign(dns, { lookup: lookupLoopback })
})

test.before.each(() => {
  connectionCount = 0
  authorizations = []
})

test.after(() => {
  Object.assign(dns, { lookup })
  server.close().closeAllConnections()
})

test('every client rejects a token for plain HTTP to another host, even as its last URL', async () => {
  const urls = [localUrl, remoteUrl]

  for (const options of [{ token }, { token: () => token }, { token, webSocket: false }]) {
    throws(() => connect(urls, options), hint)
    throws(() => new Node(remoteUrl, options), hint)
    for (const Client of [StoreClient, LockClient, JobClient]) {
      throws(() => new Client({ urls, ...options }), hint)
    }
  }

  is(connectionCount, 0)
})

test('downloadBackup rejects the token before it connects', async () => {
  const error = await downloadBackup({ urls: [remoteUrl], token })
    .next()
    .catch((thrown) => thrown)

  instance(error, TypeError)
  match(error.message, hint)
  is(connectionCount, 0)
})

test('setToken rejects the token, and signs the client out', async () => {
  await using client = connect(remoteUrl)

  throws(() => client.setToken(token), hint)
  throws(() => client.setToken(() => token), hint)

  is(await client.admin.query.identity().catch(({ code }) => code), 'unauthorized')
  is(connectionCount, 0)
})

// A client opens no connection before its first call, so these two tests contact nothing.
test('a URL that only resembles a safe one is rejected', () => {
  for (const url of [
    'http://192.0.2.1:8090',
    'http://[2001:db8::1]',
    'http://0.0.0.0',
    'HTTP://node.example',
    ' http://node.example',
    'http:node.example',
    'http://localhost.example',
    'http://127.0.0.1.example',
    'http://127.0.0.1@node.example',
    'http://node.example/https://localhost',
    'ws://node.example',
    // In Node.js, the client uses TLS only for `https:`.
    'wss://node.example',
  ]) {
    throws(() => connect(url, { token }), hint, url)
  }
})

test('TLS, loopback addresses and Unix sockets need no option', () => {
  for (const url of [
    'https://node.example',
    'http://localhost:8090',
    'http://LOCALHOST',
    'http://127.8.9.10',
    'http://127.1',
    'http://[::1]:8090',
    'http://[0:0:0:0:0:0:0:1]',
    'unix:/nowhere/operator',
  ]) {
    not.throws(() => new Node(url, { token }).close(), url)
  }
})

test('plain HTTP to another host works without a token, or with the option', async () => {
  for (const options of [{}, { token: '' }, { token, allowTokenOverHttp: true }]) {
    await using client = connect(remoteUrl, { ...options, webSocket: false, responseTimeoutMs: 60_000 })
    await client.admin.query.identity()
  }

  equal(authorizations, [undefined, undefined, `Bearer ${token}`])
})

test('only true allows it, and not a string from the environment', () => {
  throws(() => connect(remoteUrl, { token, allowTokenOverHttp: 'false' as never }), hint)
})

test('a redirect does not take the token to another host', async () => {
  const nodes = new Nodes([localUrl], { token, responseTimeoutMs: 60_000, deadlineMs: 0 })

  const outcome = await nodes.ask({ method: 'GET', path: '/moved' }).catch((error) => error)
  nodes.close()

  equal(authorizations, [`Bearer ${token}`], `${outcome}`)
})

test.run()
