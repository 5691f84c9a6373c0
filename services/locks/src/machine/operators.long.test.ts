// Tests operator commands, and the values that a holder can attach to its request or to a lock.

import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import {
  ask,
  eventsOf,
  exclusive,
  holders,
  isRejected,
  permits,
  shared,
  stageOf,
  waiters,
} from './stage.test-support.ts'

const test = suite('operators and values')

const by = 'operator'

test('a forced release takes the lock from all holders and gives it to the next in the queue', () => {
  const stage = stageOf('a', 'b', 'c')
  ask(stage, 'a', shared('x'))
  ask(stage, 'b', [shared('x'), exclusive('y')])
  ask(stage, 'c', exclusive('x'))
  stage.takeEvents()

  equal(stage.submit.forceRelease({ lock: 'x', by }), { requests: 2 })
  equal([holders(stage, 'x'), holders(stage, 'y')], [['c'], []])
  is(eventsOf(stage, 'lost').filter(({ reason }) => reason === 'forced').length, 2)
  isRejected(() => stage.submit.forceRelease({ lock: 'y', by }), 'no-lock')
})

test('a paused service grants nothing, and grants everything it can when it resumes', () => {
  const stage = stageOf('a', 'b')

  ask(stage, 'a', exclusive('held'))
  stage.submit.pause({ paused: true, by })
  for (const lock of ['x', 'y']) is(ask(stage, 'a', exclusive(lock), { id: lock }).status, 'waiting')

  ask(stage, 'b', exclusive('held'))
  stage.submit.release({ session: 'a', id: 'a' })
  equal(holders(stage, 'held'), [])

  stage.submit.pause({ paused: false, by })
  for (const lock of ['x', 'y']) equal(holders(stage, lock), [`a/${lock}`])
  equal(holders(stage, 'held'), ['b'])
})

test('an owner can reenter its lock while the service is paused', () => {
  const stage = stageOf('a', 'b')
  ask(stage, 'a', exclusive('x'))
  ask(stage, 'b', exclusive('x'))
  stage.submit.pause({ paused: true, by })

  is(ask(stage, 'a', exclusive('x'), { id: 'again', reentrant: true }).status, 'granted')
})

test('when a service with many waiters resumes, its grants are spread over several log entries', () => {
  const sessions = ['a', 'b', 'c']
  const stage = stageOf(...sessions)

  stage.submit.pause({ paused: true, by })
  for (const session of sessions) {
    for (let id = 0; id < 900; id++) ask(stage, session, exclusive(`${id}`), { id: `${id}` })
  }

  stage.submit.pause({ paused: false, by })
  // One entry checks at most 1,000 requests. Each lock takes two checks: one request is granted, the next
  // must wait.
  is(stage.state.holders.size, 500)

  stage.advance(1)
  is(stage.state.holders.size, 900)
})

test('a long cascade of grants is spread over several log entries', () => {
  const sessions = ['a', 'b', 'c']
  const stage = stageOf(...sessions)
  stage.submit.pause({ paused: true, by })

  for (let index = 0; index < 1350; index++) {
    ask(stage, sessions[index % 3] as string, [shared(`${index}`), shared(`${index + 1}`)], {
      id: `${index}`,
    })
  }

  stage.submit.pause({ paused: false, by })
  ok(stage.state.waiting > 0)

  stage.advance(1)
  is(stage.state.waiting, 0)
})

test('a forced release of very many holders spares sessions that acquire the lock meanwhile', () => {
  const sessions = ['a', 'b', 'c']
  const stage = stageOf(...sessions, 'late')

  for (const session of sessions) {
    for (let id = 0; id < 400; id++) ask(stage, session, shared('x'), { id: `${id}` })
  }

  equal(stage.submit.forceRelease({ lock: 'x', by }), { requests: 1_200 })
  // One entry takes the lock from at most 1,000 holders.
  is(holders(stage, 'x').length, 200)

  ask(stage, 'late', shared('x'))
  stage.advance(1)
  equal(holders(stage, 'x'), ['late'])
})

test('a forced release of very many permits spares sessions that acquire permits meanwhile', () => {
  const stage = stageOf('a', 'b', 'late')

  for (const session of ['a', 'b']) {
    for (let id = 0; id < 600; id++) ask(stage, session, permits('s', 1, 1_200), { id: `${id}` })
  }

  is(ask(stage, 'late', permits('s', 1, 1_200)).status, 'waiting')

  stage.submit.forceRelease({ lock: 's', by })
  equal(holders(stage, 's').at(-1), 'late')

  stage.advance(1)
  equal(holders(stage, 's'), ['late'])
})

test('an operator can end a session', () => {
  const stage = stageOf('a', 'b')
  ask(stage, 'a', exclusive('x'))
  ask(stage, 'b', exclusive('x'))

  stage.submit.endSession({ session: 'a', by })

  equal(holders(stage, 'x'), ['b'])
  isRejected(() => stage.submit.endSession({ session: 'a', by }), 'session-ended')
})

test('the audit log keeps the latest records', () => {
  const stage = stageOf()
  stage.submit.$settings({ auditMax: 3 })

  for (const by of ['a', 'b', 'c', 'd', 'e']) stage.submit.pause({ paused: true, by })

  equal(
    [...stage.state.audit].map(([, record]) => record),
    ['c', 'd', 'e'].map((by) => ({ atMs: stage.nowMs, by, action: 'pause', details: {} })),
  )
})

test('a holder can change its value, which is deleted when it releases the lock', () => {
  const stage = stageOf('a', 'b')
  const holderValues = () => [...stage.state.holders].map(([, key]) => stage.state.requests.get(key)?.value)

  ask(stage, 'a', exclusive('leader'), { value: '10.0.0.1' })
  equal(holderValues(), ['10.0.0.1'])

  stage.submit.proclaim({ session: 'a', id: 'a', value: '10.0.0.9' })
  equal(holderValues(), ['10.0.0.9'])

  ask(stage, 'b', exclusive('leader'), { value: '10.0.0.2' })
  isRejected(() => stage.submit.proclaim({ session: 'b', id: 'b', value: 'x' }), 'not-holder')

  stage.submit.release({ session: 'a', id: 'a' })
  equal(holderValues(), ['10.0.0.2'])
})

test('named values stay with the lock, and only a holder can set them', () => {
  const stage = stageOf('a', 'b')
  const value = { session: 'a', id: 'a', lock: 'x', name: 'position', value: '42' }

  ask(stage, 'a', exclusive('x'))
  stage.submit.setValue(value)
  stage.submit.release({ session: 'a', id: 'a' })
  equal([...stage.state.values], [['x\0position', { client: 'tests', value: '42' }]])
  isRejected(() => stage.submit.setValue(value), 'not-holder')

  ask(stage, 'b', exclusive('x'))
  isRejected(() => stage.submit.setValue({ ...value, session: 'b', id: 'b', lock: 'y' }), 'not-holder')

  stage.submit.setValue({ ...value, session: 'b', id: 'b', value: null })
  stage.submit.release({ session: 'b', id: 'b' })
  is(stage.state.locks.size, 0)
  equal(waiters(stage, 'x'), [])
})

test.run()
