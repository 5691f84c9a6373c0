// Remote calls through proxies that lose a third of the responses, to three nodes on real daemons with
// Corosync's default timeouts. One host dies, and returns later. The clients have their default settings.

import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import { connect as connectSocket } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { type Connection, connect } from '@quorate/client'
import { listen } from '@quorate/server/internal'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import type { service } from '../support/programs/ledger-service.ts'
import { breakSometimes } from '../support/relay.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('exactly once')
const folder = temporaryFolder('exactly-once')
const clientCount = 20
const callsPerClient = 30
const callCount = clientCount * callsPerClient

const socketPathFor = ({ id }: ClusterNode): string => join(folder, `${id}.socket`)

function start(node: ClusterNode) {
  const options = ['--storage', join(folder, `${node.id}`), '--operator', socketPathFor(node)]
  const args = [...process.execArgv, 'test/support/programs/ledger-service.ts', ...options]
  const child = node.spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] })
  const exit = once(child, 'exit')

  return async (): Promise<void> => {
    child.kill('SIGKILL')
    await exit
  }
}

const stats = { responses: 0, lost: 0, streams: 0 }

/**
 * Forwards a request. Drops a third of the responses, and cuts each stream after a few chunks, possibly in
 * the middle of an event.
 */
async function forward(
  socketPath: string,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
): Promise<void> {
  const { method, url: path, headers } = incoming
  const upstream = request({ socketPath, method, path, headers }).end(await buffer(incoming))
  outgoing.on('close', () => upstream.destroy())
  const [response] = (await once(upstream, 'response')) as [IncomingMessage]
  upstream.on('error', () => outgoing.destroy())

  stats.responses += 1
  if (Math.random() < 1 / 3) {
    stats.lost += 1
    return void outgoing.destroy()
  }

  const isStream = response.headers['content-type'] === 'text/event-stream'
  if (isStream) stats.streams += 1
  outgoing.writeHead(response.statusCode ?? 502, response.headers)

  for await (const chunk of response) {
    if (isStream && Math.random() < 1 / 10) {
      return void outgoing.write(chunk.subarray(0, Math.random() * chunk.length), () => outgoing.destroy())
    }
    outgoing.write(chunk)
  }

  outgoing.end()
}

const breaks = { before: 0, during: 0, after: 0 }

/** Forwards a WebSocket, and breaks it at a third of the client's frames. */
function tunnel(socketPath: string, { url, headers }: IncomingMessage, client: Duplex): void {
  const node = connectSocket(socketPath)
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`)
  node.write(`GET ${url} HTTP/1.1\r\n${lines.join('')}\r\n`)

  client
    .on(
      'data',
      breakSometimes(client, node, () => 1 / 3, breaks),
    )
    .on('end', () => node.end())

  node.on('close', () => client.destroy())

  node.on('data', (bytes: Buffer) => {
    // A watcher sends almost nothing, so its streams are cut here.
    const isCut = bytes.includes('event: ') && Math.random() < 1 / 10
    if (client.writable) client.write(isCut ? bytes.subarray(0, Math.random() * bytes.length) : bytes)
    if (isCut) node.destroy()
  })

  for (const socket of [client, node]) socket.on('error', () => node.destroy())
}

/** Node 2's proxy rejects upgrades, so a retried command may switch between a WebSocket and HTTP. */
async function openProxy(node: ClusterNode) {
  const server = createServer((incoming, outgoing) =>
    forward(socketPathFor(node), incoming, outgoing).catch(() => outgoing.destroy()),
  )
  server.on('upgrade', (incoming, client) =>
    node.id === 2 ? client.destroy() : tunnel(socketPathFor(node), incoming, client),
  )

  const close = (): void => {
    server.close()
    server.closeAllConnections()
  }
  return { url: `http://127.0.0.1:${await listen(server, 0, '127.0.0.1')}`, close }
}

/** Follows both watches until they have seen all calls. Returns the copy of the table. */
async function watch(client: Connection<typeof service>, onStartOver: () => void) {
  const followTable = async () => {
    const copy = new Map<string, unknown>()
    for await (const changes of client.watch.calls(undefined, { onStartOver })) {
      for (const { key, after } of changes) {
        ok(!copy.has(key), `${key} was reported twice`)
        copy.set(key, after)
      }
      if (copy.size === callCount) break
    }

    return copy
  }

  const followCount = async () => {
    let last = -1
    for await (const count of client.watch.count(undefined, { onStartOver })) {
      ok(count > last, `the count went from ${last} to ${count}`)
      last = count
      if (count >= callCount) break
    }
  }

  return (await Promise.all([followTable(), followCount()]))[0]
}

test(`each of ${callCount} calls is applied once and gets its true result, and watches never start over`, async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: 3000 })
  const kills = cluster.nodes.map(start)
  const proxies = await Promise.all(cluster.nodes.map(openProxy))
  const urls = proxies.map(({ url }) => url)

  const open = (index: number) =>
    connect<typeof service>([...urls.slice(index % 3), ...urls.slice(0, index % 3)])
  const clients = Array.from({ length: clientCount }, (_, index) => open(index))

  // The second watcher stays on node 2, so that streams of HTTP are cut in every run.
  const watchers = [open(0), connect<typeof service>(urls.slice(1, 2))]
  const direct = connect<typeof service>(
    cluster.nodes.map((node) => `unix:${socketPathFor(node)}`),
    { deadlineMs: Number.POSITIVE_INFINITY },
  )

  try {
    await direct.query.calls()

    const results = new Map<string, { place: number; times: number }>()
    let startsOver = 0
    const call = async (client: Connection<typeof service>, index: number): Promise<void> => {
      for (let number = 0; number < callsPerClient; number++) {
        results.set(`${index}/${number}`, await client.submit.book(`${index}/${number}`))
      }
    }

    const crashAndRestart = async (node: ClusterNode): Promise<void> => {
      await waitUntil(() => results.size >= callCount / 4)
      await Promise.all([kills[0]?.(), node.daemon.kill()])
      await waitUntil(() => results.size >= callCount / 2)
      await node.daemon.start()
      kills[0] = start(node)
    }

    const [copies] = await Promise.all([
      Promise.all(watchers.map((watcher) => watch(watcher, () => startsOver++))),
      crashAndRestart(cluster.node(1)),
      ...clients.map(call),
    ])

    const calls = await direct.query.calls()
    console.log(
      `${stats.lost} of ${stats.responses} responses of HTTP were lost, and it had ${stats.streams} streams. WebSockets broke:`,
      breaks,
    )
    // Every call is in the table, and each was applied exactly once.
    equal([calls.size, new Set([...calls.values()].map(({ times }) => times))], [callCount, new Set([1])])
    equal(results, calls)
    equal(copies, [calls, calls])
    is(startsOver, 0)

    // The run proves little unless each kind of fault occurred often.
    const faults = [stats.lost, ...Object.values(breaks)]
    ok(
      faults.reduce((sum, count) => sum + count) > callCount / 3 &&
        Math.min(...faults) > callCount / 50 &&
        stats.streams > 10,
    )
  } finally {
    await Promise.all([...watchers, direct, ...clients].map((client) => client.close()))
    for (const { close } of proxies) close()
    await Promise.all(kills.map((kill) => kill()))
  }
})

test.run()
