// Checks that a host can take a service, and changes its users, files and units.

import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { CliError } from '../../command-line/index.ts'
import { defaultSocket } from '../../command-line/nodes.ts'
import { describeStrays, isSandboxed, listAdmissions } from '../../host/corosync-access.ts'
import { corosyncPaths, readNodeList } from '../../host/corosync-conf.ts'
import { execute } from '../../host/execute.ts'
import { readIfExists, replaceFile } from '../../host/files.ts'
import { formatMark } from '../../host/services.ts'
import { hasServiceUnit, readUnit } from '../../host/unit-state.ts'
import { type Files, formatFiles, type InstalledService, locateFiles } from './files.ts'

const fail = (message: string): never => {
  throw new CliError(1, message)
}

/** The comment of the service's user in /etc/passwd. A user without it belongs to somebody else. */
const userComment = 'Quorate service'

/** Returns `null` if there is no such user. */
async function findUser(name: string): Promise<{ uid: number; comment: string } | null> {
  const [, , uid, , comment = ''] = (await execute('getent', 'passwd', name).catch(() => '')).split(':')
  return uid === undefined ? null : { uid: Number(uid), comment }
}

const runsCorosync = (): boolean => readUnit('corosync')?.['ActiveState'] === 'active'

/** Paths of the files that have the mark. */
const listGenerated = (service: InstalledService): string[] => Object.keys(formatFiles(service, ''))

/** Names that belong in a data directory. */
const dataNames = /^(storage|lock|lost\+found)$/

/**
 * systemd gives such a folder to the service's user. One of root is fine if a restore or a run by hand has
 * left it.
 */
function isForeignFolder(path: string, ownNames: RegExp, serviceUid: number | undefined): boolean {
  const uid = statSync(path, { throwIfNoEntry: false })?.uid
  if (uid === undefined || uid === serviceUid) return false
  return uid !== 0 || readdirSync(path).some((name) => !ownNames.test(name))
}

/** @throws {CliError} the directory contains data, but may belong to something other than the service */
export function checkExistingData(path: string, serviceUid: number | undefined): void {
  if (!existsSync(`${path}/storage`) || !isForeignFolder(path, dataNames, serviceUid)) return

  fail(
    `${path} has another owner, or other files. If it has the data of this service, keep "storage" and "lock" in it, move any other files away, and run "chown root ${path}". Otherwise, change the option group of serve`,
  )
}

/**
 * @throws {CliError} this is not root on a host with systemd, or something else on the host has the service's
 * name
 */
export async function checkOwnership(service: InstalledService): Promise<void> {
  const { name, group } = service
  for (const each of [name, group]) {
    if (!/^[a-z][a-z0-9-]{0,30}$/.test(each)) {
      fail(
        `A user and folders get the name of the service. So it must start with a letter, and have up to 31 lower-case letters, digits and dashes (got '${each}'). Change the options name and group of serve`,
      )
    }
  }
  if (process.getuid?.() !== 0) fail('Run this command as root')
  if (!existsSync('/run/systemd/system')) {
    fail('This command needs systemd. Elsewhere, let your init system run this file with --storage')
  }
  const paths = locateFiles(service)
  const user = await findUser(name)
  const isForeign = (path: string): boolean => readIfExists(path)?.includes(formatMark(name)) === false
  checkExistingData(paths.data, user?.uid)
  const isDataForeign = isForeignFolder(paths.data, dataNames, user?.uid)
  const runtime = dirname(defaultSocket(group))
  // A folder of the system, such as /run/lock, may be empty. But only ours is private.
  const isRuntimeForeign =
    isForeignFolder(runtime, /^operator/, user?.uid) ||
    (existsSync(runtime) && statSync(runtime).mode % 64 !== 0)
  const taken = [
    ...listGenerated(service).filter(isForeign),
    ...[`/usr/bin/${name}`, `/usr/sbin/${name}`].filter((path) => existsSync(path)),
    ...(existsSync(paths.home) && user === null ? [paths.home] : []),
    ...(isDataForeign ? [paths.data] : []),
    ...(isRuntimeForeign ? [runtime] : []),
    ...(hasServiceUnit(name) && !existsSync(paths.unit) ? [`the unit ${name}.service`] : []),
    ...(user !== null && user.comment !== userComment ? [`the user ${name}`] : []),
  ]
  if (taken.length > 0) {
    fail(
      `This host uses the name of the service for something else: ${taken.join(', ')}. Change the options name and group of serve`,
    )
  }
}

/**
 * @throws {CliError} the service could not start here, or its group would start with a policy that nobody has
 * chosen
 */
