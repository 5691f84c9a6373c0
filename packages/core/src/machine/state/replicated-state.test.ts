import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import { frozenItem, type Item, kept, Ledger, one } from '../ledger.test-support.ts'
import {
  commands,
  errorOf,
  process,
  type Submitted,
  startedState,
  throwFailure,
  tick,
  view,
} from '../machine.test-support.ts'
import { ReplicatedState } from './replicated-state.ts'

test('the commands of a batch are applied in order, each with its result', () => {
  const ledger = new Ledger()
  assert.equal(ledger.results(['add', 5], ['add', 6], ['add', -1]), [5, 11, 10])
  assert.is(ledger.total, 10)
})

test('a caller gets the code, message and data of a rejection, and the rest of the batch is applied', () => {
  const ledger = new Ledger()

  const { outcomes, events } = ledger.submit(['add', 5], ['spoil', { code: 'no', by: 3 }], ['add', 1])
  assert.equal(
    outcomes.map(({ type }) => type),
    ['result', 'rejected', 'result'],
  )

  const rejected = outcomes[1]
  assert.ok(rejected?.type === 'rejected')
  assert.instance(rejected.rejection, Rejection)

  const { code, message, data } = rejected.rejection
  assert.equal([code, message, data], ['no', 'spoiled it', { by: 3 }])
  assert.is(ledger.total, 6)
  assert.equal(events, [])
})

test('a rejected command does not change objects that earlier commands of its batch have added', () => {
  const ledger = new Ledger()

  ledger.submit(['push', { n: 1 }], ['raise', 1], ['spoil', { code: 'no', by: 1 }], ['raise', 10])

  assert.equal(ledger.replicated.state.items, [{ n: 12 }])
})

test('a rejected command schedules, cancels and emits nothing', () => {
  const ledger = new Ledger()

  ledger.submit(['later', { key: 'later', at: 4000, by: 7 }])
  const { events } = ledger.submit(['tell', 'a'], ['spoil', { code: 'no', by: 1 }], ['tell', 'b'])
  assert.equal(events, ['a', 'b'])
  assert.is(ledger.replicated.nextTimerMs, 4000)

  ledger.apply(tick(6000))
  assert.is(ledger.total, 7)
})

test('a command can change an object that came from a frozen constant, without changing the constant', () => {
  const ledger = new Ledger()

  ledger.submit(['pushFrozen'], ['raise', 1], ['pushFrozen'], ['raise', 1])

  assert.equal(ledger.replicated.state.items, [{ n: 2 }, { n: 1 }])
  assert.is(frozenItem.n, 0)
})

test('a command has the same effect alone and in a batch', () => {
  const play = (batches: readonly (readonly Submitted[])[]): unknown => {
    const empty = { count: 0 }
    const machine = defineMachine({
      name: 'forms',
      version: 1,
      initial: () => ({ form: { count: 9 }, forms: [] as { count: number }[], last: { count: 9 } }),
      reducers: {
        reset(state) {
          state.form = empty
        },
        add(state) {
          const form = { count: 0 }
          state.forms.push(form)
          state.last = form
        },
        raise(state) {
          state.form.count += 1
          for (const form of state.forms) form.count += 1
        },
      },
    })

    const replicated = startedState(machine)
    let first = 1
    for (const batch of batches) {
      replicated.apply(replicated.index + 1, commands(batch, { first }), one)
      first += batch.length
    }

    return replicated.state
  }

  const sent: Submitted[] = [['reset'], ['add'], ['raise'], ['reset']]
  const expected = { form: { count: 0 }, forms: [{ count: 1 }], last: { count: 0 } }

  for (const batches of [[sent], sent.map((command) => [command])]) assert.equal(play(batches), expected)
})

test('results and events are frozen copies', () => {
  const ledger = new Ledger()

  const [pushed] = ledger.results(['push', { n: 1 }], ['raise', 5]) as [Item[]]
  assert.equal(pushed, [{ n: 1 }])
  assert.throws(() => pushed.push({ n: 2 }), /not extensible/)

  const { events } = ledger.submit(['tell', { deep: { n: 1 } }])
  assert.ok(Object.isFrozen((events[0] as { deep: object }).deep))
})

test('random numbers are equal on every replica, even after rejections, and differ between commands', () => {
  const first = new Ledger()
  const second = new Ledger()
  const sent: Submitted[] = [['draw'], ['draw'], ['spoil', { code: 'no', by: 1 }], ['draw']]

  const drawn = first.results(...sent)
  assert.equal(second.results(...sent), drawn)

  const all = [...drawn, ...first.results(['draw'])].map((draw) => JSON.stringify(draw))
  // Four different draws, and the outcome 'rejected'.
  assert.is(new Set(all).size, 5)
})

test('random numbers differ between groups, from the first entry on', () => {
  const drawing = defineMachine({
    name: 'drawing',
    version: 1,
    initial: () => ({ ids: [] as string[] }),
    reducers: {},
    onMembership(state, _, ctx) {
      state.ids.push(ctx.id())
    },
  })

  const ids = [1, 2].map((life) => {
    const replicated = new ReplicatedState(drawing)
    replicated.apply(1, view({ participants: [process(1, life)] }), one)
    return replicated.state.ids[0]
  })

  assert.is.not(ids[0], ids[1])
})

test('logs with the same prefix draw different random numbers after different VIEW entries', () => {
  const draws = [1, 2].map((life) => {
    const ledger = new Ledger()
    const [before] = ledger.results(['draw'])
    ledger.apply(view({ participants: [process(1), process(2, 10 + life)] }))
    return [before, ...ledger.results(['draw'])]
  })

  // The draws are equal before the views, and differ after them.
  assert.equal(draws[0]?.[0], draws[1]?.[0])
  assert.not.equal(draws[0]?.[1], draws[1]?.[1])
})

