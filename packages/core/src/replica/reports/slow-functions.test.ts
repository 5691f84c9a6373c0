// The warning about large collections. loop/bursts.test.ts covers the one about slow functions.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { Table } from '../../machine/tables/table.ts'
import { openReplica } from '../open/open-replica.ts'
import type { SlowCollection } from './warnings.ts'

const machine = defineMachine({
  name: 'collections',
  version: 1,
  initial: () => ({
    map: new Map<string, number>(),
    set: new Set<string>(),
    object: {} as Record<string, number>,
    lists: { ann: [] as number[], bob: [] as number[] },
    table: new Table<number[]>(),
    constant: Array.from({ length: 2000 }, () => 0),
    blob: null as number[] | null,
  }),
  reducers: {
    add(state, count: number) {
      for (let added = 0; added < count; added++) {
        const key = `key ${state.map.size}`
        state.map.set(key, 1)
        state.set.add(key)
        state.object[key] = 1
        state.lists.ann.push(1)
        state.lists.bob.push(1)
      }
    },
    storeWhole(state, count: number) {
      const list = Array.from({ length: count }, () => 1)
      for (let row = 0; row < count; row++) state.table.set(`${row}`, [])
      state.table.set('0', list)
      state.blob = list
    },
  },
})

async function open(warnings: SlowCollection[]) {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const replica = await openReplica({ machine, group: 'collections', transport, voters: [1] })

  replica.on('warning', (warning) => {
    if (warning.notice === 'slow-collection') warnings.push(warning)
  })
  return replica
}

test('each field is reported once, when a collection in it passes 1,000 entries', async () => {
  const warnings: SlowCollection[] = []
  await using replica = await open(warnings)

  await replica.submit.add(1000)
  await replica.submit.add(0)
  assert.equal(warnings, [])

  for (let count = 0; count < 3; count++) await replica.submit.add(1)
  assert.equal(
    warnings.map(({ path, size }) => `${path} ${size}`),
    ['state.map 1001', 'state.set 1001', 'state.object 1001', 'state.lists.ann 1001'],
  )
  assert.match(warnings[0]?.text ?? '', /^state\.map .* Table /)
})

test('a table, and a collection that is stored whole or never changes, are not reported', async () => {
  const warnings: SlowCollection[] = []
  await using replica = await open(warnings)

  await replica.submit.storeWhole(2000)
  await replica.submit.add(1)

  assert.equal(warnings, [])
})

test.run()
