// Turns the lasting warnings of a replica into problems. A line in the log alone would leave the group
// looking healthy.

import type { Replica, ReplicaStatus, Warning } from '@quorate/core'
import { cliName } from '../../service/cli-name.ts'
import type { FoundProblem } from '../../service/reports.ts'
import { forceVotersHint, nameNodes } from './operator-messages.ts'

/**
 * Nothing tells when a failed function works again. So it is a problem for this long, which suffices for an
 * alert.
 */
const failureMs = 3_600_000

/** What has happened since a warning. */
interface Since {
  readonly status: ReplicaStatus
  readonly ageMs: number

  /** Number of epochs that have started. */
  readonly epochs: number

  /** The nodes in corosync.conf. Empty if this node follows no node list. */
  readonly listed: readonly number[]
}

interface LastingProblem extends FoundProblem {
  lasts(since: Since): boolean
}

/**
 * `status`: standing.ts finds the cause in the replica's status for as long as it lasts. `event`: nothing
 * lasts, and only `quorate_warnings_total` shows the warning.
 */
type Rule<Kind> = 'status' | 'event' | ((warning: Kind, status: ReplicaStatus) => LastingProblem)

const isRecent = ({ ageMs }: Since): boolean => ageMs < failureMs

/** Readers see problems, too. So no problem quotes an error, which may contain secrets. */
const seeError = (): string => `See the error in "${cliName()} events" or in the log of this node`

/** A new warning of core does not compile without a rule. */
const rules: { readonly [Notice in Warning['notice']]: Rule<Extract<Warning, { notice: Notice }>> } = {
  'states-differ': ({ after, index, nodeids }) => ({
    code: 'states-differ',
    message: `The states of ${nodeids.map(nameNodes).join(' and ')} have differed since an entry between ${after + 1} and ${index}, and no majority tells which is right`,
    hint:
      'Do not restart or empty any node yet. Stop the clients, and back up the node with the right state while it still runs: ' +
      `"${cliName()} backup FILE --url URL", with only that node's URL. Then stop all nodes, fix the reducer that is not ` +
      'deterministic, and restore that backup. See "The states differ" in docs/operations/incidents.md',
    isCritical: true,
    lasts: ({ status }) => status.statesDiffer,
  }),
  'machine-failed': ({ phase, name, index }, { versions }) =>
    phase === 'migration'
      ? {
          code: 'migration-failed',
          message: `The migration of the state has failed, so the group stays at version ${versions.machine}`,
          hint: `${seeError()}, and deploy a corrected build`,
          lasts: ({ status }) => status.versions.machine === versions.machine,
        }
      : {
          code: 'machine-failed',
          message: `The machine's function '${name}' has failed at entry ${index}, and its changes were undone`,
          hint: seeError(),
          lasts: isRecent,
        },
  'leading-failed': () => ({
    code: 'leading-failed',
    message: 'The background work of the leader has failed within the last hour',
    hint: seeError(),
    lasts: isRecent,
  }),
  'upgrade-blocked': ({ needed, nodeids }) => ({
    code: 'upgrade-blocked',
    message: `The group keeps its version, because version ${needed.machine} has another definition on ${nameNodes(nodeids)}`,
    hint: 'Start the same build on all nodes',
    // The coordinator of each round warns again, just before the round's epoch starts.
    lasts: ({ epochs }) => epochs <= 1,
  }),
  'voters-differ': ({ voters, configured }, { voters: { policy } }) => ({
    code: 'voters-differ',
    message: `The voters are ${nameNodes(voters)}, but the configuration has ${nameNodes(configured)}`,
    hint: `Correct the configuration, or ${policy === 'majority' ? `change the voters with "${cliName()} members"` : forceVotersHint(configured)}`,
    lasts: ({ status, listed }) =>
      `${status.voters.nodeids}` === `${voters}` && voters.some((each) => !listed.includes(each)),
  }),
  // disk.ts finds the archive in the storage.
  archived: 'status',
  conflict: 'status',
  diverged: 'status',
  // The member that is left out reports that it takes no part.
  'left-out': 'status',
  'silent-disk': 'status',
  'slow-consumer': 'status',
  'slow-disk': 'status',
  'wrong-clock': 'status',
  'fencing-rejected': 'event',
  'intact-minority': 'event',
  'setting-reset': 'event',
  'signal-ignored': 'event',
  'slow-function': 'event',
  // These come only before a node serves clients, or after it. The other nodes report it as silent.
  'hand-over-failed': 'event',
  'vote-held': 'event',
}

/** The kinds of warnings. */
export const notices: readonly string[] = Object.keys(rules)

/** Returns a function that lists the problems of this node's warnings. Each code has only the latest. */
export function followWarnings(replica: Replica, listNodes: () => readonly number[]): () => FoundProblem[] {
  const latest = new Map<string, LastingProblem & { readonly atMs: number; readonly epoch: number }>()
  let epochs = 0
  replica.on('epoch', () => {
    epochs += 1
  })
  replica.on('warning', (warning) => {
    const rule = rules[warning.notice] as Rule<Warning>
    if (typeof rule === 'string') return
    const problem = rule(warning, replica.status)
    latest.set(problem.code, { ...problem, atMs: performance.now(), epoch: epochs })
  })
  return () =>
    [...latest.values()].flatMap(({ lasts, atMs, epoch, ...problem }) => {
      const since = { ageMs: performance.now() - atMs, epochs: epochs - epoch }
      return lasts({ ...since, status: replica.status, listed: listNodes() }) ? [problem] : []
    })
}
