// libcmap for TypeScript: cmap_overview(3), cmap_keys(7). docs/internals/corosync.md lists where libcmap
// behaves unexpectedly.

import { type Argument, checkObject, checkType } from '@quorate/corosync-ffi'
import {
  type CmapChangeHandler,
  type CmapConnectionOptions,
  CmapHandle,
  type CmapTrackFlag,
  isEndOfIteration,
  notifyCallback,
  openHandle,
  ValueMemory,
} from './handle.ts'
import { addKeyHint, decodeKey, encodeKey, keyMemoryBytes } from './keys.ts'
import {
  bareValue,
  type CmapInput,
  type CmapType,
  type CmapValue,
  type CmapValues,
  decodeType,
  encodeType,
  encodeValue,
  ensureNonEmpty,
} from './values.ts'

export interface CmapConnectionHandlers {
  /** The daemon has died. Every call fails from now on, and changes that were not dispatched are lost. */
  down?(error: Error): void
}

/** A key with the type and length of its value. */
export interface CmapKey {
  readonly key: string
  readonly type: CmapType

  /** Size of the value in bytes, including the final NUL of a string. */
  readonly length: number
}

export interface CmapTracking {
  /** Stops tracking: cmap_track_delete(3). No change is reported afterwards. A second call does nothing. */
  delete(): void
}

/**
 * A connection to the configuration map of this node's Corosync. Unlike `Cmap`, it does not reconnect.
 *
 * `open`, `close` and the methods named `…OnThread` wait for the daemon on another thread. The other methods
 * run on this thread, and hang while the daemon hangs.
 *
 * A failed call throws a `CorosyncError`. If the type cannot hold a value, or a key contains a NUL, it throws
 * a `RangeError`.
 *
 * @example
 * const cmap = await CmapConnection.open()
 * cmap.get('totem.token', 'uint32') // 1000
 * cmap.get('totem.cluster_name') // { type: 'string', value: 'demo', length: 5 }
 * cmap.set('service.limit', 'uint64', 5n)
 * cmap.track('service.limit', ['MODIFY'], ({ value, oldValue }) => console.log(value, oldValue))
 */
export class CmapConnection extends CmapHandle {
  /** Connects to the daemon: cmap_initialize_map(3). Throws the same errors as `Cmap.open`. */
  static async open(
    handlers: CmapConnectionHandlers = {},
    options: CmapConnectionOptions = {},
  ): Promise<CmapConnection> {
    checkObject('cmap_initialize_map', 'handlers', handlers, ['down'])
    return new CmapConnection(await openHandle((error) => handlers.down?.(error), options))
  }

  /** Returns a key's value with its type and length: cmap_get(3). Given a `type`, returns only the value. */
  get(key: string): CmapValue
  get<Type extends CmapType>(key: string, type: Type): CmapValues[Type]
  get(key: string, type?: CmapType): CmapValue | CmapValues[CmapType] {
    const memory = new ValueMemory()
    this.#callWithKey('cmap_get', key, memory.bytes, memory.length, memory.type)

    const typedValue = memory.decode()
    return type === undefined ? typedValue : bareValue(typedValue, type, key)
  }

  /**
   * Like `get`, without blocking the event loop while the daemon hangs. Until the daemon responds, other
   * calls of this connection fail with `CS_ERR_TRY_AGAIN`. `close` cancels the wait.
   */
  async getOnThread<Type extends CmapType>(key: string, type: Type): Promise<CmapValues[Type]> {
    return bareValue(await this.valueOnThread(key), type, key)
  }

  /** Sets a key: cmap_set(3). Throws the same errors as `Cmap.set`. */
  set<Type extends CmapType>(key: string, type: Type, value: CmapInput<Type>): void {
    const bytes = encodeValue(type, value)
    this.#callWithKey('cmap_set', key, ensureNonEmpty(bytes), bytes.length, encodeType(type))
  }

  /** Removes a key: cmap_delete(3). */
  delete(key: string): void {
    this.#callWithKey('cmap_delete', key)
  }

  /** Adds 1 to an integer: cmap_inc(3). */
  increment(key: string): void {
    this.#callWithKey('cmap_inc', key)
  }

  /** Subtracts 1 from an integer: cmap_dec(3). */
  decrement(key: string): void {
    this.#callWithKey('cmap_dec', key)
  }

  /** Lists the keys starting with `prefix`, in the map's order: cmap_iter_init(3), _next(3), _finalize(3). */
  keys(prefix = ''): CmapKey[] {
    const iteratorOut = new BigUint64Array(1)
    this.#callWithKey('cmap_iter_init', prefix, iteratorOut)
    const iterator = iteratorOut[0] as bigint

    const keyOut = Buffer.alloc(keyMemoryBytes)
    const lengthOut = new BigUint64Array(1)
    const typeOut = new Int32Array(1)
    const keys: CmapKey[] = []

    try {
      for (;;) {
        this.call('cmap_iter_next', iterator, keyOut, lengthOut, typeOut)
        const type = decodeType(typeOut[0] as number, 'cmap_iter_next')
        keys.push({ key: decodeKey(keyOut), type, length: Number(lengthOut[0]) })
      }
    } catch (error) {
      if (isEndOfIteration(error)) return keys
      throw error
    } finally {
      this.call('cmap_iter_finalize', iterator)
    }
  }

  /**
   * Reports changes from now on: cmap_track_add(3). Existing keys are not reported, so track first and then
   * read. A key can be tracked several times.
   *
   * A handler may call any method except `dispatch`, and may stop its own tracking. An error that it throws
   * becomes an uncaught exception and affects no other handler.
   *
   * Reloading corosync.conf reports each key separately, between two changes of `config.reload_in_progress`.
   *
   * @param key name of the key or, with the flag `PREFIX`, the start of the names
   * @throws {CorosyncError} `CS_ERR_INVALID_PARAM`: the handler is missing, the flags are unknown or select
   * no event, or the prefix covers `quorum.cancel_wait_for_all`, which would let `pcs quorum unblock` crash
   * the daemon; `CS_ERR_NOT_SUPPORTED`: in the map `stats`, `PREFIX` needs `ADD` and `DELETE`
   */
  track(key: string, flags: readonly CmapTrackFlag[], handler: CmapChangeHandler): CmapTracking {
    checkType('cmap_track_add', 'handler', handler, 'function')
    const trackType = this.encodeTracking(key, flags)

    const trackingOut = new BigUint64Array(1)
    this.#callWithKey('cmap_track_add', key, trackType, notifyCallback(), null, trackingOut)
    const tracking = trackingOut[0] as bigint
    this.receiver.set(tracking, handler)

    return {
      delete: () => {
        const wasTracked = this.receiver.delete(tracking)
        if (wasTracked && this.open) this.call('cmap_track_delete', tracking)
      },
    }
  }

  #callWithKey(name: string, key: string, ...args: Argument[]): void {
    const encoded = encodeKey(key, name)
    try {
      this.call(name, encoded, ...args)
    } catch (error) {
      throw addKeyHint(error, key)
    }
  }
}
