// The `reset` command, with which an operator gives up one node's data, so that the node fetches the group's.

import type { Status } from '@quorate/client'
import { formatExplanation } from '@quorate/util'
import { findDependence } from '../../../admin/members/remaining-voters.ts'
import { exitCodes } from '../../command-line/exit-codes.ts'
import { CliError, plain } from '../../command-line/index.ts'
import { askService, warnAboutBlockedServices } from '../other-services.ts'
import { type OutputOptions, type Shell, unlessAborted } from '../shell.ts'
import { changeDirectory, findUnit, startUnit } from './unit.ts'

/** A reset also succeeds on a host that cannot reach its group, so it waits only briefly for a majority. */
const blockedAfterMs = 5_000

/** The hints of these problems say which nodes to reset, if any. */
const codesWithOwnAdvice = new Set(['replaced', 'unreadable', 'strangers', 'groups'])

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
  if (!yes) throw unconfirmedError(null)

  const message = `${describeMove(oldData)}. The node fetches the group's data when you start it.`
  await shell.out(json ? JSON.stringify({ oldData }) : message)
}

/** Resets this host's installed service. */
export async function resetService({ yes, json }: ResetOptions, shell: Shell): Promise<void> {
  const unit = findUnit(shell)

  if (!yes) {
    const { status } = await unlessAborted(shell.signal, () => askService(unit))
    throw unconfirmedError(status)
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

function describeMove(oldData: string | null): string {
  return oldData === null ? 'The data directory was already empty' : `The old data is in ${oldData}`
}

function unconfirmedError(status: Status | null): CliError {
  return new CliError(exitCodes.failure, plain(explainUnconfirmedReset(status)))
}

/**
 * Tells the operator what to check before adding `--yes`.
 *
 * @param status the node's status, or `null` if it is not running
 */
export function explainUnconfirmedReset(status: Status | null): string {
  const ownProblems = status?.nodes.find(({ node }) => node === status.node)?.problems ?? []
  const problem = ownProblems.find(({ code }) => codesWithOwnAdvice.has(code))
  if (problem !== undefined) return `Nothing was reset. ${formatExplanation(problem)}`

  const sentences = ['Nothing was reset']

  const dependence = status?.quorum ? findDependence(status, status.node) : null
  if (dependence !== null) sentences.push(dependence.message)

  sentences.push(
    'This node may have the only copy of confirmed changes',
    'Reset one voter at a time, while a majority of the voters is ready without it',
    'Never reset the only voter, which would start an empty group: restore a backup instead',
    'To go ahead, add --yes',
  )
  return sentences.join('. ')
}
