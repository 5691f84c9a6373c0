// Seeded faults in the rules by which replicas perform effects (docs/protocol/state.md).

import type { FaultyRule } from './faulty-rule.ts'

export const faultsInEffects = {
  'effect-without-lease': {
    rule: 'R14.3',
    fault: 'A replica that is cut off continues to perform an effect that another one has taken over.',
    file: 'replica/effects/worker-lease.ts',
    text: 'return worker.leaseEndMs - clockMarginMs(worker) - this.#options.clusterTimeMs()',
    becomes: 'return Number.MAX_SAFE_INTEGER',
  },
  'lease-without-clock-margin': {
    rule: 'R14.4',
    fault: 'When the clock of one member leaps, two replicas perform an effect at the same time.',
    file: 'replica/effects/worker-lease.ts',
    text: 'leapMsMax + leaseTtlMs(worker) / 10',
    becomes: '0',
  },
  'attempt-ends-before-its-work': {
    rule: 'R14.5',
    fault: 'An effect is performed again while a child process of its last attempt is still at work.',
    file: 'replica/effects/attempt.ts',
    text: 'while (this.#backgroundWork.size > 0) await Promise.allSettled(this.#backgroundWork)',
  },
  'unfit-result-reported-for-ever': {
    rule: 'R14.6',
    fault: 'An effect whose result is too large for a message never ends.',
    file: 'replica/effects/worker.ts',
    text: "['BadOption', 'Unserializable'].includes(error.code)",
    becomes: "error.message === ''",
  },
} satisfies Record<string, FaultyRule>
