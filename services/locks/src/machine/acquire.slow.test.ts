// Granting, queuing and rejecting lock requests.

import type { Rejection } from '@quorate/core'
import { suite } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import {
  ask,
  codeOf,
  eventsOf,
  exclusive,
  holders,
  isRejected,
  permits,
  readsDuring,
  release,
  type Stage,
  shared,
  stageAt,
  stageOf,
  ttlMs,
  waiters,
} from './stage.test-support.ts'
import { requestKey, type Want } from './state.ts'

const test = suite('acquiring')

/** Requests locks that must be granted immediately. Returns the first lock's token. */
const acquire = (stage: Stage, session: string, want: Want | Want[], options = {}): number => {
  const status = ask(stage, session, want, options)
  if (status.status !== 'granted') throw new Error(`${session}: ${status.status}`)
  return status.tokens[0] as number
}

/** Requests locks for which the session must wait. */
const enqueue = (stage: Stage, session: string, want: Want | Want[], options = {}): void =>
  is(ask(stage, session, want, options).status, 'waiting')

test('a lock has one holder at a time, and waiters get it in arrival order', () => {
  const stage = stageOf('a', 'b', 'c')

  acquire(stage, 'a', exclusive('x'))
  enqueue(stage, 'c', exclusive('x'))
  enqueue(stage, 'b', exclusive('x'))
  equal(holders(stage, 'x'), ['a'])
  equal(waiters(stage, 'x'), ['c', 'b'])

  ok(release(stage, 'a'))
  equal(holders(stage, 'x'), ['c'])

  ok(release(stage, 'c'))
  equal(holders(stage, 'x'), ['b'])

  ok(release(stage, 'b'))
  is(stage.state.locks.size, 0)
  is(stage.state.requests.size, 0)
})

test('`sinceMs` is the time a request was queued, and later the time it was granted', () => {
  const stage = stageOf('a', 'b')
  const sinceOf = (session: string) => stage.state.requests.get(requestKey(session, session))?.sinceMs

  acquire(stage, 'a', exclusive('x'))
  const start = sinceOf('a') as number
  stage.advance(10)
  enqueue(stage, 'b', exclusive('x'))
  stage.advance(20)
  equal([sinceOf('a'), sinceOf('b')], [start, start + 10])

  release(stage, 'a')
  is(sinceOf('b'), start + 30)
})

test("tokens increase even if the lock's record was deleted in between", () => {
  const stage = stageOf('a')
  const tokens: number[] = []

  for (let i = 0; i < 3; i++) {
    tokens.push(acquire(stage, 'a', exclusive('x'), { id: `${i}` }))
    release(stage, 'a', `${i}`)
    is(stage.state.locks.size, 0)
  }

  equal(
    tokens,
    [...new Set(tokens)].sort((a, b) => a - b),
  )
})

test('tokens increase even if all nodes stop and the state is lost', () => {
  const before = stageOf('a')
  const last = [1, 2, 3]
    .map((id) => acquire(before, 'a', exclusive(`${id}`), { id: `${id}` }))
    .at(-1) as number

  const after = stageAt(before.nowMs + 1_000, 'a')

  ok(acquire(after, 'a', exclusive('x')) > last)
})

test('an exclusive request waits for all shared holders, and blocks later shared requests', () => {
  const stage = stageOf('a', 'b', 'c', 'd')
  acquire(stage, 'a', shared('x'))
  acquire(stage, 'b', shared('x'))
  enqueue(stage, 'c', exclusive('x'))
  enqueue(stage, 'd', shared('x'))

  release(stage, 'a')
  equal(holders(stage, 'x'), ['b'])

  release(stage, 'b')
  equal(holders(stage, 'x'), ['c'])

  release(stage, 'c')
  equal(holders(stage, 'x'), ['d'])
})

test('adjacent shared requests in the queue are granted in one step', () => {
  const stage = stageOf('a', 'b', 'c', 'd')
  acquire(stage, 'a', exclusive('x'))
  for (const session of ['b', 'c', 'd']) enqueue(stage, session, shared('x'))
  stage.takeEvents()

  release(stage, 'a')

  const grants = eventsOf(stage, 'granted')
  equal(
    grants.map(({ session }) => session),
    ['b', 'c', 'd'],
  )
  is(new Set(grants.map(({ tokens }) => tokens[0])).size, 3)
})

test('a semaphore grants its permits in request order', () => {
  const stage = stageOf('a', 'b', 'c', 'd')

  acquire(stage, 'a', permits('s', 2, 3))
  enqueue(stage, 'b', permits('s', 2, 3))

  // A permit is free, but b came before c.
  enqueue(stage, 'c', permits('s', 1, 3))
  release(stage, 'a')

  equal(holders(stage, 's'), ['b', 'c'])
  isRejected(() => ask(stage, 'd', permits('s', 1, 4)), 'permits-differ')
  isRejected(() => ask(stage, 'd', exclusive('s')), 'permits-differ')
})

