// Tests that the id of an effect survives the crash of the host that performs it, on real daemons.

import { fileURLToPath } from 'node:url'
import { clusterTest } from '@quorate/test-support/cluster-test'
import { follow } from '@quorate/test-support/terminal'
import { CorosyncCluster } from '@quorate/testkit'
import { is, match } from 'uvu/assert'

const test = clusterTest('the id of an effect')
const program = fileURLToPath(new URL('webhook-node.test-support.ts', import.meta.url))

test('a webhook that is retried on another node after a crash carries the same id', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: 3000 })
  const args = [...process.execArgv, program, cluster.node(3).address]
  const start = (nodeid: number) => follow(cluster.node(nodeid).spawn(process.execPath, args))
  await using first = start(1)
  await using second = start(2)
  await using receiver = start(3)
  const readKey = (nodeid: number) =>
    receiver.expect(new RegExp(`from ${cluster.node(nodeid).address} with the key (\\S+)\n`))

  const address = await receiver.expect(/notice from (\S+) /)
  const crashed = address === cluster.node(1).address ? 1 : 2
  const key = await readKey(crashed)
  await cluster.node(crashed).daemon.kill()
  const worker = crashed === 1 ? first : second
  worker.child.kill('SIGKILL')

  match(key, /^[\da-f-]{36}$/)
  is(await readKey(3 - crashed), key)
})

test.run()
