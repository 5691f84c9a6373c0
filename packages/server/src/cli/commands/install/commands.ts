// The commands `install`, `rollback` and `uninstall`, with which the one-file build of a service sets itself
// up on a host.

import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { ServiceError, type Status } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { findDependence } from '../../../admin/members/remaining-voters.ts'
import { ownBuild } from '../../build/own-build.ts'
import { CliError, type Command, plain } from '../../command-line/index.ts'
import { defaultSocket } from '../../command-line/nodes.ts'
import { readIfExists, replaceFile } from '../../host/files.ts'
import { protectSettings } from '../../host/secrets.ts'
import { readUnit } from '../../host/unit-state.ts'
import { GroupClient } from '../group-client.ts'
import { noteInterruption, type Shell } from '../shell.ts'
import { describeUpgrade, waitForSwitch } from '../upgrade.ts'
import { formatFiles, type InstalledService, locateFiles } from './files.ts'
import {
  addUser,
  checkAccess,
  checkCluster,
  checkOwnership,
  listRemainingAccess,
  removeService,
  writeFiles,
} from './host.ts'
import { restartService, type Start } from './restart.ts'

/** The build that this process runs. */
export interface BuildVersions {
  readonly machineVersion: number
  /** As `NodeReport.version` shows it. */
  readonly version: string | undefined
}

export function installCommands(cli: Command, shell: Shell, directPort: number, own: BuildVersions): void {
  const service = { name: shell.name, group: shell.group, directPort }
  const paths = locateFiles(service)
  const notes = `
Run it as root on one host after the other. It creates the user ${service.name}, its access to Corosync, the command
${paths.cli}, and a sandboxed unit that keeps its data in ${paths.data}. The hosts connect to each
other on TCP port ${directPort}. Put settings such as QUORATE_PORT and QUORATE_DIRECT_PORT into ${paths.settings}.
The command closes this file to other users, so it may hold secrets.

With its access to Corosync, the user can read and change all groups, and admit other users. Unless Corosync
runs in a sandbox, it can also become root. The first installation then needs --allow-root-access.

If the group exists, the command waits until the node has caught up. If the new build fails to start, the old
one is put back, unless that fails too. Both cases exit with 1. It is safe to repeat the command. It restarts
no node that the group needs because other voters are away. It keeps the old build for "${service.name} rollback".`
  const rollbackNotes = `
Run it as root on one host after the other. It works like "install" of the previous build, so a second rollback
undoes the first. It changes nothing if the node reports that the group already runs a version that the
previous build lacks. If the node is down, only the start of the previous build can show this.`
  const uninstallNotes = `
The node keeps its vote. To take it away first, run "${service.name} members remove". The command changes nothing
if the group cannot work without this node. To remove the service from all hosts, first run
"systemctl stop ${service.name}" on each.`

  async function run(allowsRoot: boolean, json: boolean | undefined): Promise<void> {
    const start = await install(service, own, allowsRoot, shell)
    const text =
      start.state === 'ready'
        ? `The node is up to date. ${await describeGroup(shell)}`
        : `The group starts once these nodes run the service, too: ${start.missing.join(', ')}.`
    await shell.out(json ? JSON.stringify(start) : `Installed ${service.name} ${own.version}. ${text}`)
  }

  cli.commandsGroup('Commands for this host:')
  cli
    .command('install')
    .description('install or upgrade this build as a systemd unit, and start it')
    .option(
      '--allow-root-access',
      'install although the user of the service can become root through Corosync',
    )
    .option('--json', 'print the result as JSON')
    .addHelpText('after', notes)
    .action(({ allowRootAccess = false, json }) => run(allowRootAccess, json))

  cli
    .command('rollback')
    .description('go back to the build that this host ran before')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', rollbackNotes)
    .action(({ json }) => {
      // The installed CLI passes this command to the previous build.
      const kept = [paths.replaced, paths.previous].find((path) => existsSync(path))
      if (kept !== undefined && ownBuild?.path === kept) return run(false, json)
      throw new CliError(
        1,
        kept !== undefined
          ? `Only the installed command can go back. Run "${paths.cli} rollback"`
          : 'This host has no previous build. Copy one to it, and run its command "install"',
      )
    })

  cli
    .command('uninstall')
    .description('stop the service on this host, and remove it; keeps its data and its settings')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', uninstallNotes)
    .action(async ({ json }) => {
      await checkOwnership(service)
      const wasInstalled = existsSync(paths.unit)
      const status = await checkRemainingVoters('uninstall', shell)
      await removeService(service)
      if (wasInstalled) noteVote(status, shell)
      for (const warning of await listRemainingAccess(service)) shell.problem(plain(warning))
      const text = `${service.name} is not installed any more. Its data stays in ${paths.data}.`
      await shell.out(json ? JSON.stringify({ data: paths.data }) : text)
    })
  cli.commandsGroup('Commands:')
}

