// The production mode of `startNode`, which runs one node on this host's Corosync.

import { accessSync, constants, mkdirSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { Cmap, CorosyncError, liveConfig, quorum } from '@quorate/cmap-config'
import type { Machine, Replica, Transport } from '@quorate/core'
import { checkStorageChoice, type StorageWording } from '@quorate/core/internal'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import type { Logger } from 'pino'
import { isLoopback, socketUrl } from '../../adapters/http/listen.ts'
import { drainBeforeStop } from '../../admin/members/drains.ts'
import { findDependence } from '../../admin/members/remaining-voters.ts'
import { watchDisk } from '../../admin/status/disk.ts'
import { watchVotequorum } from '../../admin/status/votequorum.ts'
import { type OpenNode, openNode } from '../../node/node.ts'
import { nodeOptionNames } from '../../node/options.ts'
import { phrase } from '../../service/cli-name.ts'
import type { Service } from '../../service/define-service.ts'
import { defaultSocket } from '../command-line/nodes.ts'
import { respondDuringReplay } from '../replay-probes.ts'
import type { NodeDrainOptions, RunOptions, StartOptions } from './options.ts'

const defaultDrainDeadlineMs = 60_000

/** Runs a node until `options.closing` fires or its replica fails, and then closes everything it opened. */
export async function runOnCorosync<M extends Machine>(
  service: Service<M>,
  options: RunOptions<M>,
): Promise<void> {
  using _claim = claimProcess()
  await using map = await Cmap.open().catch(rethrowWithDevHint)
  await using stats = await Cmap.open({ map: 'stats' })
  await using quorumSettings = await liveConfig({ map, ...quorum })

  const { group, host, port, directPort = 0, log, operator: socketPath = defaultSocket(group) } = options
  const transport = cpgTransport({ directPort })
  checkStorageChoice({ transport, storage: options.storage, inMemory: options.inMemory }, phraseStorage())

  if (socketPath !== null) createSocketDirectory(socketPath)

  const storagePath = options.storage ? resolve(options.storage) : undefined
  const node = await openCorosyncNode(service, options, { map, stats, transport, storagePath })

  try {
    watchDisk(node.service, storagePath)
    watchVotequorum(node.service, quorumSettings)

    const address = port === undefined ? 'no port' : await node.listen(port, host)
    if (socketPath !== null) await node.listenForOperator(socketPath)

    const socketSuffix = socketPath === null ? '' : `; operator socket: ${socketPath}`
    log.info(`Node ${node.service.nodeid} listens on ${address}${socketSuffix}`)

    options.onStart({
      urls: socketPath === null ? [] : [socketUrl(socketPath)],
      node: () => node,
      drain: (drainOptions) => drainNode(node, drainOptions, log),
    })
    await waitForShutdown(node.replica, options.closing)
  } finally {
    await node.close()
  }
}

function phraseStorage(): StorageWording {
  return {
    prefix: phrase({ cli: 'The ', code: 'startNode: ' }),
    storage: phrase({
      cli: '--storage DIR, or set QUORATE_STORAGE',
      code: "a data directory in the option 'storage'",
    }),
    inMemory: phrase({ cli: '--in-memory', code: 'inMemory: true' }),
  }
}

interface HostResources {
  readonly map: Cmap
  readonly stats: Cmap
  readonly transport: Transport
  readonly storagePath: string | undefined
}

async function openCorosyncNode<M extends Machine>(
  service: Service<M>,
  options: RunOptions<M>,
  { map, stats, transport, storagePath }: HostResources,
): Promise<OpenNode<M>> {
  const { group, host, port, log } = options
  const storage = storagePath === undefined ? undefined : await openStorage({ path: storagePath })

  const inherited = Object.entries(options).filter(([name]) => Object.hasOwn(nodeOptionNames, name))
  const own = { group, map, stats, transport, storage, advertise: chooseAdvertisedUrl(options) }
  const open = (): Promise<OpenNode<M>> =>
    openNode(service, { ...Object.fromEntries(inherited), ...own, meetsOtherGroups: true })

  return port === undefined ? open() : respondDuringReplay({ port, host, log }, open)
}

/** By default, a node on a loopback address advertises no URL (`null`), since other hosts cannot reach it. */
function chooseAdvertisedUrl({ advertise, host }: StartOptions): StartOptions['advertise'] {
  if (advertise === undefined && host !== undefined && isLoopback(host)) return null
  return advertise
}

async function drainNode<M extends Machine>(
  node: OpenNode<M>,
  { deadlineMs = defaultDrainDeadlineMs, signal }: NodeDrainOptions,
  log: Logger,
): Promise<void> {
  const dependence = findDependence(node.service.status, node.service.nodeid)
  if (dependence !== null && dependence.away.length > 0) log.warn(`This node stops. ${dependence.message}`)

  await drainBeforeStop(node.replica, { timeoutMs: deadlineMs, hurry: signal }, log)
}

let hasNode = false

/**
 * Reserves this process for one node until the result is disposed. The nodes of all services join one shared
 * Corosync process group, and a process can join it only once.
 */
function claimProcess(): Disposable {
  if (hasNode) {
    throw new Error(
      'This process already has a node. Close it first, or use combineServices. To reuse the node after a hot reload, keep it on globalThis',
    )
  }

  hasNode = true
  return {
    [Symbol.dispose]() {
      hasNode = false
    },
  }
}

function rethrowWithDevHint(error: Error): never {
  if (error instanceof CorosyncError && ['CS_ERR_LIBRARY', 'LIBRARY_MISSING'].includes(error.code)) {
    const devOption = phrase({ cli: '--dev', code: 'the option dev: true' })
    error.message += ` For a trial without Corosync, add ${devOption}.`
  }
  throw error
}

/** Creates the operator socket's directory. Failure is fatal, because nobody could then create a token. */
function createSocketDirectory(path: string): void {
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    accessSync(dirname(path), constants.W_OK | constants.X_OK)
  } catch (cause) {
    const option = phrase({ cli: '--operator', code: "the option 'operator'" })
    const advice = `Create its folder for this user, or choose another path with ${option}`
    throw new Error(`Cannot create the operator's socket ${path}: ${(cause as Error).message}. ${advice}`, {
      cause,
    })
  }
}

/**
 * Resolves when the signal fires, or immediately if it has fired already.
 *
 * @throws {QuorateError} if the replica stops on its own
 */
export async function waitForShutdown(
  replica: Pick<Replica, 'on' | 'status'>,
  closing: AbortSignal,
): Promise<void> {
  // A replica that stopped before this call emits no further event.
  if (replica.status.ended !== null) throw replica.status.ended
  if (closing.aborted) return

  await new Promise<void>((resolve, reject) => {
    closing.addEventListener('abort', () => resolve())
    replica.on('stopped', ({ error }) => reject(error))
  })
}
