// Tests `checkLinearizable`, mostly with short histories that show one rule each.
//
// `done(client, input, output, [invokedAt, returnedAt])` is an operation that returned, and
// `lost(client, input, invokedAt)` is one with an unknown outcome. Registers and counters start at 0.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Random } from '../simulate/world/random.ts'
import { checkLinearizable } from './check-linearizable.ts'
import { done, lost } from './history.test-support.ts'
import type { RecordedOperation } from './history.ts'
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
import { randomHistory } from './random-history.test-support.ts'

type RegisterOperation = RecordedOperation<RegisterInput<number>, RegisterOutput<number>>

const read: RegisterInput<number> = { type: 'read' }
const write = (value: number, key = ''): RegisterInput<number> => ({ type: 'write', value, key })
const swap = (expected: number, value: number): RegisterInput<number> => ({
  type: 'compare-and-set',
  expected,
  value,
})
const add = { type: 'add', by: 1 } as const

const registerVerdict = (history: readonly RegisterOperation[]): string =>
  checkLinearizable(history, registerModel(0)).verdict

test('an empty history is linearizable', () => {
  assert.is(registerVerdict([]), 'ok')
})

test('a read after a write returns the written value', () => {
  assert.is(registerVerdict([done(1, write(1), undefined, [0, 1]), done(2, read, 1, [2, 3])]), 'ok')
})

test('a stale read is a violation', () => {
  assert.is(registerVerdict([done(1, write(1), undefined, [0, 1]), done(2, read, 0, [2, 3])]), 'violation')
})

test('a read of a value that was never written is a violation', () => {
  assert.is(registerVerdict([done(1, write(1), undefined, [0, 1]), done(2, read, 7, [0, 3])]), 'violation')
})

test('a read during a write sees the old or the new value', () => {
  for (const value of [0, 1]) {
    assert.is(registerVerdict([done(1, write(1), undefined, [0, 9]), done(2, read, value, [2, 3])]), 'ok')
  }
})

test('once a read during a write has returned the new value, no later read returns the old one', () => {
  const writing = done(1, write(1), undefined, [0, 9])
  assert.is(registerVerdict([writing, done(2, read, 0, [1, 2]), done(3, read, 1, [3, 4])]), 'ok')
  assert.is(registerVerdict([writing, done(2, read, 1, [1, 2]), done(3, read, 0, [3, 4])]), 'violation')
})

test('operations that do not overlap are not reordered', () => {
  const first = done(1, write(1), undefined, [0, 1])
  const second = done(2, write(2), undefined, [2, 3])

  assert.is(registerVerdict([first, second, done(3, read, 2, [4, 5])]), 'ok')
  assert.is(registerVerdict([first, second, done(3, read, 1, [4, 5])]), 'violation')
})

test('operations that overlap may be reordered', () => {
  const overlapping = [done(1, write(1), undefined, [0, 3]), done(2, write(2), undefined, [2, 5])]
  assert.is(registerVerdict([...overlapping, done(3, read, 1, [6, 7])]), 'ok')
})

test('two operations may be reordered if one returns at the instant at which the other is invoked', () => {
  assert.is(registerVerdict([done(1, write(1), undefined, [0, 2]), done(2, read, 0, [2, 3])]), 'ok')
})

test('the order of the operations in the array does not matter', () => {
  assert.is(registerVerdict([done(2, read, 0, [2, 3]), done(1, write(1), undefined, [0, 1])]), 'violation')
  assert.is(registerVerdict([done(2, read, 1, [2, 3]), done(1, write(1), undefined, [0, 1])]), 'ok')
})

test('two readers that see two writes in different orders are a violation', () => {
  const writes = [done(1, write(1), undefined, [0, 20]), done(2, write(2), undefined, [0, 20])]
  const reader = (client: number, first: number, second: number): RegisterOperation[] => [
    done(client, read, first, [1 + client, 2 + client]),
    done(client, read, second, [11 + client, 12 + client]),
  ]

  assert.is(registerVerdict([...writes, ...reader(3, 1, 2), ...reader(4, 1, 2)]), 'ok')
  assert.is(registerVerdict([...writes, ...reader(3, 1, 2), ...reader(4, 2, 1)]), 'violation')
})

