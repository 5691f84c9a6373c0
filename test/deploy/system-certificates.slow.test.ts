// HTTP jobs and service clients trust the same certificates as `curl`.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Node, NoResponse } from '@quorate/client/internal'
import { MemoryNetwork, openReplica } from '@quorate/core'
import { jobs } from '@quorate/jobs'
import { type JobsReplica, runJobs } from '@quorate/jobs/internal'
import { suite } from 'uvu'
import { is, match } from 'uvu/assert'
import { certify } from '../support/self-signed-certificate.ts'
import { waitUntil } from '../support/wait-until.ts'

interface Context {
  folder: string

  /** Path of the server's certificate. */
  own: string

  /** Path of an unrelated certificate. */
  other: string

  server: Server
  url: string
  replica: JobsReplica
}

const test = suite<Context>('system certificates')

test.before(async (context) => {
  context.folder = mkdtempSync(join(tmpdir(), 'quorate-trust-'))
  const { cert, key } = certify(context.folder, 'own')
  context.own = cert
  context.other = certify(context.folder, 'other').cert

  context.server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (_, response) =>
    response.end(),
  )
  await once(context.server.listen(0, '127.0.0.1'), 'listening')
  context.url = `https://127.0.0.1:${(context.server.address() as AddressInfo).port}`

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  context.replica = await openReplica({ machine: jobs, group: 'jobs', transport, voters: [1] })
  runJobs(context.replica)

  const spec = { request: { url: context.url }, keepRuns: 1 }
  await context.replica.submit.put({ name: 'a', spec, condition: 'any', by: 'ann' })
})

test.before.each(() => {
  for (const name of ['SSL_CERT_FILE', 'SSL_CERT_DIR', 'NODE_EXTRA_CA_CERTS']) delete process.env[name]
})

test.after(async ({ replica, server, folder }) => {
  await replica.close()
  server.close().closeAllConnections()
  rmSync(folder, { recursive: true })
})

/** Runs the job. Returns why it failed, or `succeeded`. */
async function runRequestJob({ replica }: Context): Promise<string> {
  await replica.submit.run({ name: 'a', by: 'ann' })
  await waitUntil(() => replica.state.openRuns === 0)
  const [, run] = [...replica.state.runs].at(-1) ?? []
  return run?.message || `${run?.status}`
}

test('a request fails if the host does not trust the server', async (context) => {
  match(await runRequestJob(context), /self.signed certificate/)
})

test('a request trusts the certificates in SSL_CERT_FILE, and picks up changes to that file', async (context) => {
  const file = join(context.folder, 'bundle')

  process.env['SSL_CERT_FILE'] = file
  match(await runRequestJob(context), `SSL_CERT_FILE must name a file of certificates (got '${file}'`)

  copyFileSync(context.own, file)
  is(await runRequestJob(context), 'succeeded')

  copyFileSync(context.other, file)
  match(await runRequestJob(context), /self.signed certificate/)
})

test('a request trusts the hashed certificates in the folders of SSL_CERT_DIR', async (context) => {
  const folder = join(context.folder, 'certificates')

  mkdirSync(folder)
  copyFileSync(context.own, join(folder, 'own.pem'))
  process.env['SSL_CERT_DIR'] = `/nowhere:${folder}`
  match(await runRequestJob(context), /self.signed certificate/)

  execFileSync('openssl', ['rehash', folder])

  // Even root cannot read this as a file.
  mkdirSync(join(folder, '01234567.0'))
  is(await runRequestJob(context), 'succeeded')
})

test('a request trusts NODE_EXTRA_CA_CERTS, too', async (context) => {
  Object.assign(process.env, { SSL_CERT_FILE: context.other, NODE_EXTRA_CA_CERTS: context.own })
  is(await runRequestJob(context), 'succeeded')
})

test("a client trusts the system's certificates, unless it is given a CA", async ({ url, own, other }) => {
  process.env['SSL_CERT_FILE'] = own

  for (const ca of [undefined, readFileSync(other)]) {
    const node = new Node(url, { ca })
    const response = await node.attempt({ method: 'GET', path: '/', responseTimeoutMs: 60_000 })
    // The request fails exactly when the unrelated CA replaces the system's certificates.
    is(response instanceof NoResponse, ca !== undefined)
  }
})

test.run()
