// Revisions in groups that are recovered and restored (R10.7).

import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { incarnation, process, view } from '../machine.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { ReplicatedState } from './replicated-state.ts'

const machine = defineMachine({
  name: 'revisions',
  version: 1,
  initial: () => ({ revision: 0, firstRevision: 0 }),
  onMembership(state, _, { revision, firstRevision }) {
    Object.assign(state, { revision, firstRevision })
  },
  reducers: {},
})

const startMs = Date.UTC(2026, 0)
const minuteMs = 60_000
const yearMs = 365 * 24 * 60 * minuteMs

/**
 * Starts a group. `install` applies a VIEW entry `afterMs` of cluster time after the start, and returns its
 * revision.
 */
function start(State = ReplicatedState) {
  const replicated = new State(machine)
  const install = (recoveries: number, afterMs: number, aheadMs = 0): number => {
    const clocks = [{ nodeid: 1, aheadMs }]
    const body = view({ participants: [process(1)], recoveries, timeMs: startMs + afterMs, clocks })
    replicated.apply(replicated.index + 1, body, incarnation(1))
    return replicated.state.revision
  }

  install(0, 0)
  return { replicated, install }
}

test('revisions start at the time in microseconds, and jump to it only after a recovery', () => {
  const { replicated, install } = start()

  const offsets = [0, 1, 1].map((recoveries, index) =>
    [install(recoveries, index + 1), replicated.state.firstRevision].map(
      (revision) => revision - 1000 * startMs,
    ),
  )

  // Each row is [revision, firstRevision], relative to the start. The recovery comes after 2 ms (2,000 µs).
  equal(offsets, [
    [2, 1],
    [2001, 2001],
    [2002, 2001],
  ])
})

testRule(
  test,
  'revisions increase across every sequence of recoveries and restores',
  'revisions-borrowed',
  (State) => {
    // The clocks may have been wrong when the group started. They are right from the backup on.
    for (const aheadMs of [0, -yearMs, yearMs]) {
      // Each of the four bits of `restores` says whether that step starts from the backup.
      for (let restores = 0; restores < 16; restores++) {
        const { replicated, install } = start(State)
        let last = install(0, minuteMs, aheadMs)
        const backup = replicated.snapshot()

        for (let step = 0; step < 4; step++) {
          if (restores & (1 << step)) replicated.restore(backup)

          const revision = install(step + 1, (step + 1) * 10 * minuteMs, aheadMs)
          // The lost entries may have held up to 500,000 commands per second.
          ok(revision > last + 500 * 10 * minuteMs, `restores ${restores.toString(2)}, step ${step}`)

          last = revision
        }
      }
    }
  },
)

test('revisions follow the time of day, even if cluster time has lost a year', () => {
  ok(start().install(1, minuteMs, yearMs) > 1000 * (startMs + yearMs))
})

testRule(
  test,
  'a recovery skips the lost revisions even if the clock was reset',
  'revisions-trust-clock',
  (State) => {
    // If the clock cannot be trusted, a recovery skips 2 ** 32 revisions.
    ok(start(State).install(1, 0, -yearMs) > 1000 * startMs + 4e9)
  },
)

test.run()
