// Checks the health of the replicated group, based on the status that one of its nodes reports. If no status
// is available, the `service` check explains why, and the checks that depend on it are skipped.

import { existsSync } from 'node:fs'
import { type ClientOptions, ServiceError, type Status } from '@quorate/client'
import {
  explain,
  findServiceProblem,
  hasServiceUnit,
  readNodeList,
  unresponsive,
} from '@quorate/server/internal/commands'
import { ClusterClient } from '../cluster/client.ts'
import { hostPaths } from '../cluster/conf.ts'
import { operatorSocket, quorate } from '../connection.ts'
import { checkGroupClock } from './clocks.ts'
import { checkTimeoutMs, failed, ok, skipped, type Verdict, type Verdicts, warning } from './findings.ts'
import { checkPeers } from './safeguards.ts'
import { checkServices } from './services.ts'

export interface GroupTarget {
  readonly connection: ClientOptions

  /** True if the user named the nodes, and therefore expects them to respond. */
  readonly hasExplicitUrls: boolean
}

interface NodeVotes {
  readonly nodeid: number
  readonly votes: number
}

/** Codes of the problems that put the quorum at risk. */
const quorumRisks = ['fixed-voters', 'no-tolerance', 'qdevice-disabled']

/** Codes of the problems that have a dedicated check. */
const checkedElsewhere = ['clocks-disagree', 'direct-blocked', 'no-fencing', 'wrong-clock', ...quorumRisks]

const needsStatus = skipped('This needs the status of the service')

export async function checkGroup(target: GroupTarget, signal: AbortSignal): Promise<Verdicts> {
  // The minimal deadline keeps the client from retrying.
  await using client = new ClusterClient({
    ...target.connection,
    deadlineMs: 1,
    responseTimeoutMs: checkTimeoutMs,
  })

  try {
    const sentAtMs = Date.now()
    const status = await client.status()

    return {
      service: ok(`Node ${status.node} responds`),
      'group-clock': checkGroupClock(status, sentAtMs, Date.now()),
      direct: checkDirectChannel(status),
      quorum: checkQuorum(status, await readNodeList()),
      problems: checkProblems(status),
      peers: await checkPeers(status, client.nodes),
      ...(await checkServices(status, client, signal)),
    }
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error

    return {
      service: checkServiceAfterError(error, target),
      'group-clock': skipBecauseOf(error),
      direct: needsStatus,
      quorum: needsStatus,
      problems: needsStatus,
      peers: needsStatus,
      ...(await checkServices(null, client, signal)),
    }
  }
}

function checkServiceAfterError(error: ServiceError, { connection, hasExplicitUrls }: GroupTarget): Verdict {
  // Even a rejection shows that the service is running.
  if (error.code !== 'unavailable') return ok('The service responds')

  const localFailure = diagnoseLocalService(connection)
  if (localFailure !== null) return localFailure

  if (hasExplicitUrls) return failed(error.message, 'Check --url and --ca, the service, and its certificate')
  return skipBecauseOf(error)
}

function skipBecauseOf(error: ServiceError): Verdict {
  if (error.code !== 'unavailable') return skipped(explain(error, quorate))
  return skipped(error.message, 'If the service runs on another host, name it with --url')
}

/** Explains why the local service does not respond. Returns `null` if it need not run, or may be healthy. */
function diagnoseLocalService({ urls }: ClientOptions): Verdict | null {
  const shouldRun = existsSync(hostPaths.key) && hasServiceUnit('quorate')
  if (!shouldRun) return null

  const problem = findServiceProblem('quorate')
  if (problem !== null) return failed(problem.message, problem.hint)

  // A user who cannot use the operator socket may simply have tried the wrong port.
  if (!urls.includes(`unix:${operatorSocket}`)) return null

  const { message, hint } = unresponsive('quorate')
  return failed(message, hint)
}

function checkQuorum({ node, quorum, voters, problems }: Status, listed: readonly NodeVotes[]): Verdict {
  if (!quorum) {
    const outage = problems.find((problem) => problem.node === node && problem.isCritical)
    if (outage !== undefined) return failed(outage.message, outage.hint)
    return failed(`Node ${node} has no majority`, 'See "quorate status"')
  }

  const risk = problems.find(({ code }) => quorumRisks.includes(code))
  if (risk !== undefined) return warning(risk.message, risk.hint)

  const summary = `The group has a quorum. Voters: ${voters.nodeids.join(', ')}; policy: ${voters.policy}`
  return (voters.policy === 'majority' ? checkVotes(voters.nodeids, listed) : null) ?? ok(summary)
}

/** Hosts without a vote in Corosync are often switched off, but the group would count on them. */
export function checkVotes(voters: readonly number[], listed: readonly NodeVotes[]): Verdict | null {
  const node = listed.find(({ nodeid, votes }) => votes === 0 && voters.includes(nodeid))
  if (node === undefined) return null

  return warning(
    `Node ${node.nodeid} has "quorum_votes: 0" in corosync.conf, but is a voter of the group`,
    `If that host is often off, run "quorate members remove ${node.nodeid}"`,
  )
}

/** Reports the worst problem in `quorate status`. Another node's problem is at most a warning here. */
function checkProblems({ node, quorum, problems }: Status): Verdict {
  if (!quorum) return skipped('This needs a quorum')

  // A problem that names no node concerns the whole group, including this node.
  const critical = problems.find((problem) => problem.isCritical && (problem.node ?? node) === node)
  if (critical !== undefined) return failed(critical.message, critical.hint)

  const unreported = problems.find(({ code }) => !checkedElsewhere.includes(code))
  if (unreported === undefined) return ok('The group reports no other problem')
  return warning(unreported.message, `${unreported.hint}. "quorate status" lists all problems`)
}

/** Checks the TCP channel over which nodes talk to each other without going through Corosync. */
function checkDirectChannel({ node, problems }: Status): Verdict {
  const blocked = problems.find((problem) => problem.code === 'direct-blocked' && problem.node === node)
  if (blocked !== undefined) return warning(blocked.message, blocked.hint)

  return ok(`Node ${node} reports no problem with its direct channel`)
}
