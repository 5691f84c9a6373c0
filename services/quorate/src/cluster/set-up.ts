// The steps of `quorate cluster init`, `join` and `token create`. Each step can be repeated, so a command can
// be, too.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { chownSync, existsSync, readFileSync } from 'node:fs'
import { get } from 'node:https'
import { type AbsentService, type NodeReport, ServiceError, type Status } from '@quorate/client'
import { pause, reasonOf, resultOf } from '@quorate/client/base'
import { longWaitMs } from '@quorate/client/internal'
import type { Stored } from '@quorate/core/ports'
import { editNodeList, leaveCluster } from '@quorate/privileged'
import type { Io } from '@quorate/server/internal/command-line'
import { CliError, plain } from '@quorate/server/internal/command-line'
import {
  announceWait,
  findServiceProblem,
  listLinks,
  listValues,
  loadStorageActions,
  readIfExists,
  replaceFile,
  unresponsive,
  withoutRepeats,
} from '@quorate/server/internal/commands'
import { namesOwnRun, operatorSocket } from '../connection.ts'
import { defaultPort } from '../port.ts'
import { listAbsentServices } from './absent-services.ts'
import { ClusterClient } from './client.ts'
import { formatFirstConf, hostPaths } from './conf.ts'
import {
  adoptJobUsers,
  checkHost,
  checkUnused,
  chooseAddresses,
  ensureHostSecret,
  hasData,
  readHostName,
  readOwnClusterId,
  startUnits,
  writeInvitation,
} from './host.ts'
import { createToken, formatToken, hashCa, type JoinToken, proveToken, unseal } from './invitation.ts'

/** The characters of `HOST` and `HOST:PORT`. */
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

const tokenTtlMs = 3_600_000

/** Pause between two looks at something that takes a while, in milliseconds. */
export const lookMs = 300

/** A node creates its first certificate, and changes the voters, within this time. In milliseconds. */
export const responseTimeoutMs = 30_000

/** A step fails after this long without progress, in milliseconds. */
const progressTimeoutMs = 120_000

/** A wait for another node is unusual after this time, in milliseconds. */
const hintMs = 15_000

/** A new node that has no vote after this time remains a standby, in milliseconds. */
const voteMs = 5_000

export interface InitOptions {
  readonly addresses: readonly string[]
  /** Corosync's token timeout. */
  readonly tokenMs: number
  /** Path of a backup whose data the cluster starts with. */
  readonly backup: string | undefined
}

export async function init(
  { addresses: given, tokenMs, backup: file }: InitOptions,
  io: Io,
): Promise<SetUpResult> {
  await checkHost()
  // A missing or damaged backup must leave the host as it is.
  await using backup = file === undefined ? file : await (await loadStorageActions()).readBackup(file, io)
  let clusterId = readOwnClusterId()
  const lacksKey = !existsSync(hostPaths.key)
  if (clusterId === null) {
    await checkUnused()
    clusterId = randomBytes(4).toString('hex')
    const entry = { nodeid: 1, name: readHostName(), addresses: await chooseAddresses(given) }
    replaceFile(hostPaths.conf, formatFirstConf(clusterId, entry, tokenMs), 0o644)
  } else if (backup !== undefined && hasData()) {
    throw new CliError(
      1,
      'This host already has the data of a cluster, so nothing was restored. To complete an interrupted command, repeat it without --from-backup',
    )
  } else if (!lacksKey) io.problem('This host is part of a cluster already, and keeps its configuration')
  if (lacksKey && `${listValues(readFileSync(hostPaths.conf, 'utf8'), /name/)}` !== readHostName()) {
    throw new CliError(1, 'This host lacks the key of its cluster. Run "quorate cluster join" again')
  }
  if (backup !== undefined) await restoreFirstNode(backup.stored, lacksKey, io)
  if (lacksKey) replaceFile(hostPaths.key, randomBytes(256), 0o400)
  io.problem('Starting Corosync and Quorate ...')
  await whileWaiting(io, 'systemd', startUnits(clusterId, lacksKey))
  await using client = connectLocally(io)
  await untilReady(client, io)
  await client.admin.submit.enableTls(undefined, { responseTimeoutMs })
  return await invite(client, clusterId, io)
}

/** Restores a backup as the only voter. The hosts that join then become voters as usual. */
async function restoreFirstNode(backup: Stored, isNew: boolean, io: Io): Promise<void> {
  if (!isNew) throw new CliError(1, 'This host is part of a cluster already, so nothing was restored')
  const { storage } = hostPaths
  // Root restores only into its own directories. systemd gives this one back to the service.
  if (existsSync(storage)) chownSync(storage, 0, 0)
  const { restoreStored } = await loadStorageActions()
  await restoreStored(backup, storage, { nodeid: 1, voters: [1], policy: 'majority', group: 'quorate' }, io)
  io.problem('Restored the backup, with the policy majority. No jobs run until "quorate cluster resume"')
}

