// Checks the rules for automatic voter changes, exhaustively for up to seven nodes.

import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { planChange, type Situation, type VoterSettings, voterSettings } from './plan.ts'

const defaults = voterSettings.parse({})

/**
 * The kinds of nodes. All but `standby` are voters: `away` is absent, `gone` has been absent long enough to
 * be replaced, and `unlisted` is missing from the node list. The rules ignore the order of the nodes.
 */
const kinds = ['working', 'away', 'gone', 'unlisted working', 'unlisted away', 'standby'] as const
type Kind = (typeof kinds)[number]

function toSituation(nodes: readonly Kind[]): Situation {
  const find = (pattern: RegExp): number[] =>
    nodes.flatMap((kind, index) => (pattern.test(kind) ? [index + 1] : []))
  return {
    voters: find(/working|away|gone/),
    listed: find(/^(?!unlisted)/),
    working: find(/working/),
    gone: find(/gone/),
    standbys: find(/standby/),
  }
}

function* combinations(count: number, from: number = 0): Iterable<Kind[]> {
  yield []
  if (count === 0) return
  for (const [index, kind] of kinds.entries()) {
    if (index >= from) for (const rest of combinations(count - 1, index)) yield [kind, ...rest]
  }
}

/** Counts how many voters can fail, one after the other, before the majority is lost. */
function faultTolerance({ voters, working }: Situation): number {
  let failures = -1
  while (2 * (working.length - failures - 1) > voters.length) failures++
  return failures
}

/** Applies planned changes until none is left, and returns each situation along the way. */
function settle(first: Situation, settings: VoterSettings): Situation[] {
  const change = planChange(first, settings)
  if (change === null) return [first]

  const { add, remove } = change
  ok(add.length <= 1 && remove.length <= 1 && add.every((nodeid) => first.standbys.includes(nodeid)))

  const without = (list: readonly number[], gone = remove): number[] =>
    list.filter((nodeid) => !gone.includes(nodeid))
  const next = {
    listed: first.listed,
    voters: [...without(first.voters), ...add],
    working: [...without(first.working), ...add],
    gone: without(first.gone),
    standbys: without(first.standbys, add),
  }

  return [first, ...settle(next, settings)]
}

test('no change loses the majority, exceeds the limit, or lowers fault tolerance unless the list shrank', () => {
  let changes = 0

  for (const situation of [...combinations(7)]
    .map(toSituation)
    .filter((candidate) => faultTolerance(candidate) >= 0)) {
    for (const followNodeList of [true, false]) {
      for (const max of [1, 3, 5]) {
        const steps = settle(situation, { ...defaults, followNodeList, max })
        for (const [index, after] of steps.slice(1).entries()) {
          const before = steps[index] as Situation
          const label = JSON.stringify({ followNodeList, max, before, after })
          const removed = before.voters.filter((nodeid) => !after.voters.includes(nodeid))
          const hasShrunk = removed.some((nodeid) => !before.listed.includes(nodeid))

          ok(faultTolerance(after) >= (hasShrunk ? 0 : faultTolerance(before)), label)
          ok(after.voters.length <= Math.max(max, before.voters.length), label)
          ok(hasShrunk || removed.every((nodeid) => before.gone.includes(nodeid)), label)
          ok(followNodeList || (!hasShrunk && after.voters.length === before.voters.length), label)

          changes++
        }
      }
    }
  }

  ok(changes > 1_000)
})

test('the group settles on the documented voters', () => {
  const working = (count: number): Kind[] => Array(count).fill('working')

  // Each case has the kinds of nodes 1, 2, and so on, the final voters, and any non-default settings.
  const cases: readonly (readonly [readonly Kind[], string, Partial<VoterSettings>?])[] = [
    [['working', 'standby', 'standby'], '1,2,3'],
    [[...working(4), 'standby', 'standby'], '1,2,3,4,5'],
    [[...working(4), 'standby', 'standby'], '1,2,3,4,5,6', { max: 7 }],
    [[...working(4), 'standby'], '1,2,3,4', { followNodeList: false }],
    [working(7), '1,2,3,4,5,6,7'],
    [[...working(4), 'away', 'standby'], '1,2,3,4,5'],
    [[...working(4), 'gone', 'standby'], '1,2,3,4,6'],
    [[...working(4), 'gone', 'standby'], '1,2,3,4,6', { followNodeList: false }],
    [[...working(2), 'gone'], '1,2,3'],
    [[...working(3), 'gone'], '1,2,3'],
    [[...working(2), 'unlisted away'], '1,2'],
    [[...working(4), 'unlisted away', 'standby'], '1,2,3,4,6'],
    [['working', 'away', 'unlisted working'], '1,2,3'],
  ]

  for (const [nodes, voters, settings] of cases) {
    equal(`${settle(toSituation(nodes), { ...defaults, ...settings }).at(-1)?.voters}`, voters, `${nodes}`)
  }
})

test.run()
