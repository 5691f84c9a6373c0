// Tables in the state of a machine: who can write into them, where they may be placed, and how their changes
// are undone.
//
// A new `BoxOffice` already has the seats 'z9' and 'node 1'. Its command `sell` returns the number of seats,
// and rejects after its write if the holder is 'nobody'.

import { isDraft } from 'immer'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import { commands, errorOf, incarnation, process as member, tick, view } from '../machine.test-support.ts'
import { encodeCommand } from '../run/commands.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { type Act, type Box, BoxOffice, type Seat, seat } from './box-office.test-support.ts'
import { Table } from './table.ts'

const test = suite('tables in the state')
const one = incarnation(1)

const reject: Act = () => {
  throw new Rejection('no')
}
const crash: Act = () => {
  throw new TypeError('a bug')
}

test('reducers write into a table, and readers see the changes', () => {
  const office = new BoxOffice()

  const { outcomes } = office.sell('a2', 'a1')

  assert.equal(
    outcomes.map((outcome) => outcome.type === 'result' && outcome.result),
    [3, 4],
  )
  assert.equal(office.keys, ['a1', 'a2', 'node 1', 'z9'])
  assert.is(office.replicated.state.sold, 2)
  assert.is(
    office.act(({ seats }) => seats.get('a1')?.holder),
    'of a1',
  )
})

test('an old state never changes, and an unchanged table stays the same object', () => {
  const office = new BoxOffice()
  const before = office.replicated.state
  const { seats } = office.replicated.state

  office.act((state) => {
    state.sold = 7
  })
  assert.is.not(office.replicated.state, before)
  assert.is(office.seats, seats)

  office.sell('a1')
  assert.equal([before.sold, seats.size, before.seats.has('a1')], [0, 2, false])
  assert.equal([office.replicated.state.sold, office.seats.size], [8, 3])
  assert.is(office.seats, office.seats)
  assert.ok(Object.isFrozen(office.replicated.state) && Object.isFrozen(office.seats))
})

test('a rejection undoes all writes of its command, even in the middle of a batch', () => {
  const office = new BoxOffice()
  const untouched = new BoxOffice()

  for (const replica of [office, untouched]) replica.sell('a1')
  const { state } = office.replicated
  const spoil: Act = ({ seats }) => {
    seats.set('a1', seat('thief')).set('a1', seat('thief again')).set('new', seat('new'))
    seats.delete('z9')
    seats.delete('new')
    seats.update('node 1', (value) => void value.tags.push('spoiled'))
    for (let index = 0; index < 100; index++) seats.set(`x${index}`, seat('x'))
  }

  office.act(spoil, reject)
  untouched.act(reject)
  assert.is(office.replicated.state, state)
  assert.is(office.replicated.digest(), untouched.replicated.digest())

  office.submit(['sell', { seat: 'a2', holder: 'nobody' }])
  assert.is(office.replicated.state, state)

  office.submit(
    ['sell', { seat: 'b1', holder: 'b' }],
    ['sell', { seat: 'b1', holder: 'nobody' }],
    ['sell', { seat: 'b2', holder: 'nobody' }],
    ['sell', { seat: 'b3', holder: 'b' }],
  )

  assert.equal(office.keys, ['a1', 'b1', 'b3', 'node 1', 'z9'])
  assert.equal([office.seats.get('b1')?.holder, office.replicated.state.sold], ['b', 3])
})

test('a rejection undoes clear(), even between other writes', () => {
  const office = new BoxOffice()
  const untouched = new BoxOffice()
  const { state } = office.replicated
  const before = office.replicated.snapshot()

  office.act(
    ({ seats }) => void seats.set('a1', seat('thief')).clear(),
    ({ seats }) => void seats.set('z9', seat('thief')).set('a2', seat('thief')).clear(),
    ({ seats }) => void seats.set('a3', seat('thief')).delete('z9'),
    reject,
  )
  untouched.act(reject)
  assert.is(office.replicated.state, state)
  assert.is(office.replicated.digest(), untouched.replicated.digest())
  assert.equal(office.keys, ['node 1', 'z9'])

  // A failure undoes clear(), too.
  const clear: Act = ({ seats }) => seats.clear()
  assert.match(errorOf(() => office.act(clear, crash)).message, /a bug/)

  // A successful clear() affects neither an earlier state nor a snapshot that was captured before it.
  const encoder = office.replicated.captureSnapshot()
  office.act(clear)
  assert.equal([office.keys, state.seats.size], [[], 2])

  const captured = new BoxOffice()
  captured.replicated.restore(encoder.next(1e6).bytes)
  assert.equal(captured.keys, ['node 1', 'z9'])
  assert.is.not(Buffer.compare(before, office.replicated.snapshot()), 0)
})

test('a command that fails leaves all tables as they were', () => {
  const office = new BoxOffice()
  const { state } = office.replicated
  const write: Act = ({ seats }) => void seats.set('a1', seat('x')).delete('z9')

  assert.match(errorOf(() => office.act(write, crash)).message, /a bug/)
  assert.is(office.replicated.state, state)
  assert.match(
    errorOf(() => office.act(write, ({ seats }, { emit }) => emit(seats))).message,
    /is a Table, which can only/,
  )
  assert.is(office.replicated.state, state)
})