export interface JoinOptions {
  /** URL of the node that has created the token. */
  readonly url: URL
  readonly token: JoinToken
  readonly addresses: readonly string[]
  /** The operator's own CA, in PEM, if the node has a certificate from it. */
  readonly ca: string | undefined
}

export async function join({ url, token, addresses: given, ca }: JoinOptions, io: Io): Promise<SetUpResult> {
  await checkHost()
  const ownId = readOwnClusterId()
  if (ownId === null) await checkUnused()
  else if (ownId !== token.clusterId) {
    throw new CliError(
      1,
      plain(`This host is part of another cluster. First run "quorate cluster remove ${readHostName()}"`),
    )
  }
  const name = readHostName()
  const caPem = await whileWaiting(io, url.origin, fetchCa(url, token))
  await using inviter = new ClusterClient({
    urls: [url.origin],
    ca: ca ?? caPem,
    responseTimeoutMs,
    onWait: io.problem,
  })
  const credentials = { proof: proveToken(token), secret: await ensureHostSecret() }
  const { submit } = inviter.cluster
  const { signal } = io
  const files = unseal(token, (await submit.claimInvitation(credentials, { signal })).sealed)
  const addresses = await chooseAddresses(given, listLinks(files.conf))
  const { node, changes } = await repeatWhileWaiting(
    () => submit.join({ ...credentials, name, addresses }, { signal }),
    io,
  )

  // A host that was removed while it was down still has the data of its old node, which the new one cannot
  // use. Its service may be leaving right now. So only corosync.conf decides, which the editor deletes last.
  const listed = listValues(`${readIfExists(hostPaths.conf)}`, /nodeid/).map(Number)
  if (!listed.includes(node) && listed.some((each) => changes.removed.includes(each))) {
    io.problem('This host was removed from the cluster. Archiving its old data ...')
    await whileWaiting(io, 'the old node to stop', leaveCluster(hostPaths.editor, io.signal))
  }

  const readFiles = (): string =>
    `${readIfExists(hostPaths.conf)}${readIfExists(hostPaths.key)?.toString('base64')}`
  const before = readFiles()
  // A removed host may also have left while this command waited.
  if (readOwnClusterId() === null) {
    await adoptJobUsers(files.jobUsers, io.problem)
    replaceFile(hostPaths.conf, files.conf, 0o644)
  }
  await editNodeList(hostPaths.editor, changes)
  // The key comes last, because the service starts only if it exists.
  replaceFile(hostPaths.key, Buffer.from(files.key, 'base64'), 0o400)
  io.problem(`Starting Corosync and Quorate as node ${node} ...`)
  await whileWaiting(io, 'systemd', startUnits(token.clusterId, readFiles() !== before))
  await using client = connectLocally(io)
  await untilReady(client, io)
  await untilSettled(client, io)
  return await invite(client, token.clusterId, io)
}

export async function createJoinToken(io: Io): Promise<SetUpResult> {
  await checkHost()
  const clusterId = readOwnClusterId()
  if (clusterId === null) {
    throw new CliError(
      1,
      `"quorate cluster" does not manage ${hostPaths.conf}. Run this command on a host of the cluster`,
    )
  }
  await using client = connectLocally(io)
  return await invite(client, clusterId, io)
}

/** Repeats a command until it is done, and says what it waits for. @throws {ServiceError} */
export async function repeatWhileWaiting<Done extends object>(
  submit: () => Promise<Done | { readonly waitingFor: string }>,
  io: Io,
): Promise<Done> {
  const say = sayWaiting(io)
  // The audit logs each request, and a job may take hours.
  for (let pauseMs = lookMs; ; pauseMs = Math.min(1.05 * pauseMs, longWaitMs)) {
    const result = await submit().catch((error) => {
      // Once the wait has started, an outage only prolongs it.
      if (pauseMs === lookMs || !(error instanceof ServiceError && error.code === 'unavailable')) throw error
      return { waitingFor: 'a node to respond' }
    })
    if (!('waitingFor' in result)) return result
    const { waitingFor } = result
    if (namesOwnRun(waitingFor)) {
      throw new CliError(1, plain(`This command would wait for its own job: ${waitingFor}. Add --kill-jobs`))
    }
    say(waitingFor)
    await pause(pauseMs, { signal: io.signal })
  }
}

async function whileWaiting<T>(io: Io, what: string, work: Promise<T>): Promise<T> {
  using _ = announceWait(io, () => what)
  return await work
}

/**
 * Returns a function that says what a command waits for, unless that is unchanged. A long wait gets one hint.
 */
export function sayWaiting(io: Io): (what: string) => void {
  let last = ''
  let hintAtMs = 0
  return (what) => {
    if (what !== last) {
      io.problem(plain(`Waiting for ${what}`))
      last = what
      hintAtMs = performance.now() + hintMs
    } else if (performance.now() > hintAtMs) {
      io.problem('Still waiting. On the host of that node, "journalctl --unit=quorate" may say why')
      hintAtMs = Number.POSITIVE_INFINITY
    }
  }
}

