// Tests `simulate` with machines that have `previous`.

import { defineMachine, Table } from '@quorate/core'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { unknownOutput } from '../../checker/history.ts'
import type { PreviousClientOptions, SimulatedModel } from './clients.ts'
import { SimulationFailure, simulate } from './simulate.ts'

const v1 = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  timers: { remind() {} },
  reducers: {
    add: (state, by: number) => (state.value += by),
    remindLater: (_, afterMs: number, { schedule }) => schedule('later', { afterMs }, 'remind'),
  },
})

/** Version 2 changes the shape of the state and of the input, and drops the timer. */
const defineV2 = (convert: (value: number) => number) =>
  defineMachine({
    name: 'counter',
    version: 2,
    previous: v1,
    initial: () => ({ sums: new Table<number>() }),
    migrate: ({ value }) => ({ sums: new Table([['all', convert(value)]]) }),
    reducers: {
      add({ sums }, { by }: { by: number }) {
        sums.set('all', (sums.get('all') ?? 0) + by)
        return sums.get('all')
      },
    },
  })

const model: SimulatedModel = {
  initial: 0,
  step(value: number, request, output) {
    if ('read' in request) return { ok: output === value, state: value }

    const sum =
      value + (request.version === 1 ? (request.input as number) : (request.input as { by: number }).by)
    return { ok: output === unknownOutput || output === sum, state: sum }
  },
}

const previous: PreviousClientOptions<typeof v1> = {
  client({ submit, read, random, waiting }) {
    if (waiting > 2) return
    if (random.oneIn(3)) read('sum', ({ value }) => value)
    else submit('add', 1).andThen((_, again) => again.submit('add', 2))
  },
  invariant: (replicas) => (replicas.every(({ state }) => state.value >= 0) ? undefined : 'not an old state'),
}

const play = (machine: ReturnType<typeof defineV2>, options: object = {}) =>
  simulate(machine, {
    client({ submit, read, random, waiting }) {
      if (waiting > 2) return
      if (random.oneIn(3)) read('sum', ({ sums }) => sums.get('all') ?? 0)
      else submit('add', { by: 3 })
    },
    invariant: (replicas) =>
      replicas.every(({ state }) => state.sums instanceof Table) ? undefined : 'not a new state',
    previous,
    model,
    ...options,
  })

const correct = defineV2((value) => value)

function assertFails(run: () => unknown, violation: RegExp): void {
  assert.throws(run, (error: unknown) => {
    if (!(error instanceof SimulationFailure)) throw error
    assert.match(error.violation, violation)
    return true
  })
}

test('a correct upgrade passes, although requests are in flight at the switch', () => {
  const { events } = play(correct, { seeds: 20 })
  assert.ok((events['version raised by an entry'] ?? 0) >= 10)
  assert.ok((events['rejected for its version'] ?? 0) > 0)
})

test('without migrate, one client serves both versions', () => {
  const v2 = defineMachine({
    ...v1.definition,
    version: 2,
    previous: v1,
    reducers: { double: (state) => (state.value *= 2), add: v1.definition.reducers.add },
  })

  const { events } = simulate(v2, {
    seeds: 4,
    client({ submit, random, waiting }) {
      if (waiting > 2) return
      if (random.oneIn(9)) submit('double')
      else submit('add', 1)
    },
  })

  assert.ok((events['version raised by an entry'] ?? 0) >= 2)
  assert.ok((events['rejected for its version'] ?? 0) > 0)
})

const throwing = defineV2(() => {
  throw new Error('no way')
})

test('a migrate that throws fails the first seed', () => {
  assertFails(
    () => play(throwing, { steps: 200 }),
    /^upgrade: 'migrate' failed with the state of entry \d+: Error: no way/,
  )
})

test('runs without an upgrade start with the newest version', () => {
  assert.is(play(throwing, { steps: 200, upgrade: false }).events['build replaced'], 0)

  // By default, only odd seeds play an upgrade.
  assert.is(play(throwing, { steps: 200, seed: 2 }).events['build replaced'], 0)
})

test('a migrate that loses data violates the model, with the first seed', () => {
  assertFails(
    () =>
      play(
        defineV2(() => 0),
        { steps: 400 },
      ),
    /^I6: the model does not allow/,
  )
})

test('a pending timer that the new version lacks fails', () => {
  const reminding: typeof previous = {
    client: ({ submit, waiting }) => waiting > 0 || submit('remindLater', 1e9),
  }

  assertFails(
    () => play(correct, { steps: 400, previous: reminding }),
    /^upgrade: .*the pending timer 'later' needs timers\.remind/,
  )
})

test('an upgrade that never happens fails', () => {
  const singleNode = { nodes: 1, learners: 0, steps: 0 }
  assertFails(
    () => play(correct, { ...singleNode, disks: false }),
    /^upgrade: the group never switched to version 2, and still runs version 1/,
  )
  assert.ok(play(correct, singleNode).events['build replaced'])
})

test('invalid upgrade options are rejected', () => {
  assert.throws(
    () => play(correct, { previous: undefined }),
    /previous is missing.*Give previous: \{ client \}/,
  )
  assert.throws(() => play(correct, { previous: {} }), /previous\.client must be a function/)
  assert.throws(() => play(correct, { previous: { ...previous, model } }), /there is no previous\.model/)
  assert.throws(
    () => play(correct, { previous: { ...previous, previous } }),
    /version 1 of the machine has no previous/,
  )
  assert.throws(
    () => simulate(v1, { client() {}, upgrade: true }),
    /upgrade is true, but the machine has no previous/,
  )
})

test.run()
