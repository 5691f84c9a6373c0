// A backup of `quorate serve` on three daemons, taken while clients write. A new group then starts from it.

import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { StoreClient } from '@quorate/client'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('a backup under load')
const folder = temporaryFolder('backup')
const quorate = [...process.execArgv, 'services/quorate/src/main.ts']
const file = join(folder, 'quorate.backup')

let token = ''

/** Runs `quorate` on a node. Returns its output. */
async function run(node: ClusterNode, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await node.exec(process.execPath, [...quorate, ...args])

  // On a busy host, a command says what it is waiting for.
  const problems = stderr.replaceAll(/^Waiting for .*\n/gm, '')
  equal([code, problems], [0, ''])
  return stdout
}

/**
 * Starts a group with the data directories `NAME-1` to `NAME-3`. Returns a client for each node, once all are
 * ready.
 */
async function serve({ nodes }: CorosyncCluster, name: string) {
  const services = nodes.map((node) => {
    const storage = join(folder, `${name}-${node.id}`)
    const socket = join(folder, `${name}-${node.id}.socket`)
    const options = ['--host', '0.0.0.0', '--storage', storage, '--operator', socket]
    const child = node.spawn(process.execPath, [...quorate, 'serve', ...options], {
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    const client = new StoreClient({
      urls: [`unix:${socket}`],
      responseTimeoutMs: hangLimitMs,
      deadlineMs: hangLimitMs,
    })

    return { child, client, exit: once(child, 'exit') }
  })

  const clients = services.map(({ client }) => client)
  await Promise.all(clients.map((client) => client.get('none')))

  return {
    clients,
    async [Symbol.asyncDispose]() {
      await Promise.all(clients.map((client) => client.close()))
      for (const { child } of services) child.kill('SIGKILL')
      await Promise.all(services.map(({ exit }) => exit))
    },
  }
}

const padded = (count: number): string => `${count}`.padEnd(1_000, '.')

/** Without a pause, the writers would starve the backup on a busy host, and its data would keep growing. */
const writePauseMs = 100

/** Writes the keys `PREFIX0`, `PREFIX1`, … one after the other. */
class Writer {
  readonly prefix: string
  readonly ended: Promise<void>
  confirmed = 0

  constructor(client: StoreClient, prefix: string, signal: AbortSignal) {
    this.prefix = prefix
    this.ended = this.#write(client, signal)
  }

  async #write(client: StoreClient, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await client.put(`${this.prefix}${this.confirmed}`, padded(this.confirmed))
      this.confirmed += 1
      await sleep(writePauseMs)
    }
  }
}

/**
 * Takes a backup while twelve clients write. Returns each client's confirmed write count at the start of the
 * backup.
 */
async function backUpUnderLoad(cluster: CorosyncCluster): Promise<ReadonlyMap<string, number>> {
  await using group = await serve(cluster, 'old')
  const socket = `unix:${join(folder, 'old-1.socket')}`
  token = (await run(cluster.node(1), 'token', 'create', 'ann', '--role', 'operator', '--url', socket)).trim()

  const stop = new AbortController()
  const writers = group.clients.flatMap((client, index) =>
    [...'abcd'].map((name) => new Writer(client, `${index}${name}/`, stop.signal)),
  )
  await waitUntil(() => writers.every(({ confirmed }) => confirmed >= 20))
  const before = new Map(writers.map(({ prefix, confirmed }) => [prefix, confirmed]))
  const url = `http://${cluster.node(2).address}:8090`

  try {
    await run(cluster.node(3), 'backup', file, '--url', url, '--token', token, '--allow-token-over-http')
  } finally {
    // A writer whose client is closed would crash the process and hide why the backup failed.
    stop.abort()
    await Promise.all(writers.map(({ ended }) => ended))
  }

  for (const { prefix, confirmed } of writers) {
    ok(confirmed > (before.get(prefix) ?? confirmed) + 1, `${prefix} wrote nothing during the backup`)
  }

  return before
}

test('the restored group has every write that was confirmed before the backup started, without a gap', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  cluster.configure((conf) => conf.set('quorate.http.deadlineMs', hangLimitMs))
  await cluster.node(1).reload()

  const before = await backUpUnderLoad(cluster)
  await run(cluster.node(3), 'restore', file, join(folder, 'new-3'), '--node', '3')
  await using group = await serve(cluster, 'new')

  is(before.size, 12)

  // The identities are part of the backup.
  await run(
    cluster.node(3),
    'token',
    'ls',
    '--url',
    `http://${cluster.node(2).address}:8090`,
    '--token',
    token,
    '--allow-token-over-http',
  )

  for (const client of group.clients) {
    for (const [prefix, confirmed] of before) {
      const found = new Map<string, string>()
      for await (const { key, value } of client.list(prefix)) found.set(key, value)

      ok(found.size >= confirmed, `${prefix} has ${found.size} of ${confirmed} confirmed keys`)
      for (let count = 0; count < found.size; count++) is(found.get(`${prefix}${count}`), padded(count))
    }
  }
})

test.run()
