// Checks the services that `install` has set up, and those that other hosts run.

import { ServiceError, type Status } from '@quorate/client'
import {
  type AskedService,
  askService,
  findServiceProblem,
  listServices,
  unresponsive,
} from '@quorate/server/internal/commands'
import { describeAbsence, listAbsentServices } from '../cluster/absent-services.ts'
import type { ClusterClient } from '../cluster/client.ts'
import { failed, ok, skipped, type Verdict, type Verdicts, warning } from './findings.ts'
import { checkFencing } from './safeguards.ts'

/** @param own the status of `quorate`, and its client */
export async function checkServices(
  own: Status | null,
  client: ClusterClient,
  signal: AbortSignal,
): Promise<Verdicts> {
  const installed = listServices().filter(({ name }) => name !== 'quorate')
  const isRoot = process.getuid?.() === 0
  const checked = isRoot ? await Promise.all(installed.map(askService)) : []
  const verdicts = own === null ? {} : await checkAbsent(client, signal)
  for (const { name } of installed) {
    verdicts[`service ${name}`] = judge(checked.find((each) => each.name === name))
  }
  const all = [{ name: 'quorate', status: own }, ...checked]
  const fenced = all.filter(({ status }) => status?.voters.policy === 'votequorum').map(({ name }) => name)
  const silent = checked.filter(({ status }) => status === null).map(({ name }) => name)
  return fenced.length === 0 ? verdicts : { ...verdicts, fencing: await checkFencing(fenced, silent, signal) }
}

async function checkAbsent(client: ClusterClient, signal: AbortSignal): Promise<Record<string, Verdict>> {
  const absent = await listAbsentServices(client, signal).catch((error) => {
    if (error instanceof ServiceError) return error
    throw error
  })
  if (absent === null || absent instanceof ServiceError) {
    return {
      services: skipped(
        `The services of other hosts are unknown: ${absent?.message ?? 'some have not reported'}`,
      ),
    }
  }
  return Object.fromEntries(
    absent.map((each) => {
      const { message, hint } = describeAbsence(each)
      // A service may run on some hosts only.
      return [`service ${each.name}`, each.isVoter ? warning(message, hint) : ok(message)]
    }),
  )
}

function judge(checked: AskedService | undefined): Verdict {
  if (checked === undefined) return skipped('Only root can ask this service', 'Run this command as root')
  const { name, status } = checked
  if (status === null) {
    const { message, hint } = findServiceProblem(name) ?? unresponsive(name)
    return failed(message, hint)
  }
  const [worst] = status.problems
  if (worst === undefined) return ok(status.standing.message)
  return (status.quorum ? warning : failed)(
    worst.message,
    `${worst.hint}. "${name} status" lists all problems`,
  )
}
