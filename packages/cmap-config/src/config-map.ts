// The interfaces of a configuration map, such as CMAP, the key-value store in each Corosync daemon. As in
// libcmap, a tracking is a subscription to the changes of some keys.

import type { CmapInput, CmapType, CmapValue, CmapValues } from './cmap/values.ts'

export type CmapEntry = CmapValue & { readonly key: string }

/** Selects one key, or all keys that start with a prefix. */
export type CmapKeys =
  { readonly key: string; readonly prefix?: never } | { readonly prefix: string; readonly key?: never }

/** A changed key. */
export interface CmapDifference {
  readonly key: string

  /** `undefined` if the key was deleted. */
  readonly value: CmapValue | undefined

  /** `undefined` if the key is new. */
  readonly oldValue: CmapValue | undefined
}

/** Changes that belong together. Each key appears once. */
export interface CmapChanges {
  /**
   * - `set`: one key was changed.
   * - `reload`: the configuration file was read again.
   * - `reconnect`: the connection to the daemon was lost and restored. Intermediate values are unknown.
   */
  readonly cause: 'set' | 'reload' | 'reconnect'

  readonly differences: readonly CmapDifference[]
}

export interface Tracking {
  /** The entries when tracking started. The handler receives exactly the changes made after that. */
  readonly entries: readonly CmapEntry[]

  /** Unsubscribes the handler. Calling it again has no effect. */
  stop(): void
}

export interface ChangesOptions {
  /** Ends the iteration when it is aborted. */
  readonly signal?: AbortSignal
}

/** Read-only access to the configuration of a running Corosync. `Cmap` implements it. */
export interface ConfigMap extends AsyncDisposable {
  /**
   * Returns a key's value with its type and length. If `type` is given, returns only the value.
   *
   * @throws {CorosyncError} `CS_ERR_NOT_EXIST`: no such key exists; `CS_ERR_INVALID_PARAM`: its type differs
   */
  get(key: string): Promise<CmapValue>
  get<Type extends CmapType>(key: string, type: Type): Promise<CmapValues[Type]>

  /** Returns the entries whose keys start with `prefix`, sorted by key. */
  entries(prefix?: string): Promise<CmapEntry[]>

  /**
   * Calls `handler` with each `CmapChanges` from now on, in order. An error that it throws becomes an
   * uncaught exception.
   *
   * Corosync crashes if a tracked prefix covers `quorum.cancel_wait_for_all`, so the prefix `quorum.` stands
   * for the settings of votequorum(5) and for `quorum.device.`.
   *
   * @throws {CorosyncError} `CS_ERR_INVALID_PARAM`: another prefix covers that key, such as `''`
   */
  track(keys: CmapKeys, handler: (changes: CmapChanges) => void): Promise<Tracking>

  /**
   * Iterates over the `CmapChanges` from now on, with `for await`. If more than 1,024 of them are unread,
   * they are joined into one, with the oldest and the newest value of each key.
   */
  changes(keys: CmapKeys, options?: ChangesOptions): AsyncIterableIterator<CmapChanges>

  /** Stops all trackings and iterations. A second call waits for the first one. */
  close(): Promise<void>
}

/**
 * A map that applications can change: `Cmap` or `MemoryMap`. It reports all earlier changes before it
 * responds to a call.
 */
export interface WritableMap extends Pick<ConfigMap, 'entries' | 'track'> {
  set<Type extends CmapType>(key: string, type: Type, value: CmapInput<Type>): Promise<void>

  /** @throws {CorosyncError} `CS_ERR_NOT_EXIST` */
  delete(key: string): Promise<void>
}

/** A raw value from a `ConfigSource`, before any conversion. */
export interface SourceValue {
  readonly value: unknown
}

/** Changes of a `ConfigSource` that belong together. `value` is `undefined` if the key was deleted. */
export interface SourceChanges {
  readonly cause: CmapChanges['cause']
  readonly differences: readonly { readonly key: string; readonly value: SourceValue | undefined }[]
}

/** A source of keys for `liveConfig`: any `ConfigMap`, or the `StoreClient` of `@quorate/client`. */
export interface ConfigSource {
  /** The character between the levels of a key. Default: a dot. */
  readonly separator?: string

  /** As in `ConfigMap`. The source calls `failed` if it can report no further changes. */
  track(
    keys: CmapKeys,
    handler: (changes: SourceChanges) => void,
    failed: (error: Error) => void,
  ): Promise<{ readonly entries: readonly (SourceValue & { readonly key: string })[]; stop(): void }>
}
