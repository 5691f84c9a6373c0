import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { process, type Submitted, tick, view } from '../machine.test-support.ts'
import { Table } from '../tables/table.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { ReplicatedState } from './replicated-state.ts'

const text = 'x'.repeat(10_000)

const shelf = defineMachine({
  name: 'shelf',
  version: 1,
  initial: () => ({
    count: 0,
    rows: new Table<string>().indexedBy({ start: (value) => [value.slice(0, 50), value.slice(0, 50)] }),
    map: new Map<string, string>(),
  }),
  limits: { timersMax: 100, effectsMax: 100 },
  timers: { wake: (state, value: string, ctx) => void state.rows.set(ctx.id(), value) },
  effects: { work: { done(_, _value: string) {} } },
  reducers: {
    row: (state, key: string) => void state.rows.set(key, text),
    map: (state, key: string) => void state.map.set(key, text),
    timer: (_, key: string, ctx) => ctx.schedule(key, { afterMs: 1000 }, 'wake', text),
    effect: (_, key: string, ctx) => void ctx.start(key, 'work', text),
    count: (state) => void state.count++,
    echo: (_, times: number) => text.repeat(times),
    remove(state, key: string, ctx) {
      state.rows.delete(key)
      state.map.delete(key)
      ctx.cancel(key)
      ctx.stop(key)
    },
    tombstone(state, key: string, ctx) {
      ctx.allowGrowth()
      state.rows.set(key, '')
    },
    clear(state, isRejected: boolean, ctx) {
      state.rows.clear()
      if (isRejected) throw ctx.rejection('no')
    },
    circle(state) {
      const circle: unknown[] = []
      circle.push(circle, circle)
      state.map.set('circle', Object.freeze(circle) as never)
    },
    circleOfDrafts(state, isWrapped: boolean) {
      state.map.set('circle', (isWrapped ? { maps: new Set([state.map]) } : state.map) as never)
    },
  },
})

/** Two voters and a learner. */
class Group extends TestGroup {
  constructor(stateBytesMax: number, State = ReplicatedState) {
    super(shelf, { State })
    this.apply(view({ participants: [process(1), process(2), process(3, 3, 'learner')] }))
    this.report(2, stateBytesMax)
  }

  report(origin: number, stateBytesMax: number): void {
    this.send([['$report', { failureDetectionMs: 0, isStopping: false, stateBytesMax }]], origin)
  }

  /** Applies one entry. Returns the code of each rejection, or else the type of the outcome. */
  send(sent: readonly Submitted[], origin = 1): string[] {
    const { outcomes } = this.applyCommands(sent, { origin })
    return outcomes.map((outcome) => (outcome.type === 'rejected' ? outcome.rejection.code : outcome.type))
  }

  /** Sends commands until one is rejected. Returns how many were accepted, and the rejection code. */
  fill(createCommand: (key: string) => Submitted): [count: number, code: string] {
    for (let count = 0; count < 200; count++) {
      const [code = ''] = this.send([createCommand(`${count}`)])
      if (code !== 'result') return [count, code]
    }
    return [200, 'never rejected']
  }

  restore(): void {
    this.replicated.restore(this.replicated.snapshot())
  }
}

const asUser = ([name, input]: Submitted): Submitted => [
  '$as',
  [{ name: 'user:ann', role: 'client' }, name, input],
]

for (const kind of ['row', 'map', 'timer', 'effect']) {
  test(`a full state rejects a new ${kind}, but allows replacing or deleting one`, () => {
    const group = new Group(40_000)

    const emptyBytes = group.replicated.memory.bytes
    assert.equal(
      group.fill((key) => [kind, key]),
      [4, 'memory-full'],
    )

    const restored = new ReplicatedState(shelf)
    restored.restore(group.replicated.snapshot())
    assert.equal(restored.memory, group.replicated.memory)

    group.restore()
    assert.equal(group.send([['count'], [kind, 'new'], [kind, '0']]), ['result', 'memory-full', 'result'])

    group.send([...'0123'].map((key) => ['remove', key]))
    assert.is(group.replicated.memory.bytes, emptyBytes)
    assert.equal(group.send([[kind, 'new']]), ['result'])
  })
}

testRule(test, 'the limit applies within an entry', 'state-grows-without-limit', (State) => {
  const codes = new Group(15_000, State).send([...'abc'].map((key) => ['row', key]))
  assert.equal(codes, ['result', 'result', 'memory-full'])
})

