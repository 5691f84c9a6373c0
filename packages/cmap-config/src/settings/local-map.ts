// This node's map, with the changes that others make in it. The map does not say who has written a key, so:
//
// - Our own write: only one is in flight, and Corosync reports a change before it responds to the next call. So a report
//   of this key and value before that response is ours.
// - A reload: Corosync sets `config.reload_in_progress`, and copies all keys of the file into the map as strings. We write
//   other types, so each key of the file appears as a change. We compare it with the file's previous value.
// - The file's previous values are hashes in the key `_inFile`. The group also remembers the last value that it took from
//   a file, so a node that has missed a reload does not repeat it later.
// - A restart of Corosync counts as a start. A person has made every other change.

import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { SettingValue } from '@quorate/core'
import type { CmapValue } from '../cmap/values.ts'
import type { CmapChanges, Tracking, WritableMap } from '../config-map.ts'
import { dropType } from './values.ts'

/** Follows the keys of some settings of the group. */
export interface KeyFollower {
  readonly keys: readonly string[]
  /** Called at the start, and after each restart of Corosync. Any value in the map may then be an old one. */
  started(): void
  /**
   * Called after each change that this node has not made.
   *
   * @param keys those that somebody has set, deleted, or changed in the file. Other keys may need a new write-back
   */
  changed(keys: readonly string[], source: 'map' | 'file'): void
}

/** For each key, the hashes of the values that corosync.conf may have had at the last reload; `null` if unknown. */
type FileValues = Record<string, readonly string[] | null>

/** Returns `undefined` if the key is missing, or if somebody has overwritten it. */
function parseFileValues(text: string): FileValues | undefined {
  try {
    const entries = Object.entries<FileValues[string]>(JSON.parse(text))
    const isValid = entries.every(([, hashes]) => hashes === null || Array.isArray(hashes))
    return isValid && text.startsWith('{') ? Object.fromEntries(entries) : undefined
  } catch {
    return undefined
  }
}

/** Maximum number of possible values that are remembered for one key. */
const fileValuesMax = 4

const hash = (value: CmapValue): string =>
  createHash('sha256')
    .update(`${dropType(value)}`)
    .digest('hex')
    .slice(0, 8)

const toText = (value: string): CmapValue => ({ type: 'string', value, length: Buffer.byteLength(value) + 1 })

/** Corosync stores the values of its file as `string`. With other types, a reload reports all keys that the file has. */
function addType(value: SettingValue): CmapValue {
  if (typeof value === 'boolean') return { type: 'uint8', value: Number(value), length: 1 }
  if (typeof value === 'string') {
    // Corosync's tools cannot show an empty binary value.
    if (value === '') return toText(value)
    return { type: 'binary', value: Buffer.from(value), length: Buffer.byteLength(value) }
  }
  return Number.isSafeInteger(value)
    ? { type: 'int64', value: BigInt(value), length: 8 }
    : { type: 'double', value, length: 8 }
}

const isSame = (one: CmapValue | undefined, other: CmapValue | undefined): boolean =>
  one?.type === other?.type && isDeepStrictEqual(one && dropType(one), other && dropType(other))

export class LocalMap {
  readonly source: WritableMap
  /** Prefix of the service's keys. It ends with a dot. */
  readonly prefix: string
  readonly #entries = new Map<string, CmapValue>()
  readonly #followers: KeyFollower[] = []
  /** Key under which `#inFile` is kept. It survives a restart of the service, and ends with the daemon. */
  readonly #inFileKey: string
  #inFile: FileValues = {}
  #tracking: Tracking | undefined
  /** Settles when all writes so far have ended. */
  #lastWrite: Promise<unknown> = Promise.resolve()
  /** The write in flight, until the map has reported it. */
  #writing: { readonly key: string; readonly value: CmapValue | undefined } | null = null

  private constructor(source: WritableMap, prefix: string) {
    this.source = source
    this.prefix = prefix
    this.#inFileKey = `${prefix}_inFile`
  }

