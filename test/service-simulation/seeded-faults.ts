// Mutation tests for the scenarios. A seeded fault is a small source edit that breaks one guarantee of the
// client, the server or a service. test/services/seeded-faults.all.test.ts builds a bundle with each fault,
// and expects the named scenario to fail.

/** Replaces a string that occurs exactly once in a file. */
export interface SourceEdit {
  /** Path relative to the workspace root. */
  readonly file: string

  readonly text: string

  /** The replacement. By default, `text` is removed. */
  readonly becomes?: string
}

export interface SeededFault {
  /** Describes the faulty behaviour. */
  readonly fault: string

  readonly changes: readonly SourceEdit[]

  /** The scenario that must detect the fault, identified by a unique prefix of its title. */
  readonly scenario: string
}

const base = 'services/client/src/base'
const machine = 'packages/core/src/machine'
const dispatch = 'services/server/src/dispatch'

export const seededFaults: Readonly<Record<string, SeededFault>> = {
  'forgets-lost-response': {
    fault: 'The rejection of a retry counts as unapplied, although an earlier copy got no response.',
    scenario: 'setValue is in doubt',
    changes: [
      {
        file: `${base}/errors.ts`,
        text: "response.mayHaveApplied ? 'unknown' : earlier",
        becomes: 'earlier',
      },
    ],
  },
  'returns-half-over-session': {
    fault: 'The caller gets a session that was slow to open, and that cannot be renewed in time.',
    scenario: 'a session survives if the disks become slow while it opens',
    changes: [{ file: 'services/client/src/locks/keep-alive.ts', text: 'safeMs / 2', becomes: 'safeMs' }],
  },
  'expiry-interrupts-commands': {
    fault: 'The expiry of a token interrupts every command, even a renewal.',
    scenario: 'a session survives the expiry',
    changes: [{ file: `${dispatch}/services.ts`, text: "end === 'revocation'", becomes: 'true' }],
  },
  'expiry-spares-long-polls': {
    fault: 'A command keeps waiting after its token has expired.',
    scenario: 'a command that waits is interrupted',
    changes: [{ file: `${dispatch}/services.ts`, text: ' || operation.waits === true' }],
  },
  'revocation-spares-commands': {
    fault: 'The queued commands of a revoked token are still submitted.',
    scenario: 'revoking a token stops',
    changes: [{ file: `${dispatch}/services.ts`, text: "end === 'revocation' || " }],
  },
  'takes-dropped-token-for-revoked': {
    fault: 'A token counts as revoked when the group drops it after its expiry.',
    scenario: 'a running command gets its response although the group drops',
    changes: [
      {
        file: 'services/server/src/access/admission.ts',
        text: 'hasExpired(current ?? holder)',
        becomes: 'current !== undefined && hasExpired(current)',
      },
    ],
  },
  'reopens-session-after-close': {
    fault: 'A waiting call keeps trying to open a session after its lock client has closed.',
    scenario: 'a closed lock client',
    changes: [{ file: 'services/client/src/locks/client.ts', text: 'this.#ownSession.stop()' }],
  },
  'overtakes-withdrawal': {
    fault: "A lock request does not wait for the withdrawal of the session's previous request.",
    scenario: 'the next request for a lock waits',
    changes: [
      { file: 'services/client/src/locks/lock.ts', text: 'withdrawals.length > 0', becomes: 'false' },
    ],
  },
  'trusts-keyless-rejection': {
    fault: "The group's rejection of one copy vouches for the others, although they share no key.",
    scenario: 'setValue is in doubt',
    changes: [{ file: `${base}/errors.ts`, text: ' && hasKey && ', becomes: ' && ' }],
  },
  'vouches-without-the-group': {
    fault: "A node says 'unapplied' for a command that has not reached the log.",
    scenario: "an operation's own rejection",
    changes: [
      { file: `${dispatch}/failures.ts`, text: 'untouched: undefined', becomes: "untouched: 'unapplied'" },
    ],
  },
  'own-key-is-fresh': {
    fault: "The client assumes that the caller's idempotency key has never been used.",
    scenario: "with the caller's own key",
    changes: [
      {
        file: `${base}/retry/decide.ts`,
        text: "terms.idempotency === 'key'",
        becomes: 'false',
      },
    ],
  },
  'renumbers-in-doubt': {
    fault: 'A command that may have been applied is sent again under a new number.',
    scenario: 'a command that may have been applied',
    changes: [{ file: `${base}/retry/decide.ts`, text: " || state.outcome === 'unknown')", becomes: ')' }],
  },
  'numbers-each-attempt': {
    fault: 'Each attempt of a command gets a new number.',
    scenario: 'a command whose response is lost',
    changes: [
      {
        file: `${base}/retry/exactly-once.ts`,
        text: 'numbered ??= this.#assignNumber(',
        becomes: 'numbered = this.#assignNumber(',
      },
    ],
  },
  'stays-on-its-connection': {
    fault: 'Behind one address, a client keeps the connection to a node that cannot serve it.',
    scenario: 'behind one address, calls, a watch and a lock',
    changes: [
      { file: `${base}/retry/loop.ts`, text: 'attempt.inFlight?.channel.retire()', becomes: 'void attempt' },
      { file: `${base}/streams/event-stream.ts`, text: 'channel?.retire()\n\n    //', becomes: '//' },
    ],
  },
  'trusts-a-hung-daemon': {
    fault: 'A node that hears nothing keeps its watches, and stays ready.',
    scenario: 'a node whose daemon hangs',
    changes: [
      { file: 'packages/monitor/src/silence.ts', text: 'this.#silenceMs < limitMs', becomes: 'true' },
    ],
  },
  'idleness-costs-the-majority': {
    fault: 'An idle node does not confirm its majority.',
    scenario: 'idleness, a pause',
    changes: [
      {
        file: 'packages/monitor/src/silence.ts',
        text: 'this.#silenceMs >= probeAfterMs',
        becomes: 'false',
      },
    ],
  },
  'estimates-by-client': {
    fault: "A client's cheap commands make room for its costly ones.",
    scenario: 'many cheap commands',
    changes: [
      {
        file: 'services/server/src/overload/command-window.ts',
        text: 'let flow = ',
        becomes: "command = ''\n    let flow = ",
      },
    ],
  },
  'window-without-a-cap': {
    fault: 'Any number of commands may be open while they seem cheap.',
    scenario: 'a lock survives if a cheap',
    changes: [
      {
        file: 'services/server/src/overload/command-window.ts',
        text: '{ client: 128, node: 512 }',
        becomes: '{ client: 1e9, node: 1e9 }',
      },
    ],
  },
  'retires-the-new-connection': {
    fault: 'A stream that times out retires the connection that has replaced its own.',
    scenario: 'streams that time out',
    changes: [
      {
        file: `${base}/streams/event-stream.ts`,
        text: 'channel?.retire()\n\n    //',
        becomes: 'node.reconnect()\n    //',
      },
    ],
  },
  'lost-streams-end-watches': {
    fault: 'A watch fails while its node still counts the streams of a lost connection.',
    scenario: 'watches wait until',
    changes: [
      { file: `${base}/streams/event-stream.ts`, text: "stage = 'resumed'", becomes: "stage = 'new'" },
    ],
  },
  'overlooks-sleep': {
    fault: 'After its host wakes from sleep, a client sends a command that has already expired.',
    scenario: 'the first command after the host wakes',
    changes: [{ file: `${base}/retry/cluster-clock.ts`, text: 'return hasSlept ||', becomes: 'return' }],
  },
  'trusts-a-gateway': {
    fault: "A gateway's error counts as a node's response if it is JSON.",
    scenario: "a gateway's error never counts",
    changes: [
      {
        file: `${base}/channels/http-channel.ts`,
        text: 'isOwn: nodeid !== undefined',
        becomes: "isOwn: nodeid !== undefined || type.includes('json')",
      },
    ],
  },
  'any-node-ends-a-run': {
    fault: 'A node reports an attempt as ended although a different node assigned it.',
    scenario: 'behind round robin',
    changes: [
      {
        file: 'services/jobs/src/server/operations/attempts.ts',
        text: 'assignedBy !== nodeid',
        becomes: 'false',
      },
    ],
  },
  'renews-without-haste': {
    fault: 'Renewal attempts do not time out sooner as the lease approaches its expiry.',
    scenario: 'behind a balancer that does not notice',
    changes: [
      { file: 'services/client/src/locks/keep-alive.ts', text: 'sentAtMs + safeMs', becomes: 'Infinity' },
    ],
  },
  'takes-proxy-for-node': {
    fault: "A proxy's own error counts as a node's rejection.",
    scenario: "a proxy's own errors",
    changes: [{ file: `${base}/retry/decide.ts`, text: ' || !isFromNode(reply)' }],
  },
  'waits-at-mistyped-url': {
    fault: 'A worker waits forever at a URL that does not lead to a node.',
    scenario: 'a URL that has never responded',
    changes: [
      { file: `${base}/retry/decide.ts`, text: '!hasMetNode && foreignResponses.size > 0', becomes: 'false' },
    ],
  },
  'expires-during-stall': {
    fault: 'A command expires while its client still waits for a stall to end.',
    scenario: 'a put waits out',
    changes: [{ file: `${base}/retry/exactly-once.ts`, text: ' + this.#nodes.extensionMs' }],
  },
  'forgets-the-stall': {
    fault: 'An attempt that the client itself has abandoned counts as the end of a stall.',
    scenario: 'a call waits out a stall',
    changes: [
      { file: `${base}/retry/decide.ts`, text: "state.terms.policy.kind === 'wait'", becomes: 'false' },
    ],
  },
  'short-handler-lease': {
    fault: "A handler's lease lasts 5 s regardless of the TTL.",
    scenario: 'a handler survives a pause',
    changes: [
      {
        file: 'services/jobs/src/runner/applications.ts',
        text: 'Math.min(firstRenewalTimeoutMs, remainingMs) : remainingMs',
        becomes:
          'Math.min(firstRenewalTimeoutMs, remainingMs) : Math.min(firstRenewalTimeoutMs, remainingMs)',
      },
    ],
  },
  'attempt-ends-before-its-loan': {
    fault: 'A run starts again while the lease of its unreachable handler is still valid (R14.5).',
    scenario: 'a job starts again only',
    changes: [
      {
        file: 'services/jobs/src/runner/applications.ts',
        text: 'this.attempt.lend(remainingMs)',
        becomes: 'void remainingMs',
      },
    ],
  },
  'admits-all-commands': {
    fault: 'A burst of costly commands enters the log ahead of all renewals.',
    scenario: 'a burst of costly commands',
    changes: [
      {
        file: 'services/server/src/overload/command-window.ts',
        text: 'if (this.#backlog.size === 0 && !isAtLimit(client, flow)) {',
        becomes: 'this.#admit(flow); return null; if (false) {',
      },
    ],
  },
  'shares-by-count': {
    fault: 'Clients get an equal number of commands rather than an equal share of CPU time.',
    scenario: 'cheap commands get their share',
    changes: [
      {
        file: 'services/server/src/overload/command-window.ts',
        text: 'client.creditMs -= flow.costMs',
        becomes: 'client.creditMs = 0',
      },
    ],
  },
  'submits-twice': {
    fault: 'An operation may submit a second command.',
    scenario: 'an operation cannot submit a second',
    changes: [{ file: `${dispatch}/run/call.ts`, text: 'this.hasSubmitted = true' }],
  },
  'skips-role-of-running-version': {
    fault: 'A call is admitted if any version of the service admits it.',
    scenario: 'the roles of the running version',
    changes: [{ file: `${dispatch}/dispatcher.ts`, text: 'checkRule(identity, ruleOf(operation))' }],
  },
  'lease-from-response': {
    fault: 'A session counts its lease from the response to its renewal.',
    scenario: "a lock's lease counts from",
    changes: [
      {
        file: 'services/client/src/locks/keep-alive.ts',
        text: 'sentAtMs = response.sentAtMs',
        becomes: 'sentAtMs = performance.now()',
      },
    ],
  },
  'takes-late-response-of-another-request': {
    fault: 'A session counts its lease from a later request than the one that opened it.',
    scenario: 'the late response to an earlier id',
    changes: [{ file: `${base}/retry/loop.ts`, text: 'this.#lateResults = null' }],
  },
  'borrows-outcome-of-signal': {
    fault: "An aborted command gets the outcome of the signal's reason, which belongs to another command.",
    scenario: 'a command is in doubt if the rejection of another',
    changes: [{ file: `${base}/retry/loop.ts`, text: 'inDoubt(signal.reason)', becomes: 'signal.reason' }],
  },
  'keeps-its-generation': {
    fault: 'A session keeps its generation after a missing response.',
    scenario: 'a late copy of an abandoned acquire',
    changes: [
      { file: 'services/client/src/locks/commands.ts', text: 'generation + 1', becomes: 'generation' },
    ],
  },
  'ignores-old-index-key': {
    fault: "A change does not wake the readers of the row's old index key.",
    scenario: 'each command wakes',
    changes: [
      { file: `${machine}/history/reads/readers.ts`, text: '...oldTree.indexItemsForKey(keySpace, key), ' },
    ],
  },
  'ignores-new-index-key': {
    fault: "A change does not wake the readers of the row's new index key.",
    scenario: 'each command wakes',
    changes: [
      { file: `${machine}/history/reads/readers.ts`, text: ', ...newTree.indexItemsForKey(keySpace, key)' },
    ],
  },
  'ignores-fields': {
    fault: 'A change to a state field does not wake its readers.',
    scenario: 'each command wakes',
    changes: [
      { file: `${machine}/history/reads/readers.ts`, text: ' || hasFieldChanged(oldState, newState, field)' },
    ],
  },
  'missing-key-is-no-read': {
    fault: 'A new row does not wake the readers that found it missing.',
    scenario: 'each command wakes',
    changes: [
      {
        file: `${machine}/tables/table.ts`,
        text: 'this.#owner.reads?.recordRows(singleKeyRange(key))',
        becomes: 'if (this.#tree.has(key)) this.#owner.reads?.recordRows(singleKeyRange(key))',
      },
    ],
  },
  'size-is-no-read': {
    fault: 'A new or deleted row does not wake the readers of `size`.',
    scenario: 'each command wakes',
    changes: [{ file: `${machine}/tables/table.ts`, text: 'this.#owner.reads?.recordKeys({})' }],
  },
  'first-row-is-only-read': {
    fault: 'A new row at either end of a table does not wake the readers of `first` or `last`.',
    scenario: 'each command wakes',
    changes: [
      {
        file: `${machine}/tables/table.ts`,
        text: '{ below: pair && keyAfter(pair[0]) }',
        becomes: 'pair ? singleKeyRange(pair[0]) : {}',
      },
      {
        file: `${machine}/tables/table.ts`,
        text: '{ from: pair?.[0] }',
        becomes: 'pair ? singleKeyRange(pair[0]) : {}',
      },
    ],
  },
  'ignores-digest-of-rows': {
    fault: 'A watch continues from the position of another selection.',
    scenario: 'a watch follows a refreshed',
    changes: [
      {
        file: `${dispatch}/watches/live-query.ts`,
        text: 'from?.digest === to.digest && ',
        becomes: 'from !== null && ',
      },
    ],
  },
  'ignores-digest-of-value': {
    fault: 'A resumed watch assumes that its client already has the right value.',
    scenario: 'a watch follows a refreshed',
    changes: [
      {
        file: `${dispatch}/watches/live-query.ts`,
        text: 'from?.digest !== to.digest',
        becomes: 'from === null || (!this.#isOpening && from.digest !== to.digest)',
      },
    ],
  },
  'keeps-half-a-list': {
    fault: 'A client keeps the changes that arrived before its watch started over.',
    scenario: 'a reader that stalls',
    changes: [
      {
        file: `${base}/streams/watches.ts`,
        text: 'items.length = 0',
        becomes: "if (event === 'open') items.length = 0",
      },
    ],
  },
  'keeps-rows-after-start-over': {
    fault: 'A live value keeps its old rows when its watch starts over.',
    scenario: 'a watch follows a refreshed',
    changes: [{ file: `${base}/streams/apply-batch.ts`, text: 'if (batch.isWhole)', becomes: 'if (false)' }],
  },
  'syncs-with-earlier-request': {
    fault: 'A call to `sync` is satisfied by a request that was sent before it.',
    scenario: 'after sync',
    changes: [
      {
        file: `${base}/streams/live.ts`,
        text: 'this.#queuedSyncs.push(resolve)',
        becomes: ';(this.#activeSyncs ?? this.#queuedSyncs).push(resolve)',
      },
    ],
  },
  'stays-live': {
    fault: 'A live value that has lost its stream still says that it is live.',
    scenario: 'a live value says when',
    changes: [{ file: `${base}/streams/live.ts`, text: 'onFailure: markLost,' }],
  },
  'yields-after-logout': {
    fault: 'A watch yields the values that had arrived before its login ended.',
    scenario: 'after setToken, nothing',
    changes: [{ file: `${base}/streams/watches.ts`, text: 'throwIfAborted(nodes.closed)' }],
  },
  'refresh-is-a-failure': {
    fault: 'A stream whose token expires counts as lost.',
    scenario: 'a live value stays live',
    changes: [
      {
        file: `${base}/streams/event-stream.ts`,
        text: "if (reason === 'reauthenticate') continue",
      },
    ],
  },
  'expired-wait-leaves-its-node': {
    fault: 'A wait whose token expires moves all streams to another node.',
    scenario: 'a live value stays live',
    changes: [
      { file: `${base}/channels/web-socket-channel.ts`, text: 'status === 401', becomes: 'status === 0' },
    ],
  },
  'waits-for-banned-reader': {
    fault: 'A banned user keeps a stream open by not reading its end.',
    scenario: 'a ban also closes',
    changes: [
      {
        file: `${dispatch}/open-calls/event-streams.ts`,
        text: 'setTimeout(forceClose, interruptGraceMs).unref()',
      },
    ],
  },
  'outage-is-a-ban': {
    fault: 'If `authenticate` throws, the streams that use the token are closed.',
    scenario: 'if authenticate throws',
    changes: [
      {
        file: 'services/server/src/access/logins.ts',
        text: 'authenticateUser(identity.source, token)',
        becomes: 'authenticateUser(identity.source, token).catch(() => null)',
      },
    ],
  },
}
