import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { namesOf, unknownName } from './check-options.ts'

const known = ['voters', 'view', 'no-quorum', 'onMembership']

test('known names and an empty list are accepted', () => {
  assert.is(unknownName(['view', 'voters'], known, 'option '), null)
  assert.is(unknownName([], known, 'option '), null)
})

const typos: readonly [typo: string, intended: string][] = [
  ['voter', 'voters'],
  ['votres', 'voters'],
  ['vieww', 'view'],
  ['noQuorum', 'no-quorum'],
  ['onmembership', 'onMembership'],
  ['onMembershp', 'onMembership'],
]

for (const [typo, intended] of typos) {
  test(`an error about ${typo} suggests ${intended}`, () => {
    assert.is(unknownName([typo], known, 'option '), `there is no option ${typo}. Did you mean ${intended}?`)
  })
}

test('if no known name is similar, the error lists all known names', () => {
  const all = 'Valid names: voters, view, no-quorum, onMembership'
  assert.is(unknownName(['voters', 'vow'], known, 'limits.'), `there is no limits.vow. ${all}`)
})

test('namesOf accepts only the complete list of the property names of a type', () => {
  assert.equal(namesOf<{ a: 1; b?: 2 }>({ a: true, b: true }), ['a', 'b'])
  // @ts-expect-error b is missing
  namesOf<{ a: 1; b?: 2 }>({ a: true })
  // @ts-expect-error c is not a property
  namesOf<{ a: 1 }>({ a: true, c: true })
})

test.run()