/** @throws {CliError} the host cannot take the service, or its node does not get ready */
async function install(
  service: InstalledService,
  own: BuildVersions,
  allowsRoot: boolean,
  shell: Shell,
): Promise<Extract<Start, { state: 'ready' | 'bootstrap' }>> {
  const { name } = service
  const paths = locateFiles(service)
  const build = readOwnBuild()
  await checkOwnership(service)
  await checkCluster(service)
  const newAccess = checkAccess(service, allowsRoot)
  const status = await checkRemainingVoters('install', shell)
  if (status !== null) checkBuild(own, status, shell)
  for (const path of protectSettings(paths.settings)) {
    shell.problem(plain(`Other users had access to ${path}. Now only root has. Replace any secret in it`))
  }
  await addUser(service)
  if (newAccess !== null) shell.problem(newAccess)
  const generated = formatFiles(service, process.execPath)
  if (`${readIfExists(paths.cli)}` !== generated[paths.cli]) {
    shell.problem(`The service uses Node.js ${process.version} from ${process.execPath}`)
  }
  using _ = noteInterruption(shell, 'The installation is not complete. Repeat this command')
  keepInstalled(service, build)
  await writeFiles(service, { [paths.build]: build, ...generated })
  if (process.execPath !== paths.spareNode) rmSync(paths.spareNode, { force: true })
  const start = await restartService(shell)
  if (start.state === 'failed') {
    const outcome = await putBack(service, build, shell)
    const reason = plain(`The new build does not start: ${start.reason}`)
    throw new CliError(1, `${reason}\n${outcome}. See "journalctl --unit=${name}"`)
  }
  if (start.state === 'blocked') {
    throw new CliError(1, plain(`The build runs, but its node is ${start.reason}. See "${name} status"`))
  }
  return start
}

/** @throws {CliError} this process does not run from one file */
function readOwnBuild(): string {
  if (ownBuild !== undefined) return readFileSync(ownBuild.path, 'utf8')
  throw new CliError(
    1,
    'Only the file that "npm run build" writes can be installed. Run this command with it',
  )
}

const connectOwnNode = ({ group }: Shell): GroupClient =>
  new GroupClient({ urls: [`unix:${defaultSocket(group)}`], webSocket: false })

/** Time in which a node that has just been upgraded reports that it is ready, in milliseconds. */
const reportMs = 5_000

type Verb = 'install' | 'uninstall'

/**
 * Call this before a command stops the node. Returns its status; `null` if it does not run or respond.
 *
 * @throws {CliError} the group depends on this node
 */
