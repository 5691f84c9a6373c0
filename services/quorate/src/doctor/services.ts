// Checks the services that share the cluster with `quorate`: those that were set up on this host with their
// `install` command, and the absent ones, which only run on other hosts.

import { type AbsentService, ServiceError, type Status } from '@quorate/client'
import {
  type AskedService,
  askService,
  findServiceProblem,
  listServices,
  unresponsive,
} from '@quorate/server/internal/commands'
import { describeAbsence, listAbsentServices } from '../cluster/absent-services.ts'
import type { ClusterClient } from '../cluster/client.ts'
import { failed, ok, runAsRootHint, skipped, type Verdict, type Verdicts, warning } from './findings.ts'
import { checkFencing } from './safeguards.ts'
import { isRoot } from './tools.ts'

/** @param quorateStatus the status of `quorate` itself, or `null` if it is not available */
export async function checkServices(
  quorateStatus: Status | null,
  client: ClusterClient,
  signal: AbortSignal,
): Promise<Verdicts> {
  const installed = listServices().filter(({ name }) => name !== 'quorate')
  const reports = isRoot() ? await Promise.all(installed.map(askService)) : []

  // An installed service that is down also counts as absent. Its more specific verdict replaces that one.
  const verdicts = quorateStatus === null ? {} : await checkAbsentServices(client, signal)
  for (const { name } of installed) {
    verdicts[`service ${name}`] = checkInstalledService(reports.find((report) => report.name === name))
  }

  // Only groups with the policy `votequorum` depend on fencing.
  const allReports = [{ name: 'quorate', status: quorateStatus }, ...reports]
  const dependent = allReports
    .filter(({ status }) => status?.voters.policy === 'votequorum')
    .map(({ name }) => name)
  if (dependent.length === 0) return verdicts

  const unreachable = reports.filter(({ status }) => status === null).map(({ name }) => name)
  return { ...verdicts, fencing: await checkFencing({ dependent, unreachable }, signal) }
}

async function checkAbsentServices(
  client: ClusterClient,
  signal: AbortSignal,
): Promise<Record<string, Verdict>> {
  let services: readonly AbsentService[] | null
  try {
    services = await listAbsentServices(client, signal)
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error
    return skipAbsentServices(error.message)
  }
  if (services === null) return skipAbsentServices('some have not reported')

  const verdicts: Record<string, Verdict> = {}
  for (const service of services) {
    // A service need not run on every host, so its absence only matters if this host is one of its voters.
    const { message, hint } = describeAbsence(service)
    verdicts[`service ${service.name}`] = service.isVoter ? warning(message, hint) : ok(message)
  }
  return verdicts
}

function skipAbsentServices(reason: string): Verdicts {
  return { services: skipped(`The services of other hosts are unknown: ${reason}`) }
}

function checkInstalledService(report: AskedService | undefined): Verdict {
  if (report === undefined) return skipped('Only root can ask this service', runAsRootHint)

  const { name, status } = report
  if (status === null) {
    const { message, hint } = findServiceProblem(name) ?? unresponsive(name)
    return failed(message, hint)
  }

  const [worstProblem] = status.problems
  if (worstProblem === undefined) return ok(status.standing.message)

  const hint = `${worstProblem.hint}. "${name} status" lists all problems`
  return status.quorum ? warning(worstProblem.message, hint) : failed(worstProblem.message, hint)
}
