import { isDeepStrictEqual } from 'node:util'
import { CorosyncError, callHandler, checkType } from '@quorate/corosync-ffi'
import { checkTracking, covers } from './changes.ts'
import { checkPrefix, splitKeys } from './cmap/unsafe-prefixes.ts'
import { type CmapInput, type CmapType, type CmapValue, makeValue } from './cmap/values.ts'
import type { CmapChanges, CmapEntry, CmapKeys, Tracking, WritableMap } from './config-map.ts'

type Plain = string | number | bigint | Uint8Array
type Handler = (changes: CmapChanges) => void

/**
 * A map in memory that behaves like `Cmap`, for development and tests. It notifies its handlers
 * synchronously.
 */
export class MemoryMap implements WritableMap {
  readonly #entries = new Map<string, CmapValue>()
  readonly #handlers = new Set<readonly [CmapKeys, Handler]>()

  constructor(entries: Readonly<Record<string, Plain>> = {}) {
    this.change(entries)
  }

  /** Number of trackings that have not been stopped. */
  get trackings(): number {
    return this.#handlers.size
  }

  /** Changes several entries together, as a reload does. `undefined` deletes an entry. */
  change(entries: Readonly<Record<string, Plain | undefined>>, cause: CmapChanges['cause'] = 'set'): void {
    const changes = Object.entries(entries).map(
      ([key, plain]) => [key, plain === undefined ? undefined : addType(plain)] as const,
    )
    this.#apply(changes, cause)
  }

  async entries(prefix = ''): Promise<CmapEntry[]> {
    checkType('cmap_iter_init', 'prefix', prefix, 'string')
    return this.#select({ prefix })
  }

  async set<Type extends CmapType>(key: string, type: Type, value: CmapInput<Type>): Promise<void> {
    checkType('cmap_set', 'key', key, 'string')
    this.#apply([[key, makeValue(type, value)]], 'set')
  }

  async delete(key: string): Promise<void> {
    checkType('cmap_delete', 'key', key, 'string')
    if (!this.#entries.has(key)) {
      throw new CorosyncError('CS_ERR_NOT_EXIST', 'delete', `The map has no key "${key}".`)
    }
    this.#apply([[key, undefined]], 'set')
  }

  async track(keys: CmapKeys, handler: Handler): Promise<Tracking> {
    checkTracking(keys, handler)
    for (const { prefix } of splitKeys(keys)) if (prefix !== undefined) checkPrefix(prefix)
    const tracking = [keys, handler] as const
    this.#handlers.add(tracking)
    return { entries: this.#select(keys), stop: () => void this.#handlers.delete(tracking) }
  }

  #select(keys: CmapKeys): CmapEntry[] {
    return [...this.#entries].filter(([key]) => covers(keys, key)).map(([key, value]) => ({ key, ...value }))
  }

  #apply(changes: readonly (readonly [string, CmapValue | undefined])[], cause: CmapChanges['cause']): void {
    const differences = changes.flatMap(([key, value]) => {
      const oldValue = this.#entries.get(key)
      if (value === undefined) this.#entries.delete(key)
      else this.#entries.set(key, value)
      return isDeepStrictEqual(value, oldValue) ? [] : [{ key, value, oldValue }]
    })
    for (const [keys, handler] of [...this.#handlers]) {
      const covered = differences.filter(({ key }) => covers(keys, key))
      if (covered.length > 0) callHandler(handler, { cause, differences: covered })
    }
  }
}

function addType(value: Plain): CmapValue {
  if (typeof value === 'string') return { type: 'string', value, length: Buffer.byteLength(value) + 1 }
  if (typeof value === 'bigint') return { type: 'uint64', value, length: 8 }
  if (typeof value !== 'number') return { type: 'binary', value, length: value.length }
  return value === (value | 0) ? { type: 'int32', value, length: 4 } : { type: 'double', value, length: 8 }
}
