// The steps of `quorate cluster` that act on the local host as root: checking that it is fit for a cluster,
// writing its files, and starting its systemd units.

import { createHash, randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { findDaemon } from '@quorate/corosync-ffi'
import { CliError, plain, UsageError } from '@quorate/server/internal/command-line'
import { execute, readIfExists, replaceFile } from '@quorate/server/internal/commands'
import { exitCodes } from '../errors.ts'
import { readTextOrEmpty } from '../text.ts'
import { admitServiceUser } from './attach.ts'
import {
  findClusterId,
  formatClusterName,
  type HostPaths,
  hostPaths,
  nodeNamePattern,
  sandboxCommand,
} from './conf.ts'
import {
  type HostFiles,
  type Invitation,
  type JoinToken,
  locateInvitation,
  proveToken,
  readInvitation,
  seal,
} from './invitation.ts'

const hostSecretBytes = 32

/**
 * Starts the socket of the privileged node list editor, which also proves that this host is supported.
 *
 * @throws {CliError} unless the process runs as root on a host with the Debian package and systemd
 */
export async function prepareHost(): Promise<void> {
  if (process.getuid?.() !== 0) throw new CliError(exitCodes.failure, 'Run this command as root')

  try {
    await execute('systemctl', 'start', 'quorate-nodelist.socket')
  } catch (error) {
    const advice = 'Elsewhere, write corosync.conf yourself, and run "quorate serve"'
    throw new CliError(
      exitCodes.failure,
      `This command needs the Debian package of Quorate, and systemd. ${advice}. ${(error as Error).message}`,
    )
  }
}

/** Returns this host's cluster id, or `null` if `quorate cluster` does not manage its corosync.conf. */
export function readLocalClusterId(): string | null {
  return findClusterId(readTextOrEmpty(hostPaths.conf))
}

/** A dedicated disk starts with `lost+found`, and `quorate reset` leaves the other two behind. */
const unusedEntryPattern = /^(lost\+found|lock|old-.*)$/

/** Returns whether the data directory contains anything that a new node would not expect there. */
export function hasData(directory: string = hostPaths.storage): boolean {
  return existsSync(directory) && readdirSync(directory).some((name) => !unusedEntryPattern.test(name))
}

/** Returns whether a configuration file exists and differs from the version in its Debian package. */
async function isEdited(path: string, debianPackage: string): Promise<boolean> {
  const content = readIfExists(path)
  const packageStatus = await execute('dpkg-query', '--status', debianPackage)
  if (content === null) return false

  // dpkg lists each configuration file with the MD5 sum of its packaged content.
  const checksum = createHash('md5').update(content).digest('hex')
  return !packageStatus.includes(`${path} ${checksum}`)
}

/**
 * Copies the inviting host's list of users that jobs may run as, unless the local list was edited. In either
 * case, it reports the users that the local list lacked.
 */
export async function adoptJobUsers(inviterList: string, report: (line: string) => void): Promise<void> {
  const path = hostPaths.jobUsers
  const localUsers = parseJobUsers(readTextOrEmpty(path))
  const newUsers = parseJobUsers(inviterList).filter((user) => !localUsers.includes(user))

  const keepsLocalList = await isEdited(path, 'quorate')
  if (!keepsLocalList) replaceFile(path, inviterList, 0o644)
  if (newUsers.length === 0) return

  const names = plain(newUsers.join(', '))
  if (keepsLocalList) {
    report(
      `This host keeps its edited ${path}, so it cannot run jobs as these users of the other host: ${names}`,
    )
  } else {
    report(
      `Jobs can now also run as these users, as on the other host: ${names}. To change this, edit ${path}`,
    )
  }
}

function parseJobUsers(text: string): string[] {
  const withoutComments = text.replaceAll(/#.*/g, '')
  return withoutComments.match(/\S+/g) ?? []
}

/** @throws {CliError} if Corosync is already configured on this host, or the service has data */
export async function checkUnused({ conf, key, storage }: HostPaths = hostPaths): Promise<void> {
  if (await isEdited(conf, 'corosync')) {
    throw new CliError(
      exitCodes.failure,
      `${conf} was not written by "quorate cluster", which therefore does not touch it. If this host is part of a ` +
        'cluster, run "quorate cluster attach" instead. Otherwise, move the file away',
    )
  }

  if (existsSync(key)) {
    throw new CliError(exitCodes.failure, `${key} is the key of another cluster. Move it away`)
  }

  if (hasData(storage)) {
    throw new CliError(
      exitCodes.failure,
      `${storage} contains the data of another group. Stop the service, and move everything in this directory away`,
    )
  }
}

/** @throws {UsageError} if Corosync cannot use the host name as a node name */
export function readHostName(): string {
  const name = hostname()
  if (nodeNamePattern.test(name)) return name

  throw new UsageError(plain(`The host name '${name}' is not a valid node name. Change it with hostnamectl.`))
}

/** Starts the sandboxed Corosync and the service, now and at every boot. It does not wait for the service. */
export async function startUnits(
  clusterId: string,
  { hasConfigChanged }: { readonly hasConfigChanged: boolean },
): Promise<void> {
  const isInCluster = await isDaemonInCluster(clusterId)

  // `systemctl enable` also reloads the unit files, and thereby picks up the sandbox.
  await execute('sh', '-c', sandboxCommand)
  await execute('systemctl', 'enable', 'corosync', 'quorate')

  // Debian starts Corosync on 127.0.0.1, and a mere reload cannot move it to another address.
  if (hasConfigChanged || !isInCluster) await execute('systemctl', 'restart', 'corosync')

  await admitServiceUser({})
  await execute('systemctl', 'start', '--no-block', 'quorate')
}

async function isDaemonInCluster(clusterId: string): Promise<boolean> {
  if (findDaemon('cmap', 'corosync-cmapctl') === null) return false

  const output = await execute('corosync-cmapctl', 'totem.cluster_name')
  return output.includes(formatClusterName(clusterId))
}

/** Writes the invitation for a token (see invitation.ts), and deletes any expired invitations. */
export async function writeInvitation(token: JoinToken, expiresAtMs: number): Promise<void> {
  await ensureInvitationDirectory()
  deleteExpiredInvitations()

  const files: HostFiles = {
    conf: readFileSync(hostPaths.conf, 'utf8'),
    key: readFileSync(hostPaths.key, 'base64'),
    jobUsers: readTextOrEmpty(hostPaths.jobUsers),
  }
  const invitation: Invitation = { expiresAtMs, sealed: seal(token, files) }

  const path = locateInvitation(hostPaths.invitations, token.clusterId, proveToken(token))
  replaceFile(path, JSON.stringify(invitation), 0o640)
}

function ensureInvitationDirectory(): Promise<string> {
  // The setgid bit assigns new files to the service's group, which lets the service read them.
  return execute('install', '--directory', '--mode=2750', '--group=quorate', hostPaths.invitations)
}

function deleteExpiredInvitations(): void {
  for (const name of readdirSync(hostPaths.invitations)) {
    const path = join(hostPaths.invitations, name)
    const isExpired = name.endsWith('.json') && readInvitation(path) === null
    if (isExpired) rmSync(path, { force: true })
  }
}

/**
 * Returns the secret that binds a join token to this host, and creates it on first use. Other users may see
 * the token on the command line, but they cannot read this secret.
 */
export async function ensureHostSecret(): Promise<string> {
  await ensureInvitationDirectory()

  const path = join(hostPaths.invitations, 'secret')
  if (!existsSync(path)) replaceFile(path, randomBytes(hostSecretBytes).toString('hex'), 0o600)
  return readFileSync(path, 'utf8')
}
