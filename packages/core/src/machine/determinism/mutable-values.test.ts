import { deepStrictEqual } from 'node:assert'
import { original } from 'immer'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import type { Context } from '../define/reducer-context.ts'
import { commands, incarnation, process as member, type Submitted, view } from '../machine.test-support.ts'
import { explain } from '../run/machine-failure.ts'
import { type Applied, ReplicatedState } from '../state/replicated-state.ts'
import { Table } from '../tables/table.ts'
import { runGuarded } from './guard.ts'

const createInitialState = () => ({
  bytes: new Uint8Array([1, 2, 3]),
  date: new Date(7),
  map: new Map([['a', { at: new Date(7) }]]),
  list: [new Uint8Array(2)],
  plain: { value: 1 },
})
type State = ReturnType<typeof createInitialState>

const writes: { readonly [name: string]: (state: State, context: Context) => void } = {
  index({ bytes }) {
    bytes[0] = 9
  },
  fill: ({ bytes }) => bytes.subarray(1).fill(9),
  view: ({ bytes }) => new DataView(bytes.buffer, bytes.byteOffset).setUint8(0, 9),
  date: ({ date }) => date.setTime(9),
  inMap: ({ map }) => map.get('a')?.at.setTime(9),
  inList: ({ list }) => list[0]?.set([9]),
  taken(state) {
    const { bytes } = state
    state.bytes = new Uint8Array()
    bytes[0] = 9
  },
}

const machine = defineMachine({
  name: 'scribe',
  version: 1,
  initial: createInitialState,
  reducers: {
    write(state, name: string, context) {
      writes[name]?.(state as State, context)
    },
    writeAndReject(state) {
      state.bytes[0] = 9
      throw new Rejection('no')
    },
    put(state, bytes: Uint8Array<ArrayBuffer>) {
      state.bytes = bytes
      state.bytes[0] = 5
      state.bytes.fill(6, 1)
      state.date = new Date(8)
      state.date.setTime(9)
      return state.bytes
    },
    read: (state) => state.bytes.length + state.date.getTime() + state.list.length,
    changeFrozen(state) {
      ;(original(state) as State).plain.value = 2
    },
    changeFrozenMap(state) {
      ;(original(state) as State).map.clear()
    },
    origin(_state, _: undefined, { origin }) {
      ;(origin as { nodeid: number }).nodeid = 99
    },
    revision(_state, _: undefined, context) {
      ;(context as { revision: number }).revision = 99
    },
    random(_state, _: undefined, context) {
      context.random = () => 4
    },
    throwOther() {
      throw new TypeError('Cannot do that')
    },
  },
  onMembership(_state, { members }) {
    if (members.length > 1) (members as unknown[]).pop()
  },
})

function startScribe(guard = true): ReplicatedState<StateOf<typeof machine>> {
  const replicated = new ReplicatedState(machine, { guard })
  replicated.apply(1, view({ participants: [member(1)], guard }), incarnation(1))
  return replicated
}

/** Returns which command failed, and why. */
function describeFailure(...sent: readonly Submitted[]): string {
  const replicated = startScribe()

  const message = formatFailures(replicated.apply(2, commands(sent), incarnation(1)))
  assert.equal(replicated.state, createInitialState(), 'the state must not change')

  return message
}

const formatFailures = ({ failures }: Applied): string =>
  failures.map(({ name, error }) => `${name}: ${explain(error)}`).join()

test('a command that mutates bytes or dates in the state fails, and the change is undone', () => {
  for (const name of Object.keys(writes)) {
    assert.match(
      describeFailure(['write', name]),
      /^write: A (Date|Uint8Array) of the state was written into, .*Put a new one in its place/,
      name,
    )
  }
})

test('mutated bytes are detected even if the command throws a Rejection or is not the first in its log entry', () => {
  assert.match(describeFailure(['writeAndReject']), /^writeAndReject: .*of the state was written into/)
  assert.match(describeFailure(['read'], ['read'], ['write', 'index']), /^write: .*was written into/)
})

test('a reducer can mutate its input and the values that it created', () => {
  const replicated = startScribe()

  replicated.apply(
    2,
    commands([['put', new Uint8Array(2)], ['read'], ['put', new Uint8Array(3)]]),
    incarnation(1),
  )

  assert.equal(replicated.state.bytes, new Uint8Array([5, 6, 6]))
  assert.is(replicated.state.date.getTime(), 9)

  const later = commands([['write', 'index']], { first: 4 })
  assert.match(formatFailures(replicated.apply(3, later, incarnation(1))), /was written into/)
})

test('mutated dates are detected in a restored state', () => {
  const replicated = startScribe()

  replicated.restore(startScribe().snapshot())

  assert.match(
    formatFailures(replicated.apply(2, commands([['write', 'date']]), incarnation(1))),
    /A Date of the state/,
  )
})

test('without the guard, mutated bytes are not detected', () => {
  const replicated = startScribe(false)

  replicated.apply(2, commands([['write', 'index']]), incarnation(1))

  assert.is(replicated.state.bytes[0], 9)
})

test('the error about a frozen object says what a reducer can change', () => {
  for (const command of ['changeFrozen', 'changeFrozenMap', 'origin', 'revision', 'random']) {
    assert.match(describeFailure([command]), new RegExp(`^${command}: .*may change the draft`))
  }
  assert.not.match(describeFailure(['throwOther']), /draft/)
})

test('onMembership cannot change the list of members', () => {
  const both = view({ participants: [member(1), member(2)] })
  const replicated = startScribe()

  assert.match(
    formatFailures(replicated.apply(2, both, incarnation(1))),
    /^onMembership: .*may change the draft/,
  )
  assert.is(replicated.members.length, 2)
})

// Dates that readers can reach

