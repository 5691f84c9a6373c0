import { test } from 'uvu'
import { equal, is, not, ok } from 'uvu/assert'
import { noBallot } from './ballot.ts'
import { firstGroup, replaces, sameGroup } from './group.ts'
import { convertGroupId } from './prerelease.ts'

const generation = (number: number, nodeid = 1) =>
  convertGroupId({ random: 77, generation: { ...noBallot, number, nodeid }, replaced: [] })

test('a group that was never forced keeps its id', () => {
  const { prerelease, ...id } = generation(0, 0)

  equal(id, firstGroup(77))
})

test('a forced generation keeps the origin, so that services do not take it for a restore', () => {
  is(generation(5).origin, 77)
})

test('a forced generation replaces those before it, and a recovery replaces it', () => {
  const recovered = { random: 78, origin: 77, startedMs: Date.UTC(2027, 0) }
  const line = [generation(0, 0), generation(5), generation(9), recovered]

  for (const [i, earlier] of line.entries()) {
    for (const later of line.slice(i + 1)) {
      ok(replaces(later, earlier))
      not.ok(replaces(earlier, later))
    }
  }
})

test('two sides that were forced separately never become one group', () => {
  const [left, right] = [generation(5, 1), generation(5, 2)]

  not.ok(sameGroup(left, right))
  is.not(replaces(left, right), replaces(right, left))
})

test.run()
