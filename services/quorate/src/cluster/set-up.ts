// Implements `quorate cluster init`, `join` and `token create`, all of which finish by issuing a join token
// for the next host (see invitation.ts).
//
// Every step is safe to repeat, so an interrupted command can simply be run again. Corosync's key is always
// written last, because the service only starts if the key exists. A host that has our corosync.conf but no
// key was therefore interrupted in the middle of its setup.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { chownSync, existsSync, readFileSync } from 'node:fs'
import { get } from 'node:https'
import type { AbsentService, Status } from '@quorate/client'
import { reasonOf, resultOf } from '@quorate/client/base'
import type { Stored } from '@quorate/core/ports'
import { editNodeList, leaveCluster, type NodeListChanges } from '@quorate/privileged'
import { CliError, type Io, plain } from '@quorate/server/internal/command-line'
import {
  listLinks,
  listValues,
  loadStorageActions,
  readIfExists,
  replaceFile,
  withoutRepeats,
} from '@quorate/server/internal/commands'
import { operatorSocket } from '../connection.ts'
import { exitCodes } from '../errors.ts'
import { defaultPort } from '../port.ts'
import { readTextOrEmpty } from '../text.ts'
import { listAbsentServices } from './absent-services.ts'
import { chooseAddresses } from './addresses.ts'
import { ClusterClient } from './client.ts'
import { formatFirstConf, hostPaths } from './conf.ts'
import {
  adoptJobUsers,
  checkUnused,
  ensureHostSecret,
  hasData,
  prepareHost,
  readHostName,
  readLocalClusterId,
  startUnits,
  writeInvitation,
} from './host.ts'
import {
  createToken,
  formatToken,
  type HostFiles,
  hashCa,
  type JoinToken,
  proveToken,
  unseal,
} from './invitation.ts'
import {
  findLocalReport,
  responseTimeoutMs,
  submitUntilDone,
  waitForVote,
  waitUntilReady,
  withWaitNotice,
} from './waiting.ts'

/** Matches the characters that may appear in `HOST` or `HOST:PORT`. */
export const hostPattern: RegExp = /^[\w.:[\]-]+$/

/** The result of each command, which `--json` prints. */
export interface SetUpResult {
  /** Node id of this host. */
  readonly node: number

  readonly voters: readonly number[]

  /** The other services of the cluster that this host does not run; `null` if they have not reported. */
  readonly absentServices: readonly AbsentService[] | null

  /** The first argument of `cluster join` for the next host. */
  readonly address: string

  readonly token: string

  /** Id of the token, for `cluster token revoke`. */
  readonly id: string

  /** When the token expires, in milliseconds since 1970. */
  readonly expiresAtMs: number
}

export interface InitOptions {
  /** The values of `--address`. */
  readonly addresses: readonly string[]

  /** The timeout for Corosync's ring token, which is unrelated to join tokens. */
  readonly tokenMs: number

  /** A backup whose data the cluster starts with. */
  readonly backupPath: string | undefined
}

export interface JoinOptions {
  /** The URL of the inviter, which is the node that created the token. */
  readonly url: URL

  readonly token: JoinToken

  /** The values of `--address`. */
  readonly addresses: readonly string[]

  /** The operator's own CA, in PEM, if it issued the inviter's certificate. */
  readonly ca: string | undefined
}

/** The inviter's responses to a host that may join. */
interface Admission {
  readonly nodeid: number
  readonly files: HostFiles

  /** Changes that the node list in `files` may lack. */
  readonly changes: NodeListChanges
}

const joinTokenTtlMs = 60 * 60 * 1000
const clusterIdBytes = 4
const corosyncKeyBytes = 256
const httpsPort = 443
const localDeadlineMs = 1_000
const caDownloadTimeoutMs = 10_000

/** Limits the download from an untrusted host. A real certificate is smaller than 1 kB. */
const certificateBytesMax = 16_384

/** Creates a cluster whose only node is this host. */
export async function initCluster(options: InitOptions, io: Io): Promise<SetUpResult> {
  await prepareHost()

  // Read the backup first, so that a missing or damaged one leaves the host untouched.
  await using backup = options.backupPath === undefined ? undefined : await openBackup(options.backupPath, io)

  let clusterId = readLocalClusterId()
  const hasKey = existsSync(hostPaths.key)
  if (clusterId === null) {
    clusterId = await writeFirstConf(options)
  } else if (backup !== undefined && hasData()) {
    throw new CliError(
      exitCodes.failure,
      'This host already has the data of a cluster, so nothing was restored. ' +
        'To complete an interrupted command, repeat it without --from-backup',
    )
  } else if (hasKey) {
    io.problem('This host is part of a cluster already, and keeps its configuration')
  }

  if (!hasKey) {
    checkIsOnlyNode()
    if (backup !== undefined) await restoreFirstNode(backup.stored, io)
    replaceFile(hostPaths.key, randomBytes(corosyncKeyBytes), 0o400)
  } else if (backup !== undefined) {
    throw new CliError(exitCodes.failure, 'This host is part of a cluster already, so nothing was restored')
  }

  io.problem('Starting Corosync and Quorate ...')
  await withWaitNotice(io, 'systemd', startUnits(clusterId, { hasConfigChanged: !hasKey }))

  await using client = connectLocally(io)
  await waitUntilReady(client, io)
  await client.admin.submit.enableTls(undefined, { responseTimeoutMs })
  return await inviteNextHost(client, clusterId, io)
}

