import { test } from 'uvu'
import { is } from 'uvu/assert'
import { openCounters } from '../counter.test-support.ts'

for (const nodeids of [
  [1, 2],
  [1, 2, 3],
]) {
  test(`the group keeps its state if nodes ${nodeids} crash together`, async () => {
    await using group = await openCounters()
    await group.node(1).replica.submit.add(2)

    for (const nodeid of nodeids) await group.crash(nodeid)
    for (const nodeid of nodeids) await group.restart(nodeid)

    is(await group.node(1).replica.submit.add(1), 3)
  })
}

test.run()
