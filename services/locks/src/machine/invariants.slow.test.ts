// Plays random commands and checks the invariants after each. QUORATE_LOCK_RUNS=5000 plays more runs.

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

function wantOf(draw: Random, lock: string): Want {
  // Most requests for `w` use it as a semaphore with 2 permits. Others say that it has 3 permits, or ask for
  // an ordinary lock. While `w` is in use, requests that contradict this use must be refused.
  if (lock === 'w' && draw.below(10) > 0) return permits(lock, 1 + draw.below(2), draw.pick([2, 2, 2, 3]))
  return draw.below(3) === 0 ? shared(lock) : exclusive(lock)
}

/** Actions to choose from. Those that are listed several times are played more often. */
const acts: readonly ((stage: Stage, draw: Random, session: string, id: string) => unknown)[] = [
  (stage, _, session) => stage.submit.closeSession(session),
  (stage, _, session) => stage.submit.keepAlive([session]),
  (stage, draw) => stage.advance(draw.below(4000)),
  ...Array.from(
    { length: 3 },
    () => (stage: Stage, _: Random, session: string, id: string) => stage.submit.release({ session, id }),
  ),
  (stage, draw) => stage.submit.forceRelease({ lock: draw.pick(names), by: 'operator' }),
  (stage, draw) => stage.submit.pause({ paused: draw.below(3) === 0, by: 'operator' }),
  (stage, draw, session, id) =>
    stage.submit.proclaim({ session, id, value: draw.pick([null, 'short', 'a longer one']) }),
  (stage, draw, session) =>
    stage.submit.openSession({
      id: session,
      client: 'tests',
      ttlMs: 9000,
      lockDelayMs: draw.pick([0, 2000]),
    }),
  ...Array.from({ length: 5 }, () => askForSome),
]

function askForSome(stage: Stage, draw: Random, session: string, id: string): void {
  const wants = draw.below(3) === 0 ? names : [draw.pick(names)]
  ask(
    stage,
    session,
    wants.map((lock) => wantOf(draw, lock)),
    {
      id,
      waitMs: draw.pick([null, 0, 3000]),
      reentrant: draw.below(2) === 0,
      owner: draw.pick(['', 'other']),
    },
  )
}

/** Plays a run, and calls `look` after each step. */
function play(
  seed: number,
  look: (stage: Stage, step: number) => void,
): { readonly stage: Stage; readonly rejected: number } {
  const [stage, draw] = [stageOf(...sessions), new Random(seed)]
  let rejected = 0
  for (let step = 0; step < steps; step++) {
    try {
      draw.pick(acts)(stage, draw, draw.pick(sessions), `${draw.below(4)}`)
    } catch (error) {
      if (!(error instanceof Rejection)) throw error
      rejected += 1
    }
    look(stage, step)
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

test('nothing is left when all sessions have ended', () => {
  for (let seed = 1; seed <= runs; seed++) {
    const { stage } = play(seed, () => {})

    for (const session of sessions) stage.submit.closeSession(session)
    stage.advance(60_000)

    const { locks, requests, owners, queues, holders, ended, clients, waiting, bytes } = stage.state
    equal(
      [locks, requests, owners, queues, holders, ended, clients].map(({ size }) => size),
      [0, 0, 0, 0, 0, 0, 0],
    )
    equal([waiting, bytes], [0, 0])
  }
})

test.run()
