// The host side of `install` and `uninstall`: checks it, and manages the service's user, files and units.
//
// All of these are named after the service or its group, so they can collide with something that already
// exists. We call such a thing foreign, and fail rather than overwrite or remove it.

import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { exitCodes } from '../../command-line/exit-codes.ts'
import { CliError } from '../../command-line/index.ts'
import { defaultSocket } from '../../command-line/nodes.ts'
import {
  type AccessOptions,
  checkMayAdmit,
  describeStrays,
  listAdmissions,
  setCorosyncAccess,
} from '../../host/corosync-access.ts'
import { corosyncPaths, readNodeList } from '../../host/corosync-conf.ts'
import { execute } from '../../host/execute.ts'
import { readIfExists, replaceFile } from '../../host/files.ts'
import { formatMark } from '../../host/services.ts'
import { hasServiceUnit, isCorosyncRunning, readUnit } from '../../host/unit-state.ts'
import { executableMode, type Files, formatFiles, type InstalledService, locateFiles } from './files.ts'

/** Identifies the users that `install` created. It goes into the comment field of /etc/passwd. */
const userComment = 'Quorate service'

const rootUid = 0
const groupAndOtherBits = 0o077
const configFileMode = 0o644

const validName = /^[a-z][a-z0-9-]{0,30}$/
const dataDirectoryEntries = /^(storage|lock|lost\+found|old-.*)$/
const runtimeDirectoryEntries = /^operator/

interface User {
  readonly uid: number
  readonly comment: string
}

function fail(message: string): never {
  throw new CliError(exitCodes.failure, message)
}

async function findUser(name: string): Promise<User | null> {
  const entry = await execute('getent', 'passwd', name).catch(() => '')
  const [_name, _password, uid, _gid, comment = ''] = entry.split(':')
  return uid === undefined ? null : { uid: Number(uid), comment }
}

function listGeneratedPaths(service: InstalledService): string[] {
  return Object.keys(formatFiles(service, ''))
}

/**
 * systemd hands the data and runtime directories over to the service's user, so they must not belong to
 * anything else. A directory owned by root is fine if it has only the expected entries, as it does after a
 * restore or a manual run.
 */
function isForeignDirectory(path: string, expectedEntries: RegExp, serviceUid: number | undefined): boolean {
  const ownerUid = statSync(path, { throwIfNoEntry: false })?.uid
  if (ownerUid === undefined || ownerUid === serviceUid) return false

  return ownerUid !== rootUid || readdirSync(path).some((name) => !expectedEntries.test(name))
}

function isForeignRuntimeDirectory(path: string, serviceUid: number | undefined): boolean {
  if (isForeignDirectory(path, runtimeDirectoryEntries, serviceUid)) return true

  // A system directory such as /run/lock may be empty, but unlike ours it is not private.
  return existsSync(path) && (statSync(path).mode & groupAndOtherBits) !== 0
}

function isForeignFile(path: string, serviceName: string): boolean {
  const contents = readIfExists(path)
  return contents !== null && !contents.includes(formatMark(serviceName))
}

/** @throws {CliError} if the directory contains data but may belong to something other than the service */
export function checkExistingData(path: string, serviceUid: number | undefined): void {
  if (!existsSync(`${path}/storage`) || !isForeignDirectory(path, dataDirectoryEntries, serviceUid)) return

  fail(
    `${path} has another owner, or other files. If it has the data of this service, keep "storage" and "lock" in it, move any other files away, and run "chown root ${path}". Otherwise, change the option group of serve`,
  )
}

/**
 * Checks that this process may manage everything that is named after the service.
 *
 * @throws {CliError} if a name is invalid or taken, or we are not running as root on a host with systemd
 */
export async function checkOwnership(service: InstalledService): Promise<void> {
  checkName(service.name)
  checkName(service.group)

  if (process.getuid?.() !== rootUid) fail('Run this command as root')
  if (!existsSync('/run/systemd/system')) {
    fail('This command needs systemd. Elsewhere, let your init system run this file with --storage')
  }

  const user = await findUser(service.name)
  checkExistingData(locateFiles(service).data, user?.uid)

  const conflicts = listConflicts(service, user)
  if (conflicts.length > 0) {
    fail(
      `This host uses the name of the service for something else: ${conflicts.join(', ')}. Change the options name and group of serve`,
    )
  }
}

function checkName(name: string): void {
  if (validName.test(name)) return

  fail(
    `A user and folders get the name of the service. So it must start with a letter, and have up to 31 lower-case letters, digits and dashes (got '${name}'). Change the options name and group of serve`,
  )
}

/** Lists the foreign files, directories, units and users whose names the service needs. */
function listConflicts(service: InstalledService, user: User | null): string[] {
  const { name, group } = service
  const paths = locateFiles(service)
  const runtimeDirectory = dirname(defaultSocket(group))

  const conflicts = listGeneratedPaths(service).filter((path) => isForeignFile(path, name))
  for (const binary of [`/usr/bin/${name}`, `/usr/sbin/${name}`]) {
    if (existsSync(binary)) conflicts.push(binary)
  }

  if (existsSync(paths.home) && user === null) conflicts.push(paths.home)
  if (isForeignDirectory(paths.data, dataDirectoryEntries, user?.uid)) conflicts.push(paths.data)
  if (isForeignRuntimeDirectory(runtimeDirectory, user?.uid)) conflicts.push(runtimeDirectory)

  if (hasServiceUnit(name) && !existsSync(paths.unit)) conflicts.push(`the unit ${name}.service`)
  if (user !== null && user.comment !== userComment) conflicts.push(`the user ${name}`)
  return conflicts
}

