// A daemon that hangs (SIGSTOP) never responds, and calls into its client libraries wait forever. The calling
// process must keep working: its event loop runs, openReplica can be aborted, and the process can exit.

import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const test = clusterTest('a daemon that hangs')

let cluster: CorosyncCluster
let client: Remote<never>

const withTimeout = <T>(work: Promise<T>): Promise<T | 'waits'> =>
  Promise.race([work, sleep(hangLimitMs, 'waits' as const, { ref: false })])

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 1 })
  client = await Remote.start(cluster.node(1), 'hung-daemon')
})

test('a daemon that hangs during a join does not block the event loop', async () => {
  // The client pauses the daemon after each new connection. It returns its node id and the configured nodes.
  equal(await withTimeout(client.call('join', cluster.node(1).daemon.pid)), [1, [1]])
})

test('openReplica can be aborted while the daemon hangs', async () => {
  await cluster.node(1).daemon.kill('SIGSTOP')
  // The client aborts the call after 500 ms.
  is(await withTimeout(client.call('open', 500)), 'Aborted')
})

test('a process can exit while its daemon hangs', async () => {
  const exit = once(client.child, 'exit')

  // The process exits without responding, which rejects the call.
  client.call('exit').catch(() => {})

  equal(await withTimeout(exit), [0, null])
})

test.after(() => cluster?.close())

test.run()
