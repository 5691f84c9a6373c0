// `quorate serve` on three real daemons, with disks and access tokens. Sessions and locks must survive when
// nodes are killed.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import type { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest, sharedCluster, shortTokenMs } from '../support/cluster-test.ts'
import { unlessSample } from '../support/sample.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('quorate serve on daemons')

const quorate = [...process.execArgv, 'services/quorate/src/main.ts']
const folder = temporaryFolder('serve')

const operatorSocket = (nodeid: number): string => join(folder, `operator-${nodeid}`)

let cluster: CorosyncCluster

/** Processes of `quorate serve`, by node id. */
const services = new Map<number, ChildProcess>()

/** Lines of the logs of all services. */
const log: string[] = []

let token = 'unknown'

function start(nodeid: number): void {
  const options = ['--host', '0.0.0.0', '--storage', join(folder, `${nodeid}`)]
  options.push('--operator', operatorSocket(nodeid))
  const child = cluster.node(nodeid).spawn(process.execPath, [...quorate, 'serve', ...options], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })

  createInterface(child.stdout as Readable).on('line', (line) => {
    log.push(line)
    console.error(line)
  })
  services.set(nodeid, child)
}

async function kill(nodeid: number, signal: NodeJS.Signals): Promise<unknown[]> {
  const child = services.get(nodeid) as ChildProcess
  const exit = once(child, 'exit')
  child.kill(signal)
  return exit
}

// biome-ignore lint/suspicious/noExplicitAny: responses have different shapes.
type HttpResponse = { readonly status: number; readonly body: any }

/**
 * Sends a request from within the node, because its network cannot be reached from outside. Status 503 means
 * that nothing was done, so the request is retried. The status is 0 if there is no response.
 */
async function send(nodeid: number, method: string, path: string, body?: object): Promise<HttpResponse> {
  return waitUntil(async () => {
    const response = await sendOnce(nodeid, method, path, body)
    return response.status !== 503 && response
  }, `${method} ${path} at node ${nodeid}`)
}

async function sendOnce(nodeid: number, method: string, path: string, body?: object): Promise<HttpResponse> {
  const options = ['-s', '-X', method, '-H', `authorization: Bearer ${token}`, '-w', '\n%{http_code}']
  const data = body === undefined ? [] : ['--json', JSON.stringify(body)]
  const url = `http://127.0.0.1:8090${path}`
  const { stdout } = await cluster.node(nodeid).exec('curl', [...options, ...data, url])

  const [, text = '', status = '0'] = /^([\s\S]*)\n(\d+)$/.exec(stdout) ?? []
  return { status: Number(status), body: text === '' ? null : JSON.parse(text) }
}

async function waitUntilReady(...nodeids: number[]): Promise<void> {
  for (const nodeid of nodeids) {
    await waitUntil(async () => (await send(nodeid, 'GET', '/readyz')).status === 200)
  }
}

/** Calls an operation of the lock service, such as `queries/get`, and returns its result. */
async function call(nodeid: number, path: string, input: object): Promise<HttpResponse['body']> {
  const { status, body } = await send(nodeid, 'POST', `/${path.replace('/', '/locks/')}`, input)
  is(status, 200, JSON.stringify(body))
  return body.result
}

const getLock = (nodeid: number, lock: string) => call(nodeid, 'queries/get', { lock })

const session = 'ann:s'
const lockRequest = { session, id: 'x', wants: [{ mode: 'exclusive', lock: 'x' }] }

/** Waits at this node until the session `later` has the lock. Each request waits for at most 50 s. */
async function waitForGrant(nodeid: number): Promise<HttpResponse['body']> {
  return waitUntil(async () => {
    const result = await call(nodeid, 'commands/acquire?holdMs=50000', {
      ...lockRequest,
      session: 'ann:later',
    })
    return result.status !== 'waiting' && result
  })
}

test.before(async () => {
  cluster = await sharedCluster(shortTokenMs)
  cluster.configure((conf) => conf.set('quorate.http.deadlineMs', hangLimitMs))
  await cluster.node(1).reload()
  for (const { id } of cluster.nodes) start(id)
  await waitUntilReady(1, 2, 3)
})

test('three nodes serve only clients with a known token', async () => {
  is((await send(1, 'POST', '/queries/locks/list')).status, 401)

  const create = ['token', 'create', 'ann', '--role', 'operator', '--url', `unix:${operatorSocket(2)}`]
  token = (await cluster.node(2).exec(process.execPath, [...quorate, ...create])).stdout.trim()
  is((await send(1, 'POST', '/queries/locks/list')).status, 200)
})

