import { type SpawnOptions, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import type { ClusterNode } from '../cluster/node.ts'
import { ReplicaProcess } from './replica-process.ts'

/** A node that starts its processes on this host, without a cluster. */
const node = {
  id: 2,
  spawn: (command: string, args: readonly string[], options: SpawnOptions) => spawn(command, args, options),
} as unknown as ClusterNode

const program = fileURLToPath(new URL('./stopped-replica.test-support.ts', import.meta.url))
const settings = { group: 'a', voters: [1] }

test('waitForStatus fails immediately if the replica has stopped, unless that is the awaited status', async () => {
  const replica = new ReplicaProcess(node, { program, settings })

  const error = await replica.waitForStatus('current', ({ primary }) => primary).catch(String)
  match(String(error), /on node 2 has stopped and will not be current: Its disk is full/)

  const { primary } = await replica.waitForStatus('ended', ({ ended }) => ended !== null)
  is(primary, false)

  await replica.kill()
})

test('a request fails if the process hangs', async () => {
  const replica = new ReplicaProcess(node, { program, settings, responseTimeoutMs: 50 })

  await replica.kill('SIGSTOP')
  const error = await replica.request('status', null).catch(String)

  match(String(error), /Waited 50 ms for the process on node 2 to respond to 'status'/)

  await replica.kill()
})

test('a replica waits for its daemon, but exits on a permanent error, which every pending wait reports', async () => {
  const replica = new ReplicaProcess(node, {
    program: fileURLToPath(new URL('./failing-replica.test-support.ts', import.meta.url)),
    settings,
    // The attempts to open fail with these codes in order, and only the last one is permanent.
    env: { FAILURES: 'CS_ERR_LIBRARY,CS_ERR_TRY_AGAIN,EINVAL' },
  })

  const waits = [replica.waitForReport('opened'), replica.waitForStatus('current', ({ primary }) => primary)]

  for (const error of await Promise.all(waits.map((wait) => wait.catch(String)))) {
    match(String(error), /on node 2 has exited.*CS_ERR_LIBRARY.*CS_ERR_TRY_AGAIN.*failed with EINVAL/s)
  }
})

test.run()
