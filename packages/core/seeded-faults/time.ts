// Seeded faults in the rules for time (docs/protocol/time.md) and for revisions (R10.7).

import type { FaultyRule } from './faulty-rule.ts'

export const faultsInTime = {
  'time-leaps': {
    rule: 'R11.9',
    fault: 'One wrong clock can move cluster time by any amount, and leases expire early.',
    file: 'protocol/time.ts',
    text: 'Math.max(timeMs, votersMs) + leapMsMax',
    becomes: 'Math.max(timeMs, votersMs) + Number.POSITIVE_INFINITY',
  },
  'clocks-not-reported': {
    rule: 'R11.4',
    fault: "When clocks are set, the group's time of day is corrected only at the next view.",
    file: 'protocol/proposals.ts',
    text: 'if (state.clockDue && mayTick(state)) sendClock(state, installed)',
  },
  'clock-reports-unlimited': {
    rule: 'R11.4',
    fault: 'A clock that is set again and again fills the log.',
    file: 'protocol/time.ts',
    text: 'reportDueMs < nowMs + clockReportBurst * clockReportIntervalMs',
    becomes: 'true',
  },
  'clocks-read-before-the-disk': {
    rule: 'R11.4',
    fault: 'After each view, voters with slow disks propose a CLOCK entry that nobody needs.',
    file: 'protocol/round/promise.ts',
    text: 'timeMs: clusterTimestamp(state), wallMs: wallTimestamp(state)',
    becomes:
      'timeMs: clusterTimestamp(state), wallMs: wallTimestamp(state) - Math.round(state.nowMs - promise.atMs)',
  },
  'clocks-of-last-epoch': {
    rule: 'R11.4',
    fault: 'A voter checks its clock before it has applied the VIEW entry, and may report it needlessly.',
    file: 'protocol/time.ts',
    text: 'if (applied <= installed.install.base) return',
  },
  'clocks-of-others': {
    rule: 'R4.8',
    fault: 'One member can change the time of day, because it can report the clocks of others.',
    file: 'protocol/append.ts',
    text: "role === 'voter' && body.nodeid === nodeid",
    becomes: 'true',
  },
  'epoch-takes-later-time': {
    rule: 'R11.3',
    fault: 'One of two clocks can put cluster time forward at a view.',
    file: 'protocol/round/choose-time.ts',
    text: '(a, b) => b - a',
    becomes: '(a, b) => a - b',
  },
  'survivor-sets-time': {
    rule: 'R11.3',
    fault: 'The only voter that has not restarted can put cluster time forward against a majority.',
    file: 'protocol/round/choose-time.ts',
    text: ', agreedMax(estimates)',
  },
  'epoch-starts-before-log': {
    rule: 'R11.3',
    fault: 'A clock that is behind lets an epoch start before the time of its log.',
    file: 'protocol/round/choose-time.ts',
    text: 'Math.max(logTimeMs, ',
    becomes: 'Math.max(0, ',
  },
  'restart-trusts-one-clock': {
    rule: 'R11.8',
    fault: 'After a restart, the wall clock of the voter that stopped last can expire all leases.',
    file: 'protocol/round/choose-time.ts',
    text: 'Math.min(confirmedMs, ',
    becomes: 'Math.min(inLatestEpoch.length > 0 ? Number.POSITIVE_INFINITY : confirmedMs, ',
  },
  'restore-trusts-old-clock': {
    rule: 'R11.8',
    fault: 'A restored group takes its time from the clocks of the hosts that made and restored the backup.',
    file: 'protocol/round/choose-time.ts',
    text: ' && !sameBallot(epoch.ballot, noBallot)',
  },
  'slow-clock-stays': {
    rule: 'R11.2',
    fault: "A member keeps an estimate that is behind the voters', and grants leases that expire early.",
    file: 'protocol/time.ts',
    text: 'raiseEstimate(state, installed.votersMs)',
  },
  'skew-ignored': {
    rule: 'R11.13',
    fault: 'After an idle day, a member with a slow clock grants leases that expire early.',
    file: 'protocol/time.ts',
    text: 'isAhead || ',
  },
  'writer-never-compares': {
    rule: 'R11.13',
    fault: 'The only writer never notices that its clock is slow.',
    file: 'protocol/reads.ts',
    text: '&& isComparisonDue(state, installed)',
    becomes: '&& !isEstimateAcceptable(state, installed)',
  },
  'proposals-hide-stall': {
    rule: 'R11.14',
    fault: 'Entries that cannot be committed use up the leases of living holders.',
    file: 'protocol/proposals.ts',
    text: ' && !isStalled(state, installed)',
  },
  'clock-blamed-by-minority': {
    rule: 'R11.10',
    fault: 'A node with the right clock is told to correct it.',
    file: 'protocol/time.ts',
    text: 'isConfirmed(timeOfDay, wrongMsMin)',
    becomes: 'timeOfDay.clocks.length > 0',
  },
} satisfies Record<string, FaultyRule>