test('timers and onMembership can write into tables', () => {
  const office = new BoxOffice()

  office.act((_state, { now, schedule }) =>
    schedule('t', { afterMs: 2000 - now }, 'sell', { seat: 'timed', holder: 'timer' }),
  )
  office.act((_state, { now, schedule }) =>
    schedule('u', { afterMs: 2000 - now }, 'sell', { seat: 'timed', holder: 'nobody' }),
  )
  office.apply(tick(2000))
  office.apply(view({ participants: [member(1), member(2)], timeMs: 2000 }))

  assert.equal(office.keys, ['node 1', 'node 2', 'timed', 'z9'])
  assert.is(office.seats.get('timed')?.holder, 'timer')
})

test('only reducers of the same state can write into a table', () => {
  const office = new BoxOffice()
  const other = new BoxOffice()
  let held: Table<Seat> | null = null

  office.act(({ seats }) => {
    held = seats
  })
  const kept = held as unknown as Table<Seat>
  const writes = [kept, office.seats].flatMap((table) => [
    () => table.set('a1', seat('x')),
    () => table.delete('z9'),
    () => table.clear(),
    () => table.update('z9', (value) => void value.tags.push('x')),
  ])

  for (const write of writes) {
    const { code, message } = errorOf(write)

    assert.is(code, 'BadOption')
    assert.match(message, /^Only the machine's reducers can write into state\.seats, .*Submit a command/)
    assert.match(
      errorOf(() => other.act(write)).message,
      /Only the machine's reducers can write into state\.seats/,
    )
  }

  assert.equal(office.keys, ['node 1', 'z9'])
})

const misplaced: readonly (readonly [string, Act, RegExp])[] = [
  ['made in a command', () => new Table(), /A reducer cannot make a Table\. Make it in initial/],
  [
    'at another place',
    (state) => void Object.assign(state, { other: state.seats }),
    /put a Table at state\.other, which only initial/,
  ],
  ['nested', (state) => void state.list.push({ of: state.seats }), /state\.list.*is a Table, which can only/],
  ['replaced', (state) => void Object.assign(state, { seats: 1 }), /removed the Table at state\.seats/],
  ['removed', (state) => delete (state as { seats?: unknown }).seats, /removed the Table at state\.seats/],
  ['as a result', (state) => state.seats, /result of 'act'.*is a Table, which can only/],
  ['in an event', (state, { emit }) => emit([state.seats]), /\[0\] is a Table, which can only/],
  [
    'in a timer',
    (state, { schedule }) => schedule('t', { afterMs: 1 }, 'sell', state.seats),
    /is a Table, which can only/,
  ],
  ['in an entry', (state) => state.seats.set('a', state.seats as never), /state\.seats\['a'\].*is a Table/],
  ['in a rejection', (state) => rejectWith(state.seats), /data of the Rejection.*is a Table/],
]

function rejectWith(data: unknown): never {
  throw new Rejection('no', 'no', data)
}

test('a command fails if it creates, moves, removes or returns a table', () => {
  for (const guard of [true, false]) {
    for (const [name, act, message] of misplaced) {
      const office = new BoxOffice(guard)
      const { state } = office.replicated

      assert.match(
        errorOf(() => office.act(({ seats }) => void seats.set('a1', seat('x')), act)).message,
        message,
        name,
      )
      assert.is(office.replicated.state, state, name)
    }
  }

  // A table cannot be the input of a command either.
  assert.match(
    errorOf(() => encodeCommand('sell', new Table())).message,
    /'sell'.*is a Table, which can only/,
  )
})

test('the error for a value that cannot be stored names its table and key', () => {
  const office = new BoxOffice()

  const { message } = errorOf(() =>
    office.act(({ seats }) => seats.set('a1', { ...seat('x'), f: () => 1 } as Seat)),
  )

  assert.match(message, /state\.seats\['a1'\]: The value at \.f is a function/)
})

test('a command that changes a date in a table fails, whichever method returned the date', () => {
  const createOfficeWithDate = (): BoxOffice => {
    const office = new BoxOffice()
    office.act(({ seats }) => void seats.set('a1', { ...seat('x'), at: new Date(5) }))
    return office
  }

  const mutations: Act[] = [
    ({ seats }) => seats.get('a1')?.at?.setTime(9),
    ({ seats }) => seats.first()?.[1].at?.setTime(9),
    ({ seats }) => [...seats].map(([, { at }]) => at?.setTime(9)),
    ({ seats }) => seats.update('a1', ({ at }) => void at?.setTime(9)),
    ({ seats }) => seats.update('a1', (value) => void Object.assign(value, { holder: 'y' }))?.at?.setTime(9),
  ]

  for (const act of mutations) {
    const office = createOfficeWithDate()
    const restored = new BoxOffice()

    restored.replicated.restore(office.replicated.snapshot())

    // `restored` numbers its commands from 1 again. The snapshot contains command 1, so this one is ignored.
    restored.act(() => 0)

    for (const replica of [office, restored]) {
      assert.match(errorOf(() => replica.act(act)).message, /A Date of the state was written into/)
      assert.is(replica.seats.get('a1')?.at?.getTime(), 5)
    }
  }
})

test('if a reducer changes an object that it has passed to set, the table does not change', () => {
  const office = new BoxOffice()

  office.act(({ seats }) => {
    const newSeat = { ...seat('x'), at: new Date(5) }
    seats.set('a1', newSeat)
    newSeat.at.setTime(9)
    newSeat.tags.push('late')
  })

  assert.equal(office.seats.get('a1'), { ...seat('x'), at: new Date(5) })
})

test('a table is frozen and not a draft, on every replica', () => {
  const inspectTable: Act = ({ seats }) => [
    isDraft(seats),
    Object.isFrozen(seats),
    Object.isFrozen(seats.get('z9')),
  ]
  const office = new BoxOffice()
  const restored = new BoxOffice()

  restored.replicated.restore(office.replicated.snapshot())

  assert.equal(
    [office.act(inspectTable), restored.act(inspectTable)],
    [
      [false, true, true],
      [false, true, true],
    ],
  )
})

const shared = new Table<Seat>([['a1', seat('shared')]])

const withoutTable = defineMachine({
  name: 'grown',
  version: 1,
  initial: () => ({ names: { a1: 'ann', b1: 'bob' } }),
  reducers: {},
})

const withTable = defineMachine({
  name: 'grown',
  version: 2,
  previous: withoutTable,
  initial: () => ({ seats: shared }),
  migrate: ({ names }) => ({
    seats: new Table(Object.entries(names).map(([name, holder]) => [name, seat(holder)])),
  }),
  reducers: {},
})

const withTwoTables = defineMachine({
  name: 'grown',
  version: 3,
  previous: withTable,
  initial: () => ({ places: shared, archive: shared }),
  migrate: ({ seats }) => ({ places: seats, archive: seats }),
  reducers: { sell: ({ places }, name: string) => void places.set(name, seat(name)) },
})

test('a migration can create, rename and copy tables', () => {
  const replicated = new ReplicatedState(withTwoTables)

  replicated.apply(1, view({ participants: [member(1)], version: 1 }), one)
  replicated.apply(2, view({ participants: [member(1)], version: 3 }), one)
  replicated.apply(3, commands([['sell', 'c1']]), one)

  const keys = Object.entries(replicated.state).map(([name, table]) => [
    name,
    [...table].map(([key]) => key).join(),
  ])
  assert.equal(keys, [
    ['places', 'a1,b1,c1'],
    ['archive', 'a1,b1'],
  ])
})

test('a migration cannot write into a table of the old state', () => {
  const writing = defineMachine({
    ...withTable.definition,
    version: 3,
    previous: withTable,
    migrate: ({ seats }) => ({ seats: (seats as Table<Seat>).set('c1', seat('cleo')) }),
  })

  const replicated = new ReplicatedState(writing)
  replicated.apply(1, view({ participants: [member(1)], version: 2 }), one)

  assert.match(
    String(replicated.tryMigration().failure?.error),
    /Only the machine's reducers can write into state\.seats/,
  )
})

test('if initial() uses one constant table for two properties, each property of each replica gets a copy', () => {
  const replicas = [1, 2].map(() => {
    const replicated = new ReplicatedState(withTwoTables)
    replicated.apply(1, view({ participants: [member(1)], version: 3 }), one)
    return replicated
  })

  const [first, second] = replicas
  first?.apply(2, commands([['sell', 'b1']]), one)
  shared.set('c1', seat('late'))

  assert.equal([first?.state.places.size, first?.state.archive.size, second?.state.places.size], [2, 1, 1])
})

test('a table below the top level of the initial state is rejected', () => {
  const machine = defineMachine({
    name: 'deep',
    version: 1,
    initial: () => ({ in: { seats: new Table() } }),
    reducers: {},
  })

  assert.match(
    errorOf(() => new ReplicatedState(machine)).message,
    /initial state: .*\.in\.seats is a Table, which/,
  )
})

test('tables keep their types in drafts, even if they are optional', () => {
  defineMachine({
    name: 'typed',
    version: 1,
    initial: (): { seats: Table<Seat>; maybe?: Table<number>; readonly rows: readonly string[] } => ({
      seats: new Table(),
      rows: [],
    }),
    reducers: {
      check(state, _: undefined) {
        const seats: Table<Seat> = state.seats
        const maybe: Table<number> | undefined = state.maybe
        const rows: string[] = state.rows

        // @ts-expect-error: the table has values of another type
        seats.set('a1', 1)
        const found: { readonly holder: string } | undefined = seats.get('a1')
        return [maybe, rows, found] as unknown as Box['list']
      },
    },
  })
})

test.run()