test('a lost update is a violation: two swaps from one value cannot both succeed', () => {
  const winner = done(1, swap(0, 1), true, [0, 4])
  assert.is(registerVerdict([winner, done(2, swap(0, 2), true, [1, 5])]), 'violation')
  assert.is(registerVerdict([winner, done(2, swap(0, 2), false, [1, 5])]), 'ok')
})

test('a lost update is a violation: two additions of 1 cannot both return 1', () => {
  const history = [done(1, add, 1, [0, 4]), done(2, add, 1, [1, 5])]
  assert.is(checkLinearizable(history, counterModel()).verdict, 'violation')
})

test('an operation that takes effect twice is a violation', () => {
  const history = (seen: number) => [
    done(1, add, 1, [0, 1]),
    done(2, { type: 'read' } as const, seen, [2, 3]),
  ]

  assert.is(checkLinearizable(history(1), counterModel()).verdict, 'ok')
  assert.is(checkLinearizable(history(2), counterModel()).verdict, 'violation')
})

test('a read sees writes that completed before it started, even if an earlier read is still open', () => {
  const early = done(1, read, 0, [0, 6])
  const written = done(2, write(1), undefined, [2, 3])

  assert.is(registerVerdict([early, written, done(1, read, 0, [4, 6])]), 'violation')
  assert.is(registerVerdict([early, written, done(1, read, 1, [4, 6])]), 'ok')
})

// Unknown outcomes

test('a write with an unknown outcome may have taken effect', () => {
  assert.is(registerVerdict([done(2, read, 1, [2, 3])]), 'violation')
  assert.is(registerVerdict([lost(1, write(1), 0), done(2, read, 1, [2, 3])]), 'ok')
})

test('a write with an unknown outcome may take effect late, or never', () => {
  const history = [lost(1, write(1), 0), done(2, read, 0, [2, 3])]
  assert.is(registerVerdict(history), 'ok')
  assert.is(registerVerdict([...history, done(2, read, 1, [90, 91])]), 'ok')
})

test('a write with an unknown outcome does not take effect before it is invoked', () => {
  assert.is(registerVerdict([done(2, read, 1, [2, 3]), lost(1, write(1), 4)]), 'violation')
})

test('a write with an unknown outcome takes effect at most once', () => {
  const history = [lost(1, write(1), 0), done(2, read, 1, [1, 2]), done(2, write(2), undefined, [3, 4])]
  assert.is(registerVerdict([...history, done(2, read, 2, [5, 6])]), 'ok')
  assert.is(registerVerdict([...history, done(2, read, 1, [5, 6])]), 'violation')
})

test('an addition with an unknown outcome may have taken effect once or never, but not twice', () => {
  const history = (value: number) => [lost(1, add, 0), done(2, { type: 'read' } as const, value, [5, 6])]

  const verdicts = [0, 1, 2].map((value) => checkLinearizable(history(value), counterModel()).verdict)

  assert.equal(verdicts, ['ok', 'ok', 'violation'])
})

test('if different sets of operations with unknown outcomes lead to the same state, each set is tried', () => {
  const two = { type: 'add', by: 2 } as const
  const readAt = (value: number, at: number) => done(9, { type: 'read' } as const, value, [at, at + 1])

  // Both 1 + 1 and 2 explain the first read, but only the latter leaves an addition of 1 for the second.
  const history = [lost(1, add, 0), lost(2, add, 0), lost(3, two, 0), readAt(2, 1), readAt(3, 3)]

  assert.is(checkLinearizable(history, counterModel()).verdict, 'ok')
})

