import { Cmap, CmapConnection } from '@quorate/cmap-config'
import type { Transport } from '@quorate/core'
import { checkJoin, checkListener, type FailureDetection, makeSystemVoteLock } from '@quorate/core/ports'
import { unixListener } from '@quorate/corosync-ffi'
import { CpgChannel } from './channel.ts'
import { Cpg } from './cpg.ts'

export interface CpgTransportOptions {
  /** Size of the largest message in bytes. All members must use the same value. Default: 64 MiB. */
  readonly messageBytesMax?: number | undefined
  /** Bytes that may wait for the daemon before `send` returns false. Default: 16 MiB. */
  readonly queueBytesMax?: number | undefined
  /** Messages that may wait for the daemon before `send` returns false. Default: 65,536. */
  readonly queueMessagesMax?: number | undefined
  /**
   * Largest size of a pack in bytes. A pack is one CPG message that contains several small messages. They
   * share one buffer when they are delivered, so keeping one of them keeps the memory of all. 0 sends each
   * message separately. Default: 16 KiB.
   */
  readonly packBytesMax?: number | undefined
  /**
   * TCP port of the direct channel, on the addresses of Corosync's links. Members may use different ports.
   * Choose a fixed port if a firewall must allow it. Default: 0, which means any free port.
   */
  readonly directPort?: number | undefined
  /**
   * Whether the event loop or another thread waits for events. Default: the event loop, if koffi supports it.
   */
  readonly waitOn?: 'loop' | 'thread' | undefined
}

/**
 * Returns a transport over the Corosync of this node.
 *
 * `join` fails with a `CorosyncError`:
 *
 * - `LIBRARY_MISSING`: corosync is not installed
 * - `CS_ERR_LIBRARY`: corosync is not running
 * - `CS_ERR_ACCESS`: this user may not connect to it
 * - `CS_ERR_SECURITY`: another user's process poses as corosync
 * - `CS_ERR_EXIST`: this process is already in the group
 *
 * If the daemon dies later, the channel waits for it and joins again: see `Down` and `Up` in `@quorate/core`.
 *
 * @example
 * const channel = await cpgTransport().join('demo', (event) => console.log(event))
 * channel.send(Buffer.from('hello'))
 */
export function cpgTransport({
  messageBytesMax = 64 * 1024 * 1024,
  queueBytesMax = 16 * 1024 * 1024,
  queueMessagesMax = 65_536,
  packBytesMax = 16 * 1024,
  directPort = 0,
  waitOn,
}: CpgTransportOptions = {}): Transport {
  const bounds = { messageBytesMax, queueBytesMax, queueMessagesMax, packBytesMax }
  for (const [name, bound] of Object.entries(bounds)) {
    const least = name === 'packBytesMax' ? 0 : 1
    if (Number.isSafeInteger(bound) && bound >= least) continue
    throw new RangeError(`${name} must be a whole number of at least ${least} (got ${bound})`)
  }
  if (!Number.isInteger(directPort) || directPort < 0 || directPort > 65_535) {
    throw new RangeError(`directPort must be between 0 and 65535 (got ${directPort})`)
  }
  return {
    join: async (group, listener, direct) => {
      checkJoin(group, listener, direct)
      const options = { ...bounds, waitOn, directPort: direct && directPort }
      return warnIfSilent(CpgChannel.join(group, options, listener, direct))
    },
    trackFailureDetection: (changed) => warnIfSilent(trackFailureDetection(changed)),
    nodeid: () => warnIfSilent(nodeid()),
    configuredNodes: () => warnIfSilent(configuredNodes()),
    voteLock: makeSystemVoteLock(unixListener),
  }
}

/**
 * Warns if the daemon does not respond for 10 s. The client library waits for a hung daemon without a
 * timeout.
 */
async function warnIfSilent<T>(work: Promise<T>): Promise<T> {
  const timer = setTimeout(() => {
    process.emitWarning(
      'Corosync runs but does not respond. The replica opens once Corosync responds. Check Corosync with `corosync-cfgtool -s`, and restart it if necessary',
      { code: 'QUORATE_COROSYNC_SILENT' },
    )
  }, 10_000)
  return work.finally(() => clearTimeout(timer))
}

/** Corosync excludes a lost node after two timeouts: it waits for the token, and then for consensus. */
const timeoutKeys = ['runtime.config.totem.token', 'runtime.config.totem.consensus']

/** Follows the timeouts through reloads of corosync.conf, and through restarts of the daemon. */
async function trackFailureDetection(changed: () => void): Promise<FailureDetection> {
  checkListener('The listener of trackFailureDetection', changed)
  const cmap = await Cmap.open()
  const timeoutsMs = new Map<string, number>()
  const take = (key: string, value: unknown): void => {
    if (timeoutKeys.includes(key) && typeof value === 'number') timeoutsMs.set(key, value)
  }
  try {
    // One tracking for both keys, so that a reload is reported once.
    const { entries } = await cmap.track({ prefix: 'runtime.config.totem.' }, ({ differences }) => {
      for (const { key, value } of differences) take(key, value?.value)
      changed()
    })
    for (const { key, value } of entries) if (!timeoutsMs.has(key)) take(key, value)
  } catch (error) {
    await cmap.close()
    throw error
  }
  return {
    get ms() {
      return timeoutKeys.reduce((sum, key) => sum + (timeoutsMs.get(key) ?? 0), 0)
    },
    close: () => cmap.close(),
  }
}

async function nodeid(): Promise<number> {
  await using cpg = await Cpg.open()
  return cpg.nodeid
}

/** Returns the nodes of corosync.conf's node list, as this node's daemon has read it, in ascending order. */
async function configuredNodes(): Promise<number[]> {
  await using cmap = await CmapConnection.open()
  const nodeids: number[] = []
  for (const key of await cmap.keysOnThread('nodelist.node.')) {
    if (key.endsWith('.nodeid')) nodeids.push(await cmap.getOnThread(key, 'uint32'))
  }
  return nodeids.sort((a, b) => a - b)
}
