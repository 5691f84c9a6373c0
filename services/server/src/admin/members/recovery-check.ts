// The query with which `recover` asks a running node whether the group should be recovered from its data.
//
// The recovery itself happens on the stopped node (cli/commands/recovery). It retires every other node that
// it meets, so a mistake takes a healthy group out of service. This query therefore rejects a recovery unless
// the group is known to be blocked, and this node has the best data that is left.

import type { NodeReport, RecoveryPlan } from '@quorate/client'
import type { ReplicaStatus } from '@quorate/core'
import { describeNodes, findUnreadable } from '@quorate/core/internal'
import { formatExplanation } from '@quorate/util'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import { strict } from '../../service/schemas.ts'
import { define, nodeidSchema } from '../define.ts'
import { describeObstacle, describeOutage } from '../status/advice.ts'
import { adviseKeeping, findMostData, isReplaced, lastEntryOf, mayShareHistory } from '../status/histories.ts'
import { checkOtherNodes } from './other-nodes.ts'

type Voters = readonly number[] | undefined

export const checkRecoveryQuery = define.query({
  role: 'operator',
  summary:
    "Checks whether the group should be recovered from this node. Only the operator's socket serves this",
  input: strict({
    voters: z
      .array(nodeidSchema)
      .min(1)
      .optional()
      .describe('Voters of the recovered group, with votequorum'),
  }),
  result: z
    .object({
      index: z.int().describe("The last entry of this node's log, from which the group would continue"),
      running: z
        .array(z.int())
        .readonly()
        .describe('The other nodes that run with data, and would need a reset'),
      warnings: z
        .array(z.string())
        .readonly()
        .describe('The nodes that may have more data, or could continue the old group'),
    })
    .meta({ title: 'RecoveryPlan', description: 'The expected outcome of a recovery from one node' }),
  async run({ voters }, { address, node, context }): Promise<RecoveryPlan> {
    if (address !== 'socket') throw notOnSocket()

    checkRecovery(node.replica.status, node.status.nodes, voters)
    const probeWarnings = await checkOtherNodes(node, context.endpoint)

    // The probes take seconds, in which the missing nodes may have returned.
    const plan = checkRecovery(node.replica.status, node.status.nodes, voters)
    return { ...plan, warnings: [...plan.warnings, ...probeWarnings] }
  },
})

function notOnSocket(): RequestError {
  const message = `Only the operator's socket checks a recovery. Run "${cliName()} recover" on the host of this node`
  return new RequestError(403, 'forbidden', message)
}

/**
 * Runs the checks that need only this node's own knowledge, and returns the plan as far as it is known.
 *
 * @param voters the operator's choice of voters, if any
 * @throws {RequestError} `rejected` with the reason, or `bad-request` if `voters` is not allowed
 */
export function checkRecovery(
  status: ReplicaStatus,
  reports: readonly NodeReport[],
  voters: Voters,
): RecoveryPlan {
  checkVoters(status, voters)

  const reason = findOwnObjection(status, reports, voters) ?? findObjectionInView(status, reports)
  if (reason !== null) throw new RequestError(409, 'rejected', `Nothing was recovered. ${reason}`)

  const index = status.stored?.last ?? 0
  const peers = listPeers(status)
  const withData = reports.filter((report) => peers.includes(report.node) && lastEntryOf(report) > 0)

  return {
    index,
    running: withData.map(({ node }) => node),
    warnings: withData
      .filter((report) => mayShareHistory(report, status))
      .flatMap((report) => listPossibleLosses(report, index)),
  }
}

function checkVoters({ voters: { policy, nodeids }, self }: ReplicaStatus, voters: Voters): void {
  if (policy === 'majority' && voters !== undefined) {
    const message = `--voters is only for the policy votequorum. This node becomes the only voter, and "${cliName()} members" changes the voters of a working group`
    throw new RequestError(400, 'bad-request', message)
  }

  if (policy === 'votequorum' && !(voters ?? nodeids).includes(self.nodeid)) {
    const message = `This node (${self.nodeid}) must be a voter of the recovered group. Include it in --voters`
    throw new RequestError(400, 'bad-request', message)
  }
}

