import { callHandler, checkObject, Reconnector } from '@quorate/corosync-ffi'
import { checkTracking, iterateChanges } from '../changes.ts'
import type {
  ChangesOptions,
  CmapChanges,
  CmapEntry,
  CmapKeys,
  ConfigMap,
  Tracking,
  WritableMap,
} from '../config-map.ts'
import type { CmapMap } from './handle.ts'
import { KeyTracker } from './key-tracker.ts'
import { CmapSession, createDisconnectedError } from './session.ts'
import { bareValue, type CmapInput, type CmapType, type CmapValue, type CmapValues } from './values.ts'

export interface CmapOptions {
  /** `'icmap'` (default) is the configuration, and `'stats'` the daemon's counters, which are read-only. */
  readonly map?: CmapMap

  /**
   * Called when the daemon has died, and when reconnecting fails for a new reason. Calls fail until `up`.
   * The map keeps trying to reconnect, with a delay of at most 5 seconds.
   */
  down?(error: Error): void

  /**
   * Called when the daemon is back. All changes made meanwhile have been reported, unless the daemon is
   * reloading corosync.conf. In that case, they are reported when the reload ends.
   */
  up?(): void
}

/**
 * The configuration map of this node's Corosync. A failure is a `CorosyncError` that says what to do. A
 * `RangeError` or `CS_ERR_INVALID_PARAM` means that an argument is wrong.
 *
 * Calls wait for the daemon on another thread, one after the other. If the daemon hangs, they wait until
 * `close`. If it is not running, they fail immediately with `CS_ERR_LIBRARY`. A write that was in flight when
 * the daemon died may or may not have been made.
 *
 * Trackings continue after a restart of the daemon. All changes made meanwhile are reported together, with
 * the cause `reconnect`. The changes of a reload (corosync-cfgtool -R) are also reported together, with the
 * cause `reload`.
 *
 * @example
 * const cmap = await Cmap.open()
 * await cmap.get('totem.token', 'uint32') // 1000
 * await cmap.set('service.limit', 'uint64', 5n)
 * await cmap.track({ prefix: 'service.' }, ({ cause, differences }) => console.log(cause, differences))
 */
export class Cmap implements ConfigMap, WritableMap {
  readonly #reconnector: Reconnector<CmapSession>
  readonly #trackers = new Set<KeyTracker>()
  readonly #closing = new AbortController()

  private constructor({ map = 'icmap', down, up }: CmapOptions) {
    this.#reconnector = new Reconnector<CmapSession>({
      connect: (onDown) => this.#connect(map, onDown),
      resume: (session) => this.#resume(session),
      down: (error) => callHandler(down, error),
      up: () => callHandler(up),
    })
  }

  /**
   * @throws {CorosyncError} `LIBRARY_MISSING`; `CS_ERR_LIBRARY`: corosync is not running; `CS_ERR_ACCESS`:
   * this user may not connect
   */
  static async open(options: CmapOptions = {}): Promise<Cmap> {
    checkObject('cmap_initialize_map', 'options', options, ['down', 'up'])

    const cmap = new Cmap(options)
    await cmap.#reconnector.open()
    return cmap
  }

  get(key: string): Promise<CmapValue>
  get<Type extends CmapType>(key: string, type: Type): Promise<CmapValues[Type]>
  async get(key: string, type?: CmapType): Promise<CmapValue | CmapValues[CmapType]> {
    const typedValue = await this.#requireSession('cmap_get').get(key)
    return type === undefined ? typedValue : bareValue(typedValue, type, key)
  }

  async entries(prefix = ''): Promise<CmapEntry[]> {
    return this.#requireSession('cmap_iter_init').entries({ prefix })
  }

  /**
   * Sets a key, which may be new or have had another type. A value can have up to 16,384 bytes.
   *
   * @throws {RangeError} the type cannot hold the value
   * @throws {CorosyncError} `CS_ERR_ACCESS`: the key is read-only; `CS_ERR_NAME_TOO_LONG`: the key is not
   * valid (3 to 255 characters of `[A-Za-z0-9._/:-]`); `CS_ERR_INVALID_PARAM`: the value is too long
   */
  async set<Type extends CmapType>(key: string, type: Type, value: CmapInput<Type>): Promise<void> {
    await this.#requireSession('cmap_set').set(key, type, value)
  }

  /**
   * Removes a key.
   *
   * @throws {CorosyncError} `CS_ERR_NOT_EXIST`; `CS_ERR_ACCESS`: the key is read-only
   */
  async delete(key: string): Promise<void> {
    await this.#requireSession('cmap_delete').delete(key)
  }

  /** Corosync reports no changed values below a prefix of the statistics map. Track single keys instead. */
  async track(keys: CmapKeys, handler: (changes: CmapChanges) => void): Promise<Tracking> {
    checkTracking(keys, handler)
    const { reloads } = this.#requireSession('cmap_track_add')

    const tracker = new KeyTracker(keys, (changes) => {
      // An attempt to reconnect can continue briefly after `close`.
      if (!this.#closing.signal.aborted) handler(changes)
    })
    const entries = await tracker.start(reloads)
    this.#trackers.add(tracker)

    return {
      entries,
      stop: () => {
        this.#trackers.delete(tracker)
        tracker.stop()
      },
    }
  }

  changes(keys: CmapKeys, options?: ChangesOptions): AsyncIterableIterator<CmapChanges> {
    return iterateChanges(this, this.#closing.signal, keys, options)
  }

  close(): Promise<void> {
    this.#trackers.clear()
    this.#closing.abort()
    return this.#reconnector.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #connect(map: CmapMap, onDown: (error: Error) => void): Promise<CmapSession> {
    const session = await CmapSession.connect(map, onDown)
    const onReloadEnd = (): void => {
      for (const tracker of this.#trackers) tracker.report('reload')
    }

    try {
      if (map === 'icmap') await session.reloads.follow(onReloadEnd)
    } catch (error) {
      await session.close()
      throw error
    }

    return session
  }

  async #resume({ reloads }: CmapSession): Promise<void> {
    // Iterate over a copy, because trackings that start in the meantime already use the new session.
    for (const tracker of [...this.#trackers]) await tracker.resume(reloads)
  }

  #requireSession(call: string): CmapSession {
    const { closed, current } = this.#reconnector
    if (closed) throw createDisconnectedError(call, 'close')
    if (current === undefined) throw createDisconnectedError(call, 'daemon')

    return current
  }
}