test('ctx has the index of the entry, the cluster time and the origin', () => {
  const ledger = new Ledger()

  ledger.apply(tick(3000))
  ledger.apply(commands([['look']], { timeMs: 2000 }))

  assert.equal(ledger.replicated.state.seen.at(-1), { index: 3, now: 3000, origin: 1 })
})

test('ctx throws when it is used after its reducer has returned', () => {
  const ledger = new Ledger()

  ledger.submit(['keep'])

  assert.match(errorOf(() => kept?.random()).message, /ctx\.random was called after its reducer had returned/)
})

test('revisions increase with every command, even across a snapshot', () => {
  const machine = defineMachine({
    name: 'revisions',
    version: 1,
    initial: () => ({ seen: [] as number[] }),
    timers: { ring: (state, _, { revision }) => void state.seen.push(revision) },
    reducers: {
      look(state, mayFail: boolean, { revision, schedule }) {
        state.seen.push(revision)
        schedule('ring', { afterMs: 0 }, 'ring')
        if (mayFail) throw new Rejection('no')
      },
    },
  })

  const replicated = new ReplicatedState(machine)
  const restored = new ReplicatedState(machine)
  const { incarnation: own } = process(1)

  replicated.apply(1, view({ participants: [process(1)] }), own)
  replicated.apply(2, commands([false, true, false].map((mayFail) => ['look', mayFail])), own)
  restored.restore(replicated.snapshot())
  for (const replica of [replicated, restored]) {
    replica.apply(3, commands([['look', false]], { first: 4 }), own)
  }

  const { seen } = replicated.state
  assert.equal(
    seen,
    [...new Set(seen)].sort((a, b) => a - b),
  )
  // Three commands that were not rejected, and one timer.
  assert.is(seen.length, 4)
  assert.is(restored.digest(), replicated.digest())
})

test('ctx can be destructured', () => {
  const machine = defineMachine({
    name: 'apart',
    version: 1,
    initial: () => ({ seen: 0 }),
    timers: { end() {} },
    reducers: {
      look(state, _, { index, now, random, id, schedule, cancel, emit }) {
        schedule('a', { afterMs: now }, 'end')
        cancel('a')
        emit(index)
        state.seen = random() + id().length
        return state.seen
      },
    },
  })

  const replicated = startedState(machine)
  const { events } = replicated.apply(2, commands([['look']]), process(1).incarnation)

  assert.equal(events, [2])
  // An id has 36 characters, and `random` adds a fraction.
  assert.ok(replicated.state.seen > 36)
})

test('a command fails if it throws an object that is not an Error, or if its result or timer key cannot be stored', () => {
  const machine = defineMachine({
    name: 'unkept',
    version: 1,
    initial: () => ({}),
    timers: { end() {} },
    reducers: {
      symbol: () => Symbol('result'),
      key: (_state, _, ctx) => ctx.schedule({} as string, { afterMs: 5000 }, 'end'),
      thrown() {
        throw Object.assign(Object.create(null), { reason: 'no text of its own' })
      },
    },
  })

  const captureFailure = (command: string) => {
    const replicated = startedState(machine)
    return errorOf(() => throwFailure(replicated.apply(2, commands([[command]]), process(1).incarnation)))
      .message
  }

  assert.match(captureFailure('symbol'), /The result of 'symbol': The value itself is a symbol/)
  assert.match(captureFailure('key'), /the key must be a string/)
  assert.match(captureFailure('thrown'), /^thrown: .*reason: 'no text of its own'/)
})

test('onMembership gets the processes that joined and left', () => {
  const ledger = new Ledger()

  ledger.apply(view({ participants: [process(1), process(3)] }))

  assert.equal(ledger.replicated.state.seen, [
    { joined: [1, 2], left: [], at: 1 },
    { joined: [3], left: [2], at: 2 },
  ])
  assert.equal(
    ledger.replicated.members.map(({ nodeid }) => nodeid),
    [1, 3],
  )
})

test('after an entry that changes nothing, `state` is still the same object', () => {
  const ledger = new Ledger()
  ledger.submit(['add', 1])
  const { state } = ledger.replicated

  ledger.submit(['add', 0])
  ledger.submit(['spoil', { code: 'no', by: 1 }])
  ledger.apply(tick(1))

  assert.is(ledger.replicated.state, state)
})

test('a large command updates the state fingerprint immediately, so that the next digest is fast', () => {
  let readCount = 0
  const get = (target: string[], key: string | symbol): unknown => {
    readCount += 1
    return Reflect.get(target, key)
  }
  const watched = new Proxy(Array.from({ length: 1000 }, String), { get })
  Object.freeze(watched)

  const machine = defineMachine({
    name: 'watched',
    version: 1,
    initial: () => ({ parts: [] as (readonly string[])[] }),
    reducers: {
      add(state, _text: string) {
        state.parts.push(watched)
      },
    },
  })

  const countReads = (act: () => void): number => {
    readCount = 0
    act()
    return readCount
  }

  // Later protocol versions would store a copy of the watched array.
  const replicated = new ReplicatedState(machine, { guard: false })
  replicated.apply(1, view({ participants: [process(1)], protocol: 3 }), one)

  const add = (index: number, text: string) => () =>
    void replicated.apply(index, commands([['add', text]], { first: index - 1 }), one)
  const baseline = countReads(add(2, 'x'))
  // The fingerprint is updated after every 4 MiB of commands, which reads all 1,000 watched items.
  assert.ok(countReads(add(3, 'x'.repeat(5e6))) >= baseline + 1000)
  assert.ok(countReads(() => void replicated.digest()) < 1000)
})

test.run()
