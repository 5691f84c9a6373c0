// `recover` and the failover of root's commands both query other nodes. Neither may treat a failed request as
// a sign that it is safe to proceed.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { join } from 'node:path'
import { DevGroup, type DevOptions } from '@quorate/server'
import { openOperatorSocket, Tls } from '@quorate/server/internal'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, match } from 'uvu/assert'
import { finish } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'
import { checkRecovery } from '../advice/hosts.test-support.ts'

const folder = temporaryFolder('safeguards')
const socket = join(folder, 'operator')
const paths = { cert: join(folder, 'cert.pem'), key: join(folder, 'key.pem') }
const opensslArgs =
  'req -x509 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1 -newkey ec -pkeyopt ec_paramgen_curve:P-256'
execFileSync('openssl', [...opensslArgs.split(' '), '-out', paths.cert, '-keyout', paths.key], {
  stdio: 'ignore',
})

async function open(options: DevOptions) {
  const group = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 }, ...options })
  const { app, replica, service: node } = group.node(1)
  const operatorSocket = await openOperatorSocket(app, socket)
  await waitUntil(() => options.advertise === null || node.status.nodes.every(({ url }) => url !== null))

  return {
    group,
    async isolate() {
      group.network.partition([[1], [2, 3]])
      await waitUntil(() => replica.status.obstacle?.reason === 'no-quorum')
      await group.node(2).replica.ready()
      await group.node(2).replica.barrier()
    },
    async [Symbol.asyncDispose]() {
      await operatorSocket[Symbol.asyncDispose]()
      await group.close()
    },
  }
}

test('a certificate that cannot be verified stops `recover`', async () => {
  await using nodes = await open({ tls: new Tls(paths) })

  await nodes.isolate()

  match(await checkRecovery(socket), /^node-unverified: .*cannot be verified.*--unchecked/)
})

test('`recover` continues only if each node that responds says that it has no majority', async () => {
  await using nodes = await open({})
  await nodes.isolate()

  match(await checkRecovery(socket), /^majority-elsewhere: /)

  await Promise.all([2, 3].map((nodeid) => nodes.group.crash(nodeid)))
  const failing =
    (status: number, code: string, blockedNode?: number): RequestListener =>
    (_, response) =>
      response
        .writeHead(status, { 'quorate-node': 1 })
        .end(JSON.stringify({ error: { code, message: code, blockedNode } }))

  // Each listener stands in for node 2. Only the last one states that node 2 itself is blocked. The other
  // errors could also come from a slow majority or from a proxy.
  const cases: readonly (readonly [RequestListener, RegExp])[] = [
    [failing(503, 'no-response'), /^node-unverified: /],
    [failing(503, 'catching-up'), /^node-unverified: /],
    [failing(400, 'tls-needed'), /^node-unverified: /],
    [(_, response) => response.writeHead(502).end('Bad Gateway'), /^node-unverified: /],
    [({ socket }) => socket.destroy(), /^node-unverified: /],
    [failing(503, 'no-quorum'), /^node-unverified: /],
    [failing(503, 'no-quorum', 1), /^node-unverified: /],
    [failing(503, 'no-quorum', 2), /^allowed: node 2 still runs.*node 3 could not be asked .*ECONNREFUSED/],
  ]

  for (const [listener, expected] of cases) {
    await using server = createServer(listener).listen(Number(new URL(nodes.group.url(2)).port), '127.0.0.1')
    await once(server, 'listening')
    match(await checkRecovery(socket), expected)
  }
})

test('`recover` warns about a missing node that is still running', async () => {
  await using nodes = await open({
    optionsOf: (nodeid) => (nodeid === 2 ? { limits: { deadlineMs: 100 } } : {}),
  })

  await nodes.isolate()
  await nodes.group.crash(3)
  await waitUntil(() => nodes.group.node(2).replica.status.obstacle !== null)

  match(await checkRecovery(socket), /^allowed: node 2 still runs/)
})

test('`recover` warns if it could not contact any other node', async () => {
  await using nodes = await open({ advertise: null })

  await nodes.isolate()

  match(await checkRecovery(socket), /^allowed: node 2 could not be asked .*node 3 could not be asked/)
})

test("root's `lock run` warns if it cannot use any other node", async () => {
  await using nodes = await open({ tls: new Tls(paths) })

  const lockRun = (...extraArgs: string[]) =>
    finish('lock', 'run', 'db', `--url=unix:${socket}`, ...extraArgs, '--', 'true')
  match(`${(await lockRun()).problems}`, /cannot fail over.*certificate/)

  await nodes.group.crash(3)
  const { code, problems } = await lockRun('--ca', paths.cert)
  // On a loaded host, the probe may time out.
  equal([code, problems.filter((line) => !/no response in|Waiting/.test(line))], [0, []])
})

test.run()
