// Renewal, expiry and closing of sessions.

import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { assertInvariants } from './invariants.test-support.ts'
import {
  ask,
  eventsOf,
  exclusive,
  holders,
  isRejected,
  type Stage,
  shared,
  stageOf,
  ttlMs,
  waiters,
} from './stage.test-support.ts'

const test = suite('sessions')

const open = { client: 'tests', ttlMs, lockDelayMs: 0 }

test('a session stays open while it is renewed, and expires afterwards', () => {
  const stage = stageOf('a')
  let expiresAtMs = 0

  for (let i = 0; i < 10; i++) {
    stage.advance(ttlMs - 1)
    expiresAtMs = stage.submit.keepAlive(['a'])[0]?.expiresAtMs ?? 0
    ok(expiresAtMs >= stage.nowMs + ttlMs)
  }

  stage.advance(expiresAtMs - stage.nowMs - 1)
  is(stage.state.sessions.size, 1)

  stage.advance(1)
  is(stage.state.sessions.size, 0)
  equal(stage.submit.keepAlive(['a']), [null])
  equal(eventsOf(stage, 'session-ended'), [{ type: 'session-ended', session: 'a', reason: 'expired' }])
})

test('one command can renew at most 500 sessions', () => {
  const stage = stageOf('a')
  isRejected(() => stage.submit.keepAlive(Array(501).fill('a')), 'bad-request')
})

test('a session survives 8 s without a majority, but its TTL is not reset', () => {
  const stage = stageOf()
  for (const id of ['renewed', 'dead']) stage.submit.openSession({ ...open, id, ttlMs: 5_000 })

  stage.advance(3_500)
  stage.loseQuorum(8_000)
  stage.setMembers([1, 2, 3])
  is(ask(stage, 'dead', exclusive('x')).status, 'granted')
  is(stage.submit.keepAlive(['renewed'])[0]?.expiresAtMs, stage.nowMs + 5_000)

  // The outage does not count, so 1.5 s of the TTL remain.
  stage.advance(1_499)
  equal(holders(stage, 'x'), ['dead'])

  stage.advance(1)
  equal([holders(stage, 'x'), [...stage.state.sessions].map(([id]) => id)], [[], ['renewed']])
})

test('with a 2.5 s stall every 10 s, a 15 s session expires after about 20 s', () => {
  const stage = stageOf()
  stage.submit.openSession({ ...open, id: 'a', ttlMs: 15_000 })

  for (const healthyMs of [7_000, 7_500]) {
    stage.advance(healthyMs)
    stage.loseQuorum(2_500)
    stage.setMembers([1, 2, 3])
  }

  is(stage.state.sessions.size, 1)

  stage.advance(1_500)
  is(stage.state.sessions.size, 0)
})

test('closing a session releases its locks and cancels its waiting requests', () => {
  const stage = stageOf('a', 'b', 'c')
  ask(stage, 'a', exclusive('x'))
  ask(stage, 'c', exclusive('z'))
  ask(stage, 'a', exclusive('z'), { id: 'waiting' })
  ask(stage, 'b', exclusive('x'))
  stage.takeEvents()

  stage.submit.closeSession('a')

  equal([holders(stage, 'x'), waiters(stage, 'z')], [['b'], []])
  is(stage.state.requests.size, 2)

  // Closing it again is not an error.
  stage.submit.closeSession('a')
})

test('a holder that loses its locks with its session is notified', () => {
  const stage = stageOf('a')
  ask(stage, 'a', exclusive('x'))
  stage.takeEvents()

  stage.advance(ttlMs)

  equal(eventsOf(stage, 'lost'), [{ type: 'lost', session: 'a', id: 'a', reason: 'session-ended' }])
})

test('if a holder and the first waiting session expire together, the second waiting session gets the lock', () => {
  const stage = stageOf('a', 'b')
  stage.submit.openSession({ ...open, id: 'late', ttlMs: 2 * ttlMs })
  ask(stage, 'a', exclusive('x'))
  ask(stage, 'b', exclusive('x'))
  ask(stage, 'late', exclusive('x'))

  // `a` and `b` expire now, and the timer of `a` runs first.
  stage.advance(ttlMs)

  equal(holders(stage, 'x'), ['late'])
  is(
    eventsOf(stage, 'granted').some(({ session }) => session === 'b'),
    false,
  )
})

const groups = Array.from({ length: 150 }, (_, group) => `${group}`)
const contested = groups.filter((_, index) => index % 10 === 0)

/** Session `a` holds 9,000 locks. Sessions `b` and `c` wait for 15 of them, `b` first. */
function createCrowdedStage(): Stage {
  const stage = stageOf()
  stage.submit.$settings({ requestsPerSessionMax: 10_000 })
  for (const id of ['a', 'b', 'c']) {
    stage.submit.openSession({ ...open, id, client: id, ttlMs: id === 'a' ? ttlMs : 2 * ttlMs })
  }

  for (const id of groups) {
    const wants = Array.from({ length: 60 }, (_, index) => exclusive(`${id} ${index}`))
    ask(stage, 'a', wants, { id })
  }

  for (const session of ['b', 'c']) {
    for (const id of contested) ask(stage, session, exclusive(`${id} 0`), { id })
  }

  stage.takeEvents()
  stage.advance(ttlMs - 1)
  return stage
}

