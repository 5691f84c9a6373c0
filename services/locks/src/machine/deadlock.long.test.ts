// Deadlocks: the request that would close a cycle of waits is rejected.

import { MemoryNetwork, openReplica, Rejection } from '@quorate/core'
import { Random } from '@quorate/testkit/internal/simulation'
import { suite } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import type { CycleStep } from './deadlock.ts'
import { locks } from './machine.ts'
import {
  ask,
  codeOf,
  exclusive,
  isRejected,
  permits,
  readsDuring,
  release,
  type Stage,
  shared,
  stageOf,
} from './stage.test-support.ts'
import type { Want } from './state.ts'

const test = suite('deadlocks')

let lastId = 0

/**
 * Sends a request with a new id. Returns the cycle that it would close, or `null` if it is accepted. In a
 * cycle, `b x` means that session `b` waits for lock `x`, and `a2 x` that owner 2 of session `a` does.
 */
function tryRequest(stage: Stage, session: string, wants: Want | Want[], options = {}): string[] | null {
  try {
    ask(stage, session, wants, { id: `${++lastId}`, ...options })
    return null
  } catch (error) {
    if (!(error instanceof Rejection) || error.code !== 'deadlock') throw error
    return (error.data as { cycle: CycleStep[] }).cycle.map(
      ({ session, owner, lock }) => `${session}${owner} ${lock}`,
    )
  }
}

test("two sessions deadlock if each wants the other's lock", () => {
  const stage = stageOf('a', 'b')

  is(tryRequest(stage, 'a', exclusive('x')), null)
  is(tryRequest(stage, 'b', exclusive('y')), null)
  is(tryRequest(stage, 'a', exclusive('y')), null)
  equal(tryRequest(stage, 'b', exclusive('x')), ['b x', 'a y'])
})

/** Each session holds the lock named after it. All but the last also wait for the next session's lock. */
function createRing(length: number): { readonly stage: Stage; readonly last: string } {
  const names = Array.from({ length }, (_, index) => `s${index}`)
  const stage = stageOf(...names)

  for (const name of names) ask(stage, name, exclusive(name))
  for (const [index, name] of names.slice(1).entries()) {
    ask(stage, `s${index}`, exclusive(name), { id: 'next' })
  }

  return { stage, last: `s${length - 1}` }
}

test('a deadlock is found if 50 sessions wait for each other in a ring', () => {
  const { stage, last } = createRing(50)
  equal(tryRequest(stage, last, exclusive('s0'))?.slice(0, 2), ['s49 s0', 's0 s1'])
})

test('the search and the report stay short even if the cycle is long', () => {
  const short = createRing(50)

  // A report lists at most eight steps.
  throws(
    () => ask(short.stage, short.last, exclusive('s0'), { id: 'next' }),
    (error: Rejection) => (error.data as { cycle: CycleStep[] }).cycle.length === 8,
  )

  const long = createRing(1_000)
  ok(readsDuring(() => tryRequest(long.stage, long.last, exclusive('s0'))) < 5_000)
})

test('commands in one log entry share a limit for deadlock searches, but short cycles are always found', async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const replica = await openReplica({ machine: locks, group: 'locks', transport, voters: [1] })
  const names = Array.from({ length: 600 }, (_, index) => `s${index}`)
  const acquire = (session: string, id: string, lock: string) =>
    replica.submit.acquire({
      session,
      id,
      owner: '',
      wants: [exclusive(lock)],
      waitMs: null,
      reentrant: false,
      detectDeadlock: true,
      value: null,
    })

  const open = { client: 'tests', ttlMs: 300_000, lockDelayMs: 0 }
  await Promise.all([...names, 'a', 'b'].map((id) => replica.submit.openSession({ ...open, id })))
  await Promise.all([...names, 'a', 'b'].map((name) => acquire(name, 'own', name)))
  await Promise.all([
    acquire('a', 'next', 'b'),
    ...names.slice(1).map((name, index) => acquire(`s${index}`, 'next', name)),
  ])

  // Commands that are submitted together are applied in one entry.
  const [ring, short] = await Promise.all([
    Promise.allSettled(names.slice(0, 100).map((id) => acquire('s599', id, 's0'))),
    acquire('b', 'next', 'a'),
  ])

  // The first few searches of the ring use up the limit, and the remaining requests are rejected.
  const rejected = ring.filter(
    (result) => result.status === 'rejected' && result.reason.code === 'too-many-waiters',
  )
  ok(rejected.length > 80 && rejected.length < 100, `${rejected.length}`)
  is(short.status, 'deadlock')

  await replica.close()
})

