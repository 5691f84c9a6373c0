// The storage directory of an idle replica is moved away. The replica must leave even though nobody writes,
// and the others must go on.

import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { defineMachine, MemoryNetwork, openReplica } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'

const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: {
    add(state, by: number) {
      state.value += by
      return state.value
    },
  },
})

test('an idle replica leaves when its storage directory is moved away', async () => {
  const folder = temporaryFolder('storage-moved')
  const voters = [1, 2, 3]
  const network = new MemoryNetwork({ nodes: voters })
  const open = async (nodeid: number) =>
    openReplica({
      machine: counter,
      group: 'counter',
      voters,
      transport: network.node(nodeid),
      storage: await openStorage({ path: join(folder, `node-${nodeid}`) }),
    })

  const [first, second, third] = await Promise.all([open(1), open(2), open(3)])

  try {
    is(await second.submit.add(1), 1)

    const stopped = first.once('stopped')
    renameSync(join(folder, 'node-1'), join(folder, 'gone'))
    is((await stopped).error.code, 'StorageFailed')
    is(await second.submit.add(1), 2)
  } finally {
    await Promise.allSettled([first, second, third].map((replica) => replica.close()))
  }
})

test.run()