export async function checkCluster(service: InstalledService): Promise<void> {
  const { settings, data } = locateFiles(service)
  if (/^\/(root|home)\//.test(realpathSync(process.execPath))) {
    fail(
      `The service may not read home directories, but this Node.js is ${process.execPath}. Install one for all users, or Quorate's Debian package, and run this command with it`,
    )
  }
  if (!existsSync(corosyncPaths.key)) {
    fail('This host is not part of a cluster. Create one first, for example with "quorate cluster init"')
  }
  if (!runsCorosync()) {
    fail('Corosync is stopped on this host. Run "systemctl start corosync", or "pcs cluster start"')
  }
  const hasPolicy = /^\s*QUORATE_POLICY=/m.test(`${readIfExists(settings)}`)
  if ((await readNodeList()).length === 2 && !hasPolicy && !existsSync(`${data}/storage`)) {
    fail(
      `This cluster has two hosts, and a group keeps its first policy. So choose one, and write it into ${settings} on both. With QUORATE_POLICY=votequorum, one host continues alone, which needs Pacemaker's fencing. With QUORATE_POLICY=majority, the group stops if a host fails, until you add a third`,
    )
  }
}

/**
 * Returns what the operator must know about the access that the service's user is about to get; `null` if it
 * has it already.
 *
 * @throws {CliError} the user could become root, and the operator has not allowed this
 */
export function checkAccess(service: InstalledService, allowsRoot: boolean): string | null {
  if (existsSync(locateFiles(service).access)) return null
  const { name } = service
  const others = 'read and change all groups, and admit other users to Corosync'
  if (isSandboxed(Number(readUnit('corosync')?.['MainPID']))) return `The user ${name} can ${others}`
  const fix =
    'To confine Corosync, see "quorate doctor", or "On an existing cluster" in docs/operations/deploy.md'
  if (allowsRoot) return `The user ${name} can become root, ${others}. ${fix}`
  return fail(
    `Corosync runs without a sandbox on this host, and writes any file for the users that it admits. So the user ${name} could become root. It could also ${others}. ${fix}. To install anyway, add --allow-root-access`,
  )
}

/** Creates the user of the service if it is missing, and lets the running Corosync admit it. */
export async function addUser({ name }: InstalledService): Promise<void> {
  const options = ['--system', '--user-group', '--home-dir=/nonexistent', '--shell=/usr/sbin/nologin']
  if ((await findUser(name)) === null) await execute('useradd', ...options, `--comment=${userComment}`, name)
  await setAccess(Number(await execute('id', '--user', name)), true)
}

/** Corosync reads uidgid.d only when it starts or reloads. This changes the running daemon. */
const setAccess = (uid: number, isAdmitted: boolean): Promise<string> =>
  execute('corosync-cmapctl', '-s', `uidgid.uid.${uid}`, 'u8', isAdmitted ? '1' : '0')

/** Returns a warning for each access to Corosync that remains after `removeService`. */
export async function listRemainingAccess({ name }: InstalledService): Promise<string[]> {
  if (!runsCorosync()) return []
  const all = await listAdmissions({
    all: await execute('corosync-cmapctl', 'uidgid.'),
    configured: await execute('corosync-cmapctl', 'uidgid.config.').catch(() => ''),
  })
  const strays = describeStrays(all)
  // Corosync has read the user from uidgid.d, and protects this key.
  const own = `Corosync admits the user ${name} until its next restart or reload. To reload it on all hosts, run "corosync-cfgtool -R"`
  return [
    ...(all.some((each) => each.name === name) ? [own] : []),
    ...(strays === null ? [] : [`${strays.message}. ${strays.hint}`]),
  ]
}

export async function writeFiles(service: InstalledService, files: Files): Promise<void> {
  const { cli, build } = locateFiles(service)
  // The user of the service must be able to enter new folders.
  process.umask(0o022)
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true })
    replaceFile(path, content, path === cli || path === build ? 0o755 : 0o644)
  }
  // This also reloads the units.
  await execute('systemctl', 'enable', `${service.name}.service`)
}

/** Stops the service, and removes all but its data, its settings and its user, who owns the data. */
export async function removeService(service: InstalledService): Promise<void> {
  const { name } = service
  const { home, unit, settings } = locateFiles(service)
  for (const each of [name, `${name}-stop`].filter(hasServiceUnit)) {
    await execute('systemctl', 'stop', `${each}.service`)
    if (readUnit(each)?.['ActiveState'] === 'failed') await execute('systemctl', 'reset-failed', each)
  }
  if (existsSync(unit)) await execute('systemctl', 'disable', `${name}.service`)
  const user = await findUser(name)
  if (user !== null && runsCorosync()) await setAccess(user.uid, false)
  for (const path of [...listGenerated(service), home]) rmSync(path, { recursive: true, force: true })
  if (readIfExists(settings)?.length === 0) rmSync(settings)
  await execute('systemctl', 'daemon-reload')
}