test('a session with very many locks loses them over several log entries, and can do nothing meanwhile', () => {
  const stage = createCrowdedStage()

  stage.tick()
  const { size } = stage.state.holders

  // One entry releases about 1,000 of the 9,000 locks.
  ok(size > 7_900 && size < 9_000, `${size}`)
  equal(eventsOf(stage, 'session-ended').length, 1)
  is(stage.submit.release({ session: 'a', id: '99' }).released, false)

  stage.submit.closeSession('a')
  for (const command of [
    () => ask(stage, 'a', exclusive('new')),
    () => stage.submit.openSession({ ...open, id: 'a', client: 'a' }),
    () => stage.submit.endSession({ session: 'a', by: 'operator' }),
  ]) {
    isRejected(command, 'session-ended')
  }
  equal(holders(stage, '99 0'), ['a/99'])
})

test('a replica that joins while a session is being cleared reaches the same state as the others', () => {
  const stage = createCrowdedStage()
  const joined = createCrowdedStage()

  for (let entry = 1; entry === 1 || stage.state.ended.size > 0; entry++) {
    for (const replica of [stage, joined]) replica.tick()
    joined.restart()

    // Some requests wait for the next entry though their lock is free. With `paused`, the check accepts them.
    assertInvariants({ ...stage.state, paused: true }, `entry ${entry}`, stage.nowMs)
    is(joined.digest(), stage.digest())
  }

  stage.advance(0)

  const { bytesByClient, sessionsByClient, holders: held } = stage.state
  equal([bytesByClient.has('a'), sessionsByClient.has('a'), held.size], [false, false, contested.length])
  for (const id of contested) {
    equal([holders(stage, `${id} 0`), waiters(stage, `${id} 0`)], [[`b/${id}`], [`c/${id}`]])
  }
  assertInvariants(stage.state, 'at the end', stage.nowMs)

  // The id is free again.
  stage.submit.openSession({ ...open, id: 'a', client: 'a' })
})

test('sessions that expire at the same moment share the work limit of a log entry', () => {
  const sessions = ['a', 'b', 'c', 'd', 'e']
  const stage = stageOf(...sessions)

  for (const session of sessions) {
    for (let id = 0; id < 500; id++) ask(stage, session, exclusive(`${session}${id}`), { id: `${id}` })
  }

  stage.advance(ttlMs - 1)
  stage.tick()
  // One entry releases at most 1,000 of the 2,500 locks.
  equal([stage.state.sessions.size, stage.state.holders.size], [0, 1_500])

  stage.advance(1)
  equal([stage.state.ended.size, stage.state.bytes], [0, 0])
})

test("an expired session's lock stays blocked until the lock delay is over", () => {
  const stage = stageOf('b')
  stage.submit.openSession({ ...open, id: 'a', ttlMs: 5000, lockDelayMs: 3000 })
  ask(stage, 'a', exclusive('x'))
  ask(stage, 'b', exclusive('x'))

  stage.advance(5000)
  stage.submit.keepAlive(['b'])
  equal([holders(stage, 'x'), waiters(stage, 'x')], [[], ['b']])

  stage.advance(2999)
  equal(holders(stage, 'x'), [])

  stage.advance(1)
  equal(holders(stage, 'x'), ['b'])
})

test("a lock's record is deleted when its delay is over", () => {
  const stage = stageOf()
  stage.submit.openSession({ ...open, id: 'a', lockDelayMs: 3000 })
  ask(stage, 'a', exclusive('x'))

  stage.advance(ttlMs)
  is(stage.state.locks.size, 1)

  stage.advance(3000)
  is(stage.state.locks.size, 0)
})

test('closing a session frees its locks without a delay', () => {
  const stage = stageOf('b')
  stage.submit.openSession({ ...open, id: 'a', lockDelayMs: 3000 })
  ask(stage, 'a', exclusive('x'))

  stage.submit.closeSession('a')

  is(ask(stage, 'b', exclusive('x')).status, 'granted')
})

test('the TTL is clamped to the configured range', () => {
  const stage = stageOf()
  const { ttlMsMin, ttlMsMax } = stage.state.settings

  is(stage.submit.openSession({ ...open, id: 'a', ttlMs: 1 }).ttlMs, ttlMsMin)
  is(stage.submit.openSession({ ...open, id: 'b', ttlMs: 1e12 }).ttlMs, ttlMsMax)
  for (const invalid of [Number.NaN, -1, Number.POSITIVE_INFINITY]) {
    isRejected(() => stage.submit.openSession({ ...open, id: 'c', ttlMs: invalid }), 'bad-request')
  }
})

test('reopening a session is idempotent for its client, and rejected for another client', () => {
  const stage = stageOf('a')
  const [lease] = stage.submit.keepAlive(['a'])

  stage.advance(10)

  is(stage.submit.openSession({ ...open, id: 'a' }).expiresAtMs, lease?.expiresAtMs)
  isRejected(() => stage.submit.openSession({ ...open, id: 'a', client: 'another' }), 'session-exists')
})

test('the number of sessions is limited per client and in total', () => {
  const stage = stageOf('a', 'b')
  stage.submit.$settings({ sessionsPerClientMax: 2, sessionsMax: 3 })

  isRejected(() => stage.submit.openSession({ ...open, id: 'c' }), 'too-many-sessions')

  stage.submit.openSession({ ...open, id: 'c', client: 'another' })
  isRejected(() => stage.submit.openSession({ ...open, id: 'd', client: 'a third' }), 'too-many-sessions')

  stage.submit.closeSession('a')
  stage.submit.openSession({ ...open, id: 'd' })
  is(stage.state.sessionsByClient.get('tests'), 2)
})

test('a session outlives the node that it was opened on', () => {
  const stage = stageOf()
  stage.from(2).openSession({ ...open, id: 'a' })
  ask(stage, 'a', shared('x'))

  stage.setMembers([1, 3])
  stage.from(3).keepAlive(['a'])

  equal(holders(stage, 'x'), ['a'])
})

test.run()
