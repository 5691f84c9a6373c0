// The libcmap plumbing that is shared by `CmapConnection` (connection.ts), which applications use directly,
// and `CmapSession` (session.ts), which is behind the reconnecting `Cmap`.
//
// The first half of this file opens a connection to CMAP, Corosync's key-value configuration map, and reads
// from it without blocking the event loop. The second half receives change notifications: when a tracked key
// changes, libcmap calls `onNotify`, which copies the key and its old and new values out of native memory and
// calls the handler that was registered to track the key. For a `Cmap`, the change then goes to
// key-tracker.ts, which collects the changes of a reload into one update.

import {
  type Argument,
  CorosyncError,
  checkHandleOptions,
  copyMemory,
  createHandle,
  encodeFlags,
  Handle,
  type HandleOptions,
  libcmap,
  lookUp,
  type OpenedHandle,
  rejectArgument,
  trampoline,
} from '@quorate/corosync-ffi'
import { addKeyHint, decodeKey, encodeKey, keyMemoryBytes } from './keys.ts'
import { checkPrefix } from './unsafe-prefixes.ts'
import { type CmapValue, decodeType, decodeValue, valueMemoryBytes } from './values.ts'

/** `'icmap'` holds the daemon's configuration, and `'stats'` holds its read-only counters. */
export type CmapMap = 'icmap' | 'stats'

export interface CmapConnectionOptions extends HandleOptions {
  /** Default: `'icmap'`. */
  readonly map?: CmapMap
}

/** The CMAP_MAP_* constants from corosync/cmap.h. */
const maps = { icmap: 0, stats: 1 } as const

type OpenedMap = OpenedHandle<Trackings> & Pick<CmapConnectionOptions, 'map'>

export async function openHandle(
  onDown: (error: Error) => void,
  options: CmapConnectionOptions,
): Promise<OpenedMap> {
  const call = 'cmap_initialize_map'
  checkHandleOptions(call, options)
  const { map = 'icmap' } = options

  return {
    library: libcmap,
    prefix: 'cmap',
    handle: await createHandle(libcmap, call, lookUp(call, 'map', map, maps)),
    receiver: new Map(),
    onDown,
    // libcmap returns this status for an event whose tracking was deleted before the event was dispatched.
    skippedStatus: 'CS_ERR_BAD_HANDLE',
    ...options,
  }
}

/** cmap_iter_next(3) reports the normal end of an iteration as an error. */
export function isEndOfIteration(error: unknown): boolean {
  return error instanceof CorosyncError && error.code === 'CS_ERR_NO_SECTIONS'
}

/** Buffers for the output parameters of cmap_get(3). */
export class ValueMemory {
  readonly bytes: Buffer = Buffer.alloc(valueMemoryBytes)
  readonly length: BigUint64Array = BigUint64Array.of(BigInt(valueMemoryBytes))
  readonly type: Int32Array = new Int32Array(1)

  decode(): CmapValue {
    const type = decodeType(this.type[0] as number, 'cmap_get')
    return decodeValue(type, this.bytes.subarray(0, Number(this.length[0])))
  }
}

/** A connection whose methods run on another thread, so that a hung daemon cannot block the event loop. */
export abstract class CmapHandle extends Handle<Trackings> {
  readonly #isStats: boolean

  protected constructor(opened: OpenedMap) {
    super(opened)
    this.#isStats = opened.map === 'stats'
  }

  /** Returns the names of the keys that start with `prefix`, without blocking the event loop. */
  async keysOnThread(prefix = ''): Promise<string[]> {
    const iteratorOut = new BigUint64Array(1)
    await this.keyedOnThread('cmap_iter_init', prefix, iteratorOut)
    const iterator = iteratorOut[0] as bigint

    const keys: string[] = []
    const keyOut = Buffer.alloc(keyMemoryBytes)
    try {
      for (;;) {
        await this.callOnThread('cmap_iter_next', iterator, keyOut, null, null)
        keys.push(decodeKey(keyOut))
      }
    } catch (error) {
      // After a real error, the iterator stays open until the connection closes.
      if (!isEndOfIteration(error)) throw error
    }

    await this.callOnThread('cmap_iter_finalize', iterator)
    return keys
  }

