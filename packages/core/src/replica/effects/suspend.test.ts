// Needs its own process: the system's clock keeps the suspends that it has seen.

import { ShiftedClocks } from '@quorate/test-support/shifted-clocks'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { openReplica } from '../open/open-replica.ts'

const machine = defineMachine({
  name: 'sleepers',
  version: 1,
  initial: () => ({}),
  effects: { work: { done: () => {} } },
  reducers: { start: (_state, _, ctx) => ctx.start('work', 'work') },
})

test('after a suspend, an effect and a leadership have lost their leases before any timer has run', async () => {
  using clocks = new ShiftedClocks()
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  await using replica = await openReplica({ machine, group: 'sleepers', transport })
  const signals: AbortSignal[] = []
  const hold = ({ signal }: { readonly signal: AbortSignal }) => {
    signals.push(signal)
    return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()))
  }
  replica.perform({ work: (_input, attempt) => hold(attempt) })
  replica.whileLeading(hold)
  await replica.submit.start()
  await waitUntil(() => signals.length === 2)
  const listAborted = () => signals.slice(0, 2).map(({ aborted }) => aborted)

  clocks.setWallClock(3_600_000)
  equal(listAborted(), [false, false])

  clocks.suspend(3_600_000)
  equal(listAborted(), [true, true])

  // The group carries on, and assigns both again.
  await waitUntil(() => signals.length === 4)
  is(signals.at(-1)?.aborted, false)
})

test.run()