/** These faults change the replicated state, and not the protocol. */
export const faultsInMachine = {
  'digest-with-messages': {
    rule: 'R13.8',
    fault: 'The digest of a state covers the messages of rejections.',
    file: 'machine/state/group-state.ts',
    text: 'saveSession(session, { withMessages: false })',
    becomes: 'saveSession(session, { withMessages: true })',
  },
  'keys-without-total': {
    rule: 'R10.8',
    fault: 'Many clients together fill the heap with idempotency keys.',
    file: 'machine/state/idempotency-keys.ts',
    text: ' - this.#bytesByPool[pool]',
  },
  'lower-sequence-runs': {
    rule: 'R10.12',
    fault: 'A late copy runs again once a later command has replaced its outcome.',
    file: 'machine/state/keyed-commands.ts',
    text: "if (sequence < latestSequence) return reject('$superseded')",
  },
  'record-expires-with-last-command': {
    rule: 'R10.12',
    fault:
      "A client's record expires before the deadline of an earlier command, whose late copy then runs again.",
    file: 'machine/state/idempotency-keys.ts',
    text: 'Math.max(expiresAtMs, expiryOf(previous))',
    becomes: 'expiresAtMs',
  },
  'copy-runs-after-deadline': {
    rule: 'R10.12',
    fault: "A late copy runs again once its client's record has expired.",
    file: 'machine/state/keyed-commands.ts',
    text: "if (lateMs > 0) return reject(lateMs > graceMs ? '$forgotten' : '$late')",
  },
  'state-grows-without-limit': {
    rule: 'R10.11',
    fault: 'Commands add to the state until all replicas run out of memory.',
    file: 'machine/run/context.ts',
    text: 'this.bytes >= this.#callLimits.share(this.stateBytesMax)',
    becomes: 'false',
  },
  'timers-escape-share': {
    rule: 'R10.11',
    fault: "A user's timers fill the room that is reserved for the group's own identities.",
    file: 'machine/state/due-timers.ts',
    text: 'this.isByUser = timer.isByUser',
  },
  'timers-ignore-counts': {
    rule: 'R10.11',
    fault: 'While no worker runs, a periodic timer starts effects until the heap is full.',
    file: 'machine/state/due-timers.ts',
    text: 'this.mayPostpone = timer.ttlMs === null',
    becomes: 'this.mayPostpone = timer.isByUser && timer.ttlMs === null',
  },
  'postponed-timers-spin': {
    rule: 'R10.11',
    fault: 'Many postponed timers run in vain each second, and keep every replica busy.',
    file: 'machine/state/due-timers.ts',
    text: 'this.#due.slice(0, index + 1)',
    becomes: 'this.#due',
  },
  'counts-drop-expiries': {
    rule: 'R10.11',
    fault: "One user's leases fill the effects, and another user's lease then never expires.",
    file: 'machine/run/call-limits.ts',
    text: 'this.#isCommand && size >= countMax',
    becomes: '!this.#mayPostpone && size >= countMax',
  },
  'absent-voter-loses-limit': {
    rule: 'R10.11',
    fault: 'While the voter with the smallest heap restarts, the state outgrows it.',
    file: 'machine/state/nodes.ts',
    text: 'mergeCapacities(voterCapacities, members)',
    becomes: 'mergeCapacities([], members)',
  },
  'time-of-day-by-minority': {
    rule: 'R11.4',
    fault: 'A minority of the voters can move the time of day while others are absent.',
    file: 'model/time-of-day.ts',
    text: "voters.policy === 'votequorum' ? scores : electorate",
    becomes: 'scores',
  },
  'slow-commits-stop-leases': {
    rule: 'R11.12',
    fault: 'If every commit is late, an abandoned lease never expires.',
    file: 'machine/state/timers.ts',
    text: ' - countedMs',
  },
  'views-use-up-leases': {
    rule: 'R11.12',
    fault: 'An outage with many rounds expires the leases of living holders.',
    file: 'machine/state/timers.ts',
    text: 'startsEpoch ? 0 : countedStallMs',
    becomes: 'countedStallMs',
  },
  'revisions-borrowed': {
    rule: 'R10.7',
    fault: 'Each force takes revisions from the future, which a later restore uses again.',
    file: 'machine/state/revisions.ts',
    text: 'isClockWrong ? lostRevisionsMax : 0',
    becomes: 'lostRevisionsMax',
  },
  'revisions-trust-clock': {
    rule: 'R10.7',
    fault: 'A force on a host whose clock was reset uses the revisions of lost entries again.',
    file: 'machine/state/revisions.ts',
    text: 'isClockWrong ? lostRevisionsMax : 0',
    becomes: '0',
  },
} satisfies Record<string, FaultyRule>
