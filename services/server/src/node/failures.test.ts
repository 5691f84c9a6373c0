// A node releases everything that it was given or has opened, whichever step of its start or its close fails.

import { MemoryMap } from '@quorate/cmap-config'
import { defineMachine, MemoryDisk, MemoryNetwork } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { defineService } from '../service/define-service.ts'
import { DevGroup } from './dev-group.ts'
import { type NodeOptions, openNode } from './node.ts'

const machine = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: { add: (state, by: number) => (state.value += by) },
})
const service = defineService({ machine })

function createOptions(disk: MemoryDisk): NodeOptions {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  return { group: 'counter', transport, voters: [1], storage: disk.open(), log: null }
}

/** A map whose `track` rejects after it has succeeded `successes` times. */
function createFailingMap(successes: number): MemoryMap {
  const map = new MemoryMap()
  const track = map.track.bind(map)
  let calls = 0
  map.track = (...args) => (calls++ < successes ? track(...args) : Promise.reject(new Error('no daemon')))
  return map
}

test('a start that fails at any tracking closes the storage and the earlier trackings', async () => {
  const disk = new MemoryDisk()

  // A disk throws if it is opened twice, so each pass also checks the one before.
  for (let successes = 0; ; successes++) {
    const map = createFailingMap(successes)
    const result = await openNode(service, { ...createOptions(disk), map }).catch(String)
    if (typeof result !== 'string') return result.close()

    match(result, 'no daemon')
    is(map.trackings, 0)
  }
})

test('an invalid signal closes the storage', async () => {
  const disk = new MemoryDisk()
  const options = { ...createOptions(disk), signal: new AbortController() as never }

  match(await openNode(service, options).then(String, String), 'signal')

  await disk.open().close()
})

test('a failed start leaves the storage of another node open', async () => {
  const options = createOptions(new MemoryDisk())
  const node = await openNode(service, options)

  for (const map of [createFailingMap(0), new MemoryMap()]) {
    match(await openNode(service, { ...options, map }).then(String, String), /no daemon|already given/)
  }

  is(await node.replica.submit.add(1), 1)
  await node.close()
})

const failsToClose = defineService({
  machine,
  setup: (node) => node.defer(() => Promise.reject(new Error('cannot clean up'))),
})

test('a service that fails to close does not keep the storage open, and close returns one promise', async () => {
  const disk = new MemoryDisk()
  const node = await openNode(failsToClose, createOptions(disk))

  const closing = node.close()

  is(node.close(), closing)
  match(await closing.then(String, String), 'cannot clean up')
  await disk.open().close()
})

test("a group closes all replicas although one node's HTTP application fails to close", async () => {
  const group = await DevGroup.open(service, { log: null })
  const { nodes } = group
  const { app } = group.node(1)
  const close = app.close.bind(app)
  app.close = (async () => {
    app.close = close
    throw new Error('cannot clean up')
  }) as never

  match(await group.close().then(String, String), 'cannot clean up')

  equal(
    nodes.map(({ replica }) => replica.status.ended?.code),
    ['Closed', 'Closed', 'Closed'],
  )
})

test.run()
