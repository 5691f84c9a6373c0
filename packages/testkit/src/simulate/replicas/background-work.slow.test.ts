// Tests the options `perform` and `check` of `simulate`.

import { combine, defineMachine, type EffectOutcome, Rejection, Table } from '@quorate/core'
import { test } from 'uvu'
import { equal, instance, is, match, ok, throws } from 'uvu/assert'
import type { SimulatedClient } from './clients.ts'
import { SimulationFailure, simulate } from './simulate.ts'

const small = { nodes: 3, learners: 0, steps: 1000 }
const dayMs = 86_400_000

function failureOf(run: () => unknown): SimulationFailure {
  try {
    run()
  } catch (error) {
    instance(error, SimulationFailure, String(error))
    return error as SimulationFailure
  }
  throw new Error('The simulation has passed')
}

/** A rollout asks an agent to deploy, and then waits for its reply. With the bug, it ignores an early reply. */
const defineRollouts = (hasBug: boolean) =>
  defineMachine({
    name: 'rollouts',
    version: 1,
    initial: () => ({ rollouts: new Table<'asking' | 'waiting' | 'deployed' | 'failed'>() }),
    effects: {
      ask: {
        done({ rollouts }, id: string, { status }: EffectOutcome<void>) {
          if (rollouts.get(id) === 'asking') rollouts.set(id, status === 'done' ? 'waiting' : 'failed')
        },
      },
    },
    reducers: {
      begin({ rollouts }, id: string, ctx) {
        if (rollouts.has(id)) return
        rollouts.set(id, 'asking')
        ctx.start(id, 'ask', id)
      },
      reply({ rollouts }, id: string) {
        if (!hasBug || rollouts.get(id) === 'waiting') rollouts.set(id, 'deployed')
      },
    },
  })

const playRollouts = (hasBug: boolean, options: object) =>
  simulate(defineRollouts(hasBug), {
    ...small,
    ...options,
    client: ({ submit, random, waiting }) => void (waiting < 2 && submit('begin', `r${random.below(5)}`)),
    perform: { ask: (id, { submit }) => submit('reply', id) },
    check({ rollouts }) {
      const stuck = [...rollouts].find(([, step]) => step === 'asking' || step === 'waiting')
      return stuck && `${stuck[0]} is stuck`
    },
  })

test('an early reply that leaves the work stuck is found, and its short plan fails again', () => {
  const { plan, message } = failureOf(() => playRollouts(true, { seeds: 20 }))

  match(message, /your check: r\d is stuck.*performs ask\('r\d'\).*reply\('r\d'\)/s)
  ok(plan.steps.length <= 100, `The plan has ${plan.steps.length} steps`)
  match(failureOf(() => playRollouts(true, { plan })).violation, 'is stuck')
})

test('without the bug, every seed passes, and the same seeds give the same runs', () => {
  const result = playRollouts(false, { seeds: 20 })

  equal([result.neverRan, result.effects], [[], { ask: { hasSucceeded: true, error: null } }])
  is(playRollouts(false, { seeds: 20 }).steps, result.steps)
})

const worker = defineMachine({
  name: 'worker',
  version: 1,
  initial: () => ({ open: 0, outcomes: [] as string[], rings: 0, expiries: 0 }),
  effects: {
    work: {
      timeoutMs: 1000,
      labels: (_key: string) => ['gpu'],
      done(state, _key: string, { status }: EffectOutcome<number>) {
        state.open -= 1
        state.outcomes.push(status)
      },
    },
  },
  timers: {
    ring: (state) => void state.rings++,
    expire: (state) => void state.expiries++,
  },
  reducers: {
    work(state, key: string, ctx) {
      if (ctx.start(key, 'work', key)) state.open += 1
    },
    wait(_state, _, ctx) {
      ctx.schedule('daily', { cron: '0 9 * * *' }, 'ring')
      ctx.schedule('lease', { ttlMs: 300 * dayMs }, 'expire')
    },
  },
})

const work = ({ submit, random, waiting }: SimulatedClient<unknown, { work(key: string): void }>): void =>
  void (waiting < 2 && submit('work', `k${random.below(9)}`))

test('the seeds end effects in every way, and leave none open', () => {
  const outcomes = new Set<string>()

  simulate(worker, {
    ...small,
    seeds: 30,
    client: work,
    perform: { work: () => 1 },
    check(state) {
      is(state.open, 0)
      for (const status of state.outcomes) outcomes.add(status)
    },
  })

  equal([...outcomes].sort(), ['done', 'failed', 'lost', 'timed-out'])
})

test('a done that always throws fails the simulation', () => {
  const done = (): void => {
    throw new TypeError('a bug')
  }
  const machine = defineMachine({
    ...worker.definition,
    version: 1,
    effects: { work: { done } },
  } as never) as typeof worker

  const { violation } = failureOf(() =>
    simulate(machine, { ...small, seeds: 5, client: work, perform: { work: () => 1 } }),
  )

  match(violation, /'work' failed.*a bug/)
})

test('a check alone makes a run reach a distant lease, beside a timer that repeats', () => {
  let checkedRuns = 0

  simulate(worker, {
    ...small,
    seeds: 5,
    client: ({ submit, waiting }) => void (waiting === 0 && submit('wait')),
    check({ rings, expiries }) {
      if (rings === 0) return
      checkedRuns += 1
      is(expiries, 1)
    },
  })

  ok(checkedRuns >= 3, `${checkedRuns} runs have scheduled the timers`)
})

test('a check that fails beside an unfinished timer names that timer', () => {
  const { violation } = failureOf(() =>
    simulate(worker, {
      ...small,
      steps: 300,
      seeds: 5,
      client: ({ submit, waiting }) => void (waiting === 0 && submit('wait')),
      check: ({ rings }) => rings > 0 && 'it has rung',
    }),
  )

  match(violation, 'it has rung (but the timer daily was still pending')
})

test('no node crashes if that fault is disabled', () => {
  const faults = { weights: {} } as never
  const { events } = simulate(worker, {
    ...small,
    seeds: 3,
    faults,
    client: work,
    perform: { work: () => 1 },
  })

  is(events['process crashed'] ?? 0, 0)
})

test('a handler may throw to fail its attempt, but not always, and not because of a bug', () => {
  const play = (handler: () => unknown) => () =>
    simulate(worker, { ...small, steps: 400, seeds: 5, client: work, perform: { work: handler as never } })
  const throwing = (error: Error) => (): never => {
    throw error
  }

  throws(play(throwing(new Rejection('gone', 'It is gone'))), /never succeeded: 'work' \(It is gone\)/)
  throws(play(throwing(new TypeError('a bug'))), /your handler: the handler of 'work' has failed.*a bug/)
  throws(
    play(async () => 1),
    /must not be async/,
  )
})

test('the handler of a part gets the key without its prefix', () => {
  const machine = combine({ name: 'all', version: 1, parts: { worker } })
  const keys = new Set<string>()

  simulate(machine, {
    ...small,
    seeds: 3,
    client: ({ submit, waiting }) => void (waiting === 0 && submit('worker/work', 'a/b')),
    perform: { 'worker/work': (_input: string, { key }: { key: string }) => keys.add(key).size },
  })

  equal([...keys], ['a/b'])
})

test('an unknown effect is rejected', () => {
  throws(() => simulate(worker, { client: work, perform: { wrok() {} } as never }), /no effect named wrok/)
})

test.run()
