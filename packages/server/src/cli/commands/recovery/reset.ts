// The `reset` command, with which an operator gives up one node's data, so that the node fetches the group's.

import type { Status } from '@quorate/client'
import { formatExplanation } from '@quorate/client/internal'
import { findDependence } from '../../../admin/members/remaining-voters.ts'
import { exitCodes } from '../../command-line/exit-codes.ts'
import { CliError, plain } from '../../command-line/index.ts'
import { askService, warnAboutBlockedServices } from '../other-services.ts'
import { type OutputOptions, type Shell, unlessAborted } from '../shell.ts'
import { changeDirectory, findUnit, startUnit } from './unit.ts'

/** A reset also succeeds on a host that cannot reach its group, so it waits only briefly for a majority. */
const blockedAfterMs = 5_000

interface ResetOptions extends OutputOptions {
  readonly yes?: boolean | undefined
}

/** Resets the data directory of a stopped node. */
export async function resetDirectory(
  directory: string,
  { yes = false, json }: ResetOptions,
  shell: Shell,
): Promise<void> {
  const { resetStorageAt } = await import('./directory.ts')
  const oldData = await resetStorageAt(directory, yes)
  if (!yes) throw unconfirmedError(null, shell)

  const message = `${describeMove(oldData)}. The node fetches the group's data when you start it.`
  await shell.out(json ? JSON.stringify({ oldData }) : message)
}

/** Resets this host's installed service. */
export async function resetService({ yes, json }: ResetOptions, shell: Shell): Promise<void> {
  const unit = findUnit(shell)

  if (!yes) {
    const { status } = await unlessAborted(shell.signal, () => askService(unit))
    if (status === null || !isReplacedByWorkingGroup(status)) throw unconfirmedError(status, shell)
  }

  const output = await changeDirectory(unit, ['reset'], shell)
  const oldData = typeof output['oldData'] === 'string' ? plain(output['oldData']) : null

  const change = describeMove(oldData)
  const start = await startUnit(change, shell, blockedAfterMs)

  const isReady = start.state === 'ready'
  const waiting =
    start.state === 'stopped'
      ? start.reason
      : `The node has not joined its group yet. See "${shell.name} status"`
  const message = `${change}. ${isReady ? 'The node is up to date' : waiting}.`

  await shell.out(json ? JSON.stringify({ oldData, isReady }) : message)
  await warnAboutBlockedServices(unit.url, shell)
}

/** Whether a node's data is known to be given up, and there is a group from which to fetch other data. */
export function isReplacedByWorkingGroup(status: Pick<Status, 'node' | 'nodes'>): boolean {
  return isReplaced(status) && status.nodes.some(({ state }) => state === 'ready')
}

function isReplaced({ node, nodes }: Pick<Status, 'node' | 'nodes'>): boolean {
  const ownProblems = nodes.find((report) => report.node === node)?.problems ?? []
  return ownProblems.some(({ code }) => code === 'replaced')
}

function describeMove(oldData: string | null): string {
  return oldData === null ? 'The data directory was already empty' : `The old data is in ${oldData}`
}

/** @param status the node's status, or `null` if it is not running */
function unconfirmedError(status: Status | null, { name }: Shell): CliError {
  if (status !== null && isReplaced(status)) {
    return new CliError(
      exitCodes.failure,
      'Nothing was reset. The group was recovered on another node, but this node does not see it working. ' +
        `If that node is lost for good, keep this node's data with "${name} recover --unchecked". Otherwise, add --yes`,
    )
  }

  const unreadable = status?.problems.find(({ code }) => code === 'unreadable')
  if (unreadable !== undefined) {
    return new CliError(exitCodes.failure, plain(`Nothing was reset. ${formatExplanation(unreadable)}`))
  }

  const sentences = ['Nothing was reset']

  const dependence = status?.quorum ? findDependence(status, status.node) : null
  if (dependence !== null) sentences.push(dependence.message)

  sentences.push(
    'This node may have the only copy of confirmed changes',
    'Reset one voter at a time, while a majority of the voters is ready without it',
    'Never reset the only voter, which would start an empty group: restore a backup instead',
    'To go ahead, add --yes',
  )
  return new CliError(exitCodes.failure, plain(sentences.join('. ')))
}
