// Faults in the halt of replicas whose states differ.

import type { FaultyRule } from './faulty-rule.ts'

export const faultsInHalt = {
  'halt-sends-commands': {
    rule: 'R13.9',
    fault: 'A replica that knows that the states differ still sends new commands.',
    file: 'protocol/engine.ts',
    text: 'if (isHalted(state)) rejectWaitingCommands(state)',
  },
  'halt-confirms-sent-commands': {
    rule: 'R13.9',
    fault: 'A replica confirms the commands that were in flight when it learned that the states differ.',
    file: 'protocol/digests.ts',
    text: '  abandonSentCommands(state)\n',
  },
  'halt-serves-reads': {
    rule: 'R13.9',
    fault: 'A replica that knows that the states differ still serves linearizable reads.',
    file: 'protocol/reads.ts',
    text: 'if (isHalted(state)) {',
    becomes: 'if (false) {',
  },
  'halt-with-ticks': {
    rule: 'R13.9',
    fault: 'A replica that knows that the states differ still fires timers.',
    file: 'protocol/time.ts',
    text: 'if (isHalted(state)) return false',
  },
  'halt-without-end': {
    rule: 'R13.9',
    fault: 'A replica stays halted after a majority has agreed again.',
    file: 'protocol/digests.ts',
    text: 'digests.differsAt !== null && index < digests.differsAt',
    becomes: 'digests.differsAt !== null',
  },
} satisfies Record<string, FaultyRule>
