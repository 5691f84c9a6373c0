import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { findDependence } from './remaining-voters.ts'

const reports = {
  ready: { state: 'ready', drain: null },
  silent: { state: 'silent', drain: null },
  behind: { state: 'catching-up', drain: null },
  drained: { state: 'ready', drain: { until: 'resume', effects: [], isLeading: false } },
  stopping: { state: 'ready', drain: { until: 'restart', effects: [], isLeading: false } },
} as const

// Node 1 is about to stop. All nodes but node 2 are ready. `next` is the new voter set during a change.
// `away` is `undefined` if node 1 can be spared, and otherwise lists the unavailable voters.
for (const [policy, nodeids, next, secondState, away] of [
  ['majority', [1, 2, 3], null, 'ready', undefined],
  ['majority', [1, 2, 3], null, 'drained', undefined],
  ['majority', [1, 2, 3], null, 'silent', [2]],
  ['majority', [1, 2, 3], null, 'behind', [2]],
  ['majority', [1, 2, 3], null, 'stopping', [2]],
  ['majority', [1, 2, 3, 4], null, 'silent', [2]],
  ['majority', [1, 2, 3, 4, 5], null, 'silent', undefined],
  ['majority', [2, 3, 4], null, 'silent', undefined],
  ['majority', [1, 3, 4], [1, 2, 3], 'silent', [2]],
  ['majority', [1, 2], null, 'ready', []],
  ['majority', [1], null, 'ready', []],
  ['votequorum', [1, 2], null, 'ready', undefined],
  ['votequorum', [1, 2], null, 'behind', [2]],
] as const) {
  test(`${policy} of ${nodeids}${next ? ` and ${next}` : ''} with node 2 ${secondState} ${away ? 'needs' : 'can spare'} node 1`, () => {
    const nodes = [1, 2, 3, 4, 5].map((node) => ({ node, ...reports[node === 2 ? secondState : 'ready'] }))
    equal(findDependence({ group: 'mail', voters: { policy, nodeids, next }, nodes }, 1)?.away, away)
  })
}

test.run()