test('a request for several locks gets them in one step', () => {
  const stage = stageOf('a', 'b', 'c')

  acquire(stage, 'a', exclusive('x'))
  enqueue(stage, 'b', [exclusive('x'), exclusive('y')])
  equal(holders(stage, 'y'), [])

  // y is free, but b came before c.
  enqueue(stage, 'c', exclusive('y'))
  release(stage, 'a')
  equal([holders(stage, 'x'), holders(stage, 'y')], [['b'], ['b']])

  ok(release(stage, 'b'))
  equal(holders(stage, 'y'), ['c'])
})

test('a cancelled request no longer blocks the locks that it waited for', () => {
  const stage = stageOf('a', 'b', 'c')
  acquire(stage, 'a', exclusive('x'))
  enqueue(stage, 'b', [exclusive('x'), exclusive('y')])
  enqueue(stage, 'c', exclusive('y'))

  ok(!release(stage, 'b'))
  equal(holders(stage, 'y'), ['c'])
})

test('a request with waitMs 0 does not enter the queue of a lock that is held', () => {
  const stage = stageOf('a', 'b')
  acquire(stage, 'a', exclusive('x'))

  equal(ask(stage, 'b', exclusive('x'), { waitMs: 0 }), { status: 'none' })
  equal(waiters(stage, 'x'), [])
})

test('a request that times out no longer blocks the requests after it', () => {
  const stage = stageOf('a', 'b', 'c')
  acquire(stage, 'a', shared('x'))
  enqueue(stage, 'b', exclusive('x'), { waitMs: 1000 })
  enqueue(stage, 'c', shared('x'))
  stage.takeEvents()

  stage.advance(999)
  equal(holders(stage, 'x'), ['a'])

  stage.advance(1)
  equal(holders(stage, 'x'), ['a', 'c'])

  stage.advance(1)
  is(eventsOf(stage, 'dropped')[0]?.reason, 'timeout')
})

test('a granted request does not time out later', () => {
  const stage = stageOf('a', 'b')
  acquire(stage, 'a', exclusive('x'))
  enqueue(stage, 'b', exclusive('x'), { waitMs: 1000 })

  release(stage, 'a')
  stage.advance(2000)

  equal(holders(stage, 'x'), ['b'])
})

test('resending a request is idempotent', () => {
  const stage = stageOf('a', 'b')

  const token = acquire(stage, 'a', exclusive('x'))
  is(acquire(stage, 'a', exclusive('x')), token)

  enqueue(stage, 'b', exclusive('x'))
  enqueue(stage, 'b', exclusive('x'))
  equal(waiters(stage, 'x'), ['b'])

  ok(release(stage, 'a'))
  ok(!release(stage, 'a'))
  equal(holders(stage, 'x'), ['b'])
})

test('a request id cannot be reused for a different request', () => {
  const stage = stageOf('a')
  acquire(stage, 'a', permits('x', 1, 3))

  for (const [want, options] of [
    [exclusive('y'), {}],
    [permits('x', 2, 3), {}],
    [[permits('x', 1, 3), exclusive('y')], {}],
    [permits('x', 1, 3), { owner: 'another' }],
  ] as const) {
    isRejected(() => ask(stage, 'a', want, options), 'bad-request')
  }
})

test('an owner reenters its lock with the same token, and must release it once for each request', () => {
  const stage = stageOf('a', 'b')
  const token = acquire(stage, 'a', exclusive('x'))

  enqueue(stage, 'b', exclusive('x'))
  is(acquire(stage, 'a', exclusive('x'), { id: 'again', reentrant: true }), token)
  is(acquire(stage, 'a', shared('x'), { id: 'reading', reentrant: true }), token)

  for (const id of ['a', 'again']) release(stage, 'a', id)
  equal(holders(stage, 'x'), ['a/reading'])

  release(stage, 'a', 'reading')
  equal(holders(stage, 'x'), ['b'])
})

test('an owner that holds a lock in both modes can still reenter it exclusively', () => {
  const stage = stageOf('a')
  const token = acquire(stage, 'a', exclusive('x'))
  acquire(stage, 'a', shared('x'), { id: 'reading', reentrant: true })

  is(acquire(stage, 'a', exclusive('x'), { id: 'again', reentrant: true }), token)
})

test("the cost of reentering a lock does not grow with its holders or with the session's locks", () => {
  const stage = stageOf('a', 'b')

  for (let id = 0; id < 500; id++) {
    for (const [session, lock] of [
      ['a', `${id}`],
      ['b', 'x'],
    ] as const) {
      acquire(stage, session, shared(lock), { id: `${id}` })
    }
  }

  const token = acquire(stage, 'a', shared('x'))
  const again = { id: 'again', reentrant: true }
  ok(readsDuring(() => is(acquire(stage, 'a', shared('x'), again), token)) < 50)
})

