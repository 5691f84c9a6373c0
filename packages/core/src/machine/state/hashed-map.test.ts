import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { HashedMap } from './hashed-map.ts'

type Pair = readonly [key: string, value: number]

test('the fingerprint depends on the values, and not on their history', () => {
  const direct = new HashedMap<Pair>()
  const indirect = new HashedMap<Pair>()

  direct.put('a', ['a', 1])
  const first: Pair = ['a', 1]
  indirect.put('a', ['a', 2])
  assert.not.equal(indirect.fingerprint(), direct.fingerprint())

  indirect.put('a', first)
  indirect.put('b', ['b', 1])
  indirect.fingerprint()
  for (const value of [undefined, first]) indirect.put('a', value)
  for (const value of [['c', 1] as const, undefined]) indirect.put('c', value)
  indirect.put('b', undefined)
  assert.equal(indirect.fingerprint(), direct.fingerprint())
})

test('a fingerprint visits only the changed values', () => {
  let visited = 0
  // The callback counts the values that are hashed, and returns each one unchanged.
  const map = new HashedMap<Pair>((pair) => [visited++, pair][1])
  for (let index = 0; index < 100; index++) map.put(`${index}`, [`${index}`, 0])
  map.fingerprint()

  map.put('7', ['7', 1])
  map.fingerprint()

  // The 100 initial values, and then the old and the new value of '7'.
  assert.is(visited, 102)
})

test.run()
