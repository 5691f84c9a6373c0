// Requests of jobs use the proxy that Node.js is configured with.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import http, { type Server } from 'node:http'
import https from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { MemoryNetwork, openReplica } from '@quorate/core'
import { jobs } from '@quorate/jobs'
import { type JobsReplica, runJobs } from '@quorate/jobs/internal'
import { suite } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { certify } from '../support/self-signed-certificate.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = suite('proxy')

const { cert, key } = certify(temporaryFolder('proxy'), 'server')
const plainServer = http.createServer((_, response) => response.end())
const tlsServer = https.createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (_, response) =>
  response.end(),
)

/** The requests that the proxy has received in this test. */
let proxied: string[]
let onTunnel: (socket: Duplex) => void
let replica: JobsReplica

const tunnels: Duplex[] = []
const proxy = http
  .createServer(({ method, url }, response) => {
    proxied.push(`${method} ${url}`)
    response.end()
  })
  .on('connect', ({ method, url }, socket) => {
    proxied.push(`${method} ${url}`)
    tunnels.push(socket)
    onTunnel(socket)
  })

const portOf = (server: Server): number => (server.address() as AddressInfo).port
const hostOf = (server: Server): string => `127.0.0.1:${portOf(server)}`

function openTunnel(socket: Duplex): void {
  const target = connect(portOf(tlsServer), '127.0.0.1')
  socket.write('HTTP/1.1 200 OK\r\n\r\n')
  socket.pipe(target).pipe(socket)

  for (const side of [socket, target]) side.on('error', () => side.destroy())
  tunnels.push(target)
}

/** Does what `NODE_USE_ENV_PROXY=1` does when Node.js starts. */
function useProxy(variables: Readonly<Record<string, string>> = {}): Disposable {
  const url = `http://ann:hunter2@${hostOf(proxy)}`
  return { [Symbol.dispose]: http.setGlobalProxyFromEnv({ HTTP_PROXY: url, HTTPS_PROXY: url, ...variables }) }
}

/** Runs a job. Returns why it failed, or `succeeded`. */
async function runRequestJob(url: string, timeout = '5m'): Promise<string> {
  const spec = { request: { url }, keepRuns: 1, timeout }
  await replica.submit.put({ name: 'a', spec, condition: 'any', by: 'ann' })
  await replica.submit.run({ name: 'a', by: 'ann' })
  await waitUntil(() => replica.state.openRuns === 0)

  const [, run] = [...replica.state.runs].at(-1) ?? []
  return run?.message || `${run?.status}`
}

test.before(async () => {
  for (const server of [plainServer, tlsServer, proxy]) await once(server.listen(0, '127.0.0.1'), 'listening')

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  replica = await openReplica({ machine: jobs, group: 'jobs', transport, voters: [1] })
  runJobs(replica)
})

test.before.each(() => {
  process.env['SSL_CERT_FILE'] = cert
  proxied = []
  onTunnel = openTunnel
})

test.after(async () => {
  await replica.close()
  for (const socket of tunnels) socket.destroy()
  for (const server of [plainServer, tlsServer, proxy]) server.close().closeAllConnections()
})

test('each request goes through the proxy, on a new connection', async () => {
  using _ = useProxy()
  const plainUrl = `http://${hostOf(plainServer)}/hook`
  const tlsUrl = `https://${hostOf(tlsServer)}/hook`

  for (const url of [plainUrl, tlsUrl, tlsUrl]) is(await runRequestJob(url), 'succeeded')

  equal(proxied, [`POST ${plainUrl}`, `CONNECT ${hostOf(tlsServer)}`, `CONNECT ${hostOf(tlsServer)}`])
})

test('a request through the proxy still verifies the server', async () => {
  using _ = useProxy()
  delete process.env['SSL_CERT_FILE']

  match(await runRequestJob(`https://${hostOf(tlsServer)}`), /self.signed certificate/)
  is(proxied.length, 1)
})

test('NO_PROXY exempts a host, and HTTP_PROXY has no effect unless Node.js uses it', async () => {
  process.env['HTTP_PROXY'] = `http://${hostOf(proxy)}`
  is(await runRequestJob(`http://${hostOf(plainServer)}`), 'succeeded')

  using _ = useProxy({ NO_PROXY: '127.0.0.1' })
  is(await runRequestJob(`http://${hostOf(plainServer)}`), 'succeeded')

  equal(proxied, [])
})

test("if the proxy denies a tunnel, the run says so without the proxy's password", async () => {
  using _ = useProxy()
  onTunnel = (socket) => socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')

  const message = await runRequestJob(`https://${hostOf(tlsServer)}`)

  match(message, '403')
  not.match(message, 'hunter2')
})

test('a run times out if the proxy never responds', async () => {
  using _ = useProxy()
  onTunnel = () => {}

  match(await runRequestJob(`https://${hostOf(tlsServer)}`, '1s'), /timeout|timed out|longer than/i)
})

test.run()
