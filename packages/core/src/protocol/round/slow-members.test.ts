// The rules for slow members, one by one (R5.46 to R5.48). The testkit's slow-node.slow.test.ts measures
// their effect.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { compareBallots } from '../../model/ballot.ts'
import type { Message } from '../../wire/messages.ts'
import { assertAllHave, count, Ensemble, type Protocol } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'

const test = suite('slow members')

const all = [1, 2, 3]

/** Node 3 has missed a round, and has stored its reservation. From now on, its disk stores nothing. */
function withReservation(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.running({ voters: all, protocol, limits: { backlogEntriesMax: 16 } }, ...all)
  ensemble.actor(3).slow = true
  ensemble.view(all)
  ensemble.pass(1000)
  ensemble.sync(3)
  ensemble.deliver()
  return ensemble
}

/** Starts a view, and returns the nodes that take part in its epoch. */
function nextParticipants(ensemble: Ensemble): number[] {
  ensemble.view(all)
  ensemble.pass(60)
  return ensemble.actor(1).state.epoch.participants.map(({ nodeid }) => nodeid)
}

testRule(test, 'rounds do not wait for a disk that was late before', 'no-reserved-ballots', (protocol) => {
  const ensemble = withReservation(protocol)

  ensemble.view(all)
  ensemble.submit(3, 'word')
  ensemble.deliver()

  assertAllHave(ensemble, 'word')
})

testRule(test, 'the promise of a reserved ballot survives a crash', 'reservation-not-stored', (protocol) => {
  const ensemble = withReservation(protocol)
  const { promised } = ensemble.actor(3).state

  const restarted = ensemble.start(3, {}, ensemble.crash(3))

  assert.ok(compareBallots(restarted.state.promised, promised) >= 0)
  assert.equal(nextParticipants(ensemble), all)
})

test('a PROMISE that lists unsynced entries does not commit them', () => {
  const ensemble = withReservation()

  ensemble.view([1, 3], [2])
  ensemble.submit(1, 'word')
  ensemble.deliver()
  ensemble.view([1, 3])
  ensemble.deliver()
  assert.ok(ensemble.actor(3).state.active)
  assert.is(ensemble.words(1), '')

  ensemble.sync(3)
  ensemble.deliver()
  assert.is(ensemble.words(1), 'word')
})

test('a member reserves more ballots when it runs out', () => {
  const ensemble = withReservation()
  let missed = 0

  for (let view = 0; view < 150; view++) {
    if (!nextParticipants(ensemble).includes(3)) missed += 1
    ensemble.sync(3)
    ensemble.deliver()
  }

  // A reservation covers 100 ballots, so node 3 runs out once in 150 views.
  assert.is(missed, 1)
})

testRule(test, 'a member whose disk hangs stays out of the epoch', 'promise-despite-backlog', (protocol) => {
  const ensemble = withReservation(protocol)

  ensemble.pass(30_000)

  assert.equal(nextParticipants(ensemble), [1, 2])
})

testRule(
  test,
  'a member whose backlog is full stays out of the epoch',
  'promise-despite-backlog',
  (protocol) => {
    const ensemble = withReservation(protocol)

    for (let entry = 0; entry < 20; entry++) {
      ensemble.submit(1, 'word')
      ensemble.deliver()
    }

    assert.equal(nextParticipants(ensemble), [1, 2])
  },
)

testRule(
  test,
  'rounds stop waiting for a late member until it responds on time again',
  'no-wait-budget',
  (protocol) => {
    const ensemble = Ensemble.running({ voters: all, protocol }, ...all)
    const delayed: { readonly dueMs: number; readonly to: number; readonly message: Message }[] = []
    // Node 3's PROMISEs arrive a second late, and its other messages are lost.
    ensemble.lose = (to, from, message) => {
      if (from === 3 && message.type === 'promise') delayed.push({ dueMs: ensemble.now + 1000, to, message })
      return from === 3
    }

    ensemble.view(all)
    let stalledMs = 0
    while (ensemble.now < 120_000) {
      ensemble.pass(50)
      if (!ensemble.actor(2).state.active) stalledMs += 50
      for (const { dueMs, to, message } of delayed) {
        if (dueMs === ensemble.now) ensemble.inject(to, 3, message)
      }
    }

    assert.ok(stalledMs < 2000, `stalled for ${stalledMs} ms`)

    ensemble.lose = () => false
    ensemble.pass(30_000)
    assertAllHave(ensemble, '')
  },
)

test('a member that is always a little late can become a voter, even after it has spent its budget', () => {
  const ensemble = Ensemble.running({ voters: all }, ...all)
  const delayed: { readonly dueMs: number; readonly to: number; readonly message: Message }[] = []
  ensemble.lose = (to, from, message) => {
    const isLate = from === 3 && message.type === 'promise'
    // 90 ms is a little more than the initial collection timeout of 50 ms.
    if (isLate) delayed.push({ dueMs: ensemble.now + 90, to, message })
    return isLate
  }

  const { state } = ensemble.actor(1)

  for (let change = 0; change < 20; change++) {
    const voters = change % 2 === 0 ? [1, 2] : all
    ensemble.change(1, voters)

    for (let ms = 0; ms < 120_000 && `${state.voters.nodeids}` !== `${voters}`; ms += 10) {
      ensemble.pass(10)
      while (delayed[0] !== undefined && delayed[0].dueMs <= ensemble.now) {
        const { to, message } = delayed.shift() as (typeof delayed)[0]
        ensemble.inject(to, 3, message)
      }
    }

    assert.equal(state.voters.nodeids, voters, `change ${change}`)
  }
})

testRule(test, 'a pause defers a takeover, but only once', 'pauses-ignored', (protocol) => {
  const ensemble = Ensemble.running({ voters: all, protocol }, ...all)
  ensemble.view(all)

  for (const takeovers of [0, 1]) {
    // The clock jumps without any timer firing, which is how a process experiences a pause.
    ensemble.now += 3000
    ensemble.input(3, { type: 'time' })
    assert.is(count(ensemble.takeTranscript(), '3: prepare'), takeovers)
  }
})

test.run()
