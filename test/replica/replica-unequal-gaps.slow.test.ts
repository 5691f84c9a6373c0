// Reads stay linearizable when two nodes that stay together have skipped different messages (F4, R12.2).

import { equal, is } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'
import { loseAtNode3, startGapCluster } from '../support/unequal-gap.ts'

const test = clusterTest('replicas with unequal gaps')

type Counter = Remote<string>

function waitForEvent(counter: Counter, event: string): Promise<void> {
  return counter.waitFor(event, (events) => events.includes(event))
}

/** Returns node 1's ACKs and node 2's SEENs delivered in the old ring, followed by the next view. */
function listEndOfRing({ events }: Counter): string[] {
  const viewIndex = events.findIndex((event) => event.startsWith('view'))
  const relevant = /^(ack from 1|seen from 2|view)/
  return events.slice(0, viewIndex + 1).filter((event) => relevant.test(event))
}

test('a read returns a confirmed write, even if its node skipped the ack that committed the write', async () => {
  await using cluster = await startGapCluster()
  const start = (nodeid: number) => Remote.start<string>(cluster.node(nodeid), 'traced-counter')
  const counters = await Promise.all([start(1), start(2), start(3)])
  const [one, two, three] = counters

  for (const counter of counters) await counter.call('waitUntilReady')
  is(await one.call('increment'), 1)
  for (const counter of counters) {
    is(await counter.call('read'), 1)
    await counter.call('waitForEqualAcks')
  }
  for (const counter of counters) counter.events.length = 0

  // All nodes receive the second write, but only node 2 acks it.
  await one.call('pauseDisk')
  await three.call('pauseDisk')
  const write = one.call('increment')
  for (const counter of counters) await waitForEvent(counter, 'ack from 2')
  for (const counter of counters) counter.events.length = 0

  // Node 1's ack commits the write, but node 3 never receives that ack.
  await loseAtNode3(cluster, {
    async send() {
      await one.call('resumeDisk')
      await waitForEvent(one, 'sent ack')
    },
    waitForDelivery: () => waitForEvent(two, 'ack from 1'),
  })
  is(await write, 2)

  const read = three.call('read')
  await waitForEvent(two, 'seen from 2')
  await cluster.node(1).daemon.kill('SIGKILL')
  for (const counter of [two, three]) await waitForEvent(counter, 'view 2 3')
  await three.call('resumeDisk')
  const count = await read

  equal(listEndOfRing(two), ['ack from 1', 'seen from 2', 'view 2 3'], 'node 2 has no gap')
  equal(listEndOfRing(three), ['seen from 2', 'view 2 3'], 'node 3 skipped the ack')
  is(count, 2, 'the read is not stale')
})

test.run()
