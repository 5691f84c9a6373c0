// Faults in the detection of a voter whose disk has gone back in time.

import type { FaultyRule } from './faulty-rule.ts'

export const faultsInRollback = {
  'rolled-back-voter-counts': {
    rule: 'R2.3',
    fault: 'A voter counts as intact although a member has seen it ack more than it shows.',
    file: 'protocol/round/primary.ts',
    text: 'if (isRolledBack) return false',
  },
  'rolled-back-voter-denies-acks': {
    rule: 'R2.3',
    fault: 'A round believes what a rolled-back voter says about its own acks.',
    file: 'protocol/round/choose-log.ts',
    text: ' && !voter.isRolledBack',
  },
  'uncommitted-acks-accuse': {
    rule: 'R2.3',
    fault: 'A healthy voter that had to cut off its last entries counts as rolled back.',
    file: 'protocol/round/rollback.ts',
    text: 'Math.min(ack.index, commit)',
    becomes: 'ack.index',
  },
} satisfies Record<string, FaultyRule>
