// The usual mode of `startNode`: one node on this host's Corosync.

import { accessSync, constants, mkdirSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { Cmap, CorosyncError, liveConfig, quorum } from '@quorate/cmap-config'
import type { Machine, Replica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { isLoopback, socketUrl } from '../../adapters/http/listen.ts'
import { drainBeforeStop } from '../../admin/members/drains.ts'
import { findDependence } from '../../admin/members/remaining-voters.ts'
import { watchDisk } from '../../admin/status/disk.ts'
import { watchVotequorum } from '../../admin/status/votequorum.ts'
import { openNode } from '../../node/node.ts'
import { phrase } from '../../service/cli-name.ts'
import type { Service } from '../../service/define-service.ts'
import { defaultSocket } from '../command-line/nodes.ts'
import { respondDuringReplay } from '../replay-probes.ts'
import type { RunOptions } from './options.ts'

export async function runOnCorosync<M extends Machine>(
  service: Service<M>,
  options: RunOptions<M>,
): Promise<void> {
  const { group, host, port, directPort = 0, advertise, log } = options
  using _ = claimProcess()
  await using map = await Cmap.open().catch(suggestDev)
  await using stats = await Cmap.open({ map: 'stats' })
  await using quorumSettings = await liveConfig({ map, ...quorum })
  const { operator = defaultSocket(group) } = options
  if (operator !== null) prepareSocket(operator)
  const transport = cpgTransport({ directPort })
  const path = options.storage === undefined ? undefined : resolve(options.storage)
  const storage = path === undefined ? undefined : await openStorage({ path })
  const open = () =>
    openNode(service, {
      ...options,
      map,
      stats,
      transport,
      storage,
      meetsOtherGroups: true,
      advertise: advertise === undefined && host !== undefined && isLoopback(host) ? null : advertise,
    }).catch(async (error) => {
      // The replica closes its storage, but the start can fail before there is a replica.
      await storage?.close()
      throw error
    })
  const node = await (port === undefined ? open() : respondDuringReplay({ port, host, log }, open))
  try {
    watchDisk(node.service, path)
    watchVotequorum(node.service, quorumSettings)
    const url = port === undefined ? 'no port' : await node.listen(port, host)
    if (operator !== null) await node.listenForOperator(operator)
    const socket = operator === null ? '' : `; operator socket: ${operator}`
    log.info(`Node ${node.service.nodeid} listens on ${url}${socket}`)
    options.onStart({
      urls: operator === null ? [] : [socketUrl(operator)],
      node: () => node,
      async drain({ deadlineMs = 60_000, signal }) {
        const dependence = findDependence(node.service.status, node.service.nodeid)
        if (dependence?.away.length) log.warn(`This node stops. ${dependence.message}`)
        await drainBeforeStop(node.replica, { timeoutMs: deadlineMs, hurry: signal }, log)
      },
    })
    await untilEnd(node.replica, options.closing)
  } finally {
    await node.close()
  }
}

let hasNode = false

/** All nodes meet in one process group, which Corosync lets a process join only once. */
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

function suggestDev(error: Error): never {
  if (error instanceof CorosyncError && ['CS_ERR_LIBRARY', 'LIBRARY_MISSING'].includes(error.code)) {
    error.message += ` For a trial without Corosync, add ${phrase({ cli: '--dev', code: 'the option dev: true' })}.`
  }
  throw error
}

/** Creates the folder of the operator's socket. Without this socket, nobody could create a token. */
function prepareSocket(path: string): void {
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
 * @throws {QuorateError} the replica has stopped on its own
 */
export async function untilEnd(replica: Pick<Replica, 'on' | 'status'>, closing: AbortSignal): Promise<void> {
  // A replica that stopped before this call emits no further event.
  if (replica.status.ended !== null) throw replica.status.ended
  if (closing.aborted) return
  await new Promise<void>((resolve, reject) => {
    closing.addEventListener('abort', () => resolve())
    replica.on('stopped', ({ error }) => reject(error))
  })
}
