// Turns a replica's warnings into problems in the status.
//
// A warning is emitted at one moment, but its cause may persist, and a log line alone would leave the group
// looking healthy. Each kind of warning therefore has a rule that says whether it becomes a problem, and for
// how long.

import { isDeepStrictEqual } from 'node:util'
import type { Replica, ReplicaStatus, Warning } from '@quorate/core'
import { cliName } from '../../service/cli-name.ts'
import type { FoundProblem } from '../../service/reports.ts'
import { nameNodes, recoverVotersHint } from './operator-messages.ts'

/**
 * There is no signal that a failed function works again, so a failure is shown for an hour, which is long
 * enough to trigger an alert.
 */
const failureVisibleMs = 3_600_000

/** The current facts that decide whether an earlier warning still applies. */
interface Circumstances {
  readonly status: ReplicaStatus
  readonly warningAgeMs: number
  readonly epochsSinceWarning: number

  /** The nodes in corosync.conf. Empty if this node does not follow that file. */
  readonly listedNodes: readonly number[]
}

interface LastingProblem extends FoundProblem {
  stillApplies(circumstances: Circumstances): boolean
}

interface RaisedProblem extends LastingProblem {
  readonly raisedAtMs: number
  readonly raisedAtEpoch: number
}

type Notice = Warning['notice']
type WarningFor<Kind extends Notice> = Extract<Warning, { notice: Kind }>

/**
 * Either a function that turns a warning into a problem, or the reason why none is needed:
 *
 * - `found-elsewhere`: another check, usually in node-problems.ts, reports the cause while it lasts.
 * - `transient`: nothing persists, so counting the warning in `quorate_warnings_total` is enough.
 */
type Rule<W> = 'found-elsewhere' | 'transient' | ((warning: W, status: ReplicaStatus) => LastingProblem)

/** The type is exhaustive, so a new warning in core does not compile until it has a rule. */
const rules: { readonly [Kind in Notice]: Rule<WarningFor<Kind>> } = {
  'states-differ': describeStateMismatch,
  'machine-failed': describeMachineFailure,
  'leading-failed': describeLeaderFailure,
  'upgrade-blocked': describeBlockedUpgrade,
  'voters-differ': describeVoterMismatch,

  // disk.ts finds the archive in the data directory.
  archived: 'found-elsewhere',
  conflict: 'found-elsewhere',
  diverged: 'found-elsewhere',
  // The member that was left out reports this itself.
  'left-out': 'found-elsewhere',
  'silent-disk': 'found-elsewhere',
  'slow-consumer': 'found-elsewhere',
  'slow-disk': 'found-elsewhere',
  unreadable: 'found-elsewhere',
  'wrong-clock': 'found-elsewhere',

  'fencing-rejected': 'transient',
  'intact-minority': 'transient',
  recovered: 'transient',
  'setting-reset': 'transient',
  'signal-ignored': 'transient',
  'slow-collection': 'transient',
  'slow-function': 'transient',

  // These only occur before a node starts serving clients or after it stops, when the other nodes report it
  // as silent.
  'hand-over-failed': 'transient',
  'vote-held': 'transient',
}

/** Every kind of warning that a replica can emit. */
export const notices: readonly string[] = Object.keys(rules)

/**
 * Subscribes to a replica's warnings, and returns a function that lists the problems that still apply. Only
 * the latest problem with each code is kept.
 */
