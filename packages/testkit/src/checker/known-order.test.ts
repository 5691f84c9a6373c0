// Tests the check of histories whose order is known. history.test-support.ts describes the notation of `done`
// and `lost`.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Random } from '../simulate/world/random.ts'
import { isLinearizableByBruteForce } from './brute-force.test-support.ts'
import { done, lost } from './history.test-support.ts'
import type { RecordedOperation } from './history.ts'
import { violationInOrder } from './known-order.ts'
import { type CounterInput, counterModel } from './models.ts'
import { randomHistory, spoil } from './random-history.test-support.ts'

test('the true order of a history is accepted, and a non-linearizable history is rejected', () => {
  const counts = { ok: 0, violation: 0 }

  for (let seed = 1; seed <= 4000; seed++) {
    const random = new Random(seed)
    const applied = new Set<CounterInput>()
    let value = 0
    const history = randomHistory<CounterInput, number>(random, {
      operations: 2 + random.below(5),
      unknownOneIn: random.below(3) * 2,
      reach: 1 + random.below(4),
      input: () => (random.oneIn(2) ? { type: 'read' } : { type: 'add', by: random.below(3) }),
      perform: (input) => {
        applied.add(input)
        if (input.type === 'add') value += input.by
        return value
      },
    })

    const order = history.filter(({ input }) => applied.has(input))
    assert.is(violationInOrder(order, counterModel()), undefined, `seed ${seed}`)

    const spoilt = spoil(random, order)
    const verdict = violationInOrder(spoilt, counterModel()) === undefined ? 'ok' : 'violation'
    if (verdict === 'ok') assert.ok(isLinearizableByBruteForce(spoilt, counterModel()), `seed ${seed}`)

    counts[verdict]++
  }

  // Each verdict must occur in more than a tenth of the seeds, or the test would prove little.
  assert.ok(counts.ok > 400 && counts.violation > 400, JSON.stringify(counts))
})

const add = (by: number, key = 'x'): CounterInput => ({ type: 'add', by, key })
const read = (key = 'x'): CounterInput => ({ type: 'read', key })

test('violationInOrder accepts an order that the model allows, even with unknown outcomes', () => {
  const order: RecordedOperation<CounterInput, number>[] = [
    done(1, add(2), 2, [0, 1]),
    lost(2, add(3), 0),
    done(3, read(), 5, [2, 3]),
  ]

  assert.is(violationInOrder(order, counterModel()), undefined)
  assert.is(violationInOrder([], counterModel()), undefined)
})

test('violationInOrder checks only the given order, even if another one would be right', () => {
  const order = [done(1, read(), 2, [0, 3]), done(2, add(2), 2, [0, 3])]
  assert.is.not(violationInOrder(order, counterModel()), undefined)
  assert.is(violationInOrder(order.toReversed(), counterModel()), undefined)
})

test('an operation must be applied before every operation that started after it returned', () => {
  const order = [done(1, read(), 0, [4, 5]), done(2, read(), 0, [0, 9]), done(3, read(), 0, [1, 2])]

  assert.is(
    violationInOrder(order, counterModel()),
    `
Key "x": these operations were applied in this order, although the second one had returned before the first started:
  ✓ client 1: read → 0        ├──┤
  ✗ client 3: read → 0  ├──┤
`.trim(),
  )
  assert.is(violationInOrder(order.toReversed(), counterModel()), undefined)
})

test('each key has its own state', () => {
  const order = [done(1, add(2, 'x'), 2, [0, 1]), done(1, read('y'), 0, [2, 3])]
  assert.is(violationInOrder(order, counterModel()), undefined)
})

test('the explanation of a violation shows the operations before it', () => {
  const order = [
    done(1, add(2), 2, [0, 1]),
    done(2, add(4, 'other'), 4, [0, 1]),
    done(3, read(), 3, [2, 3]),
    done(3, read(), 2, [4, 5]),
  ]

  assert.is(
    violationInOrder(order, counterModel()),
    `
Key "x": the results do not match the model in the order in which the operations were applied.
The last operations that match:
  ✓ client 1: add 2 → 2  ├──┤
The state is then 2, in which this result is impossible:
  ✗ client 3: read → 3         ├──┤
`.trim(),
  )
})

test.run()