test('a swap with an unknown outcome takes effect only if it finds the expected value', () => {
  assert.is(registerVerdict([lost(1, swap(0, 5), 0), done(2, read, 5, [2, 3])]), 'ok')
  assert.is(registerVerdict([lost(1, swap(1, 5), 0), done(2, read, 5, [2, 3])]), 'violation')
})

// Keys and invalid histories

test('keys are independent, and the violation names its key', () => {
  const history = [
    done(1, write(1, 'good'), undefined, [0, 1]),
    done(2, { type: 'read', key: 'good' } as const, 1, [2, 3]),
    done(1, write(1, 'bad'), undefined, [0, 1]),
    done(2, { type: 'read', key: 'bad' } as const, 0, [2, 3]),
  ]

  const result = checkLinearizable(history, registerModel(0))

  assert.is(result.verdict === 'violation' && result.key, 'bad')
})

test('without `key` in the model, all operations are about one object', () => {
  const { key: _, ...oneRegister } = registerModel(0)
  const history = [
    done(1, write(1, 'a'), undefined, [0, 1]),
    done(2, { type: 'read', key: 'b' } as const, 0, [2, 3]),
  ]

  const result = checkLinearizable(history, oneRegister)

  assert.is(result.verdict === 'violation' && result.key, undefined)
  assert.is(checkLinearizable(history, registerModel(0)).verdict, 'ok')
})

test('an operation that returns before it is invoked is an error', () => {
  assert.throws(
    () => registerVerdict([done(7, read, 0, [3, 2])]),
    /client 7 is invoked at 3 and returns at 2/,
  )
  assert.throws(() => registerVerdict([lost(7, read, Number.NaN)]), /client 7 is invoked at NaN/)
})

// Large histories

/**
 * 40 concurrent additions of whole numbers with unknown outcomes, and a read of 0.5. No additions lead to
 * 0.5, but the checker would have to try all 2^40 subsets to find that out.
 */
const hopeless: RecordedOperation<CounterInput, number>[] = [
  ...Array.from({ length: 40 }, (_, i) => lost<CounterInput>(i, { type: 'add', by: 2 ** i }, 0)),
  done<CounterInput, number>(99, { type: 'read' }, 0.5, [1, 2]),
]

test('a history that exceeds the step limit is `too-large`, and never `ok`', () => {
  const result = checkLinearizable(hopeless, counterModel(), { stepsMax: 10_000 })

  assert.is(result.verdict, 'too-large')
  assert.is(result.steps, 10_000)
  assert.match(result.verdict === 'too-large' ? result.explanation : '', /41 operations .* 10000 steps/)
})

test('a violation of one key is reported even if another key is too large', () => {
  const bad = done<CounterInput, number>(1, { type: 'read', key: 'bad' }, 1, [0, 1])

  const result = checkLinearizable([...hopeless, bad], counterModel(), { stepsMax: 1000 })

  assert.is(result.verdict === 'violation' && result.key, 'bad')
})

/** Returns a history of registers. At any time, about eight operations are in flight, as with 8 clients. */
function longHistory(
  operations: number,
  keys: number,
  unknownOneIn: number,
): RecordedOperation<RegisterInput<number>, RegisterOutput<number>>[] {
  const values = new Map<string | undefined, number>()
  let written = 0

  return randomHistory(new Random(5), {
    operations,
    unknownOneIn,
    reach: 8,
    input: (random): RegisterInput<number> => {
      const key = `key ${random.below(keys)}`
      return random.oneIn(2) ? { type: 'read', key } : { type: 'write', key, value: ++written }
    },
    perform: (input): RegisterOutput<number> => {
      if (input.type === 'write') values.set(input.key, input.value)
      return input.type === 'read' ? (values.get(input.key) ?? 0) : undefined
    },
  })
}

test('10,000 operations of 8 clients on 10 keys take hardly more steps than there are operations', () => {
  const { verdict, steps } = checkLinearizable(longHistory(10_000, 10, 0), registerModel(0))
  assert.is(verdict, 'ok')
  assert.ok(steps < 15_000, `${steps} steps`)
})

