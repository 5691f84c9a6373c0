// Seeded faults in how a transport turns Corosync's notifications into views.

import type { FaultyRule } from './faulty-rule.ts'

export const faultsInViews = {
  'first-nodes-of-ring': {
    rule: 'F7',
    fault:
      'A joining process keeps the first nodes that are reported for a ring, which may be those of the old ring.',
    file: 'ports/view-merger.ts',
    text: 'sameRing(a.ring, b.ring) && a.nodeids.join() === b.nodeids.join()',
    becomes: 'sameRing(a.ring, b.ring)',
  },
} satisfies Record<string, FaultyRule>
