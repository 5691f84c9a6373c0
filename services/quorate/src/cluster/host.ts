// As root, `quorate cluster` checks its own host, writes its files, and starts its units.

import { createHash, randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { isIPv6 } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { findDaemon } from '@quorate/corosync-ffi'
import { CliError, plain, UsageError } from '@quorate/server/internal/command-line'
import { execute, readIfExists, replaceFile } from '@quorate/server/internal/commands'
import {
  findClusterId,
  formatClusterName,
  type HostPaths,
  hostPaths,
  nodeNamePattern,
  sandboxCommand,
} from './conf.ts'
import {
  type Invitation,
  type JoinToken,
  locateInvitation,
  proveToken,
  readInvitation,
  seal,
} from './invitation.ts'

/** @throws {CliError} this is not root on a host with the Debian package and systemd */
export async function checkHost(): Promise<void> {
  if (process.getuid?.() !== 0) throw new CliError(1, 'Run this command as root')
  try {
    await execute('systemctl', 'start', 'quorate-nodelist.socket')
  } catch (error) {
    const advice = 'Elsewhere, write corosync.conf yourself, and run "quorate serve"'
    throw new CliError(
      1,
      `This command needs the Debian package of Quorate, and systemd. ${advice}. ${(error as Error).message}`,
    )
  }
}

/** Returns the id of this host's cluster; `null` unless `quorate cluster` manages its corosync.conf. */
export const readOwnClusterId = (): string | null => findClusterId(`${readIfExists(hostPaths.conf)}`)

/** A dedicated disk has `lost+found` from the start. */
export const hasData = (storage: string = hostPaths.storage): boolean =>
  existsSync(storage) && readdirSync(storage).some((name) => name !== 'lost+found')

/** Returns whether a configuration file exists, and differs from that of its Debian package. */
async function isEdited(path: string, debianPackage: string): Promise<boolean> {
  const present = readIfExists(path)
  const packaged = await execute('dpkg-query', '--status', debianPackage)
  return present !== null && !packaged.includes(`${path} ${createHash('md5').update(present).digest('hex')}`)
}

/**
 * Copies the inviting host's list of job users, unless somebody has edited this host's own. Says which users
 * it adds.
 */
export async function adoptJobUsers(offered: string, say: (line: string) => void): Promise<void> {
  const path = hostPaths.jobUsers
  const listUsers = (text: string): string[] => text.replaceAll(/#.*/g, '').match(/\S+/g) ?? []
  const own = listUsers(`${readIfExists(path) ?? ''}`)
  const added = plain(
    listUsers(offered)
      .filter((user) => !own.includes(user))
      .join(', '),
  )
  const isKept = await isEdited(path, 'quorate')
  if (!isKept) replaceFile(path, offered, 0o644)
  if (added === '') return
  say(
    isKept
      ? `This host keeps its edited ${path}. So it runs no jobs of these users of the other host: ${added}`
      : `Jobs can now also run as these users, as on the other host: ${added}. To change this, edit ${path}`,
  )
}

/** @throws {CliError} somebody has configured Corosync, or the service has data */
export async function checkUnused({ conf, key, storage }: HostPaths = hostPaths): Promise<void> {
  if (await isEdited(conf, 'corosync')) {
    throw new CliError(
      1,
      `${conf} was not written by "quorate cluster", which therefore does not touch it. If this host is part of a ` +
        'cluster, Quorate already runs on it: see "quorate status". Otherwise, move the file away',
    )
  }
  if (existsSync(key)) throw new CliError(1, `${key} is the key of another cluster. Move it away`)
  if (hasData(storage)) {
    throw new CliError(
      1,
      `${storage} contains the data of another group. Stop the service, and move everything in this directory away`,
    )
  }
}

/** @throws {UsageError} Corosync cannot use the name */
export function readHostName(): string {
  const name = hostname()
  if (nodeNamePattern.test(name)) return name
  throw new UsageError(plain(`The host name '${name}' cannot be that of a node. Change it with hostnamectl.`))
}

/** Returns the addresses at which other hosts may reach this one. */
export const listAddresses = (): string[] => [
  ...new Set(
    Object.values(networkInterfaces())
      .flatMap((each) => each ?? [])
      .filter(({ internal, scopeid }) => !internal && !scopeid)
      .map(({ address }) => address),
  ),
]

/**
 * Returns the addresses of this host's links.
 *
 * @param given those of `--address`
 * @param links addresses of another host of the cluster; empty if there is none
 * @throws {UsageError} an address is not one of this host, or there is no obvious choice
 */
export async function chooseAddresses(
  given: readonly string[],
  links: readonly string[] = [],
): Promise<readonly string[]> {
  const own = listAddresses()
  const ipv4 = own.filter((address) => !isIPv6(address))
  const guessed = links.length > 0 ? await Promise.all(links.map(findSource)) : ipv4.length > 0 ? ipv4 : own
  const chosen = given.length > 0 ? given : guessed
  const count = links.length || given.length || 1
  if (count === chosen.length && count === own.filter((address) => chosen.includes(address)).length) {
    return chosen
  }
  const like = links.length === 0 ? '' : `, like ${links.join(' and ')}`
  const got = given.length === 0 ? '' : ` (got ${given.join(' and ')})`
  const choices = `This host has: ${own.join(', ') || 'no address'}.`
  throw new UsageError(
    plain(`Give --address once for each network between the hosts${like}${got}. ${choices}`),
  )
}

/** Returns the address from which this host reaches another one; empty without a route. Sends nothing. */
async function findSource(peer: string): Promise<string> {
  const socket = createSocket(isIPv6(peer) ? 'udp6' : 'udp4')
  try {
    socket.connect(5405, peer)
    await once(socket, 'connect')
    return socket.address().address
  } catch {
    return ''
  } finally {
    socket.close()
  }
}

/**
 * Starts Corosync in its sandbox and the service, now and at each boot. Does not wait for the service.
 *
 * @param hasChanged whether this command has changed the files of Corosync
 */
export async function startUnits(clusterId: string, hasChanged: boolean): Promise<void> {
  // A reload cannot move Corosync away from 127.0.0.1, where Debian starts it.
  const isMoved =
    findDaemon('cmap', 'corosync-cmapctl') !== null &&
    (await execute('corosync-cmapctl', 'totem.cluster_name')).includes(formatClusterName(clusterId))
  await execute('sh', '-c', sandboxCommand)
  // This also reloads the units.
  await execute('systemctl', 'enable', 'corosync', 'quorate')
  if (hasChanged || !isMoved) await execute('systemctl', 'restart', 'corosync')
  await execute('systemctl', 'start', '--no-block', 'quorate')
}

/** New files in the folder belong to the group of the service. */
const makeInvitationsFolder = (): Promise<string> =>
  execute('install', '--directory', '--mode=2750', '--group=quorate', hostPaths.invitations)

/** Writes the invitation for a token, and deletes those that have expired. */
export async function writeInvitation(token: JoinToken, expiresAtMs: number): Promise<void> {
  const { invitations: folder, conf, key, jobUsers } = hostPaths
  await makeInvitationsFolder()
  for (const path of readdirSync(folder).map((name) => join(folder, name))) {
    if (path.endsWith('.json') && readInvitation(path) === null) rmSync(path, { force: true })
  }
  const files = {
    conf: readFileSync(conf, 'utf8'),
    key: readFileSync(key, 'base64'),
    jobUsers: `${readIfExists(jobUsers) ?? ''}`,
  }
  const invitation: Invitation = { expiresAtMs, sealed: seal(token, files) }
  replaceFile(locateInvitation(folder, token.clusterId, proveToken(token)), JSON.stringify(invitation), 0o640)
}

/**
 * Returns the secret that binds a join token to this host. Other users may see the token, but not this
 * secret.
 */
export async function ensureHostSecret(): Promise<string> {
  const path = join(hostPaths.invitations, 'secret')
  await makeInvitationsFolder()
  if (!existsSync(path)) replaceFile(path, randomBytes(32).toString('hex'), 0o600)
  return readFileSync(path, 'utf8')
}
