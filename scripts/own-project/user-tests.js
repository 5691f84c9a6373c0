// Tests as a user of Quorate writes them. They run unchanged under vitest and under jest.
//
// Jest, and vitest with the pool `vmForks`, run tests in a separate realm. Values from Node's functions,
// such as `structuredClone`, then have other prototypes than the values of the test and of Quorate.

import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { StoreClient } from '@quorate/client'
import { defineMachine, MemoryNetwork, openReplica, Table } from '@quorate/core'
import { DevGroup } from '@quorate/server'
import { backUp, openBackup, openStorage } from '@quorate/storage'
import { MachineStage } from '@quorate/testkit'
import { service } from 'quorate'

const { test, expect } = globalThis

const sample = () => ({
  map: new Map([['a', { list: [1] }]]),
  set: new Set([1]),
  date: new Date(5),
  bytes: Uint8Array.of(1),
})

const machine = defineMachine({
  name: 'shelf',
  version: 1,
  initial: () => ({ ...structuredClone({ kept: sample() }), rows: new Table() }),
  reducers: {
    keep(state, value) {
      state.kept = structuredClone(value)
      state.rows.set('row', structuredClone(value))
      return structuredClone(value)
    },
  },
})

test('values from Node.js can be inputs, results and parts of the state', async () => {
  const folder = mkdtempSync('replica-')
  const storage = await openStorage({ path: join(process.cwd(), folder, 'storage') })
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const replica = await openReplica({ machine, group: 'shelf', transport, voters: [1], storage })

  expect(await replica.submit.keep(structuredClone(sample()))).toStrictEqual(sample())
  expect(replica.state.kept).toStrictEqual(sample())
  expect(replica.state.rows.get('row')).toStrictEqual(sample())

  const backup = await openBackup((await backUp(replica, `${folder}.backup`)).file)
  await Promise.all([backup.close(), replica.close()])
})

test('a machine runs on a stage', () => {
  expect(new MachineStage(machine).from(1).keep(sample())).toStrictEqual(sample())
})

test('a client talks to three nodes with all services', async () => {
  const group = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 } })
  const client = new StoreClient({ urls: [group.url(1)], responseTimeoutMs: 60_000 })

  await client.put('app/size', '10')
  expect((await client.get('app/size')).value).toBe('10')

  await client.close()
  await group.close()
})