/** Returns why this node's own status speaks against a recovery, or `null` if it does not. */
function findOwnObjection(
  status: ReplicaStatus,
  reports: readonly NodeReport[],
  voters: Voters,
): string | null {
  const { primary, obstacle, stored, applied, quorate } = status

  // Such nodes may be confirming writes, or have confirmed some that this node lacks.
  const unreadable = findUnreadable(status)
  if (unreadable !== null) return `The builds are incompatible, because ${describeObstacle(unreadable)}`

  if (stored === null) {
    return 'This node has no data directory, so it loses its data when it stops. Recover a node that has one. If none has, restart all nodes, which starts an empty group'
  }
  if (primary) return findObjectionWhileWorking(status, voters)

  // The report of a replaced node compares its data with that of the recovered group.
  const ownProblems = reports.find(({ node }) => node === status.self.nodeid)?.problems ?? []
  const replaced = ownProblems.find(({ code }) => code === 'replaced')
  if (replaced !== undefined) return formatExplanation(replaced)

  // Without an obstacle, the node is catching up, or its round may still succeed.
  if (obstacle === null || obstacle.reason === 'replaced') return describeOutage(status)

  if (applied === 0) {
    const moreData = describeMoreData(status, reports) ?? 'Recover a node that has it'
    return `This node does not have the group's data. ${moreData}`
  }

  if (status.voters.policy === 'votequorum' && quorate !== true) {
    return 'Corosync has no quorum here, so the recovered group could not start. First restore that quorum: see docs/operate/incidents.md'
  }
  return null
}

/** The only reason to recover a group that works is to change its voters, with the policy `votequorum`. */
function findObjectionWhileWorking(status: ReplicaStatus, voters: Voters): string | null {
  if (voters === undefined) {
    return `The group works on this node. If it does not respond because other nodes hang, stop those first. See "${cliName()} status"`
  }

  const others = listOtherMembers(status)
  if (others.length === 0) return null
  return `The group works, and would lose what it confirms while this node restarts. First stop the service on ${describeNodes(others)}`
}

/** Returns why another node in the view speaks against a recovery here, or `null` if none does. */
function findObjectionInView(status: ReplicaStatus, reports: readonly NodeReport[]): string | null {
  const peers = listPeers(status)
  const reporting = reports.filter(({ node, state }) => peers.includes(node) && state !== 'silent')

  const silent = peers.filter((nodeid) => !reporting.some(({ node }) => node === nodeid))
  if (silent.length > 0) {
    return `The service runs on ${describeNodes(silent)}, but does not report how much data it has. Try again in a moment, or stop it there`
  }

  // A node with an incompatible build looks like this until it sends its first message.
  const missing = status.obstacle?.reason === 'no-quorum' ? status.obstacle.missing : []
  const unheard = reporting
    .filter((report) => missing.includes(report.node) && report.role === 'voter' && !isReplaced(report))
    .map(({ node }) => node)
  if (unheard.length > 0) {
    return `The service runs on ${describeNodes(unheard)}, but has not responded in the last round. Try again in a moment. If this lasts, check that all nodes run the same build, and that no disk hangs`
  }

  // Only the participants of a successful round catch up, so that round must have left this node out.
  const joiner = reporting.find(({ state }) => state === 'catching-up')
  if (joiner !== undefined) {
    return `Node ${joiner.node} is catching up, so the group is about to work without this node. See "${cliName()} status" there`
  }

  return describeMoreData(status, reports)
}

/** Points to the node in the view that has the most data of this history, unless that is this node. */
function describeMoreData(status: ReplicaStatus, reports: readonly NodeReport[]): string | null {
  const peers = listPeers(status)
  const reporting = reports.filter(({ node, state }) => peers.includes(node) && state !== 'silent')

  const best = findMostData(reporting.filter((report) => mayShareHistory(report, status)))
  if (best === undefined || best.applied <= status.applied) return null

  const comparison = `Node ${best.node} has more data: it has applied entry ${best.applied}, and this node only entry ${status.applied}`
  if (!isReplaced(best)) return `${comparison}. Run "${cliName()} recover" there`

  return `${comparison}. It knows of an earlier recovery, so first try to start the recovered node. If that is lost for good, ${adviseKeeping(best)}`
}

/**
 * Describes what a node's report suggests but cannot prove: the recovered group may have confirmed nothing,
 * and a longer log may end in entries that the group has abandoned.
 *
 * @param index the last entry of this node's log
 */
function listPossibleLosses(report: NodeReport, index: number): string[] {
  const losses: string[] = []
  if (isReplaced(report)) {
    losses.push(
      `node ${report.node} knows of an earlier recovery, which this node has missed. Everything that was confirmed since would be lost`,
    )
  }

  const last = lastEntryOf(report)
  if (last > index) {
    losses.push(
      `node ${report.node} has entries up to ${last}, and this node only up to ${index}. They may have been confirmed, and would be lost`,
    )
  }
  return losses
}

/** Returns the other nodes in the view, except strangers, whose indexes say nothing about this log. */
function listPeers(status: ReplicaStatus): number[] {
  const strangers = status.conflict?.nodeids ?? []
  return listOtherMembers(status).filter((nodeid) => !strangers.includes(nodeid))
}

function listOtherMembers({ members, self }: ReplicaStatus): number[] {
  const nodeids = new Set(members.map(({ nodeid }) => nodeid))
  return [...nodeids].filter((nodeid) => nodeid !== self.nodeid)
}
