// Tests a group with its own CA: node certificates, client certificates and secrets.

import { generateKeyPairSync, type X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { type RequestOptions, request } from 'node:https'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { TLSSocket } from 'node:tls'
import { Nodes, resultOf } from '@quorate/client/base'
import { MemoryDisk, MemoryNetwork } from '@quorate/core'
import { certify } from '@quorate/test-support/self-signed-certificate'
import { waitUntil } from '@quorate/test-support/wait-until'
import { pino } from 'pino'
import { suite } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { hashToken } from '../../access/tokens.ts'
import { listen } from '../../adapters/http/listen.ts'
import { ensureCa, findCa } from '../../adapters/tls/ca.ts'
import { certifyClient, certifyNode } from '../../adapters/tls/certificates.ts'
import { Tls } from '../../adapters/tls/files.ts'
import {
  type CounterGroup,
  type counter,
  counterService,
  openCounters,
  patientLimits,
} from '../../counter.test-support.ts'
import { type NodeOptions, type OpenNode, openNode } from '../../node/node.ts'

type Pair = { readonly cert: string; readonly key: string }

const toHttps = (url: string): string => url.replace('http:', 'https:')

/** Sends a request on a new TLS connection. Resolves when the response headers arrive. */
async function startRequest(url: string, options: RequestOptions): Promise<IncomingMessage> {
  const [response] = await once(request(toHttps(url), { agent: false, ...options }).end(), 'response')
  return response
}

async function fetchText(url: string, options: RequestOptions): Promise<[number | undefined, string]> {
  const response = await startRequest(url, options)
  return [response.statusCode, await text(response)]
}

/** Returns the node's certificate, or the error code. */
async function fetchCertificate(
  url: string,
  ca: string,
  options: RequestOptions = {},
): Promise<X509Certificate | string> {
  try {
    const response = await startRequest(`${url}/metrics`, { ca, ...options })
    const certificate = (response.socket as TLSSocket).getPeerX509Certificate() as X509Certificate
    await text(response)
    return certificate
  } catch (error) {
    return `${(error as NodeJS.ErrnoException).code}`
  }
}

async function untilSecure(url: string, ca: string, options: RequestOptions = {}): Promise<X509Certificate> {
  return waitUntil(async () => {
    const found = await fetchCertificate(url, ca, options)
    return typeof found !== 'string' && found
  }, url)
}

const createKeys = () =>
  generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })

const test = suite('a group with TLS')
let group: CounterGroup
let operator: string
let ca: string

/** Everything that the nodes have logged. */
let logged = ''

const send = (method: string, path: string, body?: object, token = operator): Promise<Response> =>
  fetch(group.url(1) + path, {
    method,
    headers: { authorization: `Bearer ${token}`, ...(body && { 'content-type': 'application/json' }) },
    ...(body && { body: JSON.stringify(body) }),
  })

const enable = async (): Promise<string> =>
  ((await (await send('POST', '/commands/admin/enableTls')).json()) as { result: { ca: string } }).result.ca

async function issue(name: string, fields: object = { role: 'client' }): Promise<Pair> {
  const { publicKey, privateKey: key } = createKeys()
  const response = await send('POST', '/commands/admin/issueCertificate', {
    identity: name,
    publicKey,
    ...fields,
  })
  is(response.status, 200)

  return { cert: ((await response.json()) as { result: Pair }).result.cert, key }
}

const identify = (pair: Partial<Pair>, options: RequestOptions = {}) =>
  fetchText(`${group.url(2)}/queries/admin/identity`, { ca, ...pair, ...options })

test.before(async () => {
  const write = (line: string): void => {
    logged += line
  }
  const log = pino({ level: 'trace' }, { write })
  group = await openCounters({ insecure: false, allowedHosts: ['counter.example'], log })
  operator = await group.createToken('root', { role: 'operator' })
})

test.after(() => group.close())