test('a deadlock is found even if the session has many other owners', () => {
  const stage = stageOf('a', 'b')

  for (let id = 0; id < 900; id++) ask(stage, 'a', exclusive(`${id}`), { id: `${id}`, owner: `${id}` })
  ask(stage, 'b', exclusive('x'))
  ask(stage, 'b', exclusive('899'), { id: 'next' })

  isRejected(() => ask(stage, 'a', exclusive('x'), { owner: '899' }), 'deadlock')
})

test('a cycle can include a request that holds nothing, but is ahead of another one in a queue', () => {
  const stage = stageOf('a', 'b', 'c')

  is(tryRequest(stage, 'a', shared('x')), null)
  is(tryRequest(stage, 'b', exclusive('x')), null)
  is(tryRequest(stage, 'c', shared('z')), null)
  // `c` could share `x` with `a`, but `b` came first.
  is(tryRequest(stage, 'c', shared('x')), null)
  equal(tryRequest(stage, 'a', exclusive('z')), ['a z', 'c x', 'b x'])
})

test('an owner that wants its own lock deadlocks with itself, unless it may reenter', () => {
  const stage = stageOf('a')

  is(tryRequest(stage, 'a', exclusive('x')), null)
  equal(tryRequest(stage, 'a', exclusive('x')), ['a x'])
  is(tryRequest(stage, 'a', exclusive('x'), { reentrant: true }), null)
  is(tryRequest(stage, 'a', exclusive('x'), { detectDeadlock: false }), null)
})

test('owners of one session can deadlock with each other', () => {
  const stage = stageOf('a')

  is(tryRequest(stage, 'a', exclusive('x'), { owner: '1' }), null)
  is(tryRequest(stage, 'a', exclusive('y'), { owner: '2' }), null)
  is(tryRequest(stage, 'a', exclusive('y'), { owner: '1' }), null)
  equal(tryRequest(stage, 'a', exclusive('x'), { owner: '2' }), ['a2 x', 'a1 y'])
})

test('a request closes no cycle if its owner holds nothing', () => {
  const stage = stageOf('a', 'b')

  is(tryRequest(stage, 'a', exclusive('x')), null)
  is(tryRequest(stage, 'b', exclusive('x')), null)
  is(tryRequest(stage, 'b', exclusive('x')), null)
})

test('requests for several locks can deadlock', () => {
  const stage = stageOf('a', 'b')

  is(tryRequest(stage, 'a', exclusive('x')), null)
  is(tryRequest(stage, 'b', exclusive('y')), null)
  is(tryRequest(stage, 'a', [exclusive('u'), exclusive('y')]), null)
  equal(tryRequest(stage, 'b', [exclusive('w'), exclusive('x')]), ['b x', 'a y'])
})

test('waiting for a permit is not a deadlock if another holder can still release its permit', () => {
  const stage = stageOf('a', 'b', 'c')

  is(tryRequest(stage, 'a', permits('s', 1, 2)), null)
  is(tryRequest(stage, 'b', permits('s', 1, 2)), null)
  is(tryRequest(stage, 'c', exclusive('x')), null)
  is(tryRequest(stage, 'a', exclusive('x')), null)
  // `b` waits for nothing, so it can release its permit.
  is(tryRequest(stage, 'c', permits('s', 1, 2)), null)
})

test('waiting for a permit is a deadlock if an owner in the cycle holds all permits', () => {
  const stage = stageOf('a', 'b')

  is(tryRequest(stage, 'a', permits('s', 2, 2)), null)
  is(tryRequest(stage, 'b', exclusive('x')), null)
  is(tryRequest(stage, 'a', exclusive('x')), null)
  equal(tryRequest(stage, 'b', permits('s', 1, 2)), ['b s', 'a x'])
})

test("two sessions deadlock if each wants the other's permit", () => {
  const stage = stageOf('a', 'b')

  for (const session of ['a', 'b']) is(tryRequest(stage, session, permits('s', 1, 2)), null)
  is(tryRequest(stage, 'a', permits('s', 1, 2)), null)
  equal(tryRequest(stage, 'b', permits('s', 1, 2)), ['b s'])
})

/** Repeatedly releases the locks of sessions that are not waiting. Returns the sessions that wait forever. */
function waitingForever(stage: Stage): string[] {
  for (;;) {
    const requests = [...stage.state.requests].map(([, request]) => request)
    const waiting = requests.flatMap(({ tokens, session }) => (tokens === null ? [session] : []))
    const done = requests.filter(({ session }) => !waiting.includes(session))
    if (done.length === 0) return waiting
    for (const { session, id } of done) release(stage, session, id)
  }
}

