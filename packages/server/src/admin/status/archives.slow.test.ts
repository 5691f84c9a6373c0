// Tests the `archived` problem. test/operations/forced-and-lost.long.test.ts follows its hint on real
// daemons.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { defineMachine, MemoryNetwork } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'

const machine = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ count: 0 }),
  reducers: { add: (state) => ++state.count },
})

for (const policy of ['majority', 'votequorum'] as const) {
  test(`with ${policy}, a node reports its archive until its data directory is emptied`, async () => {
    const folder = temporaryFolder('archives')
    const voters = [1, 2]
    const network = new MemoryNetwork({ nodes: voters })

    async function open(nodeid: number) {
      const storage = await openStorage({ path: join(folder, `${nodeid}`) })
      const options = {
        group: 'counter',
        transport: network.node(nodeid),
        voters,
        policy,
        storage,
        log: null,
      }

      const node = await openNode(defineService({ machine }), options)
      const isArchived = (): boolean =>
        node.service.status.problems.some((problem) => problem.code === 'archived' && problem.node === 2)
      return { replica: node.replica, isArchived, [Symbol.asyncDispose]: node.close }
    }

    await using first = await open(1)
    {
      await using second = await open(2)
      await second.replica.submit.add()
    }
    await waitUntil(() => first.replica.status.members.length === 1)

    // Node 1 is forced to continue alone, so node 2 archives its old data when it returns.
    const { generation } = first.replica.status
    first.replica.admin.force({ missing: [2], ...(policy === 'majority' && { voters: [1] }) })
    await waitUntil(() => first.replica.status.generation !== generation)
    await first.replica.submit.add()

    for (const start of ['return', 'restart']) {
      await using second = await open(2)
      await second.replica.ready()
      await waitUntil(() => second.isArchived() && first.isArchived(), start)
    }

    rmSync(join(folder, '2'), { recursive: true })
    await using second = await open(2)
    is(await second.replica.submit.add(), 3)

    await waitUntil(() => !first.isArchived())
    is(second.isArchived(), false)
  })
}

test.run()