export function followWarnings(replica: Replica, listNodes: () => readonly number[]): () => FoundProblem[] {
  const latestByCode = new Map<string, RaisedProblem>()
  let epochCount = 0

  replica.on('epoch', () => {
    epochCount += 1
  })

  replica.on('warning', (warning) => {
    const rule = rules[warning.notice] as Rule<Warning>
    if (typeof rule !== 'function') return

    const problem = rule(warning, replica.status)
    latestByCode.set(problem.code, { ...problem, raisedAtMs: performance.now(), raisedAtEpoch: epochCount })
  })

  return () => {
    const problems: FoundProblem[] = []

    for (const { stillApplies, raisedAtMs, raisedAtEpoch, ...problem } of latestByCode.values()) {
      const circumstances = {
        warningAgeMs: performance.now() - raisedAtMs,
        epochsSinceWarning: epochCount - raisedAtEpoch,
        status: replica.status,
        listedNodes: listNodes(),
      }
      if (stillApplies(circumstances)) problems.push(problem)
    }

    return problems
  }
}

function describeStateMismatch({ after, index, nodeids }: WarningFor<'states-differ'>): LastingProblem {
  const sides = nodeids.map(nameNodes).join(' and ')

  return {
    code: 'states-differ',
    message: `The states of ${sides} have differed since an entry between ${after + 1} and ${index}, and no majority tells which is right. Commands and linearizable reads are rejected`,
    hint:
      'Do not restart or empty any node yet. Back up the node with the right state while it still runs: ' +
      `"${cliName()} backup FILE --url URL", with only that node's URL. If a voter is down or hangs, get it running ` +
      'again, which may end the halt. Otherwise, stop all nodes, fix the reducer that is not ' +
      'deterministic, and restore that backup. See "The states differ" in docs/operate/incidents.md',
    isCritical: true,
    stillApplies: ({ status }) => status.statesDiffer,
  }
}

function describeMachineFailure(
  { phase, name, index }: WarningFor<'machine-failed'>,
  { versions }: ReplicaStatus,
): LastingProblem {
  if (phase === 'migration') {
    return {
      code: 'migration-failed',
      message: `The migration of the state has failed, so the group stays at version ${versions.machine}`,
      hint: `${seeErrorHint()}, and deploy a corrected build`,
      stillApplies: ({ status }) => status.versions.machine === versions.machine,
    }
  }

  return {
    code: 'machine-failed',
    message: `The machine's function '${name}' has failed at entry ${index}, and its changes were undone`,
    hint: seeErrorHint(),
    stillApplies: isRecent,
  }
}

function describeLeaderFailure(): LastingProblem {
  return {
    code: 'leading-failed',
    message: 'The background work of the leader has failed within the last hour',
    hint: seeErrorHint(),
    stillApplies: isRecent,
  }
}

function describeBlockedUpgrade({ needed, nodeids }: WarningFor<'upgrade-blocked'>): LastingProblem {
  return {
    code: 'upgrade-blocked',
    message: `The group keeps its version, because version ${needed.machine} has another definition on ${nameNodes(nodeids)}`,
    hint: 'Start the same build on all nodes',
    // While the upgrade is blocked, each round's coordinator warns again just before the new epoch starts.
    stillApplies: ({ epochsSinceWarning }) => epochsSinceWarning <= 1,
  }
}

function describeVoterMismatch(
  { voters, configured }: WarningFor<'voters-differ'>,
  statusAtWarning: ReplicaStatus,
): LastingProblem {
  const { policy } = statusAtWarning.voters
  const fix =
    policy === 'majority' ? `change the voters with "${cliName()} members"` : recoverVotersHint(configured)

  return {
    code: 'voters-differ',
    message: `The voters are ${nameNodes(voters)}, but the configuration has ${nameNodes(configured)}`,
    hint: `Correct the configuration, or ${fix}`,
    stillApplies({ status, listedNodes }) {
      const areVotersUnchanged = isDeepStrictEqual(status.voters.nodeids, voters)
      return areVotersUnchanged && voters.some((voter) => !listedNodes.includes(voter))
    },
  }
}

function isRecent({ warningAgeMs }: Circumstances): boolean {
  return warningAgeMs < failureVisibleMs
}

/** Points to an error instead of quoting it, because it may contain secrets and all readers see problems. */
function seeErrorHint(): string {
  return `See the error in "${cliName()} events" or in the log of this node`
}
