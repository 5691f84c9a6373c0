// Mutation tests for the workloads. A planted bug is a source edit like those in seeded-faults.ts, except
// that no scenario targets it. Random seeds must find each bug, which shows that the workloads and their
// checks are sensitive enough.

import type { SeededFault } from './seeded-faults.ts'

interface PlantedBug extends Omit<SeededFault, 'scenario'> {
  /** Matches the expected failure. Any other failure would only show that the simulation is broken. */
  readonly report: RegExp
}

const client = 'services/client/src'
const dispatch = 'services/server/src/dispatch'

export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  'query-skips-read': {
    report: /confirmed|linearizable|no order of the operations|misses/i,
    fault: "A query returns its node's own state, without a linearizable read.",
    changes: [
      {
        file: `${dispatch}/run/call.ts`,
        text: 'this.node.read(timed)',
        becomes: 'this.node.replica.status.primary ? timed(this.node.state) : this.node.read(timed)',
      },
      // Watches use the same method. They keep their read barrier here, because their checks could otherwise
      // fail before a stale query is detected.
      { file: `${dispatch}/watches/open-watch.ts`, text: 'await call.read(', becomes: 'await node.read(' },
    ],
  },
  'watch-skips-barrier': {
    report: /A new watch has|has gone back|fits no state/,
    fault: 'A watch opens without its read barrier.',
    changes: [{ file: `${dispatch}/watches/open-watch.ts`, text: 'await call.read(() => undefined)' }],
  },
  'watch-misses-deletions': {
    report: /instead of|fits no state|catches up/,
    fault: 'A resumed watch leaves out the rows that were deleted while it was disconnected.',
    changes: [
      {
        file: `${dispatch}/watches/live-query.ts`,
        text: 'diff.lastKey = change.key',
        becomes: 'if (this.#isOpening && change.after === undefined) continue\ndiff.lastKey = change.key',
      },
    ],
  },
  'watch-keeps-deleted-rows': {
    report: /instead of|fits no state|catches up/,
    fault: 'A watch that starts over does not report the rows that are gone.',
    changes: [
      {
        file: `${client}/base/streams/watches.ts`,
        text: '...missedDeletions, ',
      },
    ],
  },
  'store-watch-keeps-deleted-keys': {
    report: /The watch has other keys/,
    fault: 'After a compaction, a store watch does not report the keys that are gone.',
    changes: [
      {
        file: `${client}/store/watch.ts`,
        text: 'new Map(this.#knownKeys)',
        becomes: 'new Map<string, KeyName>()',
      },
    ],
  },
  'store-watch-repeats': {
    report: /The watch repeats/,
    fault: 'A store watch repeats changes after a reconnect.',
    changes: [{ file: `${client}/store/watch.ts`, text: 'revision = change.revision' }],
  },
  'position-survives-recovery': {
    report: /other rows than the recovered|The events have reported/,
    fault: 'Watches and events continue from a position in a log that a recovery has replaced.',
    changes: [
      { file: 'services/server/src/service/waits.ts', text: 'this.#replica.history.id', becomes: '0' },
    ],
  },
  'revision-survives-recovery': {
    report: /The revision has fallen/,
    fault: 'The store reuses the revisions of lost changes.',
    changes: [
      {
        file: 'services/store/src/machine/compaction.ts',
        text: 'groupRevision >= ctx.firstRevision',
        becomes: 'true',
      },
    ],
  },
  'session-survives-recovery': {
    report: /take locks again|released is held again/,
    fault: 'A session is renewed although a recovery may have lost its releases.',
    changes: [
      {
        file: 'services/locks/src/machine/sessions.ts',
        text: 'session.revision < ctx.firstRevision',
        becomes: 'false',
      },
    ],
  },
  'events-skip-the-gap': {
    report: /The events have reported/,
    fault: 'An event stream that has fallen behind the history skips to the newest entry.',
    changes: [
      {
        file: `${dispatch}/watches/history-feed.ts`,
        text: 'const error = this.position',
        becomes:
          'if (this.position && this.position.index < options.history.first) this.position = null\nconst error = this.position',
      },
    ],
  },
  'handler-lease-from-response': {
    report: /still runs after its lease/,
    fault: 'A handler counts its lease from the response.',
    changes: [{ file: `${client}/jobs/work.ts`, text: 'response.sentAtMs', becomes: 'performance.now()' }],
  },
  'live-value-survives-logout': {
    fault: "A live value keeps the previous user's rows until the next user's rows arrive.",
    report: /sees the letter/,
    changes: [
      { file: `${client}/base/streams/live-values.ts`, text: 'for (const value of values) value.clear()' },
    ],
  },
  'command-changes-its-user': {
    fault: "An open command continues with the next user's token.",
    report: /has run as/,
    changes: [
      {
        file: `${client}/base/login.ts`,
        text: 'previous.end(loginEndedError())',
        becomes:
          'for (const node of previous.all) Object.assign(node, { credentials: this.#nodes.current.credentials })',
      },
    ],
  },
  'ban-spares-streams': {
    fault: "A banned user's streams continue.",
    report: /after a ban/,
    changes: [
      {
        file: 'services/server/src/access/logins.ts',
        text: 'login.update(latest)',
        becomes: 'login.update(latest ?? identity)',
      },
    ],
  },
  'streams-keep-their-claims': {
    fault: 'A stream keeps the claims that it was opened with.',
    report: /after a move/,
    changes: [
      {
        file: 'services/server/src/access/logins.ts',
        text: 'callerOf(latest), callerOf(this.identity)',
        becomes: 'callerOf(latest).name, callerOf(this.identity).name',
      },
    ],
  },
  'proxy-error-is-unapplied': {
    report: /false outcome 'unapplied'/,
    fault: "A proxy's error counts as unapplied.",
    changes: [
      {
        file: `${client}/base/errors.ts`,
        text: "'unknown' || !isFromNode(response) ||",
        becomes: "'unknown' ||",
      },
    ],
  },
}