test('the cost of a request does not grow with the number of times its owner has entered the lock', () => {
  const stage = stageOf('a')

  for (let id = 0; id < 500; id++) acquire(stage, 'a', exclusive('x'), { id: `${id}`, reentrant: true })

  const more = { id: 'more', waitMs: 0 }
  ok(readsDuring(() => is(ask(stage, 'a', exclusive('x'), more).status, 'none')) < 50)
})

test('another owner of the same session cannot reenter a lock', () => {
  const stage = stageOf('a')
  acquire(stage, 'a', exclusive('x'), { owner: 'one' })
  enqueue(stage, 'a', exclusive('x'), { id: 'other', owner: 'two', reentrant: true })
})

test('an owner that shares a lock cannot get it exclusively as well', () => {
  const stage = stageOf('a')
  acquire(stage, 'a', shared('x'))

  for (const reentrant of [true, false]) {
    isRejected(() => ask(stage, 'a', exclusive('x'), { id: 'more', reentrant }), 'upgrade-rejected')
  }
})

test('requests from unknown or expired sessions are rejected', () => {
  const stage = stageOf('a')

  isRejected(() => ask(stage, 'nobody', exclusive('x')), 'session-ended')

  stage.advance(ttlMs)
  isRejected(() => ask(stage, 'a', exclusive('x')), 'session-ended')
})

test('an invalid request is rejected and changes nothing', () => {
  const stage = stageOf('a')
  const invalid: (Want | Want[])[] = [
    exclusive(''),
    exclusive('a\0b'),
    exclusive('half \ud83d'),
    exclusive('x'.repeat(2000)),
    [],
    [exclusive('x'), shared('x')],
    permits('s', 0, 3),
    permits('s', 4, 3),
    permits('s', 1.5, 3),
    { mode: 'upgradable', lock: 'x' } as never,
  ]

  for (const want of invalid) {
    is(
      codeOf(() => ask(stage, 'a', want)),
      'bad-request',
      JSON.stringify(want),
    )
  }

  for (const options of [{ id: '' }, { waitMs: -1 }, { waitMs: Number.NaN }, { value: 'v'.repeat(9999) }]) {
    isRejected(() => ask(stage, 'a', exclusive('x'), options), 'bad-request')
  }

  is(stage.state.lastSequence, 0)
})

test('requests that would exceed the configured limits are rejected', () => {
  const stage = stageOf('a', 'b', 'c')
  const { settings } = stage.state
  stage.submit.$settings({ ...settings, requestsPerSessionMax: 2, waitersPerLockMax: 1, locksMax: 3 })

  acquire(stage, 'a', exclusive('x'))
  acquire(stage, 'a', exclusive('y'), { id: '2' })
  isRejected(() => ask(stage, 'a', exclusive('z'), { id: '3' }), 'too-many-requests')

  enqueue(stage, 'b', exclusive('x'))
  isRejected(() => ask(stage, 'c', exclusive('x')), 'too-many-waiters')

  acquire(stage, 'c', exclusive('z'))
  isRejected(() => ask(stage, 'c', exclusive('more'), { id: '2' }), 'too-many-locks')
})

test("a session's record changes when it loses a lock, but not when it acquires or releases one", () => {
  const stage = stageOf('a')
  const { sessions } = stage.state

  acquire(stage, 'a', exclusive('x'))
  acquire(stage, 'a', exclusive('y'), { id: '2' })
  stage.submit.release({ session: 'a', id: '2' })
  equal(stage.state.sessions.changesSince(sessions), [])

  stage.submit.forceRelease({ lock: 'x', by: 'root' })
  is(stage.state.sessions.changesSince(sessions).length, 1)
})

test("a rejection's data names the lock", () => {
  const stage = stageOf('a')
  acquire(stage, 'a', shared('x'))

  throws(
    () => ask(stage, 'a', exclusive('x'), { id: '2' }),
    (error: Rejection) => (error.data as { lock?: string }).lock === 'x',
  )
})

test('a late command is rejected if its client has since used a higher `generation`', () => {
  const stage = stageOf('a')
  const name = { session: 'a', id: '1' }

  ask(stage, 'a', exclusive('x'), { ...name, generation: 1 })
  stage.submit.release({ ...name, generation: 1 })

  isRejected(() => ask(stage, 'a', exclusive('x'), name), 'superseded')
  equal(holders(stage, 'x'), [])

  // A rejected command changes nothing, so its generation does not count either.
  isRejected(() => ask(stage, 'a', permits('x', 2, 1), { ...name, generation: 2 }), 'bad-request')
  is(ask(stage, 'a', exclusive('x'), { ...name, generation: 1 }).status, 'granted')
  isRejected(() => stage.submit.release({ ...name, generation: 0.5 }), 'bad-request')
})

test.run()
