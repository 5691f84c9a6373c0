// With the settings of `quorate cluster init`, a group survives a path whose MTU shrinks, as in a tunnel.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { withInitSettings } from '../support/init-settings.ts'
import { allUpToDate, digests, startReplica } from '../support/replicas.ts'

const test = clusterTest('a small MTU')

const writeCount = 100

/** Makes each write fill several packets. */
const longKey = 'k'.repeat(5000)

/** Without `knet_mtu`, the stall eventually ends, so the usual timeout for hangs would hide it. */
const writeTimeoutMs = 60_000

test("large writes continue in the same ring after one node's MTU shrinks to 1,400 bytes", async () => {
  const options = withInitSettings({ nodes: 3, tokenMs: longTokenMs, realtime: false })
  await using cluster = await CorosyncCluster.start(options)
  const writer = startReplica(cluster, 1)
  const replicas = [writer, startReplica(cluster, 2), startReplica(cluster, 3)]
  await allUpToDate(replicas)

  // knet starts with small packets, which would pass in any case.
  for (const node of cluster.nodes) await node.waitForLog(/Global data MTU changed to: \d{4}/)
  const ringBefore = await cluster.node(1).status()

  await cluster.setMtu(3, 1400)
  for (let id = 1; id <= writeCount; id++) {
    const { became } = await writer.perform({ type: 'write', key: longKey, id }, writeTimeoutMs)
    is(became, 'ok', `write ${id} is confirmed`)
  }

  equal(await cluster.node(1).status(), ringBefore)
  // A single distinct digest means that all replicas agree.
  is((await digests(replicas)).length, 1)
})

test.run()