test('only an unrestricted operator can manage TLS', async () => {
  const client = await group.createToken('app', { role: 'client' })
  const restricted = await group.createToken('admin', { role: 'operator', prefixes: {} })
  const body = { publicKey: createKeys().publicKey, role: 'operator' }

  for (const [token, status] of [
    ['unknown', 401],
    [client, 403],
    [restricted, 403],
  ] as const) {
    is((await send('POST', '/commands/admin/enableTls', undefined, token)).status, status)
    is((await send('POST', '/commands/admin/disableTls', undefined, token)).status, status)
    is(
      (await send('POST', '/commands/admin/issueCertificate', { identity: 'x', ...body }, token)).status,
      status,
    )
  }

  // The denied requests created no CA, so even the operator cannot get a certificate yet.
  match(await (await fetch(`${group.url(1)}/tls/ca`)).text(), 'no-ca')
  match(
    await (await send('POST', '/commands/admin/issueCertificate', { identity: 'x', ...body })).text(),
    'no-ca',
  )
})

test('each node gets its own certificate and key from one CA, no matter how often TLS is enabled', async () => {
  const cas = await Promise.all([enable(), enable()])
  ca = await enable()
  equal(cas, [ca, ca])

  const certificates = await Promise.all([1, 2, 3].map((nodeid) => untilSecure(group.url(nodeid), ca)))
  is(new Set(certificates.map(({ publicKey }) => publicKey.export({ type: 'spki', format: 'pem' }))).size, 3)

  await untilSecure(group.url(3), ca, { servername: 'counter.example' })
  is(
    await fetchCertificate(group.url(3), ca, { servername: 'other.example' }),
    'ERR_TLS_CERT_ALTNAME_INVALID',
  )
  is(await (await fetch(`${group.url(3)}/tls/ca`)).text(), ca)
})

test('a blank node gets a certificate when it has joined', async () => {
  await group.crash(3)
  await group.restart(3)
  await untilSecure(group.url(3), ca)
})

test('a client certificate authenticates its identity until it is revoked, which also closes its streams', async () => {
  const pair = await issue('shop')
  const nodes = new Nodes([toHttps(group.url(2))], { ca, ...pair, responseTimeoutMs: 60_000 })

  const { result: identity } = resultOf<{ result: object }>(
    await nodes.ask(() => ({ method: 'GET', path: '/queries/admin/identity' })),
  )
  equal(identity, { name: 'shop', role: 'client', prefixes: null, isProven: true })

  const stream = await startRequest(`${group.url(2)}/watches/changes`, { ca, ...pair })
  const ended = text(stream)
  await send('POST', '/commands/admin/revoke', { identity: 'shop' })
  equal([stream.statusCode, (await ended).endsWith('event: reauthenticate\ndata: {}\n\n')], [200, true])

  // This request uses the connection that was opened before the revocation.
  is((await nodes.ask(() => ({ method: 'GET', path: '/queries/admin/identity' }))).status, 401)

  nodes.close()
})

test('a client certificate expires, and a token takes precedence over it', async () => {
  const expired = await issue('brief', { role: 'client', ttlMs: 1 })

  match((await identify(expired))[1], /certificate expired/)

  const headers = { authorization: `Bearer ${operator}` }
  match((await identify(await issue('both'), { headers }))[1], '"name":"root"')
})

test("a client certificate cannot be forged, even with the CA's key", async () => {
  const issuer = findCa(group.node(1).replica) as Pair
  const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const key = `${keys.privateKey.export({ type: 'pkcs8', format: 'pem' })}`
  const forged = { cert: await certifyClient(issuer, 'root', keys.publicKey, null), key }

  for (const pair of [{}, forged, issuer, await certifyNode(issuer, 1, ['localhost'])]) {
    is((await identify(pair))[0], 401)
  }
})

test('a foreign web page cannot use the certificate that a browser sends automatically', async () => {
  const pair = await issue('browser')
  const from = (site: string) => ({ headers: { origin: 'https://evil.example', 'sec-fetch-site': site } })

  equal(
    [(await identify(pair, from('cross-site')))[0], (await identify(pair, from('same-origin')))[0]],
    [403, 200],
  )
})

test('only P-256 public keys are certified', async () => {
  const other = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' })
  for (const publicKey of [createKeys().privateKey, other, '-----BEGIN PUBLIC KEY-----\nx', '']) {
    const response = await send('POST', '/commands/admin/issueCertificate', {
      identity: 'odd',
      publicKey,
      role: 'client',
    })

    is(response.status, 400)
    not.match(await response.text(), 'PRIVATE')
  }
})

