// Follows the advice for a replica that fails to open with `MachineChanged`.

import type { QuorateError } from '@quorate/core'
import { backUp } from '@quorate/storage'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { defineRows, findNewest, Hosts, recoverDirectory } from './hosts.test-support.ts'

const upperCase = { machine: defineRows((input) => input.toUpperCase()) }

/** Expects `MachineChanged`, and returns the index that the error names. */
async function expectMachineChanged(starting: Promise<void>): Promise<number> {
  const error = await starting.catch((thrown: QuorateError) => thrown)
  is(error?.code, 'MachineChanged')
  return Number(/--accept-history (\d+)/.exec(`${error}`)?.[1])
}

test('if a replay cannot reproduce the state, a backup of a running node saves it', async () => {
  await using hosts = new Hosts()
  await hosts.start()
  await hosts.add('a')
  await hosts.stop([1])

  // The reducer depends on something that has changed on all hosts, such as a file.
  await expectMachineChanged(hosts.start([1], upperCase))

  await hosts.reset([1], upperCase)
  await waitUntil(() => hosts.replica(1).status.ended !== null, 'node 1 diverges until it stops')

  const file = hosts.unusedPath()
  await backUp(hosts.replica(2), file)
  await hosts.stop()
  hosts.moveAway()
  await hosts.restore(file)
  await hosts.start([1, 2, 3], upperCase)

  await hosts.assertRows(['a'])
})

test('the only node that ran a poisonous command is reset and joins the repaired majority', async () => {
  // The input 'poison' recurses until the stack overflows. Only nodes 2 and 3 have this bug.
  const overflow = (input: string): string => (input === 'poison' ? `${overflow(input)}.` : input)
  const repaired = { machine: defineRows((input) => (input === 'poison' ? 'handled' : input)) }

  await using hosts = new Hosts()
  await hosts.start([1])
  await hosts.start([2, 3], { machine: defineRows(overflow) })
  await hosts.add('a')
  await hosts.replica(1).submit.add('poison')
  await hosts.stop()

  await expectMachineChanged(hosts.start([1], repaired))
  await hosts.start([2, 3], repaired)
  await hosts.add('b')
  await hosts.reset([1], repaired)

  await hosts.assertRows(['a', 'handled', 'b'])
})

test('if no node opens, accepting the history of the newest directory keeps all commands', async () => {
  await using hosts = new Hosts()
  await hosts.start()
  await hosts.add('a')
  await hosts.stop([1])
  await hosts.add('b')
  await hosts.stop()

  const nodeids = [1, 2, 3]
  for (const nodeid of nodeids) await expectMachineChanged(hosts.start([nodeid], upperCase))

  const newest = await findNewest(nodeids.map((nodeid) => hosts.directory(nodeid)))
  const chosen = nodeids.find((nodeid) => hosts.directory(nodeid) === newest) as number
  const others = nodeids.filter((nodeid) => nodeid !== chosen)

  await recoverDirectory(newest)
  const acceptHistory = await expectMachineChanged(hosts.start([chosen], upperCase))
  await hosts.start([chosen], { ...upperCase, acceptHistory })
  await hosts.reset(others, upperCase)

  // The changed reducer replayed both commands, so the rows are now in upper case.
  await hosts.assertRows(['A', 'B'])

  // The option is needed only once.
  await hosts.stop()
  await hosts.start(nodeids, upperCase)
  await hosts.assertRows(['A', 'B', 'PROBE'])
})

test.run()
