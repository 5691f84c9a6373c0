import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { Table } from '../tables/table.ts'
import { applyToAll, startGroup, viewWithoutGuard } from './unguarded.test-support.ts'

interface Row {
  readonly at: Date
  readonly note: string
}

const dayMs = 86_400_000

const carelessIndexes = {
  nextMonth: ({ at }: Row) => at.setUTCDate(at.getUTCDate() + 30),
  time: ({ at }: Row) => at.getTime(),
  age: ({ at }: Row) => Date.now() - at.getTime() + Math.random(),
}

type Rows = { readonly rows: Table<Row> }

const reducers = {
  add({ rows }: Rows) {
    // A snapshot restores a short row immediately, and a long one when it is first read.
    rows.set('short', { at: new Date(dayMs), note: '' })
    rows.set('long', { at: new Date(dayMs), note: 'x'.repeat(100) })
  },
  times: ({ rows }: Rows) => [...rows].map(([, { at }]) => at.getTime()),
  remove: ({ rows }: Rows) => [rows.delete('short'), rows.delete('long')],
}

const plain = defineMachine({
  name: 'rows',
  version: 1,
  initial: () => ({ rows: new Table<Row>() }),
  reducers,
})

const indexed = {
  name: 'rows',
  initial: () => ({ rows: new Table<Row>().indexedBy(carelessIndexes) }),
  reducers: {
    ...reducers,
    lookUp: ({ rows }: { readonly rows: Table<Row, Record<keyof typeof carelessIndexes, number>> }) =>
      [
        rows.where('nextMonth', 31 * dayMs),
        rows.where('time', dayMs),
        rows.whereRange('age', { below: 0 }),
      ].map((entries) => [...entries].length),
  },
}

const checks = [['times'], ['lookUp'], ['remove'], ['lookUp']] as const
const expected = [
  [dayMs, dayMs],
  [2, 2, 2],
  [true, true],
  [0, 0, 0],
]

test('index functions that move a Date or read the clock give a restarted replica the same rows and keys', () => {
  const machine = defineMachine({ ...indexed, version: 1 })
  const groups = [startGroup(machine), startGroup(machine)]
  applyToAll(groups, [['add']])

  groups[1]?.restart()

  equal(applyToAll(groups, checks), expected)
})

test('the same holds if a migration adds them', () => {
  const machine = defineMachine({
    ...indexed,
    version: 2,
    previous: plain,
    migrate: (state) => state as never,
  })
  const groups = [startGroup(machine), startGroup(machine)]
  applyToAll(groups, [['add']])

  groups[1]?.restart()
  for (const group of groups) group.apply(viewWithoutGuard({ version: 2 }))

  equal(applyToAll(groups, checks), expected)
})

test('under protocol 1, an index function moves the Date of its row, as it always did', () => {
  const group = startGroup(defineMachine({ ...indexed, version: 1 }), { protocol: 1 })

  equal(applyToAll([group], [['add'], ['times']]), [undefined, [31 * dayMs, 31 * dayMs]])
})

test.run()