async function openBackup(path: string, io: Io) {
  const { readBackup } = await loadStorageActions()
  return readBackup(path, io)
}

/** Writes the corosync.conf of a new cluster, and returns the cluster's id. */
async function writeFirstConf({ addresses, tokenMs }: InitOptions): Promise<string> {
  await checkUnused()

  const clusterId = randomBytes(clusterIdBytes).toString('hex')
  const entry = { nodeid: 1, name: readHostName(), addresses: await chooseAddresses(addresses) }
  replaceFile(hostPaths.conf, formatFirstConf(clusterId, entry, tokenMs), 0o644)
  return clusterId
}

/** A host may only generate a key while it is alone in the node list. Otherwise it needs its peers' key. */
function checkIsOnlyNode(): void {
  const nodeNames = listValues(readFileSync(hostPaths.conf, 'utf8'), /name/)
  const hostName = readHostName()

  if (nodeNames.length !== 1 || nodeNames[0] !== hostName) {
    throw new CliError(
      exitCodes.failure,
      'This host lacks the key of its cluster. Run "quorate cluster join" again',
    )
  }
}

/** Restores a backup with this node as the only voter. Hosts that join later become voters as usual. */
async function restoreFirstNode(backup: Stored, io: Io): Promise<void> {
  // Root only restores into directories that it owns. systemd later hands this one back to the service.
  const { storage } = hostPaths
  if (existsSync(storage)) chownSync(storage, 0, 0)

  const { restoreStored } = await loadStorageActions()
  await restoreStored(backup, storage, { nodeid: 1, voters: [1], policy: 'majority', group: 'quorate' }, io)
  io.problem('Restored the backup, with the policy majority. No jobs run until "quorate cluster resume"')
}

/** Adds this host to the cluster that issued the join token. */
export async function joinCluster(options: JoinOptions, io: Io): Promise<SetUpResult> {
  const { url, token } = options
  await prepareHost()
  await checkCanJoin(token.clusterId)
  const hostName = readHostName()

  const clusterCa = await withWaitNotice(io, url.origin, fetchCa(url, token))
  await using inviter = new ClusterClient({
    urls: [url.origin],
    ca: options.ca ?? clusterCa,
    responseTimeoutMs,
    onWait: io.problem,
  })
  const admission = await requestAdmission(inviter, hostName, options, io)

  if (hasRemovedNode(admission)) {
    io.problem('This host was removed from the cluster. Archiving its old data ...')
    await withWaitNotice(io, 'the old node to stop', leaveCluster(hostPaths.editor, io.signal))
  }

  const previousConfig = snapshotCorosyncConfig()
  await installFiles(admission, io)

  io.problem(`Starting Corosync and Quorate as node ${admission.nodeid} ...`)
  const hasConfigChanged = snapshotCorosyncConfig() !== previousConfig
  await withWaitNotice(io, 'systemd', startUnits(token.clusterId, { hasConfigChanged }))

  await using client = connectLocally(io)
  await waitUntilReady(client, io)
  await waitForVote(client, io)
  return await inviteNextHost(client, token.clusterId, io)
}

async function checkCanJoin(clusterId: string): Promise<void> {
  const localClusterId = readLocalClusterId()

  if (localClusterId === null) {
    await checkUnused()
  } else if (localClusterId !== clusterId) {
    throw new CliError(
      exitCodes.failure,
      plain(`This host is part of another cluster. First run "quorate cluster remove ${readHostName()}"`),
    )
  }
}

/** Trades the join token for Corosync's files, and waits until the cluster has added this host. */
async function requestAdmission(
  inviter: ClusterClient,
  name: string,
  options: JoinOptions,
  io: Io,
): Promise<Admission> {
  const { submit } = inviter.cluster
  const { signal } = io

  const credentials = { proof: proveToken(options.token), secret: await ensureHostSecret() }
  const { sealed } = await submit.claimInvitation(credentials, { signal })
  const files = unseal(options.token, sealed)

  const addresses = await chooseAddresses(options.addresses, listLinks(files.conf))
  const request = { ...credentials, name, addresses }
  const { node, changes } = await submitUntilDone(() => submit.join(request, { signal }), io)
  return { nodeid: node, files, changes }
}

/**
 * Returns whether this host was removed while it was down. It then still has its old node's data, which the
 * new node cannot use. The old service may be leaving at this very moment, so we go by corosync.conf alone,
 * which is deleted last.
 */