const choices: readonly Want[] = [
  ...['x', 'y', 'z'].flatMap((lock) => [exclusive(lock), shared(lock)]),
  ...[1, 2, 3].map((count) => permits('s', count, 3)),
]

/** Acquires and releases locks at random until a request deadlocks. Returns that request's session. */
function playUntilDeadlock(stage: Stage, sessions: readonly string[], random: Random): string | null {
  for (let step = 0; step < 15; step++) {
    const session = random.pick(sessions)
    const own = [...stage.state.requests].filter(([, request]) => request.session === session)
    if (own.some(([, { tokens }]) => tokens === null)) continue

    if (own.length > random.below(3)) {
      release(stage, session, random.pick(own)[1].id)
      continue
    }

    const wanted = [random.pick(choices), random.pick(choices)]
    const wants = wanted[0]?.lock === wanted[1]?.lock ? wanted.slice(1) : wanted
    const options = { id: `${step}`, reentrant: random.below(3) === 0 }
    if (codeOf(() => ask(stage, session, wants, options)) !== 'deadlock') continue

    // Queue the rejected request anyway, so that the test can check whether it would have waited forever.
    ask(stage, session, wants, { ...options, detectDeadlock: false })
    return session
  }

  return null
}

const runs = process.env['QUORATE_TEST_ALL'] === '1' ? 1000 : 200

test('no accepted request waits forever, and every rejected request would have', () => {
  const sessions = ['a', 'b', 'c', 'd']
  let rejected = 0

  for (let seed = 0; seed < runs; seed++) {
    const stage = stageOf(...sessions)
    const session = playUntilDeadlock(stage, sessions, new Random(seed))
    const waiting = waitingForever(stage)

    if (session === null) equal(waiting, [], `seed ${seed}`)
    else is(waiting.includes(session), true, `seed ${seed}`)

    rejected += Number(session !== null)
  }

  // Both outcomes must be common, or the test would prove little.
  is(rejected > runs / 10 && rejected < runs * 0.9, true, `${rejected} of ${runs} were refused`)
})

test('a deadlock is found even if the queue contains sessions with very many locks', () => {
  const busy = Array.from({ length: 23 }, (_, index) => `busy${index}`)
  const stage = stageOf('a', 'b', ...busy)
  ask(stage, 'a', exclusive('x'), { id: 'x' })
  ask(stage, 'b', exclusive('y'), { id: 'y' })

  const locks = Array.from({ length: 900 }, (_, index) => `${index}`)
  for (const session of busy) {
    for (let from = 0; from < locks.length; from += 60) {
      ask(
        stage,
        session,
        locks.slice(from, from + 60).map((lock) => exclusive(`${session} ${lock}`)),
        { id: `${from}` },
      )
    }
    ask(stage, session, exclusive('x'), { id: 'x' })
  }

  ask(stage, 'a', exclusive('y'), { id: 'y' })

  isRejected(() => ask(stage, 'b', exclusive('x'), { id: 'x' }), 'deadlock')
})

test('a deadlock is found even if a lock has many holders and many waiters', () => {
  const stage = stageOf('sharers', 'waiters', 'a')
  const owners = Array.from({ length: 200 }, (_, index) => `${index}`)

  for (const id of owners) ask(stage, 'sharers', shared('x'), { id, owner: id })
  ask(stage, 'a', exclusive('y'), { id: 'y' })
  for (const id of owners) ask(stage, 'waiters', exclusive('x'), { id, owner: id })
  ask(stage, 'sharers', exclusive('y'), { id: 'y', owner: '0' })

  isRejected(() => ask(stage, 'a', exclusive('x'), { id: 'x' }), 'deadlock')
})

test('a session remains usable after its request is rejected as a deadlock', () => {
  const stage = stageOf('a', 'b')

  ask(stage, 'a', exclusive('x'), { id: 'x' })
  ask(stage, 'b', exclusive('y'), { id: 'y' })
  ask(stage, 'a', exclusive('y'), { id: 'y' })
  isRejected(() => ask(stage, 'b', exclusive('x'), { id: 'x' }), 'deadlock')

  release(stage, 'b', 'y')
  is(ask(stage, 'a', exclusive('y'), { id: 'y' }).status, 'granted')
})

test.run()
