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

test('the export conditions of a bundler do not affect the entries of any protocol version', () => {
  const support = import.meta.resolve('../machine.test-support.ts')
  const script = `
    import { defineMachine } from '@quorate/core'
    import { commands, startedState } from '${support}'

    const reducers = { add: (state) => state.map.set('a', 1) && Reflect.set(state.list, 'x', 1) && delete state.list }
    const machine = defineMachine({ name: 'map', version: 1, initial: () => ({ map: new Map(), list: [] }), reducers })
    for (const protocol of [3, 4]) {
      process.stdout.write(startedState(machine, { protocol }).apply(2, commands([['add']]), 1).outcomes[0].type + ' ')
    }`

  // immer 11.2.28 fails here, because these conditions choose builds that behave differently.
  for (const condition of ['production', 'development']) {
    const args = [...process.execArgv, `--conditions=${condition}`, '--input-type=module', '--eval', script]
    const env = { ...process.env, NODE_ENV: 'production' }

    is(execFileSync(process.execPath, args, { encoding: 'utf8', env }), 'result result ', condition)
  }
})

test.run()