test('10,000 operations of 8 clients on one key take fewer than ten steps each', () => {
  const { verdict, steps } = checkLinearizable(longHistory(10_000, 1, 0), registerModel(0))
  assert.is(verdict, 'ok')
  assert.ok(steps < 100_000, `${steps} steps`)
})

test('10,000 operations take fewer than 20 steps each, even if one of them lasts as long as the whole history', () => {
  const key = 'key 0'
  const whole = {
    client: 9,
    input: { type: 'write', key, value: -1 } as const,
    invokedAt: -10,
    returnedAt: 1e6,
  }
  const history = [{ ...whole, output: undefined }, ...longHistory(10_000, 1, 0)]

  const { verdict, steps } = checkLinearizable(history, registerModel(0))

  assert.is(verdict, 'ok')
  assert.ok(steps < 200_000, `${steps} steps`)
})

test('a history of 10,000 operations can be checked even if one in fifty outcomes is unknown', () => {
  const result = checkLinearizable(longHistory(10_000, 10, 50), registerModel(0))
  assert.is(result.verdict, 'ok')
})

// The models. For a lock, `acquire` returns a fencing token, or `null` if the lock is taken, and `release`
// returns whether the owner held it.

const acquire = (owner: string): LockInput => ({ type: 'acquire', owner })
const release = (owner: string): LockInput => ({ type: 'release', owner })

/** Returns a history of operations that do not overlap. */
function schedule(...steps: [LockInput, LockOutput | 'lost'][]): RecordedOperation<LockInput, LockOutput>[] {
  return steps.map(([input, output], turn) =>
    output === 'lost' ? lost(1, input, turn * 2) : done(1, input, output, [turn * 2, turn * 2 + 1]),
  )
}

const lockVerdict = (history: readonly RecordedOperation<LockInput, LockOutput>[]): string =>
  checkLinearizable(history, lockModel()).verdict

test('a lock has one holder', () => {
  assert.is(
    lockVerdict(schedule([acquire('a'), 1], [acquire('b'), null], [release('a'), true], [acquire('b'), 2])),
    'ok',
  )
  assert.is(lockVerdict(schedule([acquire('a'), 1], [acquire('b'), 2])), 'violation')
})

test('a free lock must be granted', () => {
  assert.is(lockVerdict(schedule([acquire('a'), null])), 'violation')
  assert.is(lockVerdict(schedule([acquire('a'), 1], [release('a'), true], [acquire('b'), null])), 'violation')
})

test('only the holder releases a lock', () => {
  assert.is(lockVerdict(schedule([acquire('a'), 1], [release('b'), false])), 'ok')
  assert.is(lockVerdict(schedule([acquire('a'), 1], [release('b'), true])), 'violation')
})

test('each fencing token is higher than the last one, with or without a gap', () => {
  assert.is(lockVerdict(schedule([acquire('a'), 5], [release('a'), true], [acquire('b'), 9])), 'ok')
  for (const token of [5, 4]) {
    assert.is(
      lockVerdict(schedule([acquire('a'), 5], [release('a'), true], [acquire('b'), token])),
      'violation',
    )
  }
})

test('an acquire with an unknown outcome may have used a token', () => {
  const history = (token: number) =>
    schedule([acquire('a'), 'lost'], [acquire('b'), null], [release('a'), true], [acquire('b'), token])

  assert.is(lockVerdict(history(2)), 'ok')
  assert.is(lockVerdict(history(1)), 'violation')
})

test('registers compare their values by content', () => {
  const verdict = (expected: number[]): string => {
    const history = [
      done(1, { type: 'write' as const, value: [1] }, undefined, [0, 1]),
      done(1, { type: 'compare-and-set' as const, expected, value: [2] }, true, [2, 3]),
      done(1, { type: 'read' as const }, [2], [4, 5]),
    ]
    return checkLinearizable(history, registerModel<number[]>([])).verdict
  }

  assert.is(verdict([1]), 'ok')
  assert.is(verdict([3]), 'violation')
})

test.run()
