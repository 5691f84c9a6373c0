// The state of the store: a multi-version map with the model of etcd v3
// (https://etcd.io/docs/v3.5/learning/data_model/).
//
// Each change is stored once, in `changes`, at its position. Watches read this table in order. `keys` and
// `deleted` point to the last change of each key, and each change points to the one before it. Reads of the
// past follow these.

import { type ReadonlyState, Rejection, Table, type WithSettings } from '@quorate/core'
import type { settings } from './settings.ts'

/**
 * The bytes of a key, with one character for each (Latin-1). Such strings have the same order as the bytes.
 */
export type Key = string

/** Returns the key with these bytes, or with this text in UTF-8. */
export const encodeKey = (key: string | Uint8Array): Key =>
  (typeof key === 'string' ? Buffer.from(key) : Buffer.from(key.buffer, key.byteOffset, key.length)).toString(
    'latin1',
  )

/** The reverse of `encodeKey`. */
export const keyBytes = (key: Key): Buffer => Buffer.from(key, 'latin1')

/** The keys from `from`, included, to `below`, excluded. Without `below`, the range has no end. */
export interface KeyRange {
  readonly from: Key
  readonly below?: Key | undefined
}

/** Returns a range in the form that tables accept. No key has a character above U+00FF. */
export const toBounds = ({
  from,
  below = '\u0100',
}: KeyRange): { readonly from: Key; readonly below: Key } => ({ from, below })

export const oneKey = (key: Key): KeyRange => ({ from: key, below: `${key}\0` })

export const isOneKey = ({ from, below }: KeyRange): boolean =>
  below?.length === from.length + 1 && below === `${from}\0`

/** Returns the range of all keys that start with a prefix. */
export function withPrefix(prefix: Key): KeyRange {
  let end = prefix.length
  // A regular expression would need quadratic time.
  while (prefix[end - 1] === '\xff') end -= 1
  const stem = prefix.slice(0, end)
  const next = String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1)
  return { from: prefix, below: stem === '' ? undefined : stem.slice(0, -1) + next }
}

export const contains = ({ from, below }: KeyRange, key: Key): boolean =>
  key >= from && (below === undefined || key < below)

/** A revision, and the number of a change within it. Positions have the same order as their changes. */
export type Position = string

const revisionDigits = 11

export const positionAt = (revision: number, change = 0): Position =>
  revision.toString(36).padStart(revisionDigits, '0') + change.toString(36).padStart(4, '0')

export const revisionAt = (position: Position): number =>
  Number.parseInt(position.slice(0, revisionDigits), 36)

/** The identity for which a command is submitted. */
export interface Caller {
  readonly name: string
  /** True if it may use only a share of the quota, and only its own leases. */
  readonly hasShare: boolean
}

/** Longer values stay bytes, which are outside of the heap. */
export const shortValueBytesMax = 512

/** Turns a short value into a string like that of a key. As bytes, it would need about 350 more. */
export const packValue = (value: Uint8Array): Uint8Array | string =>
  value.length <= shortValueBytesMax ? encodeKey(value) : value

/** The reverse of `packValue`. */
export const unpackValue = <Other>(value: string | Other): Uint8Array | Other =>
  typeof value === 'string' ? keyBytes(value) : value

/** A put or a deletion. */
export interface KeyWrite {
  readonly key: Key
  /** From `packValue`; `null` for a deletion. */
  readonly value: Uint8Array | string | null
  /** Revision at which the key was created; 0 for a deletion. */
  readonly createRevision: number
  /** Number of puts since the key was created; 0 for a deletion. */
  readonly version: number
  readonly lease: bigint | null
  /** The key's change before this one; `null` if there was none. A compaction may have dropped it. */
  readonly previous: Position | null
  /** Time of day in milliseconds since 1970. */
  readonly timeMs: number
  /** Name of the identity that made the change; `null` if a lease has expired. */
  readonly by: string | null
}

export interface Lease {
  /** A signed number of 64 bits other than 0. */
  readonly id: bigint
  readonly ttlMs: number
  /** Name of the identity that received it. */
  readonly owner: string
  /** True if the lease was made for one put with a TTL. It then ends when it has no key any more. */
  readonly isImplicit: boolean
}

/** Returns the key of a lease in `leases`. */
export const leaseKey = (id: bigint): string => BigInt.asUintN(64, id).toString(16).padStart(16, '0')

/** Returns the key of the timer that expires a lease. */
export const leaseTimer = (id: bigint): string => `lease ${leaseKey(id)}`

export function initialState() {
  return {
    /**
     * Rises by one with each transaction that changes something. It jumps at an import, a force and a
     * restore.
     */
    revision: 1,
    /** Clients can no longer ask for revisions below this one. */
    compacted: 0,
    /** All revisions from this one on are still complete. It follows `compacted` after a moment. */
    intact: 0,
    /** Position from which the next sweep continues. */
    sweepFrom: positionAt(0),
    isSweeping: false,
    /** True while the timer that compacts by age is scheduled. */
    isAging: false,
    /** The group's own revision (`ctx.revision`) when the store last looked; `null` before that. */
    groupRevision: null as number | null,
    /** Number of keys that expired leases have deleted in the log entry with this index. */
    expired: { index: 0, keys: 0 },
    /** Estimated memory of the keys, their history and the leases, in bytes. */
    bytes: 0,
    /** True if an operator has raised the alarm, although the quota may not be reached. */
    isAlarmRaised: false,
    changes: new Table<KeyWrite>(),
    /** The last change of each key that exists. */
    keys: new Table<Position>(),
    /** The last change of each deleted key, until it is compacted. */
    deleted: new Table<Position>(),
    leases: new Table<Lease>(),
    /** Has an entry for each key with a lease. Its key is `leaseKey` and then the key. */
    attached: new Table<null>(),
    /** The part of `bytes` that each identity has written. */
    accounts: new Table<number>(),
  }
}

export type State = WithSettings<ReturnType<typeof initialState>, typeof settings>
export type StoreState = ReadonlyState<State>

export const rejections = [
  /** A key, a value or a number is not valid. */
  'bad-request',
  /** The revision was compacted. Start the list or the watch over. */
  'compacted',
  /** The revision does not exist yet. */
  'future-revision',
  /** The key does not exist. */
  'not-found',
  /** The key does not meet the condition. `revision` is the key's current revision. */
  'revision-mismatch',
  /** The key has no TTL to renew. */
  'no-lease',
  /** The lease does not exist, or has expired. */
  'lease-not-found',
  /** A lease with this id exists already. */
  'lease-exists',
  /** The quota of the store or of the client is reached. */
  'full',
  /** The request concerns more keys than `keysPerRequestMax`, or is too much work in another way. */
  'too-large',
] as const

export type RejectionCode = (typeof rejections)[number]

export function reject(code: RejectionCode, message: string, data?: object): never {
  throw new Rejection(code, message, data)
}

/** Returns the text of a key for a message. */
export const showKey = (key: Key): string => `'${keyBytes(key).toString()}'`
