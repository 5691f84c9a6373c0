// Needs its own process: immer's plugins cannot be unloaded.
//
// From protocol version 4, neither the application's use of immer nor `NODE_ENV` affects what an entry does.

import { execFileSync } from 'node:child_process'
import { enableArrayMethods } from 'immer'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { commands, incarnation, startedState } from '../machine.test-support.ts'
import { Table } from '../tables/table.ts'

const createSeats = () => ({
  a: [{ isTaken: false }],
  b: [{ isTaken: false }],
  counts: new Map<string, number[]>(),
})
type Seats = ReturnType<typeof createSeats>

const changes: Record<string, (seats: Seats) => void> = {
  take(seats) {
    const seat = seats.a.concat(seats.b).find(({ isTaken }) => !isTaken)
    if (seat) seat.isTaken = true
  },
  missIndex(seats) {
    Reflect.set(seats.a, 'undefined', 'x')
    seats.a = [...seats.a, { isTaken: true }]
  },
  insert(seats) {
    seats.counts.getOrInsert('a', []).push(1)
    seats.counts.getOrInsertComputed('a', () => []).push(2)
  },
}

const machine = defineMachine({
  name: 'seats',
  version: 1,
  initial: () => ({ seats: createSeats(), rows: new Table([['row', createSeats()]]) }),
  reducers: {
    state: (state, name: string) => changes[name]?.(state.seats),
    row: (state, name: string) => void state.rows.update('row', (seats) => changes[name]?.(seats)),
  },
})

/** Makes a change in the state and in a row, and returns the two outcomes. */
function run(name: string, protocol: number): unknown[] {
  const replicated = startedState(machine, { protocol, guard: false })
  const batch = commands([
    ['state', name],
    ['row', name],
  ])

  const { outcomes } = replicated.apply(2, batch, incarnation(1))
  const values = [replicated.state.seats, replicated.state.rows.get('row')]
  return outcomes.map(({ type }, index) => (type === 'result' ? values[index] : type))
}

const both = (outcome: unknown): unknown[] => [outcome, outcome]

test("a draft's Map has getOrInsert from protocol version 4", () => {
  equal(run('insert', 4), both({ ...createSeats(), counts: new Map([['a', [1, 2]]]) }))
  equal(run('insert', 3), both('failed'))
})

test('NODE_ENV affects only the entries before protocol version 4', () => {
  const changed = both({ ...createSeats(), a: [{ isTaken: false }, { isTaken: true }] })

  process.env['NODE_ENV'] = 'production'
  equal([run('missIndex', 3), run('missIndex', 4)], [changed, changed])

  process.env['NODE_ENV'] = 'development'
  equal([run('missIndex', 3), run('missIndex', 4)], [both('failed'), changed])
})

test("the application's plugins affect only the entries before protocol version 4", () => {
  const taken = both({ ...createSeats(), a: [{ isTaken: true }] })
  equal([run('take', 3), run('take', 4)], [taken, taken])

  enableArrayMethods()

  equal([run('take', 3), run('take', 4)], [both('failed'), taken])
})

test("a group runs although a bundler has chosen immer's minified build", () => {
  const script = `
    import { defineMachine, MemoryNetwork, openReplica } from '@quorate/core'
    const reducers = { add: (state) => state.map.set('a', 1).size }
    const machine = defineMachine({ name: 'map', version: 1, initial: () => ({ map: new Map() }), reducers })
    const transport = new MemoryNetwork({ nodes: [1] }).node(1)
    await using replica = await openReplica({ machine, group: 'map', transport, voters: [1] })
    process.stdout.write(String(await replica.submit.add()))`

  const args = [...process.execArgv, '--conditions=production', '--input-type=module', '--eval', script]

  is(execFileSync(process.execPath, args, { encoding: 'utf8' }), '1')
})

test.run()
