// The checks that need the status of a running service.

import { existsSync } from 'node:fs'
import { type ClientOptions, ServiceError, type Status } from '@quorate/client'
import { explain, findServiceProblem, hasServiceUnit, unresponsive } from '@quorate/server/internal/commands'
import { ClusterClient } from '../cluster/client.ts'
import { hostPaths } from '../cluster/conf.ts'
import { operatorSocket, quorate } from '../connection.ts'
import { judgeGroupClock } from './clocks.ts'
import { checkTimeoutMs, failed, ok, skipped, type Verdict, type Verdicts, warning } from './findings.ts'
import { checkPeers } from './safeguards.ts'
import { checkServices } from './services.ts'

const needsStatus = skipped('This needs the status of the service')

/** @param isNamed whether the user has named the nodes, and so expects them to respond */
export async function checkGroup(
  connection: ClientOptions,
  isNamed: boolean,
  signal: AbortSignal,
): Promise<Verdicts> {
  await using client = new ClusterClient({ ...connection, deadlineMs: 1, responseTimeoutMs: checkTimeoutMs })
  try {
    const askedMs = Date.now()
    const status = await client.status()
    return {
      service: ok(`Node ${status.node} responds`),
      'group-clock': judgeGroupClock(status, askedMs, Date.now()),
      direct: judgeDirectChannel(status),
      quorum: judgeQuorum(status),
      problems: judgeProblems(status),
      peers: await checkPeers(status, client.nodes),
      ...(await checkServices(status, client, signal)),
    }
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error
    const reason =
      error.code === 'unavailable'
        ? skipped(error.message, 'If the service runs on another host, name it with --url')
        : skipped(explain(error, quorate))
    const unreachable = isNamed
      ? failed(error.message, 'Check --url and --ca, the service, and its certificate')
      : reason
    return {
      service:
        error.code === 'unavailable' ? (judgeSilence(connection) ?? unreachable) : ok('The service responds'),
      'group-clock': reason,
      direct: needsStatus,
      quorum: needsStatus,
      problems: needsStatus,
      peers: needsStatus,
      ...(await checkServices(null, client, signal)),
    }
  }
}

/** Returns `null` unless this host should have a running service. */
function judgeSilence({ urls }: ClientOptions): Verdict | null {
  if (!existsSync(hostPaths.key) || !hasServiceUnit('quorate')) return null
  // A user without the socket may not know the port.
  const problem =
    findServiceProblem('quorate') ??
    (urls.includes(`unix:${operatorSocket}`) ? unresponsive('quorate') : null)
  return problem && failed(problem.message, problem.hint)
}

const quorumRisks = ['fixed-voters', 'no-tolerance', 'qdevice-disabled']

function judgeQuorum({ node, quorum, voters, problems }: Status): Verdict {
  const outage = problems.find((each) => each.node === node && each.isCritical)
  if (!quorum) {
    return failed(outage?.message ?? `Node ${node} has no majority`, outage?.hint ?? 'See "quorate status"')
  }
  const risk = problems.find(({ code }) => quorumRisks.includes(code))
  if (risk !== undefined) return warning(risk.message, risk.hint)
  return ok(`The group has a quorum. Voters: ${voters.nodeids.join(', ')}; policy: ${voters.policy}`)
}

/** Problems that other checks report. */
const checkedElsewhere = ['clocks-disagree', 'direct-blocked', 'no-fencing', 'wrong-clock', ...quorumRisks]

/** Reports the worst problem of `quorate status`. That of another node is only a warning on this host. */
function judgeProblems({ node, quorum, problems }: Status): Verdict {
  if (!quorum) return skipped('This needs a quorum')
  const critical = problems.find((each) => each.isCritical && (each.node ?? node) === node)
  if (critical !== undefined) return failed(critical.message, critical.hint)
  const other = problems.find(({ code }) => !checkedElsewhere.includes(code))
  if (other !== undefined) return warning(other.message, `${other.hint}. "quorate status" lists all problems`)
  return ok('The group reports no other problem')
}

function judgeDirectChannel({ node, problems }: Status): Verdict {
  const problem = problems.find((each) => each.code === 'direct-blocked' && each.node === node)
  if (problem === undefined) return ok(`Node ${node} reports no problem with its direct channel`)
  return warning(problem.message, problem.hint)
}
