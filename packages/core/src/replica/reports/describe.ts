// Descriptions of obstacles and warnings for operators: what is wrong, and what to do.

import { describeNames, newVersionAdvice } from '../../model/versions.ts'
import type { Evidence, Obstacle, Unable } from '../../protocol/output.ts'
import type { Warning } from './warnings.ts'

/** The names of the commands that a hint may advise. */
interface Commands {
  readonly force: string
  /** Continues with the best remaining log, while all voters are present. */
  readonly acceptLoss: string
  /** Reports that the replica on a node has stopped. */
  fenced(nodeid: number): string
  choose(nodeid: number): string
  /** Reports to all groups that a host is off. */
  fencedHost(nodeid: number): string
}

type ObstacleTexts = {
  readonly [Reason in Obstacle['reason']]: (
    obstacle: Extract<Obstacle, { reason: Reason }>,
    commands: Commands,
  ) => string
}

/** Names nodes in a sentence: `node 1`, `nodes 2, 3`. */
export const nodes = (nodeids: readonly number[]): string =>
  nodeids.length === 1 ? `node ${nodeids}` : `nodes ${nodeids.join(', ')}`

const areMissing = (nodeids: readonly number[]): string =>
  `${nodes(nodeids)} ${nodeids.length === 1 ? 'is' : 'are'} missing`

const them = (nodeids: readonly number[]): string => (nodeids.length === 1 ? 'it' : 'them')

function describeUnable({ needed: { machine, protocol }, nodeids, names }: Unable): string {
  if (names === undefined) {
    return (
      `${nodes(nodeids)} cannot run machine version ${machine} with protocol version ${protocol}: ` +
      'start a build there that supports these versions'
    )
  }
  return (
    `the definition of machine version ${machine} on ${nodes(nodeids)} ${describeNames(names)}: ` +
    `restore ${newVersionAdvice(machine)}`
  )
}

const chooseGroup =
  'back up both, and compare their data. Keep the group that clients have used. Only then stop all nodes outside of that group, ' +
  'move their data directories away, and start them with a list of voters that includes those of the group that you keep'

/** The side without data is the one that must change. */
function describeStrangers({ nodeids, data, policy }: Extract<Obstacle, { reason: 'strangers' }>): string {
  const have = `${nodes(nodeids)} ${nodeids.length === 1 ? 'has' : 'have'}`
  if (data === 'both') return `${have} the data of another group of the same name: ${chooseGroup}`
  const cause = `${have} ${policy === undefined ? 'a different list of voters' : `another policy (${policy})`}`
  if (data === 'none') {
    return `${cause}: restart all nodes with the same voters and policy. A group keeps the policy with which it starts`
  }
  const [keeper, newcomer] = data === 'here' ? ['this node', nodes(nodeids)] : [nodes(nodeids), 'this node']
  const advice = `${cause}: keep the data of ${keeper}, and restart ${newcomer} with`
  if (policy === undefined) return `${advice} a list that contains the group's voters`
  const ownPolicy = policy === 'majority' ? 'votequorum' : 'majority'
  return `${advice} the policy ${data === 'here' ? ownPolicy : policy}. ${policyAdvice}`
}

/** Says how a group gets another policy. */
export const policyAdvice =
  "To change the group's policy instead, restore a backup as a new group with that policy (docs/operations/pacemaker.md)"

const theyAre = (nodeids: readonly number[]): string => (nodeids.length === 1 ? 'it is' : 'they are')

const cutOff = (missing: readonly number[]): string =>
  `${areMissing(missing)}, or this node is cut off from ${them(missing)}`

const startOrForce = (nodeids: readonly number[], force: string): string =>
  `check the status there, and start ${them(nodeids)} or restore the network. Only if ${theyAre(nodeids)} lost for good, see ${force}`

/** A text names `force` only if nothing safer lets the present nodes continue. */
const evidenceTexts: {
  readonly [Data in Evidence['data']]: (
    missing: readonly number[],
    nodeids: readonly number[],
    commands: Commands,
  ) => string
} = {
  complete: (missing) =>
    `this node has all data, but Corosync has no quorum without ${nodes(missing)}: start ${them(missing)}, or restore the ` +
    `network. Or, once ${theyAre(missing)} certainly off, and unless the group was forced there, run \`pcs quorum unblock\`. ` +
    'With a qdevice, or without pcs or wait_for_all, see docs/operations/pacemaker.md',
  'awaits-fencing': (_, nodeids, { fenced, fencedHost }) =>
    `${cutOff(nodeids)}. This node has all data: start ${nodes(nodeids)}, or restore the network. Or, once ` +
    `${theyAre(nodeids)} certainly off, let all services continue with ${nodeids.map(fencedHost).join(' and ')}. ` +
    `If only this service has stopped there, use ${nodeids.map(fenced).join(' and ')}. ` +
    'Do not restart this node before that',
  unknown: (_, nodeids, { force }) =>
    `${cutOff(nodeids)}. This node cannot know whether ${nodes(nodeids)} continued without it: ${startOrForce(nodeids, force)}`,
  behind: (_, nodeids, { force }) =>
    `${cutOff(nodeids)}. The group has continued there without this node's vote, so expect newer data there: ` +
    startOrForce(nodeids, force),
}

