// Tests the `archived` problem, and follows its hint.

import { join } from 'node:path'
import { defineMachine, MemoryNetwork } from '@quorate/core'
import { openStorage, readStorage } from '@quorate/storage'
import { resetStorage } from '@quorate/storage/internal'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'

const folder = temporaryFolder('archives')
const voters = [1, 2, 3]
const network = new MemoryNetwork({ nodes: voters })

/** Opens a node whose first command adds `firstStep`, and every later one 1. */
async function open(nodeid: number, firstStep = 1) {
  const steps = [firstStep]
  const machine = defineMachine({
    name: 'counter',
    version: 1,
    initial: () => ({ count: 0 }),
    reducers: { add: (state) => (state.count += steps.pop() ?? 1) },
  })

  const storage = await openStorage({ path: join(folder, `${nodeid}`) })
  const options = { group: 'counter', transport: network.node(nodeid), voters, storage, log: null }
  const node = await openNode(defineService({ machine }), options)

  const isArchived = (): boolean =>
    node.service.status.problems.some((problem) => problem.code === 'archived' && problem.node === 3)
  return { replica: node.replica, service: node.service, isArchived, [Symbol.asyncDispose]: node.close }
}

test('a node reports its archive until it is reset, and the old data still has the archive', async () => {
  await using first = await open(1)
  await using _second = await open(2)
  {
    await using third = await open(3, 100)
    await third.replica.submit.add()

    // Replicas compare their states in each new epoch.
    network.reform(voters)
    await waitUntil(() => third.isArchived() && first.isArchived(), 'node 3 has diverged')
    await third.replica.ready()

    // The hint's `--yes` skips the warnings of the command itself.
    const problem = first.service.status.problems.find(({ code }) => code === 'archived')
    match(problem?.hint ?? '', 'Never reset the only voter')
  }
  {
    await using third = await open(3)
    await waitUntil(() => third.isArchived(), 'the problem has survived a restart')
  }

  const oldData = await resetStorage(join(folder, '3'))
  await using third = await open(3)
  is(await third.replica.submit.add(), 2)
  await waitUntil(() => !first.isArchived())
  is(third.isArchived(), false)

  await using reader = await readStorage(oldData as string)
  is((await reader.archives()).length, 1)
})

test.run()
