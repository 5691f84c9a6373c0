// Turns changes to single keys into change sets, and delivers the sets to an async iterator. A change set
// (`CmapChanges`) holds the keys that changed together, as in one reload, each with its old and new value.

import { isDeepStrictEqual } from 'node:util'
import { CorosyncError, checkObject, checkType } from '@quorate/corosync-ffi'
import { signalOptionProblem } from '@quorate/util'
import type { CmapChange } from './cmap/handle.ts'
import type { CmapValue } from './cmap/values.ts'
import type {
  ChangesOptions,
  CmapChanges,
  CmapDifference,
  CmapEntry,
  CmapKeys,
  ConfigMap,
} from './config-map.ts'

/**
 * Remembers the last reported value of each key, and the changes since. Several changes to a key become one
 * difference, or none if the key is back at its reported value. A new or interrupted instance only queues
 * changes, until `setEntries` gives it the values to apply them to.
 */
export class KnownEntries {
  readonly #reported = new Map<string, CmapValue>()

  /** New values of the keys that changed since the last report; `undefined` for a deleted key. */
  readonly #unreported = new Map<string, CmapValue | undefined>()

  /** Changes that arrived before the entries were read; `undefined` afterwards. */
  #queued: CmapChange[] | undefined = []

  /** The reported values, sorted by key. */
  get entries(): CmapEntry[] {
    return [...this.#reported].map(([key, value]) => ({ key, ...value })).sort(byKey)
  }

  record(change: CmapChange): void {
    if (this.#queued === undefined) this.#apply(change)
    else this.#queued.push(change)
  }

  /** Forgets the unreported changes, and queues later ones until `setEntries` is called. */
  interrupt(): void {
    this.#unreported.clear()
    this.#queued = []
  }

  /** Sets the current entries. They must be read after tracking has started. */
  setEntries(entries: readonly CmapEntry[]): void {
    // Treat every known key as deleted, unless it is among the entries.
    for (const key of this.#reported.keys()) this.#unreported.set(key, undefined)
    for (const { key, ...value } of entries) this.#unreported.set(key, value)

    const queued = this.#queued ?? []
    this.#queued = undefined
    for (const change of queued) this.#apply(change)
  }

  /** Returns the differences since the last report, sorted by key, and counts them as reported. */
  flush(): CmapDifference[] {
    const differences: CmapDifference[] = []
    for (const [key, value] of this.#unreported) {
      const oldValue = this.#reported.get(key)
      if (!isDeepStrictEqual(value, oldValue)) differences.push({ key, value, oldValue })
    }
    this.#unreported.clear()

    for (const { key, value } of differences) {
      if (value === undefined) this.#reported.delete(key)
      else this.#reported.set(key, value)
    }

    return differences.sort(byKey)
  }

  /**
   * Applies a change, unless its old value differs from the known value. In that case, the entries were read
   * after the change and already contain it.
   */
  #apply({ event, key, value, oldValue }: CmapChange): void {
    const known = this.#unreported.has(key) ? this.#unreported.get(key) : this.#reported.get(key)

    // Corosync sends no old value if it increments a number in place. In the map `stats`, the old value is
    // only a copy of the new one.
    const isOldValueReliable =
      !isDeepStrictEqual(value, oldValue) && (event === 'ADD' || oldValue !== undefined)
    if (isOldValueReliable && !isDeepStrictEqual(oldValue, known)) return

    this.#unreported.set(key, event === 'DELETE' ? undefined : value)
  }
}

function byKey(a: { readonly key: string }, b: { readonly key: string }): number {
  return a.key < b.key ? -1 : 1
}

/** Causes of changes, the most general first. */
const causes = ['reconnect', 'reload', 'set'] as const

/**
 * Joins sets of changes into one, with the oldest and the newest value of each key, and the most general
 * cause. A key is left out if its two values are equal.
 */
export function joinChanges(changeSets: readonly CmapChanges[]): CmapChanges {
  const joined = new Map<string, CmapDifference>()
  for (const { key, value, oldValue } of changeSets.flatMap(({ differences }) => differences)) {
    const first = joined.get(key)
    joined.set(key, { key, value, oldValue: first === undefined ? oldValue : first.oldValue })
  }

  const cause = causes.find((candidate) => changeSets.some((changes) => changes.cause === candidate)) ?? 'set'
  const differences = [...joined.values()].filter(
    ({ value, oldValue }) => !isDeepStrictEqual(value, oldValue),
  )
  return { cause, differences }
}

/** Buffers change sets until an iterator reads them. */
export class UnreadChanges {
  readonly #unreadMax: number
  #unread: CmapChanges[] = []
  #hasEnded = false
  #error: Error | undefined

  /** Wakes `read` if it waits for changes. */
  #wake = (): void => {}

  /** @param unreadMax maximum number of unread sets. If there are more, they are joined into one */
  constructor(unreadMax = 1024) {
    this.#unreadMax = unreadMax
  }

  push(changes: CmapChanges): void {
    if (this.#hasEnded) return

    this.#unread.push(changes)
    if (this.#unread.length > this.#unreadMax) {
      const joined = joinChanges(this.#unread)
      this.#unread = joined.differences.length > 0 ? [joined] : []
    }

    this.#wake()
  }

  /** Ends the iteration, with `error` if it is given. Drops the unread changes. */
  end(error?: Error): void {
    if (this.#hasEnded) return

    this.#hasEnded = true
    this.#error = error
    this.#unread = []
    this.#wake()
  }

  async *read(): AsyncGenerator<CmapChanges, undefined> {
    for (;;) {
      const changes = this.#unread.shift()
      if (changes !== undefined) {
        yield changes
        continue
      }

      if (this.#error !== undefined) throw this.#error
      if (this.#hasEnded) return

      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
  }
}

/** Implements `ConfigMap.changes`. The iteration also ends when the map aborts `closing`. */
export function iterateChanges(
  map: Pick<ConfigMap, 'track'>,
  closing: AbortSignal,
  keys: CmapKeys,
  options: ChangesOptions = {},
): AsyncIterableIterator<CmapChanges> {
  checkKeys(keys)
  const problem = signalOptionProblem(options)
  if (problem !== null) throw new CorosyncError('CS_ERR_INVALID_PARAM', 'cmap_track_add', `${problem}.`)

  const { signal } = options
  const unread = new UnreadChanges()
  const reader = unread.read()
  const tracking = map.track(keys, (changes) => unread.push(changes))

  const end = async (error?: Error): Promise<void> => {
    signal?.removeEventListener('abort', abort)
    closing.removeEventListener('abort', abort)
    unread.end(error)

    // If the tracking failed to start, there is nothing to stop.
    const started = await tracking.catch(() => undefined)
    started?.stop()
  }
  const abort = (): void => void end()

  signal?.addEventListener('abort', abort)
  closing.addEventListener('abort', abort)
  tracking.catch(end)
  if (signal?.aborted === true) abort()

  return {
    next: () => reader.next(),
    // The generator's own `return` would wait for the next changes.
    async return() {
      await end()
      return reader.return(undefined)
    },
    [Symbol.asyncIterator]() {
      return this
    },
  }
}

function checkKeys(keys: CmapKeys): void {
  checkObject('cmap_track_add', 'keys', keys)
  checkType('cmap_track_add', 'keys.key or keys.prefix', 'key' in keys ? keys.key : keys.prefix, 'string')
}

/** Checks the arguments of `ConfigMap.track`. */
export function checkTracking(keys: CmapKeys, handler: unknown): void {
  checkKeys(keys)
  checkType('cmap_track_add', 'handler', handler, 'function')
}

export function covers(keys: CmapKeys, key: string): boolean {
  return 'key' in keys ? keys.key === key : key.startsWith(keys.prefix)
}