unlessSample(test)("SIGTERM stops a service that is still waiting for its node's vote", async () => {
  const second = cluster.node(1).spawn(process.execPath, [...quorate, 'serve', '--in-memory'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exit = once(second, 'exit')

  for await (const line of createInterface(second.stdout as Readable)) if (/vote/.test(line)) break
  second.kill('SIGTERM')

  equal(await exit, [0, null])
})

test('if a service is killed, its sessions survive, and clients of other nodes still get their locks', async () => {
  await call(1, 'commands/openSession', { id: 's', ttlMs: 300_000 })
  const granted = await call(1, 'commands/acquire', lockRequest)
  await call(2, 'commands/openSession', { id: 'later', ttlMs: 300_000 })
  const laterGrant = waitForGrant(2)

  await kill(1, 'SIGKILL')
  // Repeating the request at another node returns the same grant.
  equal(await call(3, 'commands/acquire', lockRequest), granted)

  await call(3, 'commands/keepAlive', { session })
  equal(await call(3, 'commands/release', { session, id: 'x' }), { released: true })
  ok((await laterGrant).tokens.x > granted.tokens.x)
})

test('the limits of all nodes follow a change in the map of one node', async () => {
  await cluster.node(3).exec('corosync-cmapctl', ['-s', 'quorate.locks.ttlMsMin', 'u32', '9000'])

  const configured = async (): Promise<unknown> =>
    (await send(2, 'POST', '/queries/admin/setting', { name: 'locks.ttlMsMin' })).body.result.value
  await waitUntil(async () => (await configured()) === 9000)
})

test('locks survive a restart of all nodes', async () => {
  await send(2, 'POST', '/commands/locks/keepAlive', { session: 'ann:later' })
  start(1)
  await waitUntilReady(1)
  for (const nodeid of [1, 2, 3]) equal(await kill(nodeid, 'SIGTERM'), [0, null])

  for (const { id } of cluster.nodes) start(id)
  await waitUntilReady(1, 2, 3)
  const { holders } = await getLock(3, 'x')
  equal(
    holders.map(({ session: id }: { session: string }) => id),
    ['ann:later'],
  )
})

unlessSample(test)(
  'a node whose daemon hangs is not ready, and closes its watches, including etcd watches',
  async () => {
    const node = cluster.node(1)
    const setDeadline = (ms: number) =>
      node.exec('corosync-cmapctl', ['-s', 'quorate.http.deadlineMs', 'str', `${ms}`])
    const follow = (command: string, args: string[]) => {
      const child = node.spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] })
      const followed = { child, output: '', [Symbol.dispose]: () => void child.kill() }
      child.stdout?.on('data', (text) => {
        followed.output += text
      })
      return followed
    }
    const put = async (value: string) =>
      is((await send(2, 'POST', '/commands/store/put', { key: 'k', value })).status, 200)

    await put('before')
    const urls = cluster.nodes.flatMap(({ address }) => ['--url', `http://${address}:8090`])
    using cliWatch = follow(process.execPath, [
      ...quorate,
      'kv',
      'watch',
      'k',
      '--token',
      token,
      '--allow-token-over-http',
      ...urls,
    ])
    const curlArgs = [
      '-H',
      `authorization: ${token}`,
      '--json',
      JSON.stringify({ create_request: { key: btoa('k') } }),
    ]
    using etcdWatch = follow('curl', ['-sN', ...curlArgs, 'http://127.0.0.1:8090/v3/watch'])
    await waitUntil(() => cliWatch.output.includes('before') && etcdWatch.output.includes('"created":true'))

    // A node tolerates silence for at least this deadline.
    await setDeadline(10_000)
    const setting = { name: 'http.deadlineMs' }
    await waitUntil(
      async () => (await send(1, 'POST', '/queries/admin/setting', setting)).body.result.value === 10_000,
    )

    await node.daemon.kill('SIGSTOP')
    try {
      await put('after')
      await waitUntil(() => cliWatch.output.includes('after') && etcdWatch.child.exitCode !== null)
      equal(
        [(await sendOnce(1, 'GET', '/readyz')).status, (await send(2, 'GET', '/readyz')).status],
        [503, 200],
      )
    } finally {
      await node.daemon.kill('SIGCONT')
    }

    await waitUntilReady(1, 2, 3)
    await setDeadline(hangLimitMs)
  },
)

unlessSample(test)('quorate lock run keeps its lock when the node that it talks to is killed', async () => {
  // `cat` keeps the command running until the test closes its input. `lock run` must pass on its exit code.
  const script = 'echo runs; cat; exit 5'
  const options = ['--token', token, '--allow-token-over-http', '--ttl', '30', '--grace', '1']
  const urls = cluster.nodes.flatMap(({ address }) => ['--url', `http://${address}:8090`])
  const args = [...quorate, 'lock', 'run', 'held', ...options, ...urls, '--', 'sh', '-c', script]
  const child = cluster.node(3).spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const exit = once(child, 'exit')

  await once(child.stdout as Readable, 'data')
  const [holder] = (await getLock(3, 'held')).holders
  const expiry = async (): Promise<number> =>
    (await call(3, 'queries/session', { session: holder.session })).expiresAtMs

  await Promise.all([kill(1, 'SIGKILL'), cluster.node(1).daemon.kill('SIGKILL')])
  // A later expiry shows that the session was renewed through another node.
  const expiryBefore = await expiry()
  await waitUntil(async () => (await expiry()) !== expiryBefore)
  equal((await getLock(2, 'held')).holders, [holder])

  child.stdin?.end()
  equal(await exit, [5, null])
  equal((await getLock(2, 'held')).holders, [])
})

unlessSample(test)(
  'the last of three nodes names the missing nodes, and continues when its operator recovers it',
  async () => {
    await send(2, 'POST', '/commands/locks/keepAlive', { session: 'ann:later' })
    log.length = 0
    await Promise.all([kill(2, 'SIGKILL'), cluster.node(2).daemon.kill('SIGKILL')])
    await waitUntil(() =>
      log.some((line) => /Nothing can be committed here: nodes 1, 2 are missing/.test(line)),
    )

    await kill(3, 'SIGTERM')
    const recover = ['recover', '--storage', join(folder, '3'), '--unchecked', '--yes', '--json']
    const { code, stdout, stderr } = await cluster.node(3).exec(process.execPath, [...quorate, ...recover])
    is(code, 0, stderr)
    equal(JSON.parse(stdout).voters.nodeids, [3])

    start(3)
    await waitUntilReady(3)
    is((await getLock(3, 'x')).holders.length, 1)
  },
)

test.after(async () => {
  for (const child of services.values()) child.kill('SIGKILL')
})

test.run()
