// The log of `quorate serve` on real daemons: what it tells an operator, and what happens if nobody reads it.

import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { connect, JobClient } from '@quorate/client'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { match, ok } from 'uvu/assert'
import { clusterTest, shortTokenMs } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('log of quorate serve')
const cli = 'services/quorate/src/main.ts'

/** Starts the service. Returns its standard output. */
const start = (node: ClusterNode, ...options: string[]): Readable =>
  node.spawn(process.execPath, [...process.execArgv, cli, 'serve', '--in-memory', ...options]).stdout

/** Returns the messages of a log, which is JSON because stdout is not a terminal. */
function readMessages(output: Readable): readonly string[] {
  const log: string[] = []
  createInterface(output).on('line', (line) => log.push(JSON.parse(line).msg))
  return log
}

const serve = (node: ClusterNode, ...options: string[]): readonly string[] =>
  readMessages(start(node, ...options))

/** Waits for a message after the first `skipped` ones. Returns its position in the log, counted from 1. */
async function waitForMessage(log: readonly string[], expected: RegExp, skipped = 0): Promise<number> {
  const findIndex = (): number => log.findIndex((line, index) => index >= skipped && expected.test(line))

  await waitUntil(() => findIndex() >= 0)
  match(log[findIndex()] ?? log.join('\n'), expected)

  return findIndex() + 1
}

test('the log says where the service listens, and what to do when it has lost its majority', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 2, tokenMs: shortTokenMs })
  const first = serve(cluster.node(1), '--operator', '/run/operator')
  await waitForMessage(
    first,
    /^Node 1 listens on http:\/\/127\.0\.0\.1:8090; operator socket: \/run\/operator$/,
  )
  const blockedAt = await waitForMessage(
    first,
    /^Nothing can be committed here: .* Start node 2\. If it already runs, check the network/,
  )

  const second = serve(cluster.node(2), '--host', '::1', '--port', '8091')
  await waitForMessage(
    second,
    /^Node 2 listens on http:\/\/\[::1\]:8091; operator socket: \/run\/quorate\/operator$/,
  )
  await waitForMessage(second, /^This node is part of a majority$/)
  const majorityAt = await waitForMessage(first, /^This node is part of a majority$/, blockedAt)

  await cluster.node(2).daemon.kill()
  await waitForMessage(
    second,
    /^This node has left its group, and tries to rejoin: .* Is corosync running on this node\?/,
  )
  await waitForMessage(
    first,
    /^Nothing can be committed here: node 2 is missing, .* restore the network/,
    majorityAt,
  )
})

test('a node blocks while nobody reads its log, the other nodes carry on, and no audit line is lost', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const folder = temporaryFolder('serve-log')
  const socketPath = (nodeid: number): string => join(folder, `operator-${nodeid}`)
  const optionsFor = (nodeid: number): string[] => [
    '--operator',
    socketPath(nodeid),
    '--job-kinds',
    'command',
  ]

  const output = start(cluster.node(1), ...optionsFor(1))
  const log = readMessages(output)
  const otherLogs = [2, 3].map((nodeid) => serve(cluster.node(nodeid), ...optionsFor(nodeid)))
  for (const nodeLog of [log, ...otherLogs]) {
    await waitForMessage(nodeLog, /^Node \d listens/)
    await waitForMessage(nodeLog, /^This node is part of a majority$/)
  }

  await using first = new JobClient({ urls: [`unix:${socketPath(1)}`], deadlineMs: hangLimitMs })
  await using second = new JobClient({ urls: [`unix:${socketPath(2)}`], deadlineMs: hangLimitMs })
  await using connection = connect(`unix:${socketPath(2)}`, { deadlineMs: hangLimitMs })
  const job = { command: `true ${'x'.repeat(1_000)}` }

  // The audit lines of these commands far exceed the capacity of a pipe.
  const count = 1_000
  let confirmed = 0

  async function putAll(): Promise<void> {
    for (; confirmed < count; confirmed++) await first.put(`first-${confirmed}`, job)
  }

  const isBlocked = async (): Promise<boolean> =>
    confirmed > 0 &&
    (await connection.admin.query.status()).nodes.some(({ node, state }) => node === 1 && state === 'silent')

  async function resumeAfterHang(): Promise<void> {
    await waitUntil(async () => confirmed === count || (await isBlocked()))
    await second.put('second', job)

    ok(confirmed < count, 'the node has confirmed commands whose lines it could not write')

    output.resume()
  }

  output.pause()
  await Promise.all([putAll(), resumeAfterHang()])
  // Each command has one audit line before it runs, and another with its status.
  await waitUntil(() => log.filter((line) => line.startsWith('Audit:')).length >= 2 * count)
})

test.run()
