// Implements Quorate's `Transport` on top of Corosync's closed process groups (CPG). This file validates the
// options and assembles the transport. Joining a group and exchanging messages starts in channel.ts.

import { CmapConnection } from '@quorate/cmap-config'
import type { Transport } from '@quorate/core'
import { unknownName } from '@quorate/core/internal'
import { checkJoin, makeSystemVoteLock } from '@quorate/core/ports'
import { unixListener } from '@quorate/corosync-ffi'
import { CpgChannel } from './channel.ts'
import { Cpg } from './cpg.ts'
import { trackFailureDetection } from './failure-detection.ts'
import { portMax } from './frames.ts'

export interface CpgTransportOptions {
  /** Maximum size of a message in bytes. All members must use the same value. Default: 64 MiB. */
  readonly messageBytesMax?: number | undefined

  /** Number of bytes that can be queued for the daemon before `send` returns false. Default: 16 MiB. */
  readonly queueBytesMax?: number | undefined

  /** Number of messages that can be queued for the daemon before `send` returns false. Default: 65,536. */
  readonly queueMessagesMax?: number | undefined

  /**
   * Maximum size in bytes of a pack, which combines several small messages into one CPG message. They are
   * delivered in a shared buffer, so holding on to one of them keeps the whole pack in memory. Set this to 0
   * to send each message separately. Default: 16 KiB.
   */
  readonly packBytesMax?: number | undefined

  /**
   * TCP port of the direct channel, which listens on the addresses of Corosync's links. Members may use
   * different ports. Choose a fixed port if you need to open it in a firewall. Default: 0, which picks any
   * free port.
   */
  readonly directPort?: number | undefined

  /** Whether to wait for events on the event loop or a thread. Default: the loop, except in a worker. */
  readonly waitOn?: 'loop' | 'thread' | undefined
}

const unresponsiveWarningMs = 10_000

const optionNames: readonly (keyof CpgTransportOptions)[] = [
  'messageBytesMax',
  'queueBytesMax',
  'queueMessagesMax',
  'packBytesMax',
  'directPort',
  'waitOn',
]

/**
 * Creates a transport that uses this node's Corosync daemon.
 *
 * Its `join` method can fail with a `CorosyncError` that has one of these codes:
 *
 * - `LIBRARY_MISSING`: Corosync is not installed.
 * - `CS_ERR_LIBRARY`: Corosync is not running.
 * - `CS_ERR_ACCESS`: this user may not connect to it.
 * - `CS_ERR_SECURITY`: another user's process is posing as Corosync.
 * - `CS_ERR_EXIST`: this process is already in the group.
 *
 * If the daemon dies later, the channel rejoins once it is back. See `Down` and `Up` in `@quorate/core`.
 *
 * @example
 * const channel = await cpgTransport().join('demo', (event) => console.log(event))
 * channel.send(Buffer.from('hello'))
 */
export function cpgTransport(options: CpgTransportOptions = {}): Transport {
  const problem = unknownName(Object.keys(options), optionNames, 'option ')
  if (problem !== null) throw new TypeError(`cpgTransport: ${problem}`)

  const {
    messageBytesMax = 64 * 1024 * 1024,
    queueBytesMax = 16 * 1024 * 1024,
    queueMessagesMax = 65_536,
    packBytesMax = 16 * 1024,
    directPort = 0,
    waitOn,
  } = options
  checkAtLeast('messageBytesMax', messageBytesMax, 1)
  checkAtLeast('queueBytesMax', queueBytesMax, 1)
  checkAtLeast('queueMessagesMax', queueMessagesMax, 1)
  checkAtLeast('packBytesMax', packBytesMax, 0)
  checkDirectPort(directPort)

  const limits = { messageBytesMax, queueBytesMax, queueMessagesMax, packBytesMax }

  return {
    reach: 'cluster',
    join: async (group, listener, directListener) => {
      checkJoin(group, listener, directListener)

      const channelOptions = {
        ...limits,
        waitOn,
        directPort: directListener === undefined ? undefined : directPort,
      }
      return warnIfUnresponsive(CpgChannel.join(group, channelOptions, listener, directListener))
    },
    trackFailureDetection: (onChange) => warnIfUnresponsive(trackFailureDetection(onChange)),
    nodeid: () => warnIfUnresponsive(readLocalNodeId()),
    configuredNodes: () => warnIfUnresponsive(readConfiguredNodes()),
    voteLock: makeSystemVoteLock(unixListener),
  }
}

function checkAtLeast(name: string, value: number, minimum: number): void {
  if (!Number.isSafeInteger(value) || value < minimum) {
    throw new RangeError(`${name} must be a whole number of at least ${minimum} (got ${value})`)
  }
}

function checkDirectPort(port: number): void {
  if (!Number.isInteger(port) || port < 0 || port > portMax) {
    throw new RangeError(`directPort must be between 0 and ${portMax} (got ${port})`)
  }
}

/** The client libraries wait for a hung daemon indefinitely, so tell the operator why nothing happens. */
async function warnIfUnresponsive<T>(request: Promise<T>): Promise<T> {
  const timer = setTimeout(() => {
    const message =
      'Corosync is running but does not respond. The replica opens once Corosync responds. ' +
      'Check Corosync with `corosync-cfgtool -s`, and restart it if necessary'
    process.emitWarning(message, { code: 'QUORATE_COROSYNC_SILENT' })
  }, unresponsiveWarningMs)

  return request.finally(() => clearTimeout(timer))
}

async function readLocalNodeId(): Promise<number> {
  await using cpg = await Cpg.open()
  return cpg.nodeid
}

/** Returns the ids in the node list that the local daemon loaded from corosync.conf, in ascending order. */
async function readConfiguredNodes(): Promise<number[]> {
  await using cmap = await CmapConnection.open()
  const keys = await cmap.keysOnThread('nodelist.node.')

  const nodeids: number[] = []
  for (const key of keys) {
    if (key.endsWith('.nodeid')) nodeids.push(await cmap.getOnThread(key, 'uint32'))
  }
  return nodeids.sort((a, b) => a - b)
}
