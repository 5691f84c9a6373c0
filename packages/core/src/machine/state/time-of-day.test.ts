// The time of day in the replicated state, which follows a quorum of the voters' clocks (R11.4).

import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import type { ClockBody, EntryBody, ViewBody } from '../../model/entry.ts'
import { defineMachine } from '../define/define-machine.ts'
import { commands, incarnation, process, view } from '../machine.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { ReplicatedState } from './replicated-state.ts'

const test = suite('time of day')

const machine = defineMachine({
  name: 'clock',
  version: 1,
  initial: () => ({ atJoin: 0 }),
  onMembership(state, _, { now, timeOfDay }) {
    state.atJoin = timeOfDay - now
  },
  reducers: { offset: (_state, _input: null, { now, timeOfDay }) => timeOfDay - now },
})

/** Applies entries, and returns the offset of the time of day after each. */
function collectOffsets(State: typeof ReplicatedState, ...bodies: readonly EntryBody[]): number[] {
  const replicated = new State(machine)
  return bodies.map((body) => {
    replicated.apply(replicated.index + 1, body, incarnation(1))
    return replicated.timeOfDayOffsetMs
  })
}

const offsetsAfter = (...bodies: readonly EntryBody[]): number[] => collectOffsets(ReplicatedState, ...bodies)

/** A VIEW entry in which voters 1, 2 and so on have these clocks. `null` stands for an absent voter. */
function withClocks(...values: readonly (number | null)[]): ViewBody {
  const clocks = values.flatMap((aheadMs, index) => (aheadMs === null ? [] : { nodeid: index + 1, aheadMs }))
  const voters = { nodeids: values.map((_, index) => index + 1), policy: 'majority' } as const
  return { ...view({ participants: [process(1)], clocks }), voters }
}

const clock = (nodeid: number, aheadMs: number): ClockBody => ({
  type: 'clock',
  timeMs: 1000,
  nodeid,
  aheadMs,
})

testRule(
  test,
  'the offset moves only as far as a majority of the voters agrees',
  'time-of-day-by-minority',
  (State) => {
    for (const [clocks, expected] of [
      [[7], 7],
      [[7, 0], 0],
      [[7, -9], 0],
      [[7, 9], 7],
      [[7, 9, -9], 7],
      [[7, 0, null], 0],
      [[7, null, null], 0],
      [[7, 9, 0, 0], 0],
      [[7, 9, 0, null, null], 0],
      [[7, 8, 9, null, null], 7],
    ] as const) {
      for (const unitMs of [1000, -1000]) {
        // `&&` leaves `null` as it is, and keeps 0 from becoming -0.
        const body = withClocks(...clocks.map((ahead) => ahead && ahead * unitMs))
        equal(collectOffsets(State, body), [expected && expected * unitMs], `${clocks} times ${unitMs}`)
      }
    }
  },
)

test('a joint epoch needs the clocks of both majorities', () => {
  const voters = { nodeids: [1], next: [1, 2, 3], policy: 'majority' } as const
  const bodies = [withClocks(0, 7000, 7000), withClocks(7000, 0, 0), withClocks(7000, 0, 7000)]

  equal(offsetsAfter(...bodies.map((body) => ({ ...body, voters }))), [0, 0, 7000])
})

test('with votequorum, a majority of the voting participants decides', () => {
  const voters = { nodeids: [1, 2, 3], policy: 'votequorum' } as const
  const bodies = [withClocks(7000, 0, null), withClocks(7000, null, null), withClocks(7000, 0, 0)]

  equal(offsetsAfter(...bodies.map((body) => ({ ...body, voters }))), [0, 7000, 0])
})

test('a CLOCK entry changes the clock of one voter', () => {
  const firstView = withClocks(0, 0, 0)
  equal(offsetsAfter(firstView, clock(1, 5000), clock(3, 6000), clock(2, 7000)), [0, 0, 5000, 6000])
})

test('the CLOCK entry of a node that does not vote has no effect', () => {
  equal(offsetsAfter(withClocks(0), clock(2, 5000)), [0, 0])
})

test('the last clock of an absent voter does not count', () => {
  equal(offsetsAfter(withClocks(0, 0, 5000), withClocks(0, 5000, null)), [0, 0])
})

test('a new view ignores clock changes of up to 50 milliseconds', () => {
  equal(offsetsAfter(withClocks(100), withClocks(130), withClocks(80), withClocks(151)), [100, 100, 100, 151])
})

test('reducers and onMembership see the time of day of their entry', () => {
  const replicated = new ReplicatedState(machine)

  replicated.apply(1, withClocks(5000), incarnation(1))
  is(replicated.state.atJoin, 5000)

  const { outcomes } = replicated.apply(2, commands([['offset', null]]), incarnation(1))
  equal(outcomes, [{ type: 'result', number: 1, result: 5000 }])
})

test('a snapshot contains the clocks', () => {
  const state = new ReplicatedState(machine)
  const restored = new ReplicatedState(machine)

  state.apply(1, withClocks(5000, null), incarnation(1))
  restored.restore(state.snapshot())

  equal(restored.timeOfDay, state.timeOfDay)
  is(restored.digest(), state.digest())
})

test.run()
