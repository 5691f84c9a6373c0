// Waking and resuming idle watches.

import { setImmediate as turn } from 'node:timers/promises'
import { MemoryNetwork } from '@quorate/core'
import { type OpenNode, openNode } from '@quorate/server'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import type { store } from '../machine/machine.ts'
import { oneKey, withPrefix } from '../machine/state.ts'
import type { TransactionStep } from '../machine/transactions.ts'
import { storeService } from './service.ts'
import { patient } from './three-nodes.test-support.ts'
import { Watches } from './watches.ts'

const test = suite('idle watches')
const caller = { name: 'ann', hasShare: false }
let node: OpenNode<typeof store>
let watches: Watches

test.before.each(async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  node = await openNode(storeService, { ...patient, group: 'g', transport, voters: [1] })
  await node.replica.ready()
  watches = new Watches(node.service)
})

test.after.each(() => node.close())

const put = (key: string): TransactionStep => ({ type: 'put', key, value: Buffer.from('x'), lease: null })
const remove = (key: string): TransactionStep => ({ type: 'delete', range: oneKey(key) })

async function transact(...success: TransactionStep[]): Promise<void> {
  await node.replica.submit.transact({ comparisons: [], success, failure: [], caller })
  await turn()
}

function openIdle(prefix: string) {
  const wakes: string[] = []
  const from = watches.state.revision + 1
  const watch = watches.open({ ranges: [withPrefix(prefix)], from, wake: () => wakes.push(prefix) })
  is(watch.next(), null)

  const read = (): unknown => {
    const update = watch.next()
    return update?.type === 'events'
      ? update.events.map(({ key, modRevision }) => `${key} ${modRevision}`)
      : update?.type
  }

  return { watch, wakes, read }
}

test('a watch wakes once for its own keys, and never for other keys or their compaction', async () => {
  const own = openIdle('a/')
  const twin = openIdle('a/')
  const closed = openIdle('a/')

  closed.watch.close()
  for (const key of ['a', 'a0', 'b']) await transact(put(key))
  await node.replica.submit.compact({ revision: 4 })
  await waitUntil(() => watches.state.intact === 4)
  equal([own.wakes, own.watch.progress], [[], 4])

  for (const key of ['a/1', 'a/2']) await transact(put(key))
  for (const { wakes, watch, read } of [own, twin]) {
    equal([wakes, watch.progress, read()], [['a/'], null, ['a/1 5', 'a/2 6']])
  }
  equal(closed.wakes, [])
})

test('a watch sees a key that one transaction puts and deletes', async () => {
  const { wakes, read } = openIdle('a')
  for (const revision of [2, 3]) {
    await transact(put('a'), remove('a'))
    equal([wakes.splice(0), read()], [['a'], [`a ${revision}`, `a ${revision}`]])
  }
})

test('an import cancels a watch, even if it contains none of the watched keys', async () => {
  const { wakes, read } = openIdle('a')

  await node.replica.submit.import({ revision: 100, leaseOwner: 'ann', leases: [], keys: [], caller })
  await turn()

  equal([wakes, read()], [['a'], 'compacted'])
})

test.run()
