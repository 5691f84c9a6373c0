// The command `upgrade`: holds the switch to a new version during a rollout, and releases it.

import type { NodeReport, Status } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { CliError, type Command, plain } from '../command-line/index.ts'
import { GroupClient } from './group-client.ts'
import { announceWait, noteInterruption, type Shell, withClient } from './shell.ts'

const holdNotes = `
Run this before you install a new build. Otherwise the group switches when its last voter restarts, and old builds can
no longer open the data. The hold survives restarts. "status" shows the version of each node.`

/** Pause between two looks at the status, in milliseconds. */
const lookMs = 250

export function upgradeCommands(cli: Command, shell: Shell): void {
  const group = cli.command('upgrade').description('hold the switch to a new version, and release it')

  group
    .command('hold')
    .description('keep the group at its version, so that each node can return to its old build')
    .option('--json', 'print the version and the hold as JSON')
    .addHelpText('after', holdNotes)
    .action(({ json }, self) =>
      withClient(GroupClient, self, shell, async ({ admin }) => {
        const upgrade = await admin.submit.holdUpgrades()
        await shell.out(json ? JSON.stringify(upgrade) : describeUpgrade({ upgrade, nodes: [] }, shell))
      }),
    )

  group
    .command('release')
    .description('let the group switch for good; waits for the switch if all nodes run the new build')
    .option('--json', 'print the version and the hold as JSON')
    .action(({ json }, self) =>
      withClient(GroupClient, self, shell, async (client) => {
        await client.admin.submit.releaseUpgrades()
        const status = await waitForSwitch(client, shell, 'The hold is released')
        await shell.out(json ? JSON.stringify(status.upgrade) : describeUpgrade(status, shell))
      }),
    )

  for (const command of group.commands) shell.addConnectionOptions(command)
}

/**
 * Waits for the switch if all nodes have a newer build, and no hold prevents it. Returns the status.
 *
 * @param done what the command has achieved even if the switch fails
 * @throws {CliError} the group cannot switch to the version that all nodes have
 */
export async function waitForSwitch({ admin }: GroupClient, shell: Shell, done: string): Promise<Status> {
  using _note = noteInterruption(shell, `${done}, so the switch continues`)
  using _wait = announceWait(shell, () => 'the nodes to migrate their state')
  let status = await admin.query.status()
  // Only the first look counts, because a node is also silent during a long migration.
  if (status.upgrade.isHeld || listMissing(status).length > 0) return status
  const from = status.upgrade.machineVersion
  while (status.upgrade.machineVersion <= from) {
    if (status.upgrade.isHeld) throw new CliError(1, 'Somebody has held the upgrade again.')
    const problem = status.problems.find(
      ({ code }) => code === 'migration-failed' || code === 'upgrade-blocked',
    )
    if (problem) throw new CliError(1, plain(`${done}. ${problem.message}. ${problem.hint}.`))
    await pause(lookMs, { signal: shell.signal })
    shell.signal.throwIfAborted()
    status = await admin.query.status()
  }
  return status
}

type Rollout = Pick<Status, 'upgrade' | 'nodes'>

/**
 * Returns the nodes that keep the group from a higher version: absent voters, and nodes without a newer
 * build.
 */
const listMissing = ({ upgrade, nodes }: Rollout): NodeReport[] =>
  nodes.filter(({ state, role, machineVersion }) =>
    state === 'silent' ? role === 'voter' : machineVersion <= upgrade.machineVersion,
  )

const hasNewerBuild = ({ upgrade, nodes }: Rollout): boolean =>
  upgrade.machineVersion > 0 && nodes.some(({ machineVersion }) => machineVersion > upgrade.machineVersion)

export const formatVersion = ({ heardMs, machineVersion, version }: NodeReport): string =>
  heardMs === null ? '-' : `${machineVersion}${version === null ? '' : ` (${version})`}`

/** Whether upgrades are held, or the builds differ from each other or from the group's version. */
export function isRollingOut(status: Rollout): boolean {
  const builds = new Set(status.nodes.filter(({ heardMs }) => heardMs !== null).map(formatVersion))
  return status.upgrade.isHeld || hasNewerBuild(status) || builds.size > 1
}

/** Says which version the group runs, and what its switch waits for. */
export function describeUpgrade(status: Rollout, { name }: Pick<Shell, 'name'>): string {
  const { machineVersion, isHeld } = status.upgrade
  if (isHeld) return `The group stays at version ${machineVersion} until "${name} upgrade release".`
  const missing = hasNewerBuild(status) ? listMissing(status).map(({ node }) => node) : []
  const rest = ` It switches once these nodes run the new build: ${missing.join(', ')}.`
  return `The group runs version ${machineVersion}.${missing.length > 0 ? rest : ''}`
}
