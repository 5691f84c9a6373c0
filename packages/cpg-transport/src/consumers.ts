import { CmapConnection } from '@quorate/cmap-config'
import type { Consumer } from '@quorate/core/ports'
import { CorosyncError } from '@quorate/corosync-ffi'

/** CPG is service 2 of Corosync. */
const prefix = 'stats.ipcs.service2.'

/**
 * The latest `look` of this process. Only one `look` runs at a time, so that a hung daemon blocks only one
 * thread.
 */
let lastLook: Promise<unknown> = Promise.resolve()

/**
 * Finds processes on this node that leave their CPG messages unread. Corosync queues those messages without a
 * limit, and shows the length of each queue in its statistics (docs/internals/corosync.md, "Configuration:
 * CMAP").
 *
 * If the daemon hangs, `close` can interrupt a read, but not an attempt to connect. So `open` connects to the
 * statistics, and `look` only reads them.
 */
export class Consumers {
  /** Connection to the statistics, or the reason why there is none. */
  readonly #stats: CmapConnection | Error
  /** Keys of the queue lengths of other processes: `stats.ipcs.service2.PID.ADDRESS.queued`. */
  #queues: readonly string[] = []
  /** Corosync's counters of active and closed connections when `#queues` was read. */
  #listedCounts = ''
  #closed = false

  private constructor(stats: CmapConnection | Error) {
    this.#stats = stats
  }

  /** If the statistics are not available, `open` succeeds and `look` fails. */
  static async open(): Promise<Consumers> {
    const options = { map: 'stats', autoDispatch: false } as const
    return new Consumers(await CmapConnection.open({}, options).catch((error: Error) => error))
  }

  /**
   * Returns the processes that have left messages unread.
   *
   * @throws {CorosyncError} the statistics cannot be read, or `close` was called while they were being read
   */
  look(): Promise<Consumer[]> {
    const look = lastLook.then(() => this.#look())
    lastLook = look.catch(() => {})
    return look
  }

  /** Closes the connection within some seconds, even if the daemon hangs. */
  async close(): Promise<void> {
    this.#closed = true
    if (this.#stats instanceof CmapConnection) await this.#stats.close()
  }

  async #look(): Promise<Consumer[]> {
    if (this.#closed) return []
    const stats = this.#stats
    if (!(stats instanceof CmapConnection)) throw stats
    await this.#list(stats)
    const byProcess = new Map<number, Consumer>()
    for (const queue of this.#queues) {
      const { pid, name, queued } = await unreadOf(stats, queue)
      if (queued > 0) byProcess.set(pid, { pid, name, queued: queued + (byProcess.get(pid)?.queued ?? 0) })
    }
    return [...byProcess.values()]
  }

  /** Lists the connections again if any was opened or closed. Listing takes 13 calls for each connection. */
  async #list(stats: CmapConnection): Promise<void> {
    const active = await stats.getOnThread('stats.ipcs.global.active', 'uint64')
    const counts = `${active} ${await stats.getOnThread('stats.ipcs.global.closed', 'uint64')}`
    if (counts === this.#listedCounts) return
    const keys = await stats.keysOnThread(prefix)
    this.#queues = keys.filter((key) => key.endsWith('.queued') && pidOf(key) !== process.pid)
    this.#listedCounts = counts
  }
}

function pidOf(key: string): number {
  return Number.parseInt(key.slice(prefix.length), 10)
}

async function unreadOf(stats: CmapConnection, queue: string): Promise<Consumer> {
  const pid = pidOf(queue)
  try {
    const queued = await stats.getOnThread(queue, 'uint32')
    const name = queued === 0 ? '' : await stats.getOnThread(queue.replace(/queued$/, 'procname'), 'string')
    return { pid, name, queued }
  } catch (error) {
    // The connection was closed after it was listed.
    if (error instanceof CorosyncError && error.code === 'CS_ERR_NOT_EXIST') {
      return { pid, name: '', queued: 0 }
    }
    throw error
  }
}
