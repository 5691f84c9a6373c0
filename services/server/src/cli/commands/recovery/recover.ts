// The `recover` command, the last resort for a group that has lost its majority for good (R5.57).

import { type RecoveryPlan, ServiceError } from '@quorate/client'
import { formatExplanation } from '@quorate/util'
import { exitCodes } from '../../command-line/exit-codes.ts'
import { CliError, plain } from '../../command-line/index.ts'
import { findServiceProblem } from '../../host/unit-state.ts'
import { GroupClient } from '../group-client.ts'
import { warnAboutBlockedServices } from '../other-services.ts'
import { announceWait, type OutputOptions, type Shell, toCliError, unlessAborted } from '../shell.ts'
import { changeDirectory, findUnit, startUnit, type Unit } from './unit.ts'

/** Allows for the 5 s that the node waits for the missing nodes. */
const responseTimeoutMs = 15_000

/** A retry deadline so short that the client makes only one attempt. */
const noRetryDeadlineMs = 1

interface RecoverOptions extends OutputOptions {
  readonly voters?: readonly number[] | undefined
  readonly unchecked?: boolean | undefined
  readonly yes?: boolean | undefined
}

/** Recovers the group from the data directory of a stopped node. */
export async function recoverDirectory(
  directory: string,
  { voters, yes = false, json }: RecoverOptions,
  shell: Shell,
): Promise<void> {
  const { recoverStorageAt } = await import('./directory.ts')
  const recovery = await recoverStorageAt(directory, { voters }, yes)
  if (!yes) throw unconfirmedError(recovery.index)

  const lines = [
    `The group continues after entry ${recovery.index} as soon as you start this node. Voters: ${recovery.voters.nodeids.join(', ')}.`,
    describeNextSteps([], shell),
  ]
  await shell.out(json ? JSON.stringify(recovery) : lines.join('\n'))
}

/** Recovers the group from this host's installed service. */
export async function recoverService(options: RecoverOptions, shell: Shell): Promise<void> {
  const { voters, unchecked, yes, json } = options
  const unit = findUnit(shell)

  const plan = unchecked ? null : await askNode(unit, voters, shell)
  for (const warning of plan?.warnings ?? []) shell.problem(plain(`Warning: ${warning}`))
  if (!yes) throw unconfirmedError(plan?.index)

  const voterArgs = voters === undefined ? [] : [`--voters=${voters.join(',')}`]
  const output = await changeDirectory(unit, ['recover', '--unchecked', ...voterArgs], shell)
  const index = typeof output['index'] === 'number' ? output['index'] : Number.NaN

  const change = `The group was recovered from this node's data, which ends at entry ${index}`
  const start = await startUnit(change, shell)
  if (start.state !== 'ready') {
    const reason = 'reason' in start ? start.reason : 'it has no data'
    throw new CliError(
      exitCodes.failure,
      plain(`${change}, but does not work yet: ${reason}. See "${shell.name} status"`),
    )
  }

  const { nodeids, policy, followsNodeList } = await readVoters(unit).catch((error: Error) => {
    const message = `${change}, but the node has stopped responding: ${error.message}. Do not recover it again. See "${shell.name} status"`
    throw new CliError(exitCodes.failure, plain(message))
  })
  const lines = [
    `${change}, and works again. Voters: ${nodeids.join(', ')}.`,
    describeNextSteps(plan?.running ?? [], shell),
  ]
  if (policy === 'majority' && !followsNodeList) {
    lines.push(
      `voters.followNodeList is off, so give each node its vote back with "${shell.name} members add".`,
    )
  }

  await shell.out(json ? JSON.stringify({ index, voters: { nodeids, policy } }) : lines.join('\n'))
  await warnAboutBlockedServices(unit.url, shell)
}

/** @throws {CliError} if the node advises against the recovery, or does not respond */
async function askNode(unit: Unit, voters: RecoverOptions['voters'], shell: Shell): Promise<RecoveryPlan> {
  await using client = connectOnce(unit)
  using _notice = announceWait(shell, () => 'the other nodes to respond')

  try {
    return await unlessAborted(shell.signal, () => client.admin.query.checkRecovery({ voters }))
  } catch (error) {
    const isSilent = error instanceof ServiceError && error.code === 'unavailable'
    if (!isSilent) throw toCliError(error, shell)

    const problem = findServiceProblem(unit.name)
    const cause = problem === null ? error.message : formatExplanation(problem)
    throw new CliError(
      exitCodes.failure,
      plain(
        `Nothing was recovered, because the node does not respond. ${cause}. If it cannot run, --unchecked recovers it without asking`,
      ),
    )
  }
}

async function readVoters(unit: Unit) {
  await using client = connectOnce(unit)
  const { voters } = await client.status()
  const setting = await client.admin.query.setting({ name: 'voters.followNodeList' })

  return { ...voters, followsNodeList: setting.value === true }
}

function connectOnce({ url }: Unit): GroupClient {
  return new GroupClient({ urls: [url], webSocket: false, deadlineMs: noRetryDeadlineMs, responseTimeoutMs })
}

/** @param index the end of this node's log, if it is known */
function unconfirmedError(index: number | undefined): CliError {
  const position = index === undefined ? '' : `, which ends at entry ${index}`

  return new CliError(
    exitCodes.failure,
    `Nothing was recovered. The group would continue from this node's log${position}. Changes that only other nodes have ` +
      'would be lost, and every other node with data would go out of service until you reset it. To accept that, add --yes',
  )
}

/** @param running the other nodes that were running before the recovery */
function describeNextSteps(running: readonly number[], { name }: Shell): string {
  const examples = running.length === 0 ? '' : ` (running now: ${running.join(', ')})`

  return (
    `Run "${name} reset" on every other node that has old data${examples}. It compares the two sides, and then asks for --yes. ` +
    'Keep the lost hosts off until they can reach this one, because without it they may continue the old group.'
  )
}
