// Uses thousands of items, because a short queue never compacts its array.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Fifo } from './fifo.ts'
import { choiceFrom } from './seeded-random.test-support.ts'

test('items keep their positions, whatever is removed before and after them', () => {
  const choose = choiceFrom(1)

  // Positions start at 7, and each item equals its own position.
  const queue = new Fifo<number>(7)
  let start = 7
  let end = 7

  for (let step = 0; step < 1000; step++) {
    for (let count = choose(2000); count > 0; count--) queue.push(end++)
    const position = start + choose(end - start + 1)

    if (choose(4) === 0) {
      queue.dropFrom(position)
      end = position
    } else {
      queue.dropBefore(position)
      start = position
    }

    const items = Array.from({ length: end - start }, (_, offset) => start + offset)
    assert.equal([queue.start, queue.end, queue.length, queue.last], [start, end, items.length, items.at(-1)])
    assert.equal(queue.slice(start - 1, start + 3), items.slice(0, 3))
    assert.equal(queue.slice(end - 3, end + 1), items.slice(-3))
    for (const item of items.slice(-3)) assert.is(queue.at(item), item)
    for (const outside of [start - 1, end]) assert.throws(() => queue.at(outside), RangeError)

    assert.is(queue.shift(), items[0])
    if (start < end) start += 1
  }
})

test.run()
