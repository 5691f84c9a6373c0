// The `upgrade` command, which controls when a group moves to a new version of its state machine, or of
// Quorate's protocol.
//
// During a rollout, the nodes get a new build one at a time while the group keeps running the old version.
// Once they all have it, the group switches: it migrates its state, which old builds can then no longer open.
// A hold postpones the switch so that a rollback remains possible.

import type { NodeReport, Status } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { formatExplanation } from '@quorate/util'
import { exitCodes } from '../command-line/exit-codes.ts'
import { CliError, type Command, plain } from '../command-line/index.ts'
import { GroupClient } from './group-client.ts'
import { announceWait, type Shell, warnOnInterrupt, withClient } from './shell.ts'

const holdHelp = `
Run this before you install a new build. Otherwise the group switches when its last voter restarts, and old builds can
no longer open the data. The hold survives restarts. "status" shows the version of each node.`

const pollIntervalMs = 250

type Rollout = Pick<Status, 'upgrade' | 'nodes'>
type Versions = Pick<NodeReport, 'machineVersion' | 'protocolVersion'>

export function addUpgradeCommands(cli: Command, shell: Shell): void {
  const parent = cli.command('upgrade').description('hold the switch to a new version, and release it')

  parent
    .command('hold')
    .description('keep the group at its version, so that each node can return to its old build')
    .option('--json', 'print the version and the hold as JSON')
    .addHelpText('after', holdHelp)
    .action(({ json }, command) =>
      withClient(GroupClient, command, shell, async ({ admin }) => {
        const upgrade = await admin.submit.holdUpgrades()
        await shell.out(json ? JSON.stringify(upgrade) : describeUpgrade({ upgrade, nodes: [] }, shell))
      }),
    )

  parent
    .command('release')
    .description('let the group switch for good; waits for the switch if all nodes run the new build')
    .option('--json', 'print the version and the hold as JSON')
    .action(({ json }, command) =>
      withClient(GroupClient, command, shell, async (client) => {
        await client.admin.submit.releaseUpgrades()
        const status = await waitForSwitch(client, shell, 'The hold is released')
        await shell.out(json ? JSON.stringify(status.upgrade) : describeUpgrade(status, shell))
      }),
    )

  for (const command of parent.commands) shell.addConnectionOptions(command)
}

/**
 * Waits for the switch, if all nodes have a newer build and there is no hold. Returns the latest status.
 *
 * @param completedStep a sentence that says what the command has achieved even if the switch fails
 * @throws {CliError} if the switch fails, or somebody holds it in the meantime
 */
export async function waitForSwitch(
  { admin }: GroupClient,
  shell: Shell,
  completedStep: string,
): Promise<Status> {
  using _interruptionNotice = warnOnInterrupt(shell, `${completedStep}, so the switch continues`)
  using _waitNotice = announceWait(shell, () => 'the nodes to migrate their state')

  // Check for blocking nodes only once, because a node that is busy with a long migration also looks absent.
  let status = await admin.query.status()
  if (status.upgrade.isHeld || listBlockingNodes(status).length > 0) return status

  const before = status.upgrade
  while (!isNewer(status.upgrade, before)) {
    throwIfSwitchFailed(status, completedStep)

    await pause(pollIntervalMs, { signal: shell.signal })
    shell.signal.throwIfAborted()
    status = await admin.query.status()
  }

  return status
}

function throwIfSwitchFailed({ upgrade, problems }: Status, completedStep: string): void {
  if (upgrade.isHeld) throw new CliError(exitCodes.failure, 'Somebody has held the upgrade again.')

  const problem = problems.find(({ code }) => code === 'migration-failed' || code === 'upgrade-blocked')
  if (problem) {
    throw new CliError(exitCodes.failure, plain(`${completedStep}. ${formatExplanation(problem)}.`))
  }
}

/** Lists the nodes that prevent the switch: absent voters, and present nodes without a newer build. */
function listBlockingNodes({ upgrade, nodes }: Rollout): NodeReport[] {
  return nodes.filter((node) => (node.state === 'silent' ? node.role === 'voter' : !isNewer(node, upgrade)))
}

function hasNewerBuild({ upgrade, nodes }: Rollout): boolean {
  return upgrade.machineVersion > 0 && nodes.some((node) => isNewer(node, upgrade))
}

function isNewer(a: Versions, b: Versions): boolean {
  return a.machineVersion > b.machineVersion || a.protocolVersion > b.protocolVersion
}

/** Formats a node's machine version and application version, or `-` if the node has never reported. */
export function formatVersion({ heardMs, machineVersion, version }: NodeReport): string {
  if (heardMs === null) return '-'
  return version === null ? `${machineVersion}` : `${machineVersion} (${version})`
}

/** Returns whether upgrades are held, the nodes run different builds, or a build is ahead of the group. */
export function isRollingOut(rollout: Rollout): boolean {
  const reportingNodes = rollout.nodes.filter(({ heardMs }) => heardMs !== null)
  const builds = new Set(reportingNodes.map(formatVersion))

  return rollout.upgrade.isHeld || hasNewerBuild(rollout) || builds.size > 1
}

/** Says which version the group runs and what, if anything, the switch is waiting for. */
export function describeUpgrade(rollout: Rollout, { name }: Pick<Shell, 'name'>): string {
  const { machineVersion, isHeld } = rollout.upgrade
  if (isHeld) return `The group stays at version ${machineVersion} until "${name} upgrade release".`

  const summary = `The group runs version ${machineVersion}.`
  const blockingNodeids = listBlockingNodes(rollout).map(({ node }) => node)
  if (!hasNewerBuild(rollout) || blockingNodeids.length === 0) return summary

  return `${summary} It switches once these nodes run the new build: ${blockingNodeids.join(', ')}.`
}
