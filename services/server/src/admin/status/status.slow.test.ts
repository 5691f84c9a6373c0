// Tests the status that each node shows while nodes, daemons and networks fail.

import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeReport, Problem, Sample, Status } from '@quorate/client'
import { MemoryDisk } from '@quorate/core'
import type { Storage } from '@quorate/core/ports'
import { waitForValue, waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { type CounterGroup, type counter, openCounters } from '../../counter.test-support.ts'
import type { OpenNode } from '../../node/node.ts'

interface Context {
  group: CounterGroup
}

const test = suite<Context>('status')

test.before.each(async (context) => {
  context.group = await openCounters()
})

test.after.each(({ group }) => group.close())

type Node = Pick<OpenNode<typeof counter>, 'app'>

const fetchStatus = async ({ app }: Node): Promise<Status> =>
  (await app.inject('/queries/admin/status')).json().result

const isHealthy = ({ standing }: Status): boolean => standing.ok
const hasStates =
  (...states: string[]) =>
  ({ nodes }: Status): boolean =>
    `${nodes.map(({ state }) => state)}` === `${states}`
const hasProblem =
  (code: string) =>
  ({ standing }: Status): boolean =>
    standing.code === code

test('each node describes all nodes', async ({ group }) => {
  for (const { app, service } of group.nodes) {
    const status = await waitForValue(() => fetchStatus({ app }), isHealthy)

    equal([status.node, status.group, status.services], [service.nodeid, 'dev', ['counter']])
    equal([status.quorum, status.voters.nodeids, status.ring?.nodeids], [true, [1, 2, 3], [1, 2, 3]])
    for (const { node, url, reaches, state, role } of status.nodes) {
      equal([url, reaches, state, role], [group.url(node), [1, 2, 3], 'ready', 'voter'])
    }
  }
})

test('both sides of a partition report what is wrong until it heals', async ({ group }) => {
  group.network.partition([[1, 2], [3]])
  const majority = await waitForValue(() => fetchStatus(group.node(1)), hasStates('ready', 'ready', 'silent'))
  equal([majority.quorum, majority.standing.code], [true, 'silent'])
  match(majority.standing.message, /^Node 3 has not reported for [\d.]+m?s\. Start the node/)

  const minority = await waitForValue(
    () => fetchStatus(group.node(3)),
    hasStates('silent', 'silent', 'no-quorum'),
  )
  equal([minority.quorum, minority.standing.ok], [false, false])
  match(minority.standing.message, 'nodes 1, 2 are missing')
  equal(minority.ring?.nodeids, [3])

  group.network.heal()
  for (const node of group.nodes) await waitForValue(() => fetchStatus(node), isHealthy)
})

test('a node is reported as silent while its service is down', async ({ group }) => {
  await group.crash(3)
  const { standing } = await waitForValue(() => fetchStatus(group.node(1)), hasProblem('silent'))

  match(standing.message, 'Corosync runs there, so start or restart the service')

  await group.restart(3)
  await waitForValue(() => fetchStatus(group.node(1)), isHealthy)
})

test('a node whose daemon has died says so, and reports again when the daemon is back', async ({ group }) => {
  group.network.crashNode(3)
  const { standing, ring } = await waitForValue(
    () => fetchStatus(group.node(3)),
    ({ quorum }) => !quorum,
  )

  equal([standing.code, ring], ['corosync-down', null])

  await waitForValue(() => fetchStatus(group.node(1)), hasProblem('silent'))
  group.network.restartNode(3)
  for (const node of group.nodes) await waitForValue(() => fetchStatus(node), isHealthy)
})

test('the load of each second is kept, and the status shows the load of the last second', async ({
  group,
}) => {
  const { app } = group.node(1)
  let isOver = false
  const submitting = (async () => {
    while (!isOver) await app.inject({ method: 'POST', url: '/value', payload: { by: 0 } })
  })()

  const isBusy = ({ commitsPerSecond }: NodeReport): boolean => commitsPerSecond > 0
  const { nodes } = await waitForValue(
    () => fetchStatus({ app }),
    (status) => status.nodes.every(isBusy),
  )
  isOver = true
  await submitting

  const { p50, p99 } = nodes[0]?.latencyMs ?? { p50: 0, p99: 0 }
  ok(p50 > 0 && p99 >= p50)

  // Node 2 has no latency, because all commands were submitted through node 1.
  is(nodes[1]?.latencyMs, null)

  const samples: Sample[] = (await app.inject('/queries/admin/load')).json().result
  ok(samples.some((sample) => sample.p50 === p50 && sample.commitsPerSecond > 0))
})

test('a stream sends the status immediately and then every second, even without a majority', async ({
  group,
}) => {
  group.network.partition([[1], [2], [3]])
  const { body } = await fetch(`${group.url(1)}/watches/admin/status`)

  const times: number[] = []
  for await (const text of (body as ReadableStream<Uint8Array<ArrayBuffer>>).pipeThrough(
    new TextDecoderStream(),
  )) {
    const [, data = ''] = /^event: item\ndata: (.*)\n\n$/.exec(text) ?? []
    times.push((JSON.parse(data) as Status).timeMs)
    if (times.length === 3) break
  }

  equal([...new Set(times)].length, 3)
})

test('the other nodes name a node with a slow disk, until it is fast again', async (context) => {
  const disk = new MemoryDisk().open()
  let isSlow = true
  let synced: Promise<unknown> = Promise.resolve()
  const storage: Storage = {
    load: () => disk.load(),
    write(write, done) {
      // A disk counts as slow if a write takes at least 500 ms.
      synced = Promise.all([synced, isSlow && sleep(600)]).then(() => disk.write(write, done))
    },
    close: () => synced.then(() => disk.close()),
  }

  await context.group.close()
  context.group = await openCounters({ optionsOf: (nodeid) => (nodeid === 3 ? { storage } : {}) })
  const first = context.group.node(1)
  const writeAndFind = async (): Promise<Problem | undefined> => {
    await Promise.all([first.replica.submit.add(1), sleep(100)])
    return (await fetchStatus(first)).problems.find(({ code }) => code === 'slow-disk')
  }

  is((await waitUntil(writeAndFind)).node, 3)

  isSlow = false
  await waitUntil(async () => (await writeAndFind()) === undefined)
})

test('a dead node does not count as resolved when the majority is lost, but when it returns', async ({
  group,
}) => {
  const { timeline } = group.node(1)
  const countEvents = (start: string): number =>
    timeline.since(0).filter(({ message }) => message.startsWith(start)).length
  await waitForValue(() => fetchStatus(group.node(1)), isHealthy)

  await group.crash(2)
  await waitUntil(() => countEvents('Node 2 has not reported') > 0)
  await group.crash(3)
  await waitForValue(() => fetchStatus(group.node(1)), hasProblem('no-quorum'))

  // The node records its events when it takes a sample.
  const countSamples = async (): Promise<number> =>
    (await group.node(1).app.inject('/queries/admin/load')).json().result.length
  const sampleCount = await countSamples()
  await waitUntil(async () => (await countSamples()) > sampleCount)
  is(countEvents('Resolved: Node 2'), 0)

  await group.restart(2)
  await waitUntil(() => countEvents('Resolved: Node 2') === 1)
})

test.run()