  /** @throws {CorosyncError} the map cannot be tracked */
  static async open(source: WritableMap, prefix: string): Promise<LocalMap> {
    const map = new LocalMap(source, prefix)
    map.#tracking = await source.track({ prefix }, (changes) => map.#take(changes))
    for (const { key, ...value } of map.#tracking.entries) map.#entries.set(key, value)
    return map
  }

  get keys(): Iterable<string> {
    return this.#entries.keys()
  }

  get(key: string): SettingValue | undefined {
    const found = this.#entries.get(key)
    return found && dropType(found)
  }

  /** Returns whether a key is exactly as `writeBack` would leave it. */
  hasWritten(key: string, value: SettingValue): boolean {
    return isSame(this.#entries.get(key), addType(value))
  }

  /** Returns whether a key has one of the types that `writeBack` uses. */
  mayHaveWritten(key: string): boolean {
    return ['uint8', 'binary', 'int64', 'double'].includes(`${this.#entries.get(key)?.type}`)
  }

  /** Starts all followers. Call it once. */
  follow(followers: readonly KeyFollower[]): void {
    this.#followers.push(...followers)
    this.#start()
  }

  /**
   * Sets a key as a person would, or deletes it if `value` is `undefined`.
   *
   * @throws {CorosyncError} the daemon is not running
   */
  write(key: string, value: SettingValue | undefined): Promise<void> {
    const typed = typeof value === 'string' ? toText(value) : value === undefined ? undefined : addType(value)
    return this.#schedule(() => this.#writeNow(key, typed))
  }

  /**
   * Writes the group's values. It first saves what is known about the file, because it overwrites the file's values.
   *
   * @param find returns the value of a key at the time of the write; `undefined` leaves the key as it is
   * @throws {CorosyncError} the daemon is not running
   */
  writeBack(keys: readonly string[], find: (key: string) => SettingValue | undefined): Promise<void> {
    return this.#schedule(async () => {
      await this.#writeNow(this.#inFileKey, toText(JSON.stringify(this.#inFile)))
      for (const key of keys) {
        const value = find(key)
        if (value !== undefined) await this.#writeNow(key, addType(value))
      }
    })
  }

  close(): void {
    this.#tracking?.stop()
    this.#tracking = undefined
  }

  #schedule(write: () => Promise<void>): Promise<void> {
    const written = this.#lastWrite.then(write)
    this.#lastWrite = Promise.allSettled([written])
    return written
  }

  async #writeNow(key: string, value: CmapValue | undefined): Promise<void> {
    const { source } = this
    if (this.#tracking === undefined || isSame(this.#entries.get(key), value)) return
    this.#writing = { key, value }
    try {
      await (value === undefined ? source.delete(key) : source.set(key, value.type, value.value))
      // A map reports earlier changes before it responds to a call. A later report is somebody else's change.
      if (this.#writing !== null) await source.entries(key)
    } finally {
      this.#writing = null
    }
  }

  #take({ cause, differences }: CmapChanges): void {
    for (const { key, value } of differences)
      if (value === undefined) this.#entries.delete(key)
      else this.#entries.set(key, value)
    if (cause === 'reconnect') this.#start()
    else this.#notify(cause, differences)
  }

  #notify(cause: 'set' | 'reload', differences: CmapChanges['differences']): void {
    // Two processes with the same prefix would otherwise overwrite each other's `#inFileKey` without end.
    const foreign = differences
      .filter(({ key, value }) => !this.#takeOwn(key, value) && key !== this.#inFileKey)
      .map(({ key }) => key)
    if (foreign.length === 0) return
    for (const follower of this.#followers) {
      const keys = foreign.filter((key) => follower.keys.includes(key))
      if (cause === 'set') follower.changed(keys, 'map')
      else
        follower.changed(
          keys.filter((key) => this.#takeReloaded(key)),
          'file',
        )
    }
  }

  /** Returns whether a change is the write in flight. */
  #takeOwn(key: string, value: CmapValue | undefined): boolean {
    const isOwn = this.#writing?.key === key && isSame(this.#writing.value, value)
    if (isOwn) this.#writing = null
    return isOwn
  }

  /** Remembers the value that a reload has given to a key. Returns whether it is new in the file. */
  #takeReloaded(key: string): boolean {
    const value = this.#entries.get(key)
    if (value === undefined) return true
    const before = this.#inFile[key]
    this.#inFile[key] = [hash(value)]
    return before !== null && !before?.includes(hash(value))
  }

  #start(): void {
    const saved = parseFileValues(`${this.get(this.#inFileKey)}`)
    this.#inFile = saved ?? {}
    for (const key of this.#followers.flatMap(({ keys }) => keys)) {
      const [value, before = []] = [this.#entries.get(key), saved?.[key]]
      if (value === undefined || before === null) continue
      // While nobody followed the map, a string may have come from a reload, or from corosync-cmapctl.
      if (value.type === 'string')
        this.#inFile[key] = [...new Set([...before, hash(value)])].slice(-fileValuesMax)
      else if (saved === undefined) this.#inFile[key] = null
    }
    for (const follower of this.#followers) follower.started()
  }
}
