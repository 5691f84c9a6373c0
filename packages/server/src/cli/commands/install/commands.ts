// The commands `install` and `uninstall`, with which the one-file build of a service sets itself up on a host.

import { readFileSync, realpathSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { pause } from '@quorate/client/base'
import { CliError, type Command, plain } from '../../command-line/index.ts'
import { defaultSocket } from '../../command-line/nodes.ts'
import { readIfExists, replaceFile } from '../../host/files.ts'
import { readUnit } from '../../host/unit-state.ts'
import { GroupClient } from '../group-client.ts'
import { noteInterruption, type Shell } from '../shell.ts'
import { describeUpgrade, waitForSwitch } from '../upgrade.ts'
import { type Files, formatFiles, type InstalledService, locateFiles } from './files.ts'
import {
  addUser,
  checkCluster,
  checkOwnership,
  isAdmittedByConfig,
  readFiles,
  removeService,
  writeFiles,
} from './host.ts'
import { restartService, type Start } from './restart.ts'

export function installCommands(cli: Command, shell: Shell, directPort: number): void {
  const service = { name: shell.name, group: shell.group, directPort }
  const paths = locateFiles(service)
  const notes = `
Run it as root on one host after the other. It creates the user ${service.name}, its access to Corosync, the command
${paths.cli}, and a sandboxed unit that keeps its data in ${paths.data}. The hosts connect to each
other on TCP port ${directPort}. Put settings such as QUORATE_PORT and QUORATE_DIRECT_PORT into ${paths.settings}.

If the group exists, the command waits until the node has caught up. If the new build fails to start, the old
one is put back, unless that fails too. Both cases exit with 1. It is safe to repeat the command. It restarts
no node that the group needs because other voters are away.`

  cli.commandsGroup('Commands for this host:')
  cli
    .command('install')
    .description('install or upgrade this build as a systemd unit, and start it')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', notes)
    .action(async ({ json }) => {
      const start = await install(service, shell)
      const text =
        start.state === 'ready'
          ? `The node is up to date. ${await describeGroup(shell)}`
          : `The group starts once these nodes run the service, too: ${start.missing.join(', ')}.`
      await shell.out(json ? JSON.stringify(start) : `Installed ${service.name}. ${text}`)
    })

  cli
    .command('uninstall')
    .description('stop the service on this host, and remove it; keeps its data and its settings')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', `\nThe node keeps its vote: see "${service.name} members remove".`)
    .action(async ({ json }) => {
      await checkOwnership(service)
      await removeService(service)
      if (await isAdmittedByConfig(service))
        shell.problem(
          `Corosync admits the user ${service.name} until its next restart or reload. To reload it on all hosts, run "corosync-cfgtool -R"`,
        )
      const text = `${service.name} is not installed any more. Its data stays in ${paths.data}.`
      await shell.out(json ? JSON.stringify({ data: paths.data }) : text)
    })
  cli.commandsGroup('Commands:')
}

/** @throws {CliError} the host cannot take the service, or its node does not get ready */
async function install(
  service: InstalledService,
  shell: Shell,
): Promise<Extract<Start, { state: 'ready' | 'bootstrap' }>> {
  const { name } = service
  const paths = locateFiles(service)
  const files = { [paths.build]: readOwnBuild(), ...formatFiles(service, process.execPath) }
  await checkOwnership(service)
  await checkCluster(service)
  if (readUnit(name)?.['ActiveState'] === 'active') await checkOtherVoters(shell)
  await addUser(service)
  const previous = savePrevious(service)
  using _ = noteInterruption(shell, 'The installation is not complete. Repeat this command')
  await writeFiles(service, files)
  const start = await restartService(shell)
  if (start.state === 'failed') {
    const outcome = await rollBack(service, previous, files, shell)
    const reason = plain(`The new build does not start: ${start.reason}`)
    throw new CliError(1, `${reason}\n${outcome}. See "journalctl --unit=${name}"`)
  }
  if (start.state === 'blocked')
    throw new CliError(1, plain(`The build runs, but its node is ${start.reason}. See "${name} status"`))
  return start
}

/** @throws {CliError} this process does not run from one file */
function readOwnBuild(): string {
  const path = fileURLToPath(import.meta.url)
  if (path === realpathSync(process.argv[1] ?? '.')) return readFileSync(path, 'utf8')
  throw new CliError(
    1,
    'Only the file that "npm run build" writes can be installed. Run this command with it',
  )
}

const connectOwnNode = ({ group }: Shell): GroupClient =>
  new GroupClient({ urls: [`unix:${defaultSocket(group)}`], webSocket: false })

/** Time in which a node that has just been upgraded reports that it is ready, in milliseconds. */
const reportMs = 5_000

/** @throws {CliError} the group depends on this node, because other voters are away */
async function checkOtherVoters(shell: Shell): Promise<void> {
  await using client = connectOwnNode(shell)
  for (const endMs = performance.now() + reportMs; ; await pause(250, shell.signal)) {
    shell.signal.throwIfAborted()
    const { node: own, nodes, voters, quorum } = await client.status()
    const others = nodes.filter(({ node }) => node !== own && voters.nodeids.includes(node))
    const away = others.filter(({ state }) => state !== 'ready').map(({ node }) => node)
    if (!quorum || away.length === 0 || 2 * (others.length - away.length) > voters.nodeids.length) return
    if (performance.now() > endMs)
      throw new CliError(
        1,
        `A restart would stop the group, because these voters are not ready: ${away.join(', ')}. Bring them back. To install anyway, first run "systemctl stop ${shell.name}"`,
      )
  }
}

/** Returns the files to which a failed upgrade returns. They are on disk, because the command may be interrupted. */
function savePrevious(service: InstalledService): Files | null {
  const { previous } = locateFiles(service)
  const saved = readIfExists(previous)
  if (saved !== null) return JSON.parse(`${saved}`)
  const files = readFiles(service)
  if (files !== null) replaceFile(previous, JSON.stringify(files), 0o600)
  return files
}

/** Tries the previous build. Only its start shows whether it can still open the data. Returns what has happened. */
async function rollBack(
  service: InstalledService,
  previous: Files | null,
  files: Files,
  shell: Shell,
): Promise<string> {
  const retry = 'systemd keeps trying to start the new build'
  if (previous === null) return retry
  shell.problem('The new build has failed. Trying the old one')
  await writeFiles(service, previous)
  const start = await restartService(shell)
  if (start.state !== 'failed')
    return `The old build runs again${start.state === 'blocked' ? plain(`, but its node is ${start.reason}`) : ''}`
  await writeFiles(service, files)
  return `${plain(`Neither does the old one: ${start.reason}`)}\n${retry}`
}

/** If this node was the last with the old build, waits for the switch. @throws {CliError} the switch has failed */
async function describeGroup(shell: Shell): Promise<string> {
  await using client = connectOwnNode(shell)
  return describeUpgrade(await waitForSwitch(client, shell, 'The build is installed'), shell)
}
