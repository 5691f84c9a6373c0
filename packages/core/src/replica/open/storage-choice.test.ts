// A voter on a cluster opens only with a storage backend, or with an explicit choice of memory.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { QuorateError } from '../../errors.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import type { Transport } from '../../ports/transport.ts'
import { counter } from '../cluster.test-support.ts'
import { openReplica } from './open-replica.ts'
import type { ReplicaOptions } from './options.ts'

type Options = ReplicaOptions<typeof counter>

function createOptions(): Options {
  const node = new MemoryNetwork({ nodes: [1] }).node(1)
  return { machine: counter, group: 'choice', transport: { ...node, reach: 'cluster' }, voters: [1] }
}

/** Opens a replica, and returns the counter's value after one more command. */
async function countOnce(options: Options): Promise<number> {
  await using replica = await openReplica(options)
  return await replica.submit.add(1)
}

const missingChoices = {
  'no option': {},
  'an undefined variable': { storage: undefined },
  null: { storage: null },
  'inMemory: false': { inMemory: false },
  "the string 'false'": { inMemory: 'false' },
}

for (const [name, choice] of Object.entries(missingChoices)) {
  test(`a voter on a cluster is rejected before it joins, given ${name}`, async () => {
    const options = createOptions()
    let joinCount = 0
    const join: Transport['join'] = (...args) => {
      joinCount++
      return options.transport.join(...args)
    }
    const transport = { ...options.transport, join }

    const error = await countOnce({ ...options, ...choice, transport } as Options).catch((thrown) => thrown)

    assert.instance(error, QuorateError)
    assert.is(error.code, 'BadOption')
    assert.match(error.message, 'inMemory')
    assert.is(joinCount, 0)
  })
}

test('with inMemory, a voter works, and is empty after a restart', async () => {
  const options = { ...createOptions(), inMemory: true }

  assert.equal([await countOnce(options), await countOnce(options)], [1, 1])
})

test('a storage backend keeps the data, even with inMemory, as after `recover`', async () => {
  const options = createOptions()
  const disk = new MemoryDisk()

  assert.is(await countOnce({ ...options, storage: disk.open() }), 1)
  assert.is(await countOnce({ ...options, storage: disk.open(), inMemory: true }), 2)
  assert.is(await countOnce({ ...options, storage: disk.open() }), 3)
})

test('a learner needs no choice', async () => {
  await using learner = await openReplica({ ...createOptions(), role: 'learner' })

  assert.is(learner.status.role, 'learner')
})

test('a voter on another transport needs no choice', async () => {
  const { transport, ...options } = createOptions()
  const { reach: _, ...ownTransport } = transport

  assert.is(await countOnce({ ...options, transport: ownTransport }), 1)
})

test.run()
