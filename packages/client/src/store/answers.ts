// The answers of the configuration store. Keys and values are bytes, and appear as text if they are UTF-8.

export interface KeyName {
  readonly key: string
  /** The exact key in base64. Present if it is not UTF-8: `key` then has replacement characters. */
  readonly keyBase64?: string | undefined
}

export interface KeyContent extends KeyName {
  readonly value: string
  /** Present if the value is not UTF-8. `value` is then in base64: see `decodeValue`. */
  readonly encoding?: 'base64' | undefined
}

/** A key as the store returns it. */
export interface KeyValue extends KeyContent {
  /** Revision of the store at which the value was put. */
  readonly version: number
  /** Cluster time at which the key expires, in milliseconds since 1970; `null` if it does not. */
  readonly expiresAtMs: number | null
}

/** A part of a list of keys. */
export interface KeyPage {
  /** Revision of the store that all pages of this list show. */
  readonly revision: number
  readonly keys: readonly KeyValue[]
  /** Selects the next page; `null` on the last one. */
  readonly cursor: string | null
}

/** A put or a deletion in the history of a key. */
export interface KeyRevision {
  /** Revision of the store at which the change was made. */
  readonly version: number
  /** `null` for a deletion. */
  readonly value: string | null
  readonly encoding?: KeyContent['encoding']
  /** True if the key did not exist before. */
  readonly created: boolean
  /** Time of day in milliseconds since 1970. */
  readonly timeMs: number
  /** Name of the identity that made the change; `null` if the key has expired. */
  readonly by: string | null
}

/** A part of the history of a key, the newest change first. */
export interface KeyHistory {
  readonly changes: readonly KeyRevision[]
  /** Selects the next page; `null` on the last one. */
  readonly before: number | null
}

/**
 * The changes of one transaction have the same `version`. `current` means that all changes up to this revision of the
 * store were reported, and no later one. So it never comes in the middle of a transaction.
 */
export type KeyChange =
  | ({ readonly type: 'put'; readonly version: number } & KeyContent)
  | ({ readonly type: 'delete'; readonly version: number } & KeyName)
  | { readonly type: 'current'; readonly revision: number }

/** Returns a value as `put` takes it: as text, or as bytes if it is not UTF-8. */
export function decodeValue({
  value,
  encoding,
}: Pick<KeyContent, 'value' | 'encoding'>): string | Uint8Array {
  return encoding === undefined ? value : Uint8Array.from(atob(value), (byte) => byte.charCodeAt(0))
}
