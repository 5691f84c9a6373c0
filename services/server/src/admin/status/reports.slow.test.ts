// Nodes send each other status reports through an in-process network. Some nodes hang or send nonsense.

import { setTimeout as sleep } from 'node:timers/promises'
import { MemoryNetwork } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { placeholderReport, Reports } from './reports.ts'

interface Context {
  network: MemoryNetwork
  reports: Reports
}

const test = suite<Context>('reports')

test.before.each(async (context) => {
  context.network = new MemoryNetwork({ nodes: [1, 2, 3], queueMessagesMax: 1 })
  context.reports = await join(context.network, 1)
})

test.after.each(({ reports }) => reports.close())

async function join(network: MemoryNetwork, nodeid: number, name = `host ${nodeid}`): Promise<Reports> {
  const reports = new Reports(() => ({ ...placeholderReport, name, url: `http://node${nodeid}` }))
  await reports.join(network.node(nodeid), 'demo')
  return reports
}

/** Returns the nodes that node 1 knows about. The voters are nodes 1 and 2. */
const knownNodes = ({ reports }: Context) => reports.refreshNodes(1, [1, 2])

/** Waits until node 1 knows nodes with these names. */
async function untilNamed(context: Context, ...names: (string | null)[]): Promise<void> {
  await waitUntil(() => `${knownNodes(context).map(({ name }) => name)}` === `${names}`)
}

/**
 * Waits until node 1 regards node 2 as silent, or as not silent if `isSilent` is false. Meanwhile, `from`
 * keeps resending node 2's report.
 */
async function untilSilent(context: Context, isSilent: boolean, from?: Reports): Promise<void> {
  await waitUntil(() => {
    if ((knownNodes(context)[1]?.state === 'silent') === isSilent) return true
    from?.send()
    return false
  })
}

test('a node that has left is still listed if it is a voter', async (context) => {
  equal(knownNodes(context)[1], {
    node: 2,
    ...placeholderReport,
    availability: 'silent',
    state: 'silent',
    heardMs: null,
  })

  const others = [await join(context.network, 2), await join(context.network, 3)]
  await untilNamed(context, 'host 1', 'host 2', 'host 3')

  for (const other of others) await other.close()
  await untilNamed(context, 'host 1', 'host 2')
  await untilSilent(context, true)
  equal(context.reports.urls, ['http://node1', 'http://node2'])

  const rejoined = await join(context.network, 2, 'new host')
  await untilNamed(context, 'host 1', 'new host')
  await rejoined.close()
})

test('a node that hangs counts as silent until its next report', async (context) => {
  const other = await join(context.network, 2)

  await untilSilent(context, false, other)
  await untilSilent(context, true)
  await untilSilent(context, false, other)

  await other.close()
})

test('damaged and foreign messages are ignored', async (context) => {
  const report = { ...placeholderReport, name: 'host 2' }
  const unusable = [
    { applied: 'many' },
    { url: 'javascript:alert(1)' },
    { startedMs: Number.MAX_VALUE },
    { reaches: Array.from({ length: 10_000 }, (_, nodeid) => nodeid) },
  ].map((values) => JSON.stringify({ ...report, name: 'wrong', ...values }))

  const badMessages = ['', '{', 'null', '{}', '\xff', ...unusable]
  const intruder = await context.network.node(2).join('demo.status', () => {})

  for (const message of [JSON.stringify(report), ...badMessages]) {
    await waitUntil(() => intruder.send(Buffer.from(message, 'latin1')))
  }

  // The report of node 3 arrives after all these messages.
  const last = await join(context.network, 3)
  await waitUntil(() => knownNodes(context)[2]?.name === 'host 3')

  is(knownNodes(context)[1]?.name, 'host 2')

  await last.close()
  await intruder.close()
})

test('a report is dropped if the queue is full, and a later report arrives', async (context) => {
  const other = await join(context.network, 2)

  for (let count = 0; count < 10; count++) other.send()
  await untilSilent(context, false, other)

  context.network.crashNode(2)
  other.send()
  await untilSilent(context, true)
  is(other.view, null)

  context.network.restartNode(2)
  await untilSilent(context, false, other)
  equal(other.view?.nodeids, [1, 2, 3])

  await other.close()
})

test('an event from before the join reaches the other nodes', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  const messages: string[] = []
  const first = new Reports(
    () => placeholderReport,
    ({ message }) => messages.push(message),
  )
  const second = new Reports(() => placeholderReport)

  await first.join(network.node(1), 'demo')
  second.share({ kind: 'transfer', level: 'info', message: 'early', facts: {} })
  await second.join(network.node(2), 'demo')

  await waitUntil(() => {
    if (messages.length > 0) return true
    second.send()
    return false
  })

  equal(messages, ['early'])

  await Promise.all([first.close(), second.close()])
})

test('a pause of this process does not count as a Corosync stall', async ({ reports }) => {
  // Wait until the node has joined and has no undelivered report. The sleep then stands for the pause.
  await waitUntil(() => !(reports.view === null || reports.quietMs > 0))
  await sleep(100)
  is(reports.quietMs, 0)

  const startMs = performance.now()
  reports.send()

  // The quiet time starts one report interval (1 s) before this report, regardless of the pause.
  ok(reports.quietMs <= 1_000 + (performance.now() - startMs))
})

test.run()
