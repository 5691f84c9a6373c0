import { isDeepStrictEqual } from 'node:util'
import { CorosyncError, callHandler, checkType } from '@quorate/corosync-ffi'
import { checkTracking, covers } from './changes.ts'
import { checkPrefix, splitKeys } from './cmap/unsafe-prefixes.ts'
import { type CmapInput, type CmapType, type CmapValue, makeValue } from './cmap/values.ts'
import type { CmapChanges, CmapDifference, CmapEntry, CmapKeys, Tracking, WritableMap } from './config-map.ts'

/** A value without its CMAP type. */
type Plain = string | number | bigint | Uint8Array

type Handler = (changes: CmapChanges) => void

interface Subscription {
  readonly keys: CmapKeys
  readonly handler: Handler
}

/** Sets a key, or deletes it if `value` is `undefined`. */
interface Write {
  readonly key: string
  readonly value: CmapValue | undefined
}

/** An in-memory map that acts like `Cmap`, for development and tests. It notifies handlers synchronously. */
export class MemoryMap implements WritableMap {
  readonly #entries = new Map<string, CmapValue>()
  readonly #subscriptions = new Set<Subscription>()

  constructor(entries: Readonly<Record<string, Plain>> = {}) {
    this.change(entries)
  }

  /** Number of trackings that have not been stopped. */
  get trackings(): number {
    return this.#subscriptions.size
  }

  /** Changes several entries together, as a reload does. `undefined` deletes an entry. */
  change(entries: Readonly<Record<string, Plain | undefined>>, cause: CmapChanges['cause'] = 'set'): void {
    const writes = Object.entries(entries).map(([key, value]) => ({
      key,
      value: value === undefined ? undefined : addType(value),
    }))
    this.#apply(writes, cause)
  }

  async entries(prefix = ''): Promise<CmapEntry[]> {
    checkType('cmap_iter_init', 'prefix', prefix, 'string')
    return this.#select({ prefix })
  }

  async set<Type extends CmapType>(key: string, type: Type, value: CmapInput<Type>): Promise<void> {
    checkType('cmap_set', 'key', key, 'string')
    this.#apply([{ key, value: makeValue(type, value) }], 'set')
  }

  async delete(key: string): Promise<void> {
    checkType('cmap_delete', 'key', key, 'string')
    if (!this.#entries.has(key)) {
      throw new CorosyncError('CS_ERR_NOT_EXIST', 'delete', `The map has no key "${key}".`)
    }

    this.#apply([{ key, value: undefined }], 'set')
  }

  async track(keys: CmapKeys, handler: Handler): Promise<Tracking> {
    checkTracking(keys, handler)

    // Reject the same prefixes as `Cmap`, so that tests notice them.
    for (const { prefix } of splitKeys(keys)) {
      if (prefix !== undefined) checkPrefix(prefix)
    }

    const subscription = { keys, handler }
    this.#subscriptions.add(subscription)

    return {
      entries: this.#select(keys),
      stop: () => {
        this.#subscriptions.delete(subscription)
      },
    }
  }

  #select(keys: CmapKeys): CmapEntry[] {
    return [...this.#entries].filter(([key]) => covers(keys, key)).map(([key, value]) => ({ key, ...value }))
  }

  #apply(writes: readonly Write[], cause: CmapChanges['cause']): void {
    const differences: CmapDifference[] = []

    for (const { key, value } of writes) {
      const oldValue = this.#entries.get(key)
      if (!isDeepStrictEqual(value, oldValue)) differences.push({ key, value, oldValue })

      if (value === undefined) this.#entries.delete(key)
      else this.#entries.set(key, value)
    }

    // Iterate over a copy, because a handler may start another tracking.
    for (const { keys, handler } of [...this.#subscriptions]) {
      const covered = differences.filter(({ key }) => covers(keys, key))
      if (covered.length > 0) callHandler(handler, { cause, differences: covered })
    }
  }
}

/** Chooses a CMAP type for a value. A string's length includes its terminating NUL. */
function addType(value: Plain): CmapValue {
  if (typeof value === 'string') return { type: 'string', value, length: Buffer.byteLength(value) + 1 }
  if (typeof value === 'bigint') return { type: 'uint64', value, length: 8 }
  if (typeof value !== 'number') return { type: 'binary', value, length: value.length }

  const isInt32 = value === (value | 0)
  return isInt32 ? { type: 'int32', value, length: 4 } : { type: 'double', value, length: 8 }
}