test('`clear` frees the memory of a table, unless it is undone', () => {
  const group = new Group(5_000)

  const codes = group.send([
    ['row', 'a'],
    // With `true`, the command rejects after it has cleared the table.
    ['clear', true],
    ['row', 'b'],
    ['clear', false],
    ['row', 'c'],
  ])

  assert.equal(codes, ['result', 'no', 'memory-full', 'result', 'result'])
})

test('timers and commands with `allowGrowth` can grow a full state', () => {
  const group = new Group(5_000)

  assert.equal(
    group.send([
      ['timer', 'a'],
      ['tombstone', 'b'],
      ['row', 'c'],
    ]),
    ['result', 'result', 'memory-full'],
  )

  // Node 2 lowers the limit to one byte.
  group.report(2, 1)
  assert.equal(group.apply(tick(5_000)).failures, [])
  assert.is((group.replicated.state as { rows: Table<string> }).rows.size, 2)
})

test('a cyclic value, which has no size, fails only its own command', () => {
  const circles: Submitted[] = [['circle'], ['circleOfDrafts', false], ['circleOfDrafts', true]]
  for (const circle of circles) {
    assert.equal(new Group(1).send([['count'], circle, ['count']]), ['result', 'failed', 'result'])
  }
})

testRule(
  test,
  'the lowest limit among the voters applies, even while that voter is down',
  'absent-voter-loses-limit',
  (State) => {
    const group = new Group(200, State)

    group.report(1, 300)
    // Node 3 is a learner, so its lower limit does not count.
    group.report(3, 100)
    assert.is(group.replicated.memory.bytesMax, 200)

    const alone = view({ participants: [process(1)] })
    group.apply({ ...alone, voters: { nodeids: [1, 2], policy: 'majority' } })
    assert.is(group.replicated.memory.bytesMax, 200)

    // In this view, node 2 is no longer a voter.
    group.apply(alone)
    assert.is(group.replicated.memory.bytesMax, 300)
  },
)

test('users are rejected while other callers still have room', () => {
  // Users may fill 80% of each limit.
  for (const [kind, bytesMax, count, code] of [
    ['row', 100_000, 8, 'memory-full'],
    ['timer', 1e9, 80, 'too-many-timers'],
    ['effect', 1e9, 80, 'too-many-effects'],
  ] as const) {
    const group = new Group(bytesMax)
    assert.equal(
      group.fill((key) => asUser([kind, key])),
      [count, code],
    )
    assert.equal(group.send([[kind, 'own']]), ['result'])
  }
})

/** A command with a 100 kB result and an idempotency key. `KeyedInput` in idempotency.ts names the fields. */
const keyed = (client: string, key: string, isOperator = false): Submitted => [
  '$once',
  [client, key, null, 0, 'echo', 10, null, 0, isOperator],
]

testRule(
  test,
  'the idempotency keys of users, of operators and of other clients have separate totals',
  'keys-without-total',
  (State) => {
    // Each pool gets a quarter of the limit: 5 MB, or 50 results.
    const group = new Group(20e6, State)

    assert.equal(
      group.fill((name) => keyed(`user:${name}`, 'key')),
      [50, '$full'],
    )

    group.restore()
    assert.equal(group.send([keyed('user:new', 'key'), keyed('user:0', 'key')]), ['$full', 'result'])
    assert.equal(
      group.fill((name) => keyed(name, 'key')),
      [50, '$full'],
    )
    assert.equal(
      group.fill((name) => keyed(name, 'other', true)),
      [50, '$full'],
    )

    const { memory } = group.replicated
    group.restore()
    assert.equal(group.replicated.memory, memory)

    group.apply(tick(1e7))
    assert.equal(group.replicated.memory.idempotencyPools, { users: 0, operators: 0, clients: 0 })
    assert.equal(group.send([keyed('user:new', 'key'), keyed('new', 'key')]), ['result', 'result'])
  },
)

test('each client leaves as much key space free for other clients as it uses', () => {
  const group = new Group(20e6)
  // The pool holds 50 results, and each client gets half of the remaining space.
  assert.equal(
    ['ann', 'bob', 'cy'].map((client) => group.fill((key) => keyed(client, key))[0]),
    [25, 13, 6],
  )
})

test('clients that exceed their total within one entry take no space from operators', () => {
  const group = new Group(20e6)

  group.send(Array.from({ length: 160 }, (_, key) => keyed('root', `${key}`)))

  assert.equal(group.send([keyed('root', 'a'), keyed('root', 'b', true)]), ['$full', 'result'])
})

test.run()
