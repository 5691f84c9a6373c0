// Tests `simulate` with machines as users write them. Correct machines must pass. Failures of wrong machines
// must be found and shrunk, and the shrunk plan must fail again.

import { QuorateError, Rejection } from '@quorate/core'
import { defineMachine } from '@quorate/core/internal/simulation'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { unknownOutput } from '../../checker/history.ts'
import { denseFaults } from '../world/fault-plan.ts'
import type { SimulatedModel } from './clients.ts'
import { drawSetting } from './setting.ts'
import { type SimulateOptions, SimulationFailure, simulate } from './simulate.ts'

const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: {
    add(state, by: number) {
      state.value += by
      return state.value
    },
  },
})

/** A machine whose state also depends on a variable outside of it, so that replicas get different states. */
function defineImpureMachine() {
  let calls = 0
  return defineMachine({
    name: 'stray',
    version: 1,
    initial: () => ({ value: 0 }),
    reducers: {
      add(state, by: number) {
        calls += 1
        state.value += by + (calls % 50 === 0 ? 1 : 0)
        return state.value
      },
    },
  })
}

const counterModel: SimulatedModel = {
  initial: 0,
  step(value: number, input, output) {
    if ('read' in input) return { ok: output === value, state: value }
    const next = value + (input.input as number)
    return { ok: output === unknownOutput || output === next, state: next }
  },
}

type Options = SimulateOptions<{ value: number }, { add(by: number): number }>

const client: Options['client'] = ({ submit, read, random, waiting }) => {
  if (waiting > 2) return
  if (random.oneIn(3)) read('value', ({ value }) => value)
  else submit('add', 1 + random.below(9))
}

/** The README's client, except that one in `wrongOneIn` reads is wrong. With 0, all reads are correct. */
function readsAndAdds(wrongOneIn: number): Options['client'] {
  return ({ submit, read, random, waiting }) => {
    if (waiting > 3) return
    if (random.oneIn(2)) submit('add', random.below(10))
    else read('value', ({ value }) => (random.oneIn(wrongOneIn) ? value + 1 : value))
  }
}

function catchFailure(run: () => unknown): SimulationFailure {
  try {
    run()
  } catch (error) {
    if (error instanceof SimulationFailure) return error
    throw error
  }
  throw new Error('The run did not fail.')
}

test('a correct machine passes, and its operations are linearizable', () => {
  const result = simulate(counter, { seed: 1, seeds: 6, steps: 800, client, model: counterModel })

  assert.is(result.seeds, 6)
  assert.ok(result.steps > 6 * 800)
  assert.ok((result.events['epoch adopted'] ?? 0) > 6)
  assert.ok((result.events['read confirmed'] ?? 0) > 6)
  assert.ok((result.events['write confirmed'] ?? 0) > 6)
})

test('a machine that does not follow its model fails', () => {
  const model = { ...counterModel, initial: 1 }

  const { violation } = catchFailure(() =>
    simulate(counter, { seeds: 10, steps: 400, nodes: 3, client, model }),
  )

  assert.match(violation, /^I6: the model does not allow the history/)
})

// Each of these seeds completes dozens of reads, which matters because only a completed read can violate the
// model.
for (const seed of [3, 9]) {
  test(`a run with seed ${seed} fails if the model rejects every read`, () => {
    const step: SimulatedModel['step'] = (value, input, output) =>
      'read' in input ? { ok: false, state: value } : counterModel.step(value, input, output)

    const run = () => simulate(counter, { seed, client: readsAndAdds(0), model: { ...counterModel, step } })

    assert.match(
      catchFailure(run).violation,
      /in which this result is impossible:\n +✗ client \d: { read: 'value' } → \d+/,
    )
  })

  test(`a run with seed ${seed} fails if one in ten reads is wrong`, () => {
    const run = () => simulate(counter, { seed, client: readsAndAdds(10), model: counterModel })
    assert.match(catchFailure(run).violation, /^I6: the model does not allow the history/)
  })
}

test('a machine that reads the clock fails, and the error says so', () => {
  const clock = defineMachine({
    name: 'clock',
    version: 1,
    initial: () => ({ value: 0 }),
    reducers: {
      add(state, _by: number) {
        state.value = Date.now()
        return state.value
      },
    },
  })

  const run = () => simulate(clock, { seeds: 3, steps: 400, nodes: 3, client })

  assert.match(catchFailure(run).violation, /^machine: 'add' failed at entry .*Date\.now in a reducer/)
})

test('a machine whose state depends on more than the log fails', () => {
  const run = () => simulate(defineImpureMachine(), { seeds: 10, steps: 800, nodes: 3, client })
  assert.match(catchFailure(run).violation, /^I3/)
})

test("a violation of the caller's invariant is shrunk to a plan that fails again", () => {
  const options: Options = {
    seeds: 5,
    steps: 600,
    nodes: 3,
    client,
    invariant: (replicas) => (replicas.some(({ state }) => state.value > 40) ? 'more than 40' : undefined),
  }

  const { seed, plan, violation, message } = catchFailure(() => simulate(counter, options))

  assert.is(violation, 'your invariant: more than 40')
  assert.match(message, `seed: ${seed}`)
  assert.ok(plan.steps.length < 600)
  assert.match(message, /node \d +add\(\d+\) → (4[1-9]|[5-9]\d)\n +value: \d+ → \d+\n\nPlay it again/)
  assert.is(catchFailure(() => simulate(counter, { ...options, seed: seed + 1, plan })).violation, violation)
})

