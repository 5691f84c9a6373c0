// Faults in the event loop that the simulator cannot show: its machines take no time, and it does not
// measure how soon a difference is noticed.

import type { FaultyRule } from './faulty-rule.ts'

export const faultsInLoop = {
  'no-pauses': {
    rule: 'R7.8',
    fault: 'A replica applies all committed entries in one turn of the event loop.',
    file: 'replica/loop/loop.ts',
    text: 'new Pacer(ports.clock.stopwatchMs)',
    becomes: 'new Pacer()',
  },
  'idle-without-digest': {
    rule: 'R13.1',
    fault: 'An idle group does not compare its states after the last entry.',
    file: 'replica/loop/loop.ts',
    text: 'this.#compareIfIdle()',
    becomes: 'void this.#compareIfIdle',
  },
  'digests-once-a-minute': {
    rule: 'R13.1',
    fault: 'A busy group compares its states only once a minute.',
    file: 'replica/loop/apply.ts',
    text: "? 'frequent' : null",
    becomes: '? null : null',
  },
} satisfies Record<string, FaultyRule>