/**
 * A node that still runs when the group continues fills the directory below its mount point, which leaves an
 * old copy.
 */
const checkMounts = (nodeids: readonly number[]): string =>
  `check that the right data directory is mounted on ${nodes(nodeids)}. If not, stop every node that lacks its volume, ` +
  'and only then mount the volumes and start these nodes'

function describeNoQuorum(
  { missing, withoutData, evidence }: Extract<Obstacle, { reason: 'no-quorum' }>,
  commands: Commands,
): string {
  if (missing.length === 0) return 'the quorum service reports no quorum: see corosync-quorumtool -s'

  const description =
    evidence === undefined
      ? `${cutOff(missing)}: ${startOrForce(missing, commands.force)}`
      : evidenceTexts[evidence.data](missing, evidence.nodeids, commands)
  if (withoutData === undefined) return description
  return `${description}. The group's current data is also missing on ${nodes(withoutData)}. If that is unexpected, do not force, but ${checkMounts(withoutData)}`
}

const obstacleTexts: ObstacleTexts = {
  'no-quorum': describeNoQuorum,
  'lost-data': ({ nodeids }, { acceptLoss }) =>
    `${nodes(nodeids)} started without the group's data, and may have had the only copy of confirmed changes: ` +
    `first ${checkMounts(nodeids)}. Only if that data is lost for good, give up those changes with ${acceptLoss} ` +
    'on a node that still has data',
  'cut-off': ({ missing }) =>
    `this node does not vote, and does not reach ${nodes(missing)}: check the group on a voter's node, and restore the ` +
    'network. If this node was removed from the cluster, stop its replica',
  bootstrap: ({ missing }, { force }) =>
    missing.length === 0
      ? 'the voters in the view have no state, but another member knows of an earlier group: start the voters that ' +
        `have the data directories of that group. Only if these are lost for good, continue with the data that remains: see ${force}`
      : `the group has not started, because not all nodes have responded: start ${nodes(missing)}, or restart ` +
        `${them(missing)} if ${missing.length === 1 ? 'it already runs' : 'they already run'}`,
  ambiguous: ({ index, missing }, { force }) =>
    `the logs differ at entry ${index}, and ` +
    (missing.length === 0
      ? `no node can tell which is right: see ${force}, and name the log to use`
      : `only a missing node can tell which is right: start ${nodes(missing)}. If that is impossible, see ${force}, and name the log to use`),
  groups: ({ nodeids }) => `${nodes(nodeids)} belong to two groups of the same name: ${chooseGroup}`,
  strangers: describeStrangers,
  siblings: ({ sides }, { choose }) =>
    `the group was forced separately on ${sides.map(nodes).join(' and on ')}, so their data differs: keep the side ` +
    'that clients rely on. All other nodes then archive their data. ' +
    sides.map(([nodeid = 0]) => `To keep the data of node ${nodeid}, run ${choose(nodeid)} there`).join('. '),
  'two-votes': ({ nodeids }) =>
    nodeids.length === 1
      ? `${nodes(nodeids)} runs two voting processes, and neither vote counts: stop one of the processes`
      : `${nodes(nodeids)} each run two voting processes, and none of these votes counts: stop one process on each node`,
  'broken-order': ({ index }) =>
    `two different entries were committed at index ${index}, which the transport must prevent: keep all data directories, ` +
    'and report the bug',
  version: describeUnable,
  'no-such-log': ({ nodeid }) =>
    `the operator's 'force' order names the log of node ${nodeid}, which is not in the view: start the node, or name another`,
  'no-voter': ({ voters }) =>
    `the operator's 'force' order lets only ${nodes(voters)} vote, but no such voter can take part: ` +
    'give the order on a node that reaches one, or name other voters',
}

/**
 * Describes an obstacle as `CAUSE: HINT`, such as `nodes 2, 3 are missing, …: check …`. The cause has no
 * colon, and the text has no full stop at its end.
 *
 * @param cli name of the CLI whose commands the hint advises. Default: the hint names the methods of
 * `Replica`
 */