/** A snapshot leaves a long row encoded until it is read. */
const createDates = () => ({ short: new Date(7), long: { padding: 'x'.repeat(100), at: [new Date(7)] } })

const calendarDefinition = {
  name: 'calendar',
  initial: () => ({
    initial: createDates(),
    written: createDates(),
    shortRows: new Table([['initial', createDates().short]]),
    longRows: new Table([['initial', createDates().long]]),
  }),
}

type Calendar = ReturnType<typeof calendarDefinition.initial>

const listDates = ({ initial, written, shortRows, longRows }: StateOf<typeof calendar>): Date[] => [
  ...[initial, written].flatMap(({ short, long }) => [short, ...long.at]),
  ...[...shortRows].map(([, date]) => date),
  ...[...longRows].flatMap(([, { at }]) => at),
]

const dateCount = 8

const calendar = defineMachine({
  ...calendarDefinition,
  version: 1,
  reducers: {
    fill(state) {
      state.written = createDates()
      state.shortRows.set('written', createDates().short)
      state.longRows.set('written', createDates().long)
    },
    move(state, position: number) {
      listDates(state as Calendar)[position]?.setTime(9)
    },
    echo(state, input: Date, context) {
      state.shortRows.set('input', input)
      input.setTime(8)
      context.emit([input, state.initial.short])
      return [input, state.initial.short]
    },
    storeFrozen(state) {
      state.written.short = Object.freeze(new Date(7))
    },
  },
})

/** Each way in which a replica can get its state, for a group whose guard ends up as `guard`. */
function createCalendars(guard: boolean) {
  const fill = (guardAtFirst: boolean) => {
    const replicated = new ReplicatedState(calendar, { guard: guardAtFirst })
    replicated.apply(1, view({ participants: [member(1)], guard: guardAtFirst, protocol: 1 }), incarnation(1))
    replicated.apply(2, commands([['fill']]), incarnation(1))
    return replicated
  }
  const restore = (source: ReturnType<typeof fill>) => {
    const replicated = new ReplicatedState(calendar, { guard: !guard })
    replicated.restore(source.snapshot())
    return replicated
  }
  const startEpoch = (replicated: ReturnType<typeof fill>) => {
    replicated.apply(3, view({ participants: [member(1)], guard, protocol: 1 }), incarnation(1))
    return replicated
  }

  return Object.entries({
    'from the log': startEpoch(fill(guard)),
    'from a snapshot': restore(startEpoch(fill(guard))),
    'from the log, before the guard changed': startEpoch(fill(!guard)),
    'from a snapshot, before the guard changed': startEpoch(restore(fill(!guard))),
  })
}

const setters = Object.getOwnPropertyNames(Date.prototype).filter((name) =>
  name.startsWith('set'),
) as 'setTime'[]

test('under the guard, every setter of every Date in the state throws for a reader', () => {
  for (const [origin, { state }] of createCalendars(true)) {
    const dates = listDates(state)

    for (const date of dates) {
      for (const setter of setters) assert.throws(() => date[setter](1), /A Date of the state/, origin)

      // A service runs its watches under the guard, but they are readers, too.
      assert.throws(() => runGuarded(() => date.setUTCDate(2)), /A Date of the state/, origin)
    }
    deepStrictEqual(dates, Array(dateCount).fill(new Date(7)))
  }
})

test("under protocol 1, only the epoch's guard decides whether a reducer's write to a Date fails", () => {
  for (const guard of [true, false]) {
    for (let position = 0; position < dateCount; position++) {
      for (const [origin, replicated] of createCalendars(guard)) {
        const { failures } = replicated.apply(4, commands([['move', position]], { first: 2 }), incarnation(1))

        const timeMs = listDates(replicated.state)[position]?.getTime()
        assert.equal([failures.length, timeMs], guard ? [1, 7] : [0, 9], `${origin}, Date ${position}`)
      }
    }
  }
})

test('a write to a frozen Date fails whether or not the replica has restored it, which unfreezes it', () => {
  for (const [origin, replicated] of createCalendars(true)) {
    replicated.apply(4, commands([['storeFrozen']], { first: 2 }), incarnation(1))
    const restored = new ReplicatedState(calendar)
    restored.restore(replicated.snapshot())

    for (const replica of [replicated, restored]) {
      const position = listDates(replica.state).indexOf(replica.state.written.short)
      const applied = replica.apply(5, commands([['move', position]], { first: 3 }), incarnation(1))

      assert.match(formatFailures(applied), /A Date of the state/, origin)
    }
  }
})

test('dates in inputs, results and events stay writable', () => {
  for (const [, replicated] of createCalendars(true)) {
    const echo = commands([['echo', new Date(7)]], { first: 2 })
    const { outcomes, events } = replicated.apply(4, echo, incarnation(1))
    const dates = [(outcomes[0] as { result: Date[] }).result, ...events].flat() as Date[]

    assert.equal(
      dates.map((date) => date.setTime(9)),
      [9, 9, 9, 9],
    )
    assert.ok(listDates(replicated.state).every((date) => date.getTime() === 7))
  }
})

test('under the guard, a migration that writes to a Date fails, and leaves the old state as it was', () => {
  for (let position = 0; position < dateCount; position++) {
    const successor = defineMachine({
      ...calendarDefinition,
      version: 2,
      previous: calendar,
      migrate(old) {
        listDates(old)[position]?.setTime(9)
        return calendarDefinition.initial()
      },
      reducers: {},
    })

    for (const [origin, source] of createCalendars(true)) {
      const replicated = new ReplicatedState(successor)
      replicated.restore(source.snapshot())

      assert.match(`${replicated.tryMigration().failure?.error}`, /A Date of the state/, origin)
      assert.equal(replicated.snapshot(), source.snapshot())
    }
  }
})

test.run()
