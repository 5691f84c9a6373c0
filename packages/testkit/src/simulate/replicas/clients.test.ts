// Tests that `ObservedState` reports each command once: with the entry that applied it, not when repeated.

import {
  defineMachine,
  type EntryBody,
  encodeCommand,
  type Incarnation,
  type Machine,
} from '@quorate/core/internal/simulation'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { ObservedState } from './observed-state.ts'

const origin = 1 as Incarnation
const other = 2 as Incarnation

const machine = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: { add: (state, by: number) => (state.value += by) },
}) as Machine

/** The entry that opens a session for `origin`. */
const view: EntryBody = {
  type: 'view',
  ballot: { number: 1, nodeid: 1, incarnation: origin },
  group: { random: 1, origin: 1, startedMs: 0 },
  voters: { nodeids: [1], policy: 'majority' },
  participants: [{ nodeid: 1, pid: 100, incarnation: origin, role: 'learner', storeId: 0 }],
  members: [{ nodeid: 1, pid: 100, incarnation: origin }],
  left: [],
  versions: { protocol: 1, machine: 1, names: [] },
  timeMs: 1000,
  clocks: [],
  guard: true,
}

/**
 * Returns an entry with two commands, numbered from `first`. The origin has received the results of all
 * commands below `lowest`. Only session 1 exists.
 */
function commands(first: number, lowest = 1, session = 1): EntryBody {
  const one = encodeCommand('add', 1)
  const both = Buffer.concat([one, one])
  return { type: 'commands', origin, session, first, count: 2, lowest, timeMs: 1000, commands: both }
}

/** Returns 'NUMBER at INDEX' for each applied command. The view has index 1, so `bodies` start at index 2. */
function listApplied(bodies: readonly EntryBody[]): string[] {
  const reported: string[] = []
  const state = new ObservedState(machine, ({ index, responses }) =>
    reported.push(...responses.map(({ number }) => `${number} at ${index}`)),
  )

  for (const [offset, body] of [view, ...bodies].entries()) state.apply(offset + 1, body, other)
  return reported
}

test('each command is reported once, even if it comes from another replica', () => {
  assert.equal(listApplied([commands(1), commands(3)]), ['1 at 2', '2 at 2', '3 at 3', '4 at 3'])
})

test('a repeated command is not reported again, even if the entry also has a new one', () => {
  assert.equal(listApplied([commands(1), commands(1), commands(2)]), ['1 at 2', '2 at 2', '3 at 4'])
})

test('commands that follow a gap, already got a response, or belong to an unknown session are not reported', () => {
  assert.equal(listApplied([commands(2), commands(1, 1, 7)]), [])
  assert.equal(listApplied([commands(1), commands(3, 3), commands(1)]), [
    '1 at 2',
    '2 at 2',
    '3 at 3',
    '4 at 3',
  ])
})

test('each entry at which timers fire is reported once', () => {
  const alarm = defineMachine({
    name: 'alarm',
    version: 1,
    initial: () => ({}),
    timers: { ring: () => {} },
    reducers: { add: (_, by: number, { schedule }) => schedule('alarm', { afterMs: by }, 'ring') },
  }) as Machine

  const reported: number[] = []
  const state = new ObservedState(alarm, ({ index, hasFiredTimers }) => {
    if (hasFiredTimers) reported.push(index)
  })
  const tick = (timeMs: number): EntryBody => ({ type: 'tick', timeMs })

  for (const [offset, body] of [view, commands(1), tick(1000), tick(1001), tick(1002)].entries()) {
    state.apply(offset + 1, body, other)
  }

  // The alarm is due at 1001 ms, which is the time of the fourth entry.
  assert.equal(reported, [4])
})

test("`apply` returns outcomes only for the replica's own commands", () => {
  const state = new ObservedState(machine, () => {})

  state.apply(1, view, origin)

  assert.equal(state.apply(2, commands(1), other).outcomes, [])
  assert.equal(
    state.apply(3, commands(3), origin).outcomes.map(({ number }) => number),
    [3, 4],
  )
})

test.run()
