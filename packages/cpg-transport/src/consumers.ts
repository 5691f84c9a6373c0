// Finds slow consumers: other processes on this node that leave their CPG messages unread. Corosync queues
// such messages without any limit, and publishes the length of each connection's queue in its statistics map
// (see "How the map behaves" in docs/reference/bindings.md), under keys of this form:
//
//   stats.ipcs.service2.PID.ADDRESS.queued

import { CmapConnection } from '@quorate/cmap-config'
import type { Consumer } from '@quorate/core/ports'
import { CorosyncError } from '@quorate/corosync-ffi'

/** CPG is Corosync's service number 2. */
const cpgStatsPrefix = 'stats.ipcs.service2.'

/** The scans of all monitors run one after another, so that a hung daemon ties up only one thread. */
let latestScan: Promise<unknown> = Promise.resolve()

export class ConsumerMonitor {
  /** The connection to the statistics map, or the error that prevented it. */
  readonly #stats: CmapConnection | Error

  /** The `queued` key of each CPG connection that belongs to another process. */
  #queueKeys: readonly string[] = []

  /** Corosync's counts of active and closed connections at the time when `#queueKeys` was listed. */
  #connectionCounts = ''

  #isClosed = false

  private constructor(stats: CmapConnection | Error) {
    this.#stats = stats
  }

  /**
   * Connects to the statistics map. If the map is unavailable, this still succeeds and `scan` throws instead.
   *
   * We connect up front rather than for each scan because, when the daemon hangs, `close` can interrupt a
   * read but not a connection attempt.
   */
  static async open(): Promise<ConsumerMonitor> {
    const options = { map: 'stats', autoDispatch: false } as const
    const stats = await CmapConnection.open({}, options).catch((error: Error) => error)
    return new ConsumerMonitor(stats)
  }

  /**
   * Returns the processes that currently have unread messages.
   *
   * @throws {CorosyncError} if the statistics cannot be read, or `close` is called during the scan
   */
  scan(): Promise<Consumer[]> {
    const scan = latestScan.then(() => this.#scan())
    latestScan = scan.catch(() => {})
    return scan
  }

  /** Closes the connection within a few seconds, even if the daemon hangs. */
  async close(): Promise<void> {
    this.#isClosed = true
    if (this.#stats instanceof CmapConnection) await this.#stats.close()
  }

  async #scan(): Promise<Consumer[]> {
    if (this.#isClosed) return []

    const stats = this.#stats
    if (!(stats instanceof CmapConnection)) throw stats
    await this.#refreshQueueKeys(stats)

    // A process may have several connections, whose queue lengths are added up.
    const consumersByPid = new Map<number, Consumer>()
    for (const queueKey of this.#queueKeys) {
      const consumer = await readConsumer(stats, queueKey)
      if (consumer === undefined) continue

      const { pid, name, queued } = consumer
      const queuedSoFar = consumersByPid.get(pid)?.queued ?? 0
      consumersByPid.set(pid, { pid, name, queued: queuedSoFar + queued })
    }

    return [...consumersByPid.values()]
  }

  /** Listing the keys takes 13 calls per connection, so it is skipped unless one was opened or closed. */
  async #refreshQueueKeys(stats: CmapConnection): Promise<void> {
    const activeCount = await stats.getOnThread('stats.ipcs.global.active', 'uint64')
    const closedCount = await stats.getOnThread('stats.ipcs.global.closed', 'uint64')
    const connectionCounts = `${activeCount} ${closedCount}`
    if (connectionCounts === this.#connectionCounts) return

    const keys = await stats.keysOnThread(cpgStatsPrefix)
    this.#queueKeys = keys.filter((key) => key.endsWith('.queued') && parsePid(key) !== process.pid)
    this.#connectionCounts = connectionCounts
  }
}

/** Reads the statistics of one connection. Returns `undefined` if it has no unread messages. */
async function readConsumer(stats: CmapConnection, queueKey: string): Promise<Consumer | undefined> {
  try {
    const queued = await stats.getOnThread(queueKey, 'uint32')
    if (queued === 0) return undefined

    const name = await stats.getOnThread(queueKey.replace(/queued$/, 'procname'), 'string')
    return { pid: parsePid(queueKey), name, queued }
  } catch (error) {
    // The connection may have been closed since we listed it.
    if (error instanceof CorosyncError && error.code === 'CS_ERR_NOT_EXIST') return undefined
    throw error
  }
}

function parsePid(key: string): number {
  return Number.parseInt(key.slice(cpgStatsPrefix.length), 10)
}
