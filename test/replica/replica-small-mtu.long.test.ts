// With the settings of `quorate cluster init`, a group survives a path whose MTU shrinks, as in a tunnel, and
// resumes soon after the repair of a path that was too small even for these settings.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { withInitSettings } from '../support/init-settings.ts'
import { allUpToDate, digests, startReplica } from '../support/replicas.ts'

const test = clusterTest('a small MTU')

const writeCount = 100

/** Makes each write fill several packets. */
const longKey = 'k'.repeat(5000)

/** With Corosync's defaults, these stalls end after minutes, so the usual timeout for hangs could hide them. */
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

test('writes resume after the repair of an MTU that has left Corosync with a half-formed ring', async () => {
  // The long consensus timeout keeps the nodes from forming separate rings during the short partition.
  const options = withInitSettings({ nodes: 3, consensusMs: 5000, realtime: false })
  await using cluster = await CorosyncCluster.start(options)
  const writer = startReplica(cluster, 2)
  const survivors = [writer, startReplica(cluster, 3)]
  await allUpToDate([startReplica(cluster, 1), ...survivors])

  async function provoke(pattern: RegExp, action: () => unknown) {
    const from = cluster.node(2).log().length
    await action()
    await cluster.node(2).waitForLog(pattern, { from })
  }

  // Node 2 cannot send its write, not even in knet's smallest packets, so the next ring gets stuck while it forms.
  await cluster.setMtu(2, 500)
  await provoke(/Retransmit List/, () => writer.perform({ type: 'write', key: longKey, id: 1 }, 1000))
  await provoke(/A processor failed/, () => cluster.partition([]))
  await provoke(/(Retransmit List.*?){4}/s, () => cluster.heal())

  // In the second attempt, node 2 enters the ring too early, and node 3 waits for it in vain.
  await provoke(/Members left: 1(.*?Retransmit List){4}/s, () => cluster.node(1).daemon.kill())
  await cluster.setMtu(2, 1500)
  const { became } = await writer.perform({ type: 'write', key: 'short', id: 2 }, writeTimeoutMs)

  is(became, 'ok')
  is((await digests(survivors)).length, 1)
  ok(
    cluster.nodes.some((node) => node.log().includes('FAILED TO RECEIVE')),
    'the ring was half-formed',
  )
})

test.run()