async function checkRemainingVoters(verb: Verb, shell: Shell): Promise<Status | null> {
  if (readUnit(shell.name)?.['ActiveState'] !== 'active') return null
  await using client = connectOwnNode(shell)
  for (const endMs = performance.now() + reportMs; ; await pause(250, { signal: shell.signal })) {
    shell.signal.throwIfAborted()
    const status = await client.status().catch((error) => {
      // A node that keeps crashing must not prevent its own repair.
      if (error instanceof ServiceError && error.code === 'unavailable') return null
      throw error
    })
    if (status === null) return null
    const dependence = findDependence(status, status.node)
    if (dependence === null) return status
    const { away, message } = dependence
    // A restart may repair a group that is down. A group without a spare voter has no better time for it.
    if (verb === 'install' && (!status.quorum || away.length === 0)) return status
    if (performance.now() < endMs) continue
    const fix = `${away.length > 0 ? 'Bring them back, or' : 'First'} change the voters: see "${shell.name} members --help"`
    throw new CliError(1, plain(`${message}. ${fix}. ${overrule(verb, shell)}`))
  }
}

const overrule = (verb: Verb, { name }: Shell): string =>
  `To ${verb} anyway, first run "systemctl stop ${name}"`

/** Says that the group still counts on a node that was uninstalled. @param status its last one */
function noteVote(status: Status | null, { name, problem }: Shell): void {
  if (status === null) {
    problem(`The node was not working, and its group may need it. See "${name} status" on another host`)
  } else if (status.voters.nodeids.includes(status.node)) {
    const step =
      status.voters.policy === 'majority'
        ? `run "${name} members remove ${status.node}" on another host`
        : 'see docs/operations/pacemaker.md'
    problem(
      `Node ${status.node} keeps its vote, so the group survives one failure fewer. If it will not return, ${step}`,
    )
  }
}

/** @throws {CliError} the build is too old for the data, or it is new on this host and crashes on another */
function checkBuild({ machineVersion, version }: BuildVersions, status: Status, shell: Shell): void {
  if (machineVersion < status.upgrade.machineVersion) {
    throw new CliError(
      1,
      `The group already runs version ${status.upgrade.machineVersion}, and the build ${version} has only version ${machineVersion}. Install a corrected build of the newer version`,
    )
  }
  const same = status.nodes.filter((each) => each.version === version)
  const crashing = same.find(({ problems }) => problems.some(({ code }) => code === 'crashes'))
  if (crashing !== undefined && !same.some(({ node }) => node === status.node)) {
    throw new CliError(
      1,
      `This build keeps crashing on node ${crashing.node}: see "${shell.name} status". ${overrule('install', shell)}`,
    )
  }
}

/**
 * Saves the build that `next` replaces. After an attempt that has not succeeded, the one before it stays
 * saved, unless that one is `next`.
 */
function keepInstalled(service: InstalledService, next: string): void {
  const { build, replaced } = locateFiles(service)
  const other = [replaced, build].map(readIfExists).find((each) => each !== null && `${each}` !== next)
  if (other) replaceFile(replaced, other, 0o755)
  else rmSync(replaced, { force: true })
}

/**
 * Tries the replaced build. Only its start shows whether it can still open the data. Returns what has
 * happened.
 */
async function putBack(service: InstalledService, failed: string, shell: Shell): Promise<string> {
  const retry = 'systemd keeps trying to start the new build'
  const { build, replaced } = locateFiles(service)
  if (!existsSync(replaced)) return retry
  shell.problem('The new build has failed. Trying the old one')
  renameSync(replaced, build)
  const start = await restartService(shell)
  if (start.state !== 'failed') {
    return `The old build runs again${start.state === 'blocked' ? plain(`, but its node is ${start.reason}`) : ''}`
  }
  keepInstalled(service, failed)
  replaceFile(build, failed, 0o755)
  return `${plain(`Neither does the old one: ${start.reason}`)}\n${retry}`
}

/**
 * If this node was the last with the old build, waits for the switch.
 *
 * @throws {CliError} the switch has failed
 */
async function describeGroup(shell: Shell): Promise<string> {
  await using client = connectOwnNode(shell)
  return describeUpgrade(await waitForSwitch(client, shell, 'The build is installed'), shell)
}
