import assert from 'node:assert/strict'
import { MemoryNetwork, openReplica } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { machine } from './machine.ts'

const key = 'colour'

test('only the first of two writers with the same revision succeeds', () => {
  const stage = new MachineStage(machine)
  const ifRevision = stage.submit.put({ key, value: 'blue', ifRevision: 0 })

  stage.submit.put({ key, value: 'red', ifRevision })

  assert.throws(() => stage.submit.put({ key, value: 'green', ifRevision }), { code: 'conflict' })
  assert.throws(() => stage.submit.remove({ key, ifRevision }), { code: 'conflict' })
  assert.equal(stage.state.entries.get(key)?.value, 'red')
})

test('`valueBytesMax` limits the size of a value in bytes', () => {
  const stage = new MachineStage(machine)
  stage.submit.$settings({ valueBytesMax: 4 })

  stage.submit.put({ key, value: 'blue' })

  // This word also has four characters, but takes five bytes in UTF-8.
  assert.throws(() => stage.submit.put({ key, value: 'grün' }), { code: 'too-large' })
})

test('a misspelt condition is rejected, instead of being ignored', () => {
  const stage = new MachineStage(machine)
  const misspelt = { key, value: 'blue', ifrevision: 7 }

  assert.throws(() => stage.submit.put(misspelt), { code: 'InvalidInput' })
})

test('a watch sees a write on another node', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  await using writer = await openReplica({ machine, group: 'config', transport: network.node(1) })
  await using watcher = await openReplica({ machine, group: 'config', transport: network.node(2) })
  await watcher.ready()
  const changed = new Promise((resolve) =>
    watcher.subscribe(
      ({ entries }) => entries.get(key),
      (entry) => entry !== undefined && resolve(entry),
    ),
  )

  const revision = await writer.submit.put({ key, value: 'blue' })

  assert.deepEqual(await changed, { value: 'blue', revision })
})

test.run()
