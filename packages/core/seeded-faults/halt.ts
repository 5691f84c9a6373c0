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
    text: 'difference !== null && index < difference.index',
    becomes: 'digests.halt !== null || (difference !== null && index < difference.index)',
  },
  'halt-waits-for-every-voter': {
    rule: 'R13.10',
    fault: 'A dispute never becomes a halt while one voter is silent.',
    file: 'protocol/digests.ts',
    text: 'const disputeMsMax = 3000',
    becomes: 'const disputeMsMax = Number.POSITIVE_INFINITY',
  },
  'halt-postponed-by-disputes': {
    rule: 'R13.10',
    fault: 'Each disputed digest restarts the timeout, so a busy group never halts.',
    file: 'protocol/digests.ts',
    text: 'earlier?.haltAtMs ?? ',
  },
  'halt-after-decided-dispute': {
    rule: 'R13.10',
    fault: 'A replica halts over a dispute that a majority has decided in its favour.',
    file: 'protocol/digests.ts',
    text: '  digests.dispute = null\n  if (isHalted(state))',
    becomes: '  if (isHalted(state))',
  },
  'halt-not-stored': {
    rule: 'R13.11',
    fault: 'A restarted replica serves until it has compared the states again.',
    file: 'protocol/persist.ts',
    text: '...(digests.halt !== null && { halt: digests.halt }),',
  },
  'stored-halt-without-warning': {
    rule: 'R13.11',
    fault: 'A restarted replica is halted, but does not say why.',
    file: 'protocol/round/view.ts',
    text: 'if (state.view === null) repeatHaltWarning(state)',
  },
  'stored-halt-without-end': {
    rule: 'R13.11',
    fault: 'A stored halt needs a majority of different stores to end, although nobody disputes the state.',
    file: 'protocol/digests.ts',
    text: 'if (index >= halt.index) endHalt(state)',
  },
  'stored-halt-ends-alone': {
    rule: 'R13.11',
    fault: 'A stored halt ends before all voters of the epoch have reported.',
    file: 'protocol/digests.ts',
    text: '} else if (haveAllReported) {',
    becomes: '} else {',
  },
  'stored-halt-ends-at-earlier-index': {
    rule: 'R13.11',
    fault: 'Digests from before the states began to differ end a stored halt.',
    file: 'protocol/digests.ts',
    text: 'if (index >= halt.index) endHalt(state)',
    becomes: 'endHalt(state)',
  },
  'stored-halt-stays-provisional': {
    rule: 'R13.11',
    fault: 'A restarted replica that has seen the dispute again resumes as soon as the other side leaves.',
    file: 'protocol/digests.ts',
    text: 'if (halt === null || !isHaltProvisional) return',
    becomes: 'if (halt === null) return',
  },
} satisfies Record<string, FaultyRule>
