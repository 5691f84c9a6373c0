// Tests a group's metrics while nodes and networks fail.

import { defineMachine, MemoryNetwork, QuorateError } from '@quorate/core'
import { addGauges } from '@quorate/monitor'
import { openStorage } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { Registry } from 'prom-client'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { DevGroup } from '../../node/dev-group.ts'
import { type OpenNode, openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'

const machine = defineMachine({ name: 'idle', version: 1, initial: () => ({}), reducers: {} })
const service = defineService({ machine })

/** Returns the sum of all series with the given prefix. */
async function sumSeries({ app }: Pick<OpenNode<typeof machine>, 'app'>, series: string): Promise<number> {
  const lines = (await app.inject('/metrics')).body.split('\n')
  return lines
    .filter((line) => line.startsWith(`quorate_${series}`))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
}

test('a service restart changes the voter, epoch and transfer metrics, but only a partition changes the ring', async () => {
  await using group = await DevGroup.open(service, { log: null })
  const first = group.node(1)
  const rings = await sumSeries(first, 'ring_changes_total')
  const epochs = await sumSeries(first, 'epochs_total')

  await group.crash(3)
  await waitUntil(async () => (await sumSeries(first, 'voters_present')) === 2)

  // The trailing space keeps the prefix from also matching `voters_present`.
  equal([await sumSeries(first, 'voters '), await sumSeries(first, 'voters_present')], [3, 2])

  await group.restart(3)
  await group.node(3).replica.ready()
  is(await sumSeries(first, 'voters_present'), 3)
  ok((await sumSeries(first, 'epochs_total')) > epochs)
  is(await sumSeries(first, 'ring_changes_total'), rings)

  await waitUntil(async () => (await sumSeries(group.node(3), 'transfers_total')) > 0)
  is(await sumSeries(group.node(3), 'transfers_total'), 1)
  ok((await sumSeries(group.node(3), 'transfer_bytes_total')) > 0)

  group.network.partition([[1, 2], [3]])
  await waitUntil(async () => (await sumSeries(first, 'ring_changes_total')) > rings)
  is(await sumSeries(first, 'ring_changes_total'), rings + 1)
})

test("a node's first ring does not count as a change, but the next ring does", async () => {
  await using group = await DevGroup.open(service, { log: null })

  const readRings = () => Promise.all(group.nodes.map((node) => sumSeries(node, 'ring_changes_total')))
  equal(await readRings(), [0, 0, 0])

  group.network.partition([[1, 2], [3]])
  await waitUntil(async () => !(await readRings()).includes(0))
  equal(await readRings(), [1, 1, 1])
})

test('problems are counted by code, without their subjects, until they are resolved', async () => {
  await using group = await DevGroup.open(service, { log: null })
  const node = group.node(1)
  let names = ['secret-1', 'secret-2']

  node.service.addProblems(() =>
    names.map((name) => ({ code: 'sold-out', message: name, hint: name, subject: { kind: 'keys', name } })),
  )
  const series = 'problems{code="sold-out",critical="false",node=""}'
  await waitUntil(async () => (await sumSeries(node, series)) > 0)

  is(await sumSeries(node, series), 2)
  is((await node.app.inject('/metrics')).body.includes('secret'), false)

  names = []
  await waitUntil(async () => (await sumSeries(node, series)) === 0)
})

test('disk syncs are measured', async () => {
  const storage = await openStorage({ path: temporaryFolder('metrics') })
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const node = await openNode(service, { group: 'idle', transport, voters: [1], storage, log: null })

  try {
    await waitUntil(async () => (await sumSeries(node, 'disk_sync_duration_seconds_count')) > 0)
    ok((await sumSeries(node, 'disk_sync_duration_seconds_sum')) > 0)
  } finally {
    await node.close()
  }
})

test("a gauge that cannot read the state's version is omitted, and other gauges keep their values", async () => {
  const registry = new Registry()
  const throwTooNew = (): never => {
    throw new QuorateError('VersionTooNew', 'The group runs an older version')
  }

  addGauges(registry, 'test_', { size: ['Size', throwTooNew], other: ['Other', () => 1] })

  equal((await registry.metrics()).match(/^test_.*/gm), ['test_other 1'])
})

test.run()
