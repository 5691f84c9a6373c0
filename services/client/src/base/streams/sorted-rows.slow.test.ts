import assert from 'node:assert/strict'
import { Random } from '@quorate/testkit/internal/simulation'
import { test } from 'uvu'
import { SortedRows } from './sorted-rows.ts'

const keys = ['', '10', '9', 'B', 'a', 'a/1', '__proto__', 'ä', '😀', '\uffff']

test('after random changes, every earlier snapshot still matches its sorted Map', () => {
  const random = new Random(1)
  const history = [{ rows: SortedRows.empty, model: new Map<string, unknown>() }]

  // The loop also visits the snapshots that it appends. A change to `undefined` deletes the row.
  for (const { rows, model } of history) {
    if (history.length === 500) break

    const changes = new Map(
      Array.from({ length: random.below(8) }, () => [
        random.pick(keys),
        random.pick([undefined, null, 0, 1]),
      ]),
    )

    const kept = [...new Map([...model, ...changes])].filter(([, row]) => row !== undefined)
    history.push({ rows: rows.with(changes), model: new Map(kept.sort(([a], [b]) => (a < b ? -1 : 1))) })
  }

  for (const { rows, model } of history) assert.deepEqual(readAll(rows), readAll(model))
})

function readAll(rows: ReadonlyMap<string, unknown>): unknown[] {
  const visited: unknown[] = []
  rows.forEach((row, key) => void visited.push(key, row))
  const found = keys.map((key) => [rows.has(key), rows.get(key)])
  return [rows.size, [...rows], [...rows.entries()], [...rows.keys()], [...rows.values()], visited, found]
}

test('changes without an effect return the same object', () => {
  const rows = SortedRows.empty.with(new Map([['a', 1]]))
  assert.equal(rows.with(new Map(Object.entries({ a: 1, b: undefined }))), rows)
})

test('deep comparisons and proxies see the rows', () => {
  const create = (row: number) => SortedRows.empty.with(new Map([['a', row]]))

  assert.deepEqual(create(1), create(1))
  assert.notDeepEqual(create(1), create(2))
  assert.deepEqual(readAll(new Proxy(create(1), {})), readAll(create(1)))
})

test.run()
