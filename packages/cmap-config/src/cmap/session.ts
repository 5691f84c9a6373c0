import { setImmediate as nextTurn } from 'node:timers/promises'
import { type Argument, CorosyncError } from '@quorate/corosync-ffi'
import type { CmapEntry, CmapKeys } from '../config-map.ts'
import {
  type CmapChangeHandler,
  CmapHandle,
  type CmapMap,
  type CmapTrackFlag,
  notifyCallback,
  openHandle,
} from './handle.ts'
import { Reloads } from './key-tracker.ts'
import {
  type CmapInput,
  type CmapType,
  type CmapValue,
  encodeType,
  encodeValue,
  ensureNonEmpty,
} from './values.ts'

const keyFlags: readonly CmapTrackFlag[] = ['ADD', 'DELETE', 'MODIFY']
const prefixFlags: readonly CmapTrackFlag[] = [...keyFlags, 'PREFIX']

/**
 * One connection of a `Cmap`. It closes when the daemon dies.
 *
 * Calls run one after the other. Before each call, the session yields to the event loop, and dispatches the
 * changes that have arrived.
 */
export class CmapSession extends CmapHandle {
  readonly reloads: Reloads = new Reloads(this)

  /** A promise that settles when all calls so far have finished. */
  #lastCall: Promise<unknown> = Promise.resolve()

  /** Reason why calls fail; `undefined` while the session is open. */
  #endedBy: 'daemon' | 'close' | undefined

  /** @param down called when the daemon has died */
  static async connect(map: CmapMap, down: (error: Error) => void): Promise<CmapSession> {
    const onDown = (error: Error): void => {
      session.#endedBy ??= 'daemon'
      down(error)
    }

    const session = new CmapSession(await openHandle(onDown, { map }))
    return session
  }

  get(key: string): Promise<CmapValue> {
    return this.valueOnThread(key)
  }

  /** Returns the entries that `keys` selects, sorted by key. */
  async entries(keys: CmapKeys): Promise<CmapEntry[]> {
    const names = 'key' in keys ? [keys.key] : (await this.keysOnThread(keys.prefix)).sort()

    const entries: CmapEntry[] = []
    for (const key of names) {
      const value = await this.#find(key)
      if (value !== undefined) entries.push({ key, ...value })
    }

    return entries
  }

  set<Type extends CmapType>(key: string, type: Type, value: CmapInput<Type>): Promise<void> {
    const bytes = encodeValue(type, value)
    return this.keyedOnThread('cmap_set', key, ensureNonEmpty(bytes), bytes.length, encodeType(type))
  }

  delete(key: string): Promise<void> {
    return this.keyedOnThread('cmap_delete', key)
  }

  /** Calls `handler` with each change. Returns a function that stops the tracking. */
  async track(keys: CmapKeys, handler: CmapChangeHandler): Promise<() => void> {
    const name = 'key' in keys ? keys.key : keys.prefix
    const trackType = this.encodeTracking(name, 'key' in keys ? keyFlags : prefixFlags)

    const trackingOut = new BigUint64Array(1)
    await this.keyedOnThread('cmap_track_add', name, trackType, notifyCallback(), null, trackingOut)
    const tracking = trackingOut[0] as bigint

    // Register the handler without yielding, because the next turn of the event loop may already dispatch
    // events, and an event without a handler is lost.
    this.receiver.set(tracking, handler)
    return () => this.#untrack(tracking)
  }

  /** Takes at most a few seconds, even if the daemon hangs. Calls in flight fail. */
  override close(): Promise<void> {
    this.#endedBy ??= 'close'
    return super.close()
  }

  async #find(key: string): Promise<CmapValue | undefined> {
    try {
      return await this.get(key)
    } catch (error) {
      if (error instanceof CorosyncError && error.code === 'CS_ERR_NOT_EXIST') return undefined
      throw error
    }
  }

  #untrack(tracking: bigint): void {
    const wasTracked = this.receiver.delete(tracking)
    if (!wasTracked || this.#endedBy !== undefined) return

    this.callOnThread('cmap_track_delete', tracking).catch((error) => {
      // If the connection has closed meanwhile, the daemon has dropped the tracking anyway.
      if (this.#endedBy === undefined) throw error
    })
  }

  /** Waits for all earlier calls, since only one thread at a time may use the handle. */
  protected override callOnThread(name: string, ...args: Argument[]): Promise<void> {
    const call = this.#lastCall.then(() => this.#callNow(name, args))

    // Only the caller handles a failure. The next call runs regardless.
    this.#lastCall = call.catch(() => {})
    return call
  }

  async #callNow(name: string, args: readonly Argument[]): Promise<void> {
    await nextTurn()
    this.#dispatchOrThrow(name)

    try {
      await super.callOnThread(name, ...args)
    } catch (error) {
      // If the call failed because the session has ended, report that instead.
      this.#dispatchOrThrow(name)
      throw error
    }
  }

  /** Dispatches waiting events, which also detects a dead daemon. Throws if the session has ended. */
  #dispatchOrThrow(name: string): void {
    if (this.#endedBy === undefined) this.dispatchWaiting()
    if (this.#endedBy !== undefined) throw createDisconnectedError(name, this.#endedBy)
  }
}

const daemonDownHint =
  'The connection to the daemon is lost. The map reconnects when the daemon is running. A change that was in flight may or may not have been made.'

/** Returns the error for a call that is made while there is no connection to the daemon. */
export function createDisconnectedError(call: string, endedBy: 'daemon' | 'close'): CorosyncError {
  return endedBy === 'daemon'
    ? new CorosyncError('CS_ERR_LIBRARY', call, daemonDownHint)
    : new CorosyncError('CLOSED', call, 'The map was closed.')
}
