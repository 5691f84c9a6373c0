import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { TurnCache } from './turn-cache.ts'

test('a result is shared only for a frozen key, the same variant and the same turn', async () => {
  const cache = new TurnCache<number>()
  let count = 0

  /** Each cache miss returns the next number, so a repeated number is a hit. */
  const get = (key: object, variant: string): number => cache.get(key, variant, () => ++count)
  const frozen = Object.freeze({})
  const mutable = {}

  equal([get(frozen, 'a'), get(frozen, 'a'), get(frozen, 'b')], [1, 1, 2])
  equal([get(mutable, 'a'), get(mutable, 'a')], [3, 4])

  await turn()
  is(get(frozen, 'b'), 5)
})

test.run()
