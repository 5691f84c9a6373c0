// The time of day in the replicated state: the median of the voters' clocks that the group knows (R11.4).

import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import type { ClockBody, EntryBody, VoterClock } from '../model/entry.ts'
import { defineMachine } from './define-machine.ts'
import { commands, incarnation, process, view } from './machine.test-support.ts'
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
function offsetsAfter(...bodies: readonly EntryBody[]): number[] {
  const replicated = new ReplicatedState(machine)
  return bodies.map((body) => {
    replicated.apply(replicated.index + 1, body, incarnation(1))
    return replicated.timeOfDayOffsetMs
  })
}

/** A VIEW entry in which voters 1, 2 and so on have these clocks. */
function withClocks(...aheadMs: readonly (number | null)[]): EntryBody {
  const clocks = aheadMs.map((ms, place): VoterClock => ({ nodeid: place + 1, aheadMs: ms }))
  return view({ participants: [process(1)], clocks })
}

const clock = (nodeid: number, aheadMs: number): ClockBody => ({
  type: 'clock',
  timeMs: 1000,
  nodeid,
  aheadMs,
})

test('the offset is the median, or the higher one of the two middle values', () => {
  equal(offsetsAfter(withClocks(7000, -9000, 0)), [0])
  equal(offsetsAfter(withClocks(7000, -9000)), [7000])
  equal(offsetsAfter(withClocks(-9000)), [-9000])
  equal(offsetsAfter(withClocks(null, null)), [0])
})

test('a CLOCK entry changes the clock of one voter', () => {
  const begin = withClocks(0, 0, 0)
  equal(offsetsAfter(begin, clock(1, 5000), clock(3, 6000), clock(2, 7000)), [0, 0, 5000, 6000])
})

test('the CLOCK entry of a node that does not vote has no effect', () => {
  equal(offsetsAfter(withClocks(0), clock(2, 5000)), [0, 0])
})

test('the state keeps the clock of an absent voter, and drops that of a node that no longer votes', () => {
  equal(offsetsAfter(withClocks(0, 5000, 5000), withClocks(0, null, null), withClocks(0)), [5000, 5000, 0])
})

test('a new view ignores changes of a clock by up to 50 milliseconds', () => {
  equal(offsetsAfter(withClocks(100), withClocks(130), withClocks(80), withClocks(151)), [100, 100, 100, 151])
})

test('reducers and onMembership have the time of day of their entry', () => {
  const replicated = new ReplicatedState(machine)
  replicated.apply(1, withClocks(5000), incarnation(1))
  is(replicated.state.atJoin, 5000)
  const { outcomes } = replicated.apply(2, commands([['offset', null]]), incarnation(1))
  equal(outcomes, [{ type: 'result', number: 1, result: 5000 }])
})

test('a snapshot contains the clocks', () => {
  const [state, restored] = [new ReplicatedState(machine), new ReplicatedState(machine)]
  state.apply(1, withClocks(5000, null), incarnation(1))
  restored.restore(state.snapshot())
  equal(restored.clocks, state.clocks)
  is(restored.digest(), state.digest())
})

test.run()
