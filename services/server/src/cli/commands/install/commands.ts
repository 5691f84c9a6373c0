// The `install`, `rollback` and `uninstall` commands, with which a service's single-file build manages its
// own systemd unit on a host.

import { existsSync } from 'node:fs'
import type { Status } from '@quorate/client'
import { ownBuild } from '../../build/own-build.ts'
import { exitCodes } from '../../command-line/exit-codes.ts'
import { CliError, type Command, plain } from '../../command-line/index.ts'
import type { AccessOptions } from '../../host/corosync-access.ts'
import type { OutputOptions, Shell } from '../shell.ts'
import { describeUpgrade, waitForSwitch } from '../upgrade.ts'
import { type InstalledService, locateFiles, type ServicePaths } from './files.ts'
import { type BuildVersions, checkRemainingVoters, connectToLocalNode } from './group-checks.ts'
import { checkOwnership, listRemainingAccess, removeService } from './host.ts'
import { installBuild } from './install-build.ts'

const installHelp = (service: InstalledService, paths: ServicePaths): string => `
Run it as root on one host after the other. It creates the user ${service.name}, its access to Corosync, the command
${paths.cli}, and a sandboxed unit that keeps its data in ${paths.data}. The hosts connect to each
other on TCP port ${service.directPort}. Put settings such as QUORATE_PORT and QUORATE_DIRECT_PORT into ${paths.settings}.
The command closes this file to other users, so it may hold secrets.

With its access to Corosync, the user can read and change all groups, and admit other users. Unless Corosync
runs in a sandbox, it can also become root. The first installation then needs --allow-root-access.

If the group exists, the command waits until the node has caught up. If the new build fails to start, the old
one is put back, unless that fails too. Both cases exit with 1. It is safe to repeat the command. It restarts
no node that the group needs because other voters are away. It keeps the old build for "${service.name} rollback".`

const rollbackHelp = `
Run it as root on one host after the other. It works like "install" of the previous build, so a second rollback
undoes the first. It changes nothing if the node reports that the group already runs a version that the
previous build lacks. If the node is down, only the start of the previous build can show this.`

const uninstallHelp = (service: InstalledService): string => `
The node keeps its vote. To take it away first, run "${service.name} members remove". The command changes nothing
if the group cannot work without this node. To remove the service from all hosts, first run
"systemctl stop ${service.name}" on each.`

export function addInstallCommands(
  cli: Command,
  shell: Shell,
  directPort: number,
  versions: BuildVersions,
): void {
  const service = { name: shell.name, group: shell.group, directPort }
  cli.commandsGroup('Commands for this host:')

  cli
    .command('install')
    .description('install or upgrade this build as a systemd unit, and start it')
    .option(
      '--allow-root-access',
      'install although the user of the service can become root through Corosync',
    )
    .option('--json', 'print the result as JSON')
    .addHelpText('after', installHelp(service, locateFiles(service)))
    .action((options) => install(service, versions, options, shell))

  cli
    .command('rollback')
    .description('go back to the build that this host ran before')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', rollbackHelp)
    .action((options) => {
      checkIsPreviousBuild(service)
      return install(service, versions, options, shell)
    })

  cli
    .command('uninstall')
    .description('stop the service on this host, and remove it; keeps its data and its settings')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', uninstallHelp(service))
    .action((options) => uninstall(service, options, shell))

  cli.commandsGroup('Commands:')
}

async function install(
  service: InstalledService,
  versions: BuildVersions,
  options: AccessOptions & OutputOptions,
  shell: Shell,
): Promise<void> {
  const start = await installBuild(service, versions, options, shell)

  let summary: string
  if (start.state === 'ready') {
    // If this was the last node on the old build, the group now switches to the new version.
    await using client = connectToLocalNode(shell)
    const status = await waitForSwitch(client, shell, 'The build is installed')
    summary = `The node is up to date. ${describeUpgrade(status, shell)}`
  } else {
    summary = `The group starts once these nodes run the service, too: ${start.missing.join(', ')}.`
  }

  const message = `Installed ${service.name} ${versions.version}. ${summary}`
  await shell.out(options.json ? JSON.stringify(start) : message)
}

/**
 * In a rollback, the installed wrapper script runs the previous build, which then installs itself.
 *
 * @throws {CliError} if this process is not running from that build
 */
function checkIsPreviousBuild(service: InstalledService): void {
  const paths = locateFiles(service)
  const previousBuild = [paths.replaced, paths.previous].find((path) => existsSync(path))

  if (previousBuild === undefined) {
    throw new CliError(
      exitCodes.failure,
      'This host has no previous build. Copy one to it, and run its command "install"',
    )
  }
  if (ownBuild?.path !== previousBuild) {
    throw new CliError(
      exitCodes.failure,
      `Only the installed command can go back. Run "${paths.cli} rollback"`,
    )
  }
}

async function uninstall(service: InstalledService, { json }: OutputOptions, shell: Shell): Promise<void> {
  const paths = locateFiles(service)
  await checkOwnership(service)
  const wasInstalled = existsSync(paths.unit)
  const lastStatus = await checkRemainingVoters('uninstall', shell)

  await removeService(service)

  if (wasInstalled) warnIfStillVoter(lastStatus, shell)
  for (const warning of await listRemainingAccess(service)) shell.problem(plain(warning))

  const message = `${service.name} is not installed any more. Its data stays in ${paths.data}.`
  await shell.out(json ? JSON.stringify({ data: paths.data }) : message)
}

/** Warns if the group may still be counting on the node that was just uninstalled. */
function warnIfStillVoter(lastStatus: Status | null, { name, problem }: Shell): void {
  if (lastStatus === null) {
    problem(`The node was not working, and its group may need it. See "${name} status" on another host`)
    return
  }

  const { node, voters } = lastStatus
  if (!voters.nodeids.includes(node)) return

  const advice =
    voters.policy === 'majority'
      ? `run "${name} members remove ${node}" on another host`
      : 'see docs/operate/two-hosts.md'
  problem(
    `Node ${node} keeps its vote, so the group survives one failure fewer. If it will not return, ${advice}`,
  )
}