function hasRemovedNode({ nodeid, changes }: Admission): boolean {
  const listedIds = listValues(readTextOrEmpty(hostPaths.conf), /nodeid/).map(Number)
  return !listedIds.includes(nodeid) && listedIds.some((id) => changes.removed.includes(id))
}

/** Returns a string that changes whenever corosync.conf or the key does. */
function snapshotCorosyncConfig(): string {
  const conf = readIfExists(hostPaths.conf)?.toString()
  const key = readIfExists(hostPaths.key)?.toString('base64')
  return JSON.stringify({ conf, key })
}

async function installFiles({ files, changes }: Admission, io: Io): Promise<void> {
  // Read the id again, because a removed host may have left its cluster while this command was waiting.
  if (readLocalClusterId() === null) {
    await adoptJobUsers(files.jobUsers, io.problem)
    replaceFile(hostPaths.conf, files.conf, 0o644)
  }

  await editNodeList(hostPaths.editor, changes)
  replaceFile(hostPaths.key, Buffer.from(files.key, 'base64'), 0o400)
}

/** Issues a join token on a host that is already part of a cluster. */
export async function createJoinToken(io: Io): Promise<SetUpResult> {
  await prepareHost()

  const clusterId = readLocalClusterId()
  if (clusterId === null) {
    throw new CliError(
      exitCodes.failure,
      `"quorate cluster" does not manage ${hostPaths.conf}. Run this command on a host of the cluster`,
    )
  }

  await using client = connectLocally(io)
  return await inviteNextHost(client, clusterId, io)
}

function connectLocally({ problem }: Io): ClusterClient {
  return new ClusterClient({
    urls: [`unix:${operatorSocket}`],
    deadlineMs: localDeadlineMs,
    onWait: withoutRepeats(problem),
  })
}

/** Creates a join token, writes its invitation on this host, and registers it with the group. */
async function inviteNextHost(
  client: ClusterClient,
  clusterId: string,
  { signal }: Io,
): Promise<SetUpResult> {
  const ca: string = resultOf(await client.nodes.ask(() => ({ method: 'GET', path: '/tls/ca' })))
  const status = await client.status()
  const address = requireJoinAddress(status)

  const token = createToken(clusterId, ca)
  const expiresAtMs = Date.now() + joinTokenTtlMs
  await writeInvitation(token, expiresAtMs)

  // Use a longer deadline, because the group may still be agreeing on its members after this node joined.
  await using patientClient = new ClusterClient({
    urls: [client.nodes.current.url],
    deadlineMs: responseTimeoutMs,
  })
  const { id } = await patientClient.cluster.submit.createToken({ proof: proveToken(token) })

  return {
    node: status.node,
    voters: status.voters.next ?? status.voters.nodeids,
    absentServices: await listAbsentServices(patientClient, signal),
    address,
    token: formatToken(token),
    id,
    expiresAtMs,
  }
}

/** Returns the `HOST` or `HOST:PORT` at which the next host can reach this node. */
function requireJoinAddress(status: Status): string {
  const url = findLocalReport(status)?.url
  if (!url) {
    throw new CliError(
      exitCodes.failure,
      'Other hosts cannot reach this node. See QUORATE_HOST in /etc/default/quorate, and "journalctl --unit=quorate"',
    )
  }

  // Root will paste the address into a shell, and a URL from the service could contain `;` or `$(`.
  const { hostname, port } = new URL(url)
  if (!hostPattern.test(hostname)) {
    throw new CliError(exitCodes.failure, plain(`The URL of this node has no valid host name (got ${url})`))
  }

  if (port === `${defaultPort}`) return hostname
  return `${hostname}:${port || httpsPort}`
}

/**
 * Downloads the cluster's CA certificate, in PEM. The host cannot be authenticated yet, so the certificate is
 * only accepted if it matches the hash in the join token.
 *
 * @throws {CliError} if the host does not respond, or has a different CA
 */
export async function fetchCa(url: URL, { caHash }: JoinToken): Promise<string> {
  let ca = ''
  try {
    const request = get(new URL('/tls/ca', url), {
      // Like all requests to nodes, this one must not use the global agent's proxy.
      agent: false,
      rejectUnauthorized: false,
      signal: AbortSignal.timeout(caDownloadTimeoutMs),
    })
    const [response] = await once(request, 'response')

    for await (const chunk of response) {
      ca += chunk
      if (ca.length > certificateBytesMax) break
    }
  } catch (error) {
    const advice = 'Check the address, and allow this TCP port between the hosts'
    throw new CliError(exitCodes.failure, `Cannot reach ${url.origin}: ${reasonOf(error).trim()}. ${advice}`)
  }

  if (hashCa(ca) !== caHash) {
    throw new CliError(
      exitCodes.failure,
      `${url.origin} does not have the certificate authority that the token names. ` +
        'Check the address, or get a new token with "quorate cluster token create"',
    )
  }
  return ca
}
