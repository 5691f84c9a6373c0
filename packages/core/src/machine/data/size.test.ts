import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { takeSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { frozenCopy } from './frozen-copy.ts'
import { estimateBytes, estimateGrowth } from './size.ts'

const times = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index))

const shapes: Record<string, (id: number) => unknown> = {
  fraction: (id) => id + 0.5,
  bigint: (id) => BigInt(id) << 2000n,
  string: (id) => `${id}`.padEnd(1000),
  'wide string': (id) => `€${id}`.padEnd(1000),
  'short wide string': (id) => `€${id}`.padEnd(31),
  'slice of a long string': (id) => Buffer.alloc(1000, `${id} `).toString().slice(1, 50),
  bytes: () => new Uint8Array(1),
  date: (id) => new Date(id),
  'nested arrays': () => [[[[]]]],
  list: (id) => times(id % 50, String),
  record: (id) => ({ id, name: `${id}`, tags: ['a'], more: {} }),
  'object with a unique key': (id) => ({ [`k${id}`]: 0 }),
  'object with unique keys': (id) => Object.fromEntries(times(15, (index) => [`${id} ${index}`, 0])),
  dictionary: (id) => Object.fromEntries(times(200, (index) => [`${id} ${index}`, 0])),
  'sparse object': () => ({ 1000: 0, 2400: 0 }),
  map: (id) => new Map(times(id % 50, (index) => [index + id, index % 2 ? undefined : `${id}`])),
  set: (id) => new Set(times(id % 50, String)),
}

/** If the values of one test were collected during the next, they would hide its growth. */
const retained: unknown[] = []

function usedBytes(): number {
  // V8 keeps unused hidden classes for two collections.
  for (let count = 0; count < 3; count++) collectGarbage()
  return process.memoryUsage().heapUsed
}

for (const [name, make] of takeSample(Object.entries(shapes), 3)) {
  test(`${name}: the heap holds at most three times the estimate`, () => {
    // Enough values for about 2 MB.
    const count = Math.ceil(2e6 / estimateBytes(make(25)))
    const create = () => frozenCopy(times(count, make), name)
    const before = usedBytes()

    const values = create()
    retained.push(values)

    const ratio = (usedBytes() - before) / estimateBytes(values)
    assert.ok(ratio < 3, `${ratio}`)
  })
}

test('a long slice of a two-byte string takes one byte per character if its characters fit', () => {
  const before = usedBytes()

  const values = frozenCopy(
    times(500, (id) => `€${id}`.padEnd(4000).slice(1)),
    'parts',
  )
  retained.push(values)

  assert.ok(usedBytes() - before < 1.5 * estimateBytes(values))
})

test('estimateGrowth equals the difference between the two size estimates', () => {
  const values = Object.values(shapes).flatMap((make) => [make(10), make(13), { a: make(10) }, [make(13)]])
  for (const after of values) {
    for (const before of values) {
      assert.is(estimateGrowth(after, before), estimateBytes(after) - estimateBytes(before))
    }
  }
})

test.run()
