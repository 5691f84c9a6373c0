// Seeded faults in the rules by which an operator recovers a group (docs/protocol/membership.md).

import type { FaultyRule } from './faulty-rule.ts'

/** Faults in the record that a recovery writes. No running replica calls this code. */
export const faultsInRecoveredRecord = {
  'recovery-keeps-commit': {
    rule: 'R5.57',
    fault: 'A recovery does not count the whole log as committed.',
    file: 'protocol/new-group.ts',
    text: 'commit: lastIndex,',
    becomes: 'commit: old.commit,',
  },
  'blank-recovered': {
    rule: 'R5.57',
    fault: 'A replica that has fetched only a part of the log can replace the group.',
    file: 'protocol/new-group.ts',
    text: 'old.blank || ',
  },
  'recovery-keeps-voters': {
    rule: 'R5.58',
    fault: 'A recovered group waits for the voters that were lost.',
    file: 'protocol/new-group.ts',
    text: 'return { nodeids: [nodeid], policy }',
    becomes: 'return { nodeids, policy }',
  },
  'recovery-draws-origin': {
    rule: 'R5.59',
    fault: 'A recovered group is unrelated to the old one, which therefore continues beside it.',
    file: 'protocol/new-group.ts',
    text: 'origin: old.origin,',
    becomes: 'origin: input.random(),',
  },
  'recovery-trusts-clock': {
    rule: 'R5.59',
    fault: 'A recovery on a host whose clock is behind ranks before the group that it should replace.',
    file: 'protocol/new-group.ts',
    text: 'latestKnownMs + 1',
    becomes: '1',
  },
  'recovery-forgets-later-group': {
    rule: 'R5.59',
    fault: 'A recovery on a retired replica can rank before the group that retired it.',
    file: 'protocol/new-group.ts',
    text: 'replacedAtMs ?? old.startedMs',
    becomes: 'old.startedMs',
  },
} satisfies Record<string, FaultyRule>

export const faultsInRecovery = {
  'quorum-recovery-waits': {
    rule: 'R5.58',
    fault: 'With the policy `votequorum`, a recovered group waits for a voter that has retired.',
    file: 'protocol/round/votequorum.ts',
    text: 'isRecovered(promise.group)',
    becomes: 'false',
  },
  'never-retires': {
    rule: 'R5.60',
    fault: 'The old group keeps committing after it has heard of the recovered one.',
    file: 'protocol/receive.ts',
    text: "if ('group' in message) retireIfReplaced(state, message.group)",
  },
  'retires-in-epoch': {
    rule: 'R5.60',
    fault: 'A retired replica stays in its epoch.',
    file: 'protocol/round/retire.ts',
    text: `  leaveEpoch(state)
  dropInstall(state)
`,
  },
  'retirement-not-stored': {
    rule: 'R5.60',
    fault: 'A retired replica continues the old group after a restart.',
    file: 'protocol/persist.ts',
    text: 'replacedAtMs: state.replacedAtMs,',
    becomes: 'replacedAtMs: null,',
  },
  'retired-is-silent': {
    rule: 'R5.60',
    fault: 'A retired replica ignores PREPARE, so rounds wait for it.',
    file: 'protocol/receive.ts',
    text: "if (message.type === 'prepare') refuse(state, message.ballot, 'stranger')",
  },
  'replaced-group-stops-recovered': {
    rule: 'R5.61',
    fault: 'An INSTALL of the old group stops a member of the recovered one.',
    file: 'protocol/round/install.ts',
    text: ' || replaces(state.group, group)',
  },
  'replaced-group-counted': {
    rule: 'R5.61',
    fault: 'An empty coordinator asks the operator to choose between a group and the one that replaces it.',
    file: 'protocol/round/tally.ts',
    text: 'omitReplacedGroups(admitted)',
    becomes: 'admitted',
  },
  'replaced-group-conflicts': {
    rule: 'R5.61',
    fault: 'The recovered group reports a retired replica as a conflict.',
    file: 'protocol/round/strangers.ts',
    text: '!isRelated(claim)',
    becomes: 'true',
  },
} satisfies Record<string, FaultyRule>
