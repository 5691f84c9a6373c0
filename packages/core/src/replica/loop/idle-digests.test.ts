// An idle group compares its states after the last entry (R13.1).

import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertNoticed } from '../../../seeded-faults/assert-noticed.ts'
import { importFaulty } from '../../../seeded-faults/faulty-copy.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { IdleClock } from '../open/clock.test-support.ts'
import { openReplica } from '../open/open-replica.ts'

const account = (sign: number) =>
  defineMachine({
    name: 'account',
    version: 1,
    initial: () => ({ balance: 100 }),
    reducers: { book: (state, amount: number) => (state.balance += sign * amount) },
  })

async function assertDivergenceDetected(open = openReplica): Promise<void> {
  const voters = [1, 2, 3]
  const network = new MemoryNetwork({ nodes: voters })
  const clock = new IdleClock()
  const pass = async (ms: number): Promise<void> => {
    for (const endMs = clock.monotonicMs() + ms; clock.monotonicMs() < endMs; clock.advance()) {
      for (let turns = 0; turns < 100; turns++) await turn()
    }
  }

  const start = (nodeid: number, sign: number) =>
    open({ machine: account(sign), group: 'account', transport: network.node(nodeid), voters, clock })
  await using first = await start(1, 1)
  await using _second = await start(2, 1)
  // Node 3 subtracts each amount that the others add.
  await using changed = await start(3, -1)

  const divergedIndexes: number[] = []
  changed.on('warning', (warning) => warning.notice === 'diverged' && divergedIndexes.push(warning.index))
  changed.on('stopped', () => {})

  await pass(3000)

  // The first write of a second would be compared immediately.
  await changed.submit.book(0)
  assert.is(await changed.submit.book(30), 70)

  const { applied } = changed.status
  await pass(3000)
  assert.is(divergedIndexes[0], applied)
  assert.equal([first.state.balance, first.status.divergences], [130, 0])
}

test('a divergence in the last write is detected within three seconds, at the index of that write', () =>
  assertDivergenceDetected())

test("… which fails with the seeded fault 'idle-without-digest'", async () => {
  const faulty = await importFaulty('idle-without-digest', 'replica/open/open-replica.ts')
  await assertNoticed('idle-without-digest', () => assertDivergenceDetected(faulty.openReplica))
})

test.run()
