// Applies random commands and checks the invariants after each. Set QUORATE_LOCK_RUNS=5000 for more runs.

import { Rejection } from '@quorate/core'
import { Random } from '@quorate/testkit/internal/simulation'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { assertInvariants } from './invariants.test-support.ts'
import { ask, exclusive, permits, type Stage, shared, stageOf } from './stage.test-support.ts'
import type { Want } from './state.ts'

const test = suite('invariants of locks')

const runs = Number(process.env['QUORATE_LOCK_RUNS'] ?? 30)
const steps = 120
const sessions = ['a', 'b', 'c', 'd', 'e']
const names = ['w', 'x', 'y']

function randomWant(random: Random, lock: string): Want {
  // Most requests for `w` use it as a semaphore with 2 permits. Others say that it has 3 permits, or ask for
  // an ordinary lock. While `w` is in use, requests that contradict this use must be rejected.
  if (lock === 'w' && random.below(10) > 0) {
    return permits(lock, 1 + random.below(2), random.pick([2, 2, 2, 3]))
  }
  return random.below(3) === 0 ? shared(lock) : exclusive(lock)
}

/** Actions to choose from. An action that is listed several times is picked more often. */
const actions: readonly ((stage: Stage, random: Random, session: string, id: string) => unknown)[] = [
  (stage, _, session) => stage.submit.closeSession(session),
  (stage, _, session) => stage.submit.keepAlive([session]),
  (stage, random) => stage.advance(random.below(4000)),
  ...Array.from(
    { length: 3 },
    () => (stage: Stage, _: Random, session: string, id: string) => stage.submit.release({ session, id }),
  ),
  (stage, random) => stage.submit.forceRelease({ lock: random.pick(names), by: 'operator' }),
  (stage, random) => stage.submit.pause({ paused: random.below(3) === 0, by: 'operator' }),
  (stage, random, session, id) =>
    stage.submit.proclaim({ session, id, value: random.pick([null, 'short', 'a longer one']) }),
  (stage, random, session) =>
    stage.submit.openSession({
      id: session,
      client: 'tests',
      ttlMs: 9000,
      lockDelayMs: random.pick([0, 2000]),
    }),
  ...Array.from({ length: 5 }, () => requestRandomLocks),
]

function requestRandomLocks(stage: Stage, random: Random, session: string, id: string): void {
  const wants = random.below(3) === 0 ? names : [random.pick(names)]
  ask(
    stage,
    session,
    wants.map((lock) => randomWant(random, lock)),
    {
      id,
      waitMs: random.pick([null, 0, 3000]),
      reentrant: random.below(2) === 0,
      owner: random.pick(['', 'other']),
    },
  )
}

/** Applies a seed's commands, and calls `afterStep` after each one. */
function play(
  seed: number,
  afterStep: (stage: Stage, step: number) => void,
): { readonly stage: Stage; readonly rejected: number } {
  const stage = stageOf(...sessions)
  const random = new Random(seed)
  let rejected = 0

  for (let step = 0; step < steps; step++) {
    try {
      random.pick(actions)(stage, random, random.pick(sessions), `${random.below(4)}`)
    } catch (error) {
      if (!(error instanceof Rejection)) throw error
      rejected += 1
    }
    afterStep(stage, step)
  }

  return { stage, rejected }
}

test('the invariants hold after every command', () => {
  let rejected = 0

  for (let seed = 1; seed <= runs; seed++) {
    rejected += play(seed, (stage, step) =>
      assertInvariants(stage.state, `seed ${seed}, step ${step}`, stage.nowMs),
    ).rejected
  }

  ok(rejected > 0)
})

test('no state is left once all sessions are closed', () => {
  for (let seed = 1; seed <= runs; seed++) {
    const { stage } = play(seed, () => {})

    for (const session of sessions) stage.submit.closeSession(session)
    stage.advance(60_000)

    const { locks, requests, owners, queues, holders, ended, waiting, bytes } = stage.state
    const { bytesByClient, sessionsByClient } = stage.state
    equal(
      [locks, requests, owners, queues, holders, ended, bytesByClient, sessionsByClient].map(
        ({ size }) => size,
      ),
      [0, 0, 0, 0, 0, 0, 0, 0],
    )
    equal([waiting, bytes], [0, 0])
  }
})

test.run()
