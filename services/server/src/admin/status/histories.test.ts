// Tests the advice for replaced nodes with forged reports. test/advice/sides.slow.test.ts follows it.

import type { NodeReport } from '@quorate/client'
import { test } from 'uvu'
import { match, not } from 'uvu/assert'
import { explainRecoveries } from './histories.ts'
import { placeholderReport } from './reports.ts'

const replaced = { code: 'replaced', message: '', hint: '', node: null, isCritical: true }
const retired = { groupId: 7, applied: 205, stored: 205, problems: [replaced] }
const recovered = { groupId: 7, recoveredMs: 1000, applied: 6, stored: 6, state: 'ready' } as const

/** Returns the hint of the first node. */
function adviseOn(...changes: Partial<NodeReport>[]): string {
  const nodes = changes.map((change, index) => {
    return {
      ...placeholderReport,
      node: index + 1,
      availability: 'blocked' as const,
      heardMs: 0,
      drain: null,
      urls: [],
      ...change,
    }
  })
  return `${explainRecoveries(nodes)[0]?.problems[0]?.hint}`
}

test('the advice to keep the old side names a longer log, and a node that does not report', () => {
  const hint = adviseOn(retired, { ...retired, applied: 200, stored: 233 }, { state: 'silent' }, recovered)

  match(hint, /on the host of node 1\. .* node 2 has stored 233 entries, and node 3 does not report/)
  not.match(adviseOn(retired, retired, recovered), 'may lack')
})

test('a reset is advised only beside a ready node of a later group', () => {
  match(adviseOn(retired, recovered), 'reset --yes')

  for (const change of [
    { state: 'no-quorum' },
    { state: 'silent' },
    { recoveredMs: null },
    { groupId: 8 },
  ] as const) {
    not.match(adviseOn(retired, { ...recovered, ...change }), 'reset', JSON.stringify(change))
  }
})

test.run()
