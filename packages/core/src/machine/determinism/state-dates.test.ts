// The checks of mutable-values.ts that also apply without the guard.

import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import { Table } from '../tables/table.ts'
import { applyToAll, resultsOf, startGroup, viewWithoutGuard } from './unguarded.test-support.ts'

interface Row {
  readonly at: Date
  readonly note?: string
}

const machine = defineMachine({
  name: 'calendar',
  version: 1,
  initial: () => ({
    initial: new Date(7),
    stored: new Map<string, Date>(),
    bytes: new Uint8Array(1),
    rows: new Table<Row>(),
  }),
  reducers: {
    store({ stored, rows }) {
      stored.set('plain', new Date(7))
      stored.set('frozen', Object.freeze(new Date(7)))

      // A snapshot restores a short row immediately, and a long one when it is first read.
      rows.set('short', { at: new Date(7) })
      rows.set('long', { at: new Date(7), note: 'x'.repeat(100) })
    },
    move: (state, place: string) => void findDate(state, place).setTime(9),
    moveAndReject(state, place: string, ctx) {
      findDate(state, place).setTime(9)
      throw ctx.rejection('no')
    },
    moveInUpdate: ({ rows }) => void rows.update('long', (row) => void row.at.setTime(9)),
    moveCopy: (state, place: string) => new Date(findDate(state, place)).setTime(9),
    compareRows: ({ rows }) => Object.is(rows.get('long'), rows.get('long')),
    writeByte({ bytes }) {
      bytes[0] = 9
    },
  },
})

const places = ['initial', 'plain', 'frozen', 'short', 'long']

function findDate(state: unknown, place: string): Date {
  const { initial, stored, rows } = state as StateOf<typeof machine>
  return (stored.get(place) ?? rows.get(place)?.at ?? initial) as Date
}

/** Returns replicas that stored their dates under protocol 1, and restarted never, before or after the switch. */
function upgradeReplicas() {
  const groups = [1, 2, 3].map(() => startGroup(machine, { protocol: 1 }))
  applyToAll(groups, [['store']])

  groups[1]?.restart()
  for (const group of groups) group.apply(viewWithoutGuard({ protocol: 2 }))
  groups[2]?.restart()
  return groups
}

for (const place of places) {
  test(`a command that moves the Date '${place}' fails on every replica, and changes nothing`, () => {
    const groups = upgradeReplicas()

    const results = applyToAll(groups, [
      ['moveAndReject', place],
      ['move', place],
      ['moveCopy', place],
    ])

    equal(results, ['failed', 'failed', 9])
    for (const { replicated } of groups) is(findDate(replicated.state, place).getTime(), 7)
  })
}

test("a write to a row's Date within update fails too", () => {
  equal(applyToAll(upgradeReplicas(), [['moveInUpdate']]), ['failed'])
})

test("a reader's call of a setter throws, under either protocol version", () => {
  const old = startGroup(machine, { protocol: 1 })
  old.applyCommands([['store']])

  for (const { replicated } of [old, ...upgradeReplicas()]) {
    for (const place of places.filter((name) => name !== 'frozen')) {
      throws(() => findDate(replicated.state, place).setUTCHours(0), /read-only/)
      equal(findDate(replicated.state, place), new Date(7))
    }
  }
})

test('rows keep their identity', () => {
  const groups = upgradeReplicas()

  equal(applyToAll(groups, [['compareRows']]), [true])
  for (const { replicated } of groups) {
    is(replicated.state.rows.get('long'), replicated.state.rows.get('long'))
  }
})

test('under protocol 1, a rejected command keeps its write, as it always did', () => {
  const group = startGroup(machine, { protocol: 1 })

  equal(resultsOf(group.applyCommands([['moveAndReject', 'initial']])), ['rejected'])
  is(group.replicated.state.initial.getTime(), 9)
})

test('a write to a byte array passes on every replica, even on one that had the guard on', () => {
  const groups = [startGroup(machine, { guard: true }), startGroup(machine, { guard: true })]
  for (const group of groups) group.apply(viewWithoutGuard())
  groups[1]?.restart()

  equal(applyToAll(groups, [['writeByte']]), [undefined])
})

test.run()
