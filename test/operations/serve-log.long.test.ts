// The log of `quorate serve` on two daemons: what it tells an operator.

import { createInterface } from 'node:readline'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { match } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('log of quorate serve')
const program = 'services/quorate/src/main.ts'

/** Starts the service. Returns the messages of its log, which is JSON because stdout is not a terminal. */
function serve(node: ClusterNode, ...options: string[]): readonly string[] {
  const child = node.spawn(process.execPath, [...process.execArgv, program, 'serve', ...options])
  const log: string[] = []
  createInterface(child.stdout).on('line', (line) => log.push(JSON.parse(line).msg))
  return log
}

/** Waits for a message after the first `skipped` ones. Returns its position in the log, counted from 1. */
async function waitForMessage(log: readonly string[], expected: RegExp, skipped = 0): Promise<number> {
  const place = (): number => log.findIndex((line, index) => index >= skipped && expected.test(line))
  await waitUntil(() => place() >= 0)
  match(log[place()] ?? log.join('\n'), expected)
  return place() + 1
}

test('the log says where the service listens, and what to do when it has lost its majority', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 2, tokenMs: 500 })
  const first = serve(cluster.node(1), '--operator', '/run/operator')
  await waitForMessage(
    first,
    /^Node 1 listens on http:\/\/127\.0\.0\.1:8090; operator socket: \/run\/operator$/,
  )
  const waits = await waitForMessage(
    first,
    /^Nothing can be committed here: .* Start node 2, or restart it if it already runs$/,
  )
  const second = serve(cluster.node(2), '--host', '::1', '--port', '8091')
  await waitForMessage(
    second,
    /^Node 2 listens on http:\/\/\[::1\]:8091; operator socket: \/run\/quorate\/operator$/,
  )
  await waitForMessage(second, /^This node is part of a majority$/)
  const began = await waitForMessage(first, /^This node is part of a majority$/, waits)
  await cluster.node(2).daemon.kill()
  await waitForMessage(
    second,
    /^This node has left its group, and tries to rejoin: .* Is corosync running on this node\?/,
  )
  await waitForMessage(
    first,
    /^Nothing can be committed here: node 2 is missing, .* restore the network/,
    began,
  )
})

test.run()
