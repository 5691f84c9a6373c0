// Tests when a replica sends commands and ticks, and when it resends commands (R5.19, R10.2 to R10.5).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { ReplicaLimits } from '../model/limits-and-timeouts.ts'
import { Ensemble } from './ensemble.test-support.ts'
import { testRule } from './test-rule.test-support.ts'

const test = suite('proposals')
const takeProposals = (ensemble: Ensemble, id: number): string[] =>
  ensemble.takeTranscript().filter((line) => line.startsWith(`${id}: propose`))

testRule(
  test,
  'commands submitted before there is a session are sent when it opens',
  'no-resend-at-session',
  (protocol) => {
    const ensemble = Ensemble.started({ voters: [1, 2, 3], protocol }, 1, 2, 3)

    ensemble.submit(2, 'early')
    ensemble.view([1, 2, 3])
    ensemble.deliver()

    assert.is(ensemble.words(3), 'early')
  },
)

test('a command withdrawn before it is sent leaves no gap in the numbers', () => {
  const ensemble = Ensemble.started({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.submit(2, 'first', 'second', 'third')
  ensemble.input(2, { type: 'withdraw', request: 2 })
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  assert.is(ensemble.words(3), 'first third')
})

test('commands wait for a larger batch while others are in flight', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  const submitAndCountProposals = (...commands: readonly string[]): number => {
    ensemble.submit(3, ...commands)
    return takeProposals(ensemble, 3).length
  }

  // When `a` and `b` are in flight, `c` waits for another command.
  assert.equal(
    [
      submitAndCountProposals('a'),
      submitAndCountProposals('b'),
      submitAndCountProposals('c'),
      submitAndCountProposals('d'),
    ],
    [1, 1, 0, 1],
  )
  assert.is(submitAndCountProposals('e'), 0)

  ensemble.deliver()
  assert.is(ensemble.words(1), 'a b c d e')

  ensemble.takeTranscript()
  const long = 'f'.repeat(200)
  assert.is(submitAndCountProposals(...Array(100).fill('short')), 1)

  // While 100 commands are in flight, the next ones are sent once there are 100 of them, or 16 KiB (82 long
  // commands).
  assert.equal([submitAndCountProposals(...Array(81).fill(long)), submitAndCountProposals(long)], [0, 1])
})

test('pending commands are resent in a new epoch, unless they are already in the log', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  for (const id of [1, 2, 3]) ensemble.actor(id).slow = true
  ensemble.submit(3, 'stands')
  ensemble.deliver()
  ensemble.submit(3, 'lost')

  for (const id of [1, 2, 3]) ensemble.actor(id).slow = false
  ensemble.view([1, 2, 3])
  for (const id of [1, 2, 3]) ensemble.sync(id)
  ensemble.takeTranscript()
  ensemble.deliver()

  assert.equal(takeProposals(ensemble, 3), ['3: propose commands'])
  assert.is(ensemble.words(1), 'stands lost')
})

test('commands that were skipped because of a gap are resent at most once per epoch', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  for (const id of [1, 2]) ensemble.actor(id).slow = true
  ensemble.submit(3, 'one')
  ensemble.submit(3, 'two')
  ensemble.deliver()
  ensemble.takeTranscript()

  // Pretend that the machine skipped command 2.
  const applied = {
    ...ensemble.actor(3).machine.report(ensemble.actor(3).state.self.incarnation),
    firstPassedOver: 2,
  }
  ensemble.input(3, applied)
  assert.equal(takeProposals(ensemble, 3), ['3: propose commands'])

  ensemble.input(3, applied)
  assert.equal(takeProposals(ensemble, 3), [])
})

/** An epoch that commits nothing, because the disks of nodes 1 and 2 hang. */
function withStalledEpoch(limits: Partial<ReplicaLimits>): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits }, 1, 2, 3)
  for (const id of [1, 2]) ensemble.actor(id).slow = true
  return ensemble
}

test('an epoch that commits nothing receives a bounded number of entries', () => {
  const ensemble = withStalledEpoch({ uncommittedEntriesMax: 5 })

  for (let number = 1; number <= 50; number++) {
    ensemble.submit(3, `w${number}`)
    ensemble.deliver()
  }

  // The committed VIEW entry, and five uncommitted entries.
  assert.is(ensemble.actor(3).state.log.last, 6)

  for (const id of [1, 2]) {
    ensemble.actor(id).slow = false
    ensemble.sync(id)
  }

  ensemble.deliver()
  assert.is(ensemble.actor(1).machine.words.length, 50)
})

test('an epoch that commits nothing receives only one tick, even if timers have been due for an hour', () => {
  const ensemble = withStalledEpoch({})

  for (const id of [1, 2, 3]) Object.assign(ensemble.actor(id).state.clocks, { nextTimerMs: 0 })
  ensemble.pass(3_600_000)

  const { log, commit } = ensemble.actor(3).state
  assert.is(commit, 1)
  assert.is(log.last, 2)
})

test('no second tick is sent while one waits for the transport', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  const { state } = ensemble.actor(1)

  Object.assign(state.clocks, { nextTimerMs: 0 })
  for (let i = 0; i < 50; i++) {
    ensemble.now += 100
    ensemble.input(1, { type: 'time' })
  }

  assert.equal(ensemble.takeTranscript(), ['1: propose tick'])
  assert.is(ensemble.actor(1).engine.deadlineMs, Number.POSITIVE_INFINITY)

  ensemble.deliver()
  assert.is(state.commit, 2)
  assert.not(state.proposals.tickInFlight)
})

test('ticks do not count towards the limit of uncommitted commands', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits: { uncommittedEntriesMax: 3 } }, 1, 2, 3)

  for (let i = 0; i < 10; i++) {
    Object.assign(ensemble.actor(1).state.clocks, { nextTimerMs: 0 })
    ensemble.pass(1000)
  }

  assert.ok(ensemble.takeTranscript().filter((line) => line === '1: propose tick').length >= 10)

  ensemble.submit(1, 'word')
  ensemble.deliver()
  assert.is(ensemble.words(2), 'word')
})

// A command is sent only if its number is in the window (R10.5). The window has `openCommandsMax` numbers. It
// starts with the number of the oldest command that still waits for its result.

test('commands beyond the window wait until lower ones are applied', () => {
  const ensemble = new Ensemble({ voters: [1, 2, 3] })
  for (const id of [1, 2, 3]) ensemble.start(id).machine.openCommandsMax = 2
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  ensemble.submit(1, 'a', 'b', 'c', 'd', 'e')
  const { open, waiting } = ensemble.actor(1).state.commands
  assert.equal([open.size, waiting.size], [2, 3])

  ensemble.deliver()
  assert.is(ensemble.words(3), 'a b c d e')
})

test('resent commands respect a window that has shrunk', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.lose = (_, __, { type }) => type === 'propose'
  ensemble.submit(1, 'a', 'b', 'c', 'd', 'e')
  ensemble.deliver()
  ensemble.lose = () => false

  for (const id of [1, 2, 3]) ensemble.actor(id).machine.openCommandsMax = 2
  ensemble.input(1, ensemble.actor(1).machine.report(ensemble.actor(1).state.self.incarnation))
  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'propose')
  // Only commands 1 and 2 fit into the new window.
  assert.equal(ensemble.actor(1).state.commands.unsent, [3, 4, 5])

  ensemble.deliver()
  assert.is(ensemble.words(3), 'a b c d e')
})

test.run()
