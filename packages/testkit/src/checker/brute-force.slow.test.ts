// Compares `checkLinearizable` with a search through all orders, on thousands of small histories. Many of
// them are linearizable, and many are not.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Random } from '../simulate/world/random.ts'
import { isLinearizableByBruteForce } from './brute-force.test-support.ts'
import { checkLinearizable } from './check-linearizable.ts'
import type { Model } from './history.ts'
import {
  type CounterInput,
  counterModel,
  type LockInput,
  type LockOutput,
  lockModel,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
} from './models.ts'
import { type Perform, randomHistory, spoil } from './random-history.test-support.ts'

/** An object whose histories are checked. */
interface Subject<State, Input, Output> {
  readonly model: Model<State, Input, Output>
  readonly input: (random: Random) => Input

  /** Creates the object, and returns a function that performs operations on it. */
  readonly create: () => Perform<Input, Output>
}

const historyCount = 4000

/**
 * Fails if the two checkers disagree. Returns how many histories were linearizable (`good`), and how many
 * were not.
 */
function compare<State, Input, Output>({
  model,
  input,
  create,
}: Subject<State, Input, Output>): {
  good: number
  bad: number
} {
  const counts = { good: 0, bad: 0 }

  for (let seed = 1; seed <= historyCount; seed++) {
    const random = new Random(seed)
    const options = {
      operations: 2 + random.below(6),
      input,
      perform: create(),
      unknownOneIn: random.below(3) * 2,
      reach: 1 + random.below(4),
    }

    const real = randomHistory(random, options)
    const history = random.oneIn(4) ? real : spoil(random, real)
    const expected = isLinearizableByBruteForce(history, model)

    assert.is(checkLinearizable(history, model).verdict, expected ? 'ok' : 'violation', `seed ${seed}`)
    if (history === real) {
      assert.ok(expected, `seed ${seed}: the history of a real object must be linearizable`)
    }

    counts[expected ? 'good' : 'bad']++
  }

  return counts
}

function assertBothKinds({ good, bad }: { good: number; bad: number }): void {
  assert.ok(good > historyCount / 10 && bad > historyCount / 10, `${good} good, ${bad} bad`)
}

test('the checker agrees with a full search on histories of registers', () => {
  const create = (): Perform<RegisterInput<number>, RegisterOutput<number>> => {
    let value = 0
    return (input) => {
      if (input.type === 'read') return value
      if (input.type === 'compare-and-set' && value !== input.expected) return false
      value = input.value
      return input.type === 'write' ? undefined : true
    }
  }

  const input = (random: Random): RegisterInput<number> => {
    const value = random.below(3)
    if (random.oneIn(3)) return { type: 'write', value }
    return random.oneIn(2) ? { type: 'read' } : { type: 'compare-and-set', expected: random.below(3), value }
  }

  assertBothKinds(compare({ model: registerModel(0), input, create }))
})

test('the checker agrees with a full search on histories of counters', () => {
  const create = (): Perform<CounterInput, number> => {
    let value = 0
    return (input) => {
      if (input.type === 'add') value += input.by
      return value
    }
  }

  const input = (random: Random): CounterInput =>
    random.oneIn(2) ? { type: 'read' } : { type: 'add', by: random.below(3) }

  assertBothKinds(compare({ model: counterModel(), input, create }))
})

test('the checker agrees with a full search on histories of locks', () => {
  const create = (): Perform<LockInput, LockOutput> => {
    let holder: LockInput['owner'] | null = null
    let token = 0
    return ({ type, owner }) => {
      const held = holder === owner
      if (type === 'release') {
        if (held) holder = null
        return held
      }

      if (holder !== null) return null
      holder = owner
      return ++token
    }
  }

  const input = (random: Random): LockInput => ({
    type: random.oneIn(2) ? 'acquire' : 'release',
    owner: random.below(2),
  })

  assertBothKinds(compare({ model: lockModel(), input, create }))
})

test.run()