/**
 * Checks that the service can start on this host.
 *
 * @throws {CliError} if it cannot, or if a new two-node group would start without an explicit quorum policy
 */
export async function checkCluster(service: InstalledService): Promise<void> {
  if (/^\/(root|home)\//.test(realpathSync(process.execPath))) {
    fail(
      `The service may not read home directories, but this Node.js is ${process.execPath}. Install one for all users, or Quorate's Debian package, and run this command with it`,
    )
  }

  if (!existsSync(corosyncPaths.key)) {
    fail('This host is not part of a cluster. Create one first, for example with "quorate cluster init"')
  }
  if (!isCorosyncRunning()) {
    fail('Corosync is stopped on this host. Run "systemctl start corosync", or "pcs cluster start"')
  }

  const { settings, data } = locateFiles(service)
  const hasPolicy = /^\s*QUORATE_POLICY=/m.test(readIfExists(settings)?.toString() ?? '')
  const nodes = await readNodeList()
  const hasData = existsSync(`${data}/storage`)
  if (nodes.length === 2 && !hasPolicy && !hasData) {
    fail(
      `This cluster has two hosts, and a group keeps its first policy. So choose one, and write it into ${settings} on both. With QUORATE_POLICY=votequorum, one host continues alone, which needs Pacemaker's fencing. With QUORATE_POLICY=majority, the group stops if a host fails, until you add a third`,
    )
  }
}

/**
 * Checks that it is acceptable to give the service's user access to Corosync.
 *
 * @returns a warning about the privileges that the user will gain, or `null` if it already has access
 * @throws {CliError} if the user could become root and the operator has not allowed that
 */
export function checkAccess(service: InstalledService, options: AccessOptions): string | null {
  if (existsSync(locateFiles(service).access)) return null

  return checkMayAdmit(service.name, `${process.argv[1]} install`, options)
}

/** Creates the service's user if necessary, and gives it access to the running Corosync. */
export async function addUser({ name }: InstalledService): Promise<void> {
  const existingUser = await findUser(name)
  if (existingUser === null) {
    const options = ['--system', '--user-group', '--home-dir=/nonexistent', '--shell=/usr/sbin/nologin']
    await execute('useradd', ...options, `--comment=${userComment}`, name)
  }

  const uid = Number(await execute('id', '--user', name))
  await setCorosyncAccess(uid, 'allow')
}

/** Returns warnings about any access to Corosync that remains after `removeService`. */
export async function listRemainingAccess({ name }: InstalledService): Promise<string[]> {
  if (!isCorosyncRunning()) return []

  const admissions = await listAdmissions({
    all: await execute('corosync-cmapctl', 'uidgid.'),
    configured: await execute('corosync-cmapctl', 'uidgid.config.').catch(() => ''),
  })
  const warnings: string[] = []

  // Once Corosync has read the user from uidgid.d, the key is write-protected and we cannot revoke it.
  if (admissions.some((admission) => admission.name === name)) {
    warnings.push(
      `Corosync admits the user ${name} until its next restart or reload. To reload it on all hosts, run "corosync-cfgtool -R"`,
    )
  }

  const strays = describeStrays(admissions)
  if (strays !== null) warnings.push(`${strays.message}. ${strays.hint}`)

  return warnings
}

/** Writes the service's files and enables its unit. */
export async function installFiles(service: InstalledService, files: Files): Promise<void> {
  const { cli, build } = locateFiles(service)

  // The service's user must be able to enter any directories that we create.
  process.umask(0o022)

  for (const [path, content] of Object.entries(files)) {
    const mode = path === cli || path === build ? executableMode : configFileMode
    mkdirSync(dirname(path), { recursive: true })
    replaceFile(path, content, mode)
  }

  // `enable` also makes systemd reload its units.
  await execute('systemctl', 'enable', `${service.name}.service`)
}

/** Stops and removes the service. Keeps its data, the user that owns the data, and any settings. */
export async function removeService(service: InstalledService): Promise<void> {
  const { name } = service
  const paths = locateFiles(service)

  for (const unit of [name, `${name}-stop`].filter(hasServiceUnit)) {
    await execute('systemctl', 'stop', `${unit}.service`)
    if (readUnit(unit)?.['ActiveState'] === 'failed') await execute('systemctl', 'reset-failed', unit)
  }
  if (existsSync(paths.unit)) await execute('systemctl', 'disable', `${name}.service`)

  const user = await findUser(name)
  if (user !== null && isCorosyncRunning()) await setCorosyncAccess(user.uid, 'deny')

  for (const path of [...listGeneratedPaths(service), paths.home]) {
    rmSync(path, { recursive: true, force: true })
  }
  if (readIfExists(paths.settings)?.length === 0) rmSync(paths.settings)

  await execute('systemctl', 'daemon-reload')
}