const connectLocally = ({ problem }: Io): ClusterClient =>
  new ClusterClient({ urls: [`unix:${operatorSocket}`], deadlineMs: 1_000, onWait: withoutRepeats(problem) })

const findOwn = ({ node, nodes }: Status): NodeReport | undefined => nodes.find((each) => each.node === node)

/** Waits until this host's node is up to date. @throws {CliError} it makes no progress */
async function untilReady(client: ClusterClient, io: Io): Promise<void> {
  let isAnnounced = false
  const say = withoutRepeats(io.problem)
  const sayFromMs = performance.now() + longWaitMs
  for (let endMs = performance.now() + progressTimeoutMs; ; ) {
    const status = await client.status().catch((error) => {
      if (error instanceof ServiceError && error.code === 'unavailable') return null
      throw error
    })
    const own = status && findOwn(status)
    if (own?.state === 'ready') return io.progress?.('')
    if (own?.state === 'catching-up') {
      if (!isAnnounced) io.problem('Fetching the data of the cluster ...')
      isAnnounced = true
      io.progress?.(plain(own.problems[0]?.message ?? ''))
      endMs = performance.now() + progressTimeoutMs
    } else if (performance.now() > sayFromMs) say(`Waiting for this node. ${explainOutage(status)}`)
    if (performance.now() > endMs) {
      throw new CliError(1, plain(`${explainOutage(status)}. Then repeat this command`))
    }
    await pause(lookMs, { signal: io.signal })
    io.signal.throwIfAborted()
  }
}

function explainOutage(status: Status | null): string {
  if (status === null) {
    const { message, hint } = findServiceProblem('quorate') ?? unresponsive('quorate')
    return `${message}. ${hint}`
  }
  if (status.ring?.nodeids.length === 1) {
    return 'Corosync reaches no other host. Allow port 5405, UDP and TCP, between all hosts'
  }
  return status.standing.message
}

/** Waits for a moment until this host's node votes, and serves other hosts. */
async function untilSettled(client: ClusterClient, io: Io): Promise<void> {
  for (
    const endMs = performance.now() + voteMs;
    performance.now() < endMs;
    await pause(lookMs, { signal: io.signal })
  ) {
    io.signal.throwIfAborted()
    const status = await client.status()
    const own = findOwn(status)
    if (own?.role === 'voter' && status.voters.next === null && own.url !== null) return
  }
}

/** Creates a join token that works at this host. */
async function invite(client: ClusterClient, clusterId: string, { signal }: Io): Promise<SetUpResult> {
  const ca: string = resultOf(await client.nodes.ask(() => ({ method: 'GET', path: '/tls/ca' })))
  const status = await client.status()
  const url = findOwn(status)?.url
  if (!url) {
    throw new CliError(
      1,
      'Other hosts cannot reach this node. See QUORATE_HOST in /etc/default/quorate, and "journalctl --unit=quorate"',
    )
  }
  const { hostname, port } = new URL(url)
  // Root pastes the address into a shell, and a URL from the service may contain `;` or `$(`.
  if (!hostPattern.test(hostname)) {
    throw new CliError(1, plain(`The URL of this node has no valid host name (got ${url})`))
  }
  const token = createToken(clusterId, ca)
  const expiresAtMs = Date.now() + tokenTtlMs
  await writeInvitation(token, expiresAtMs)
  // The group may be in a round, because this node has just joined.
  await using patient = new ClusterClient({ urls: [client.nodes.current.url], deadlineMs: responseTimeoutMs })
  const { id } = await patient.cluster.submit.createToken({ proof: proveToken(token) })
  return {
    node: status.node,
    voters: status.voters.next ?? status.voters.nodeids,
    absentServices: await listAbsentServices(patient, signal),
    address: port === `${defaultPort}` ? hostname : `${hostname}:${port || 443}`,
    token: formatToken(token),
    id,
    expiresAtMs,
  }
}

/** A certificate has less than 1 kB. */
const certificateBytesMax = 16_384

/**
 * Returns the certificate of the cluster's CA, in PEM. It comes from a host that is not trusted yet, so it
 * counts only if the token pins it.
 *
 * @throws {CliError} the host does not respond, or has another CA
 */
export async function fetchCa(url: URL, { caHash }: JoinToken): Promise<string> {
  let ca = ''
  try {
    const request = get(new URL('/tls/ca', url), {
      rejectUnauthorized: false,
      signal: AbortSignal.timeout(10_000),
    })
    const [response] = await once(request, 'response')
    for await (const part of response) {
      ca += part
      if (ca.length > certificateBytesMax) break
    }
  } catch (error) {
    const advice = 'Check the address, and allow this TCP port between the hosts'
    throw new CliError(1, `Cannot reach ${url.origin}: ${reasonOf(error).trim()}. ${advice}`)
  }
  if (hashCa(ca) === caHash) return ca
  throw new CliError(
    1,
    `${url.origin} does not have the certificate authority that the token names. Check the address, or get a new token with "quorate cluster token create"`,
  )
}