  protected async valueOnThread(key: string): Promise<CmapValue> {
    const memory = new ValueMemory()
    await this.keyedOnThread('cmap_get', key, memory.bytes, memory.length, memory.type)
    return memory.decode()
  }

  /**
   * Encodes `flags` as the `track_type` of cmap_track_add(3).
   *
   * @throws {CorosyncError} `CS_ERR_INVALID_PARAM`
   */
  protected encodeTracking(key: string, flags: readonly CmapTrackFlag[]): number {
    const bits = encodeFlags('cmap_track_add', flags, trackFlags)
    if (bits === trackFlags.PREFIX) {
      rejectArgument('cmap_track_add', 'flags must include ADD, DELETE or MODIFY', flags)
    }

    if (flags.includes('PREFIX') && !this.#isStats) checkPrefix(key)
    return bits
  }

  /** Calls a libcmap function that takes a key after the handle. Known errors get a hint naming the key. */
  protected async keyedOnThread(name: string, key: string, ...args: Argument[]): Promise<void> {
    const encoded = encodeKey(key, name)
    try {
      await this.callOnThread(name, encoded, ...args)
    } catch (error) {
      throw addKeyHint(error, key)
    }
  }
}

// Change notifications of cmap_track_add(3). All trackings share one native callback.

/** CMAP_TRACK_*: the changes to report. `PREFIX` selects all keys that start with the given string. */
const trackFlags = { ADD: 4, DELETE: 1, MODIFY: 2, PREFIX: 8 } as const
export type CmapTrackFlag = keyof typeof trackFlags

/** A change to a key. Setting a key to its current value and type does not count as a change. */
export interface CmapChange {
  readonly event: 'ADD' | 'DELETE' | 'MODIFY'
  readonly key: string

  /** `undefined` for a `DELETE`. */
  readonly value: CmapValue | undefined

  /** `undefined` for an `ADD`, and for numbers that Corosync increments in place. */
  readonly oldValue: CmapValue | undefined
}

export type CmapChangeHandler = (change: CmapChange) => void

/** A connection's change handlers, keyed by the tracking handle from cmap_track_add(3). */
export type Trackings = Map<bigint, CmapChangeHandler>

/** `struct cmap_notify_value`, as koffi passes it. Its `type` is 0 if there is no value. */
interface NativeValue {
  readonly type: number
  readonly len: number | bigint
  readonly data: bigint
}

/** Returns the address of the callback for cmap_track_add(3). */
export function notifyCallback(): bigint {
  return libcmap.callback('cmap_notify_fn_t', trampoline(onNotify))
}

function onNotify(
  trackings: Trackings,
  _handle: bigint,
  tracking: number | bigint,
  event: number,
  key: bigint,
  value: NativeValue,
  oldValue: NativeValue,
): void {
  const handler = trackings.get(BigInt(tracking))
  if (handler === undefined) return

  handler({
    event: decodeEvent(event),
    // The key sits in a fixed-size field (mar_name_t), so it is safe to copy the maximum length.
    key: decodeKey(copyMemory(key, keyMemoryBytes)),
    value: copyValue(value),
    oldValue: copyValue(oldValue),
  })
}

function decodeEvent(event: number): CmapChange['event'] {
  if (event === trackFlags.ADD) return 'ADD'
  if (event === trackFlags.DELETE) return 'DELETE'
  return 'MODIFY'
}

function copyValue({ type, len, data }: NativeValue): CmapValue | undefined {
  if (type === 0) return undefined
  return decodeValue(decodeType(type, 'cmap_notify_fn_t'), copyMemory(data, Number(len)))
}