export function describeObstacle(obstacle: Obstacle, cli?: string): string {
  const describe = obstacleTexts[obstacle.reason] as (obstacle: Obstacle, commands: Commands) => string
  return describe(
    obstacle,
    cli === undefined
      ? {
          force: 'replica.admin.force',
          acceptLoss: 'replica.admin.force({})',
          fenced: (nodeid) => `replica.admin.reportFenced(${nodeid})`,
          choose: (nodeid) => `replica.admin.force({ logOf: ${nodeid} })`,
          fencedHost: (nodeid) => `reportFenced(${nodeid}) of each replica`,
        }
      : {
          force: `\`${cli} force --help\``,
          acceptLoss: `\`${cli} force --yes\``,
          fenced: (nodeid) => `\`${cli} fenced ${nodeid}\``,
          choose: (nodeid) => `\`${cli} force --log-of ${nodeid} --yes\``,
          fencedHost: (nodeid) => `\`${cli} fenced --all ${nodeid}\``,
        },
  )
}

type WithoutText = Exclude<Warning, { readonly text: string }>
type WarningTexts = {
  readonly [Name in WithoutText['notice']]: (
    warning: Extract<WithoutText, { notice: Name }>,
    cli?: string,
  ) => string
}

const impureReducer =
  'Look for a reducer that uses anything other than its arguments, such as a variable of the module. If the builds ' +
  'differ, look for a definition that was changed without a new version.'

const warningTexts: WarningTexts = {
  'intact-minority': ({ intact }) =>
    `The group continues with the forced or restored data of ${nodes(intact)}, which most voters do not have. This is ` +
    'expected right after a force or a restore. Anything that the other voters confirmed in the meantime is lost.',
  conflict: ({ conflict }, cli) =>
    `Replicas of this name may be confirming different commands, because ${describeObstacle(conflict, cli)}.`,
  'left-out': (unable) => `A member is left out of the group, because ${describeUnable(unable)}.`,
  'upgrade-blocked': ({ needed, nodeids, names = { added: [], removed: [] } }) =>
    `The group keeps its version, because the definition of machine version ${needed.machine} on ${nodes(nodeids)} ` +
    `${describeNames(names)}. Start the same build on all nodes.`,
  'slow-disk': ({ entries, bytes }) =>
    `The disk is ${entries} entries (${bytes} bytes) behind the group. This replica takes no part until the disk has caught up.`,
  'fencing-rejected': ({ fenced }) =>
    `Node ${fenced} was reported as fenced, but it is in the view, or an epoch has started since the fencing. The report was late or wrong, and is ignored.`,
  'hand-over-failed': () =>
    'This replica stops without a hand-over, because no other voter has taken over in time. Voters that still run may wait ' +
    'for it: start it again, or follow the advice of the status on their nodes.',
  diverged: ({ after, index }) =>
    `The state of this replica has differed from that of a majority since an entry between ${after + 1} and ${index}, so the replica ` +
    `gives it up. ${impureReducer}`,
  'states-differ': ({ after, index, nodeids }) =>
    `The states of ${nodeids.map(nodes).join(' and ')} have differed since an entry between ${after + 1} and ${index}, and no majority ` +
    `tells which is right. ${impureReducer} Do not restart or empty any replica yet. Stop the clients, and back up the replica ` +
    'with the right state while it still runs. Then stop all replicas, fix the reducer, and restore that backup ' +
    '(see "If the states differ" in docs/core/failures.md).',
  archived: () =>
    "The group no longer continues this replica's log: an operator has forced another one, or the voters have started a new group. This replica archives its state, and fetches that of the group.",
  'voters-differ': ({ voters, configured }) =>
    `This node is configured with ${nodes(configured)}, and the voters of the group are ${nodes(voters)}. The ` +
    "configuration should list all voters. To let other nodes vote, change the group's voters. With the policy votequorum, you must force the group to do that.",
  'vote-held': ({ lock }) =>
    `Another replica on this node has the node's vote (${lock}). This replica waits until the other has stopped. Close the other, or open this one with ` +
    "role: 'learner' (`ss -xlp | grep quorate-vote` shows the other process).",
}

/**
 * Describes a warning in one or more sentences.
 *
 * @param cli as for `describeObstacle`
 */
export function describeWarning(warning: Warning, cli?: string): string {
  if ('text' in warning) return warning.text
  const describe = warningTexts[warning.notice] as (warning: Warning, cli?: string) => string
  return describe(warning, cli)
}
