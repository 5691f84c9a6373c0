// Idempotency keys. A duplicate is a command that is submitted again with the same key.

import { unlessSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { depthMax } from '../data/format.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import { HistoryLog } from '../history/history-log.ts'
import { process, type Submitted, tick, view } from '../machine.test-support.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { rejectionError } from './idempotency.ts'
import { ReplicatedState } from './replicated-state.ts'

const till = defineMachine({
  name: 'till',
  version: 1,
  initial: () => ({ sum: 0 }),
  limits: { idempotencyKeyMs: 60_000, idempotencyBytesMax: 3_500 },
  reducers: {
    add(state, by: number) {
      if (state.sum + by < 0) throw new Rejection('too-low', 'Not enough', { sum: state.sum })
      state.sum += by
      return state.sum
    },
    crashIfEmpty(state) {
      if (state.sum === 0) throw new Error('a bug')
      return state.sum++
    },
    nest: (_, levels: number) => Array.from({ length: levels }).reduce((inner) => [inner], new Date(5)),
  },
})

interface KeyOptions {
  readonly client?: string
  readonly notAfterMs?: number | null
  readonly retryOn?: string | null
  readonly sequence?: number
}

/**
 * Wraps a command with an idempotency key (see `KeyedInput`). A sum of the input and the name's length stands
 * in for the command's digest.
 */
const keyed = (
  key: string,
  name: string,
  input = 0,
  { client = 'ann', notAfterMs = null, retryOn = null, sequence = 0 }: KeyOptions = {},
) =>
  [
    '$once',
    [client, key, notAfterMs, input + name.length * 1000, name, input, retryOn, sequence],
  ] as Submitted

/** A state with the sessions of two processes. */
class Group extends TestGroup<StateOf<typeof till>> {
  readonly history: HistoryLog

  constructor(State = ReplicatedState) {
    const history = new HistoryLog({ entriesMax: 100, bytesMax: 1e6 }, false)
    super(till, { State, history })
    this.history = history
    this.apply(view({ participants: [process(1), process(2)] }))
  }

  /** Applies one entry, and returns each result, or the code of the error. */
  send(sent: readonly Submitted[], { origin = 1, timeMs = 1000 } = {}): unknown[] {
    const { outcomes } = this.applyCommands(sent, { origin, timeMs })
    return outcomes.map((outcome) => {
      if (outcome.type !== 'rejected') return outcome.type === 'result' ? outcome.result : outcome.type

      const rejection = rejectionError(outcome.rejection)
      return rejection === null
        ? [outcome.rejection.code, outcome.rejection.data]
        : `${rejection.code} ${rejection.outcome}`
    })
  }
}

test('a duplicate gets the original outcome in the same entry, from another origin, and after a snapshot', () => {
  const group = new Group()
  const originals = [keyed('a', 'add', -1), keyed('b', 'crashIfEmpty'), keyed('c', 'add', 5)]
  const outcomes = [['too-low', { sum: 0 }], 'failed', 5]

  assert.equal(group.send([...originals, ...originals]), [...outcomes, ...outcomes])
  assert.equal(group.send(originals, { origin: 2 }), outcomes)

  group.restart()
  assert.equal(group.send(originals), outcomes)
  assert.is(group.replicated.state.sum, 5)
})

test('a command that is re-run because a later one in its entry is rejected does not count as a duplicate', () => {
  const group = new Group()
  const sent = [keyed('a', 'add', 1), keyed('a', 'add', 1), ['add', -9], keyed('a', 'add', 1)] as const

  assert.equal(group.send(sent), [1, 1, ['too-low', { sum: 1 }], 1])
  assert.is(group.replicated.state.sum, 1)
})

test('a key is scoped to its client, and cannot be reused for a different command', () => {
  const group = new Group()
  const reused = 'KeyReused unapplied'

  assert.equal(group.send([keyed('nk', 'add', 1), keyed('nk', 'add', 2)]), [1, reused])
  // 'ann' + 'nk' and 'annn' + 'k' would collide if client and key were simply concatenated.
  assert.equal(group.send([keyed('nk', 'add', 2), keyed('k', 'add', 1, { client: 'annn' })]), [reused, 2])
})

test('a key without a deadline is kept for the configured time, and an idle group then drops it', () => {
  const group = new Group()
  const emptyBytes = group.replicated.snapshot().length

  group.send([keyed('k'.repeat(255), 'add', 1)])
  assert.equal(group.send([keyed('k'.repeat(255), 'add', 1)], { timeMs: 61_000 }), [1])
  // The key expires at 61,000, and an idle group waits another 10 s before it drops expired keys.
  assert.is(group.replicated.nextTimerMs, 71_000)

  group.apply(tick(71_000))
  assert.is(group.replicated.nextTimerMs, null)
  assert.ok(group.replicated.snapshot().length < emptyBytes + 100)
  assert.equal(group.send([keyed('k'.repeat(255), 'add', 1)]), [2])
})

test('a command with a deadline is never applied twice, however late the duplicate arrives', () => {
  const group = new Group()
  const applied = keyed('a', 'add', 1, { notAfterMs: 5000 })
  const lost = keyed('b', 'add', 1, { notAfterMs: 5000 })

  // A key is kept for 10 s after its deadline. Until 15,000, a missing key therefore proves that the command
  // was not applied. The first entry after that drops the key.
  assert.equal(group.send([applied], { timeMs: 5000 }), [1])
  assert.equal(group.send([applied, lost], { timeMs: 5001 }), [1, 'CommandExpired unapplied'])
  assert.equal(group.send([applied, lost], { timeMs: 15_000 }), [1, 'CommandExpired unapplied'])
  assert.equal(group.send([applied, lost], { timeMs: 15_001 }), [1, 'CommandExpired unknown'])
  assert.equal(group.send([applied], { timeMs: 15_001 }), ['CommandExpired unknown'])
  // A deadline may be at most a day ahead.
  assert.equal(group.send([keyed('c', 'add', 1, { notAfterMs: 1e12 })]), ['InvalidInput unapplied'])
  assert.is(group.replicated.state.sum, 1)
})

test('a client at its limit cannot add keys, but keeps its existing ones', () => {
  const group = new Group()
  const send = (key: number, timeMs = 1000) => group.send([keyed(`${key}`, 'add', 1)], { timeMs })[0]

  // Eight keys use up the machine's idempotencyBytesMax.
  const full = 'TooManyKeys unapplied'
  assert.equal(
    [1, 2, 3, 4, 5, 6, 7, 8, 9].map((key) => send(key)),
    [1, 2, 3, 4, 5, 6, 7, 8, full],
  )

  group.restart()
  assert.equal([send(9), send(1)], [full, 1])
  assert.equal(group.send([keyed('9', 'add', 1, { client: 'bob' }), ['add', 1]]), [9, 10])

  group.apply(tick(71_000))
  assert.is(send(9, 71_000), 11)
})

test('states that differ only in their keys have different digests', () => {
  const one = new Group()
  const other = new Group()

  one.send([keyed('a', 'add', 1)])
  other.send([keyed('b', 'add', 1)])

  assert.is.not(one.replicated.digest(), other.replicated.digest())
})

test('the deepest result that a command can have is remembered', () => {
  const group = new Group()
  const sent = [keyed('a', 'nest', depthMax - 1)]

  const [first] = group.send(sent)
  assert.ok(Array.isArray(first))

  group.restart()
  assert.equal(group.send(sent), [first])
})

test('a forged key does not stop the replica', () => {
  const group = new Group()

  const valid = ['ann', 'k', null, 1, 'add', 1]
  assert.equal(group.send([['$once', [...valid, null, Number.NaN]]]), ['failed'])

  const forged = [0, 1, 2, 3, 4].flatMap((index) =>
    [{}, undefined, Number.NaN].map((bad) => valid.with(index, bad as never)),
  )
  for (const input of [null, 'text', [], ['ann', 'k', null, 1, '$once', valid], ...forged]) {
    assert.equal(group.send([['$once', input]]), ['failed'])
  }

  group.restart()
})

test('the history shows the original as an ordinary command, and omits duplicates', () => {
  const group = new Group()

  group.send([keyed('a', 'add', 2), keyed('a', 'add', 2)])
  group.send([keyed('a', 'add', 2)])

  const records = group.history.entries.flatMap(({ calls }) => group.history.decodeRecords(calls, 1))
  assert.equal(
    records.filter(({ kind }) => kind === 'command').map(({ name, input }) => [name, input]),
    [['add', 2]],
  )
})

test('a rejection is forgotten only if every submission in its entry names the code in retryOn', () => {
  const group = new Group()
  const take = (key: string, retryOn: string | null = 'too-low') =>
    keyed(key, 'add', -1, { retryOn, client: key })

  group.send([take('a'), take('b', 'other'), take('c'), take('c', null), take('d', null), take('d')])
  group.send([['add', 5]])

  const rejected = ['too-low', { sum: 0 }]
  // Only 'a' was forgotten, so it runs again and succeeds. The second round gets its remembered result.
  for (const _ of [1, 2]) {
    assert.equal(group.send([...'abcd'].map((key) => take(key))), [4, rejected, rejected, rejected])
  }
})

// With sequence numbers, one key serves as a client id for a series of commands (R10.12).

const numbered = (sequence: number, by = 1, options: KeyOptions = {}) =>
  keyed('id', 'add', by, { sequence, notAfterMs: 5000, ...options })
const expired = 'CommandExpired unknown'

test('a client id keeps only its last outcome, and its expiry survives a snapshot', () => {
  const group = new Group()

  group.send([numbered(1, -1)])

  for (let sequence = 2; sequence <= 100; sequence++) {
    const command = numbered(sequence, 1, { notAfterMs: 5000 + sequence })
    assert.equal(
      [...group.send([command]), ...group.send([command], { origin: 2 })],
      [sequence - 1, sequence - 1],
    )
  }

  // Until the next digest, `nextTimerMs` may be too early.
  group.replicated.digest()
  const { nextTimerMs, memory } = group.replicated
  group.restart()

  assert.equal([group.replicated.nextTimerMs, group.replicated.memory], [nextTimerMs, memory])
  assert.equal(group.send([numbered(100), numbered(100, 2), numbered(1, 1, { client: 'bob' })]), [
    99,
    'KeyReused unapplied',
    100,
  ])
})

unlessSample(test)('the state does not depend on when a replica takes digests and snapshots', () => {
  const choose = choiceFrom(85)
  const busy = new Group()
  const idle = new Group()

  for (let sequence = 1, timeMs = 1000; sequence <= 1000; sequence++, timeMs += choose(2000)) {
    const options = { client: `${choose(20)}`, notAfterMs: timeMs + choose(20_000) }
    const sent = [numbered(sequence - choose(2), choose(5) - 2, options)]

    assert.equal(idle.send(sent, { timeMs }), busy.send(sent, { timeMs }))
    assert.equal(idle.replicated.memory, busy.replicated.memory)
    assert.ok((idle.replicated.nextTimerMs ?? 0) <= (busy.replicated.nextTimerMs ?? 0))

    busy.restart()
  }

  assert.equal(idle.replicated.snapshot(), busy.replicated.snapshot())
})

test('a forgotten rejection does not hide the command before it in its entry', () => {
  const group = new Group()

  group.send([numbered(1), numbered(2, -9, { retryOn: 'too-low' })])

  assert.equal(group.send([numbered(1)]), [1])
})

testRule(
  test,
  'a duplicate does not run after a later command with the same id',
  'lower-sequence-runs',
  (State) => {
    const group = new Group(State)
    assert.equal(group.send([numbered(1), numbered(2), numbered(1), numbered(2)]), [1, 2, expired, 2])
    assert.equal(group.send([numbered(1)]), [expired])
  },
)

for (const [fault, timeMs] of [
  ['record-expires-with-last-command', 30_000],
  ['copy-runs-after-deadline', 90_000],
] as const) {
  testRule(test, `a duplicate does not run after ${timeMs} ms`, fault, (State) => {
    const group = new Group(State)
    const longLived = numbered(1, 1, { notAfterMs: 50_000 })

    group.send([longLived, numbered(2)])
    group.send([['add', 0]], { timeMs })

    assert.equal(group.send([longLived], { timeMs }), [expired])
  })
}

test.run()