test('no response or log line contains a private key, a token or a token hash', async () => {
  const { app, replica } = group.node(1)
  const [, ...caKeyLines] = (findCa(replica) as Pair).key.trim().split('\n')
  const paths = Object.keys(app.swagger().paths ?? {}).filter(
    (path) => !/^\/(watches|commands|backup)/.test(path),
  )
  const outputs = [logged]

  for (const path of paths) {
    outputs.push(await (await send(path.startsWith('/queries') ? 'POST' : 'GET', path)).text())
  }

  for (let index = 1; index <= replica.history.last; index++) {
    outputs.push(await (await send('POST', '/queries/admin/logState', { index })).text())
  }

  ok(paths.includes('/queries/admin/log') && logged.includes('enableTls'))
  for (const secret of ['PRIVATE KEY', ...caKeyLines, operator, hashToken(operator)]) {
    not.match(outputs.join(), secret)
  }
})

test('after the CA is replaced, clients need the new CA certificate, but keep their own certificates', async () => {
  const oldCa = ca
  const pair = await issue('lasting')

  is((await send('POST', '/commands/admin/disableTls')).status, 200)
  is(await fetchCertificate(group.url(1), oldCa), 'EPROTO')

  ca = await enable()
  await untilSecure(group.url(2), ca)

  // A string is an error code, which means that the old CA no longer verifies the node.
  is(typeof (await fetchCertificate(group.url(2), oldCa)), 'string')
  is((await identify(pair))[0], 200)
})

test('a late duplicate of enableTls or disableTls changes nothing', async () => {
  const freshGroup = await openCounters({ limits: patientLimits })
  await using _ = { [Symbol.asyncDispose]: () => freshGroup.close() }
  const token = await freshGroup.createToken('root', { role: 'operator' })

  /** Submits a command with an idempotency key, and returns whether TLS is enabled afterwards. */
  const submit = async (name: string, key: string): Promise<boolean> => {
    const headers = { authorization: `Bearer ${token}`, 'idempotency-key': key }
    is(
      (await freshGroup.node(1).app.inject({ method: 'POST', url: `/commands/admin/${name}`, headers }))
        .statusCode,
      200,
    )
    return findCa(freshGroup.node(1).replica) !== undefined
  }

  is(await submit('disableTls', 'first'), false)
  is(await submit('enableTls', 'second'), true)
  is(await submit('disableTls', 'first'), true)
  is(await submit('disableTls', 'third'), false)
  is(await submit('enableTls', 'second'), false)
})

test.run()

// Every address of 127.0.0.0/8 reaches this host, but only if a node listens on all addresses.
const otherAddress = '127.0.0.2'

const portTest = suite('the port of a node')
let opened: OpenNode<typeof counter>[] = []
portTest.after.each(async () => {
  await Promise.all(opened.map((node) => node.close()))
  opened = []
})

/** Opens a node. Its URL `own` uses 127.0.0.1, whereas `outer` works only if the port is exposed. */
async function open(options: Partial<NodeOptions> = {}, host?: string) {
  const defaults = {
    group: 'alone',
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    voters: [1],
    log: null,
  }

  const node = await openNode(counterService, {
    ...defaults,
    limits: patientLimits,
    addresses: [otherAddress],
    ...options,
  })

  opened.push(node)
  const port = Number(new URL(await node.listen(0, host)).port)
  const send = (method: string, path: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}${path}`, { method, headers: { authorization: 'Bearer secret' } })

  return {
    node,
    port,
    send,
    own: `https://127.0.0.1:${port}`,
    outer: `https://${otherAddress}:${port}`,
    async enable(): Promise<{ ca: string; url: string | null; error?: { message: string } }> {
      await node.replica.ready()
      await node.service.identities.addToken('root', 'secret', { role: 'operator' })
      const body = JSON.parse(await (await send('POST', '/commands/admin/enableTls')).text())
      return body.result ?? body
    },
  }
}