// Options

/** `simulate` for callers without a type checker. */
const simulateUntyped = simulate as (machine: unknown, options?: unknown) => unknown

const assertBadOption = (run: () => unknown, message: RegExp): void =>
  assert.throws(
    run,
    (error: unknown) =>
      error instanceof QuorateError && error.code === 'BadOption' && message.test(error.message),
  )

const mistakes: readonly [option: Record<string, unknown>, message: RegExp][] = [
  [{ nodes: 0 }, /nodes must be an integer of at least 1 \(got 0\)/],
  [{ nodes: -1 }, /nodes must be .* \(got -1\)/],
  [{ nodes: '3' }, /nodes must be .* \(got '3'\)/],
  [{ learners: -1 }, /learners must be an integer of at least 0/],
  [{ seed: 1.5 }, /seed must be .* \(got 1\.5\)/],
  [{ seeds: 0 }, /seeds must be an integer of at least 1/],
  [{ steps: -1 }, /steps must be/],
  [{ disks: 'no' }, /disks must be true or false \(got 'no'\)/],
  [{ node: 3 }, /there is no option node\. Did you mean nodes\?/],
  [{ invariant: 'none' }, /invariant must be a function/],
  [{ model: {} }, /model must be an object with initial and step/],
  [{ plan: { seed: 1 } }, /plan must be the plan of a SimulationFailure/],
  [{ plan: { seed: 1, steps: [0, '1'] } }, /plan\.steps\[1\] must be/],
  [{ faults: null }, /faults must be an object \(got null\)/],
  [{ faults: { foo: 1 } }, /there is no faults\.foo\. Valid names: weights, /],
  [{ faults: { swarm: 1 } }, /faults\.swarm must be true or false/],
  [{ faults: { ghostOneIn: -1 } }, /faults\.ghostOneIn must be an integer of at least 0/],
  [{ faults: { weights: { foo: 1 } } }, /there is no faults\.weights\.foo\. Valid names: partition, /],
  [{ faults: { weights: { crash: -1 } } }, /faults\.weights\.crash must be/],
  [{ faults: { stepsPerFault: [30] } }, /faults\.stepsPerFault must be \[least, most\]/],
  [{ faults: { stepsPerFault: [30, 20] } }, /faults\.stepsPerFault must be \[least, most\]/],
  [{ faults: { stepUs: [] } }, /faults\.stepUs must be an array of numbers/],
  [{ faults: { queueMessagesMax: [0] } }, /faults\.queueMessagesMax\[0\] must be an integer of at least 1/],
]

for (const [option, message] of mistakes) {
  test(`simulate rejects the option ${JSON.stringify(option)}`, () =>
    assertBadOption(() => simulateUntyped(counter, { client, ...option }), message))
}

test('simulate rejects a call without a machine, options or client', () => {
  assertBadOption(() => simulateUntyped({}, { client }), /first argument must be a machine/)
  assertBadOption(() => simulateUntyped(counter), /options are missing; give at least a client/)
  assertBadOption(() => simulateUntyped(counter, { client: undefined }), /client must be a function/)
})

test('an unknown command is rejected as soon as a client submits it', () => {
  const run = () =>
    simulateUntyped(counter, { client: ({ submit }: { submit(name: string): void }) => submit('nope') })
  assertBadOption(run, /the machine has no command 'nope': define a reducer of that name/)
})

test('simulate accepts `denseFaults` as faults, and options that are `undefined`', () => {
  const options = { client, steps: 50, nodes: 1, learners: 0, disks: undefined, plan: undefined }
  simulateUntyped(counter, { ...options, faults: denseFaults })
})

const seeds = Array.from({ length: 200 }, (_, seed) => seed)

test('a group without disks never has the policy `votequorum`, which needs them', () => {
  for (const seed of seeds) {
    const { disks, voters } = drawSetting(seed, { disks: false })
    assert.not(disks, `Seed ${seed}`)
    assert.is(voters.policy, 'majority')
  }
})

test('the seed determines the options that the caller omits', () => {
  const drawn = seeds.map((seed) => drawSetting(seed))
  assert.ok(drawn.some(({ disks }) => !disks))
  assert.ok(drawn.some(({ voters }) => voters.policy === 'votequorum'))
})

test('a client continues with the results of its commands and reads, and with rejections', () => {
  const tickets = defineMachine({
    name: 'tickets',
    version: 1,
    initial: () => ({ open: new Set<number>() }),
    reducers: {
      draw(state, _, { revision }) {
        state.open.add(revision)
        return { token: revision }
      },
      use(state, token: number) {
        if (!state.open.delete(token)) throw new Rejection('used')
      },
    },
  })

  const seen = new Set<string>()
  simulate(tickets, {
    seeds: 2,
    client({ submit, waiting }) {
      if (waiting > 1) return
      submit('draw').andThen(({ token }, { submit }) => {
        submit('use', token).andThen(
          (_, { read }) =>
            read('open', ({ open }) => open.has(token)).andThen((has) => seen.add(`open: ${has}`)),
          () => seen.add('the first use was rejected'),
        )
        submit('use', token).andThen(
          () => seen.add('used twice'),
          ({ code }) => seen.add(code),
        )
      })
    },
  })

  // The first use of a ticket always removed it, and the second was always rejected.
  assert.equal([...seen].sort(), ['open: false', 'used'])
})

test.run()