portTest('the port is exposed and advertised only while TLS is enabled', async () => {
  const { enable, outer, send } = await open()
  const advertised = async (): Promise<unknown> =>
    ((await (await send('GET', '/queries/admin/status')).json()) as { result: { nodes: { url: unknown }[] } })
      .result.nodes[0]?.url

  is(await fetchCertificate(outer, ''), 'ECONNREFUSED')

  const { ca, url } = await enable()

  // `fetchCertificate` returns an object only if the handshake succeeds.
  equal([url, await advertised(), typeof (await fetchCertificate(outer, ca))], [outer, outer, 'object'])

  await send('POST', '/commands/admin/disableTls')
  equal([await advertised(), await fetchCertificate(outer, ca)], [null, 'ECONNREFUSED'])
})

portTest(
  'the port is not exposed if the operator chose its address, or if the node needs no token',
  async () => {
    for (const { enable, own, outer } of [await open({}, '127.0.0.1'), await open({ insecure: true })]) {
      const { ca } = await enable()
      equal(
        [typeof (await fetchCertificate(own, ca)), await fetchCertificate(outer, ca)],
        ['object', 'ECONNREFUSED'],
      )
    }
  },
)

portTest('an insecure node lets nobody enable TLS without a token', async () => {
  const { send } = await open({ insecure: true })
  for (const name of ['enableTls', 'disableTls']) {
    match(await (await send('POST', `/commands/admin/${name}`)).text(), 'identity-needed')
  }
})

portTest(
  'if another process holds the port, the node reports it, still serves localhost, and binds later',
  async () => {
    const { enable, own, outer, port, node } = await open()
    const other = createServer()

    await listen(other, port, otherAddress)
    const { error } = await enable().finally(() => other.close())

    match(`${error?.message}`, /already in use/)
    is(typeof (await fetchCertificate(own, `${findCa(node.replica)?.cert}`)), 'object')
    is((await enable()).url, outer)
  },
)

portTest("a node with the operator's own certificate keeps it, and accepts client certificates", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-tls-'))
  const paths = certify(folder, 'own')
  const tls = new Tls(paths)
  const ca = readFileSync(paths.cert, 'utf8')
  rmSync(folder, { recursive: true })

  const { enable, own, outer, node } = await open({ tls })
  is((await enable()).url, outer)

  const { publicKey, privateKey: key } = createKeys()
  const headers = { authorization: 'Bearer secret' }
  const body = { identity: 'ann', publicKey, role: 'reader' }
  const { cert } = (
    await node.app.inject({ method: 'POST', url: '/commands/admin/issueCertificate', headers, body })
  ).json().result

  match((await fetchText(`${own}/queries/admin/identity`, { ca, cert, key }))[1], '"name":"ann"')
})

portTest(
  'without a majority, a restarted node exposes its port and renews its certificate by its own clock',
  async () => {
    const disk = new MemoryDisk()
    const network = new MemoryNetwork({ nodes: [1, 2] })
    const voters = [1, 2]
    const both = await Promise.all([
      open({ voters, transport: network.node(1), storage: disk.open() }),
      open({ voters, transport: network.node(2) }),
    ])

    await both[0].node.replica.ready()
    const { cert: ca } = await ensureCa(both[0].node.replica, { deadlineMs: 60_000 })
    await Promise.all(both.map(({ node }) => node.close()))

    const advertise = 'https://counter.example:444/below'
    const { outer, node } = await open({
      voters,
      transport: network.node(1),
      storage: disk.open(),
      advertise,
    })

    let last = (await fetchCertificate(outer, ca)) as X509Certificate

    equal([last.checkHost('counter.example'), node.replica.status.primary], ['counter.example', false])

    const { now } = Date

    try {
      // The clock jumps a month ahead and then back. Each jump must yield a new certificate for 90 days.
      for (const days of [31, 0]) {
        Date.now = () => now() + days * 86_400_000
        const before = last.serialNumber
        await waitUntil(async () => {
          last = await untilSecure(outer, ca, { rejectUnauthorized: false })
          return last.serialNumber !== before
        })

        is(Math.round((Date.parse(last.validTo) - now()) / 86_400_000), days + 90)
      }
    } finally {
      Date.now = now
    }
  },
)

portTest.run()
