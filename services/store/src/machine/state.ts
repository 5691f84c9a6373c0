// The replicated state of the store: a multi-version map that follows the data model of etcd v3
// (https://etcd.io/docs/v3.5/learning/data_model/).
//
// A *change* is a put or a deletion of one key, and a *revision* consists of the changes of one transaction.
// Every change is stored once, in the `changes` table, under a *position* that sorts in the order of history.
// Watches simply read this table from front to back.
//
// The `keys` and `deleted` tables point to the latest change of each key, and each change points to its
// predecessor. A read at a past revision follows this chain backwards.

import { type ReadonlyState, Rejection, Table, type WithSettings } from '@quorate/core'
import type { settings } from './settings.ts'

/** The bytes of a key as a Latin-1 string, which has one character per byte and sorts like the bytes. */
export type Key = string

/** Converts bytes to a key. A string is first encoded as UTF-8. */
export function encodeKey(key: string | Uint8Array): Key {
  const bytes =
    typeof key === 'string' ? Buffer.from(key) : Buffer.from(key.buffer, key.byteOffset, key.length)
  return bytes.toString('latin1')
}

/** The inverse of `encodeKey`. */
export const keyBytes = (key: Key): Buffer => Buffer.from(key, 'latin1')

/** Returns the smallest key that sorts after `key`. */
export const keyAfter = (key: Key): Key => `${key}\0`

/** Sorts after every key, because no key contains a character above U+00FF. */
export const aboveAllKeys = '\u0100'

/** The half-open range `[from, below)`. It has no upper bound if `below` is missing. */
export interface KeyRange {
  readonly from: Key
  readonly below?: Key | undefined
}

/** Converts a range to the form that tables accept. */
export function toBounds({ from, below = aboveAllKeys }: KeyRange): {
  readonly from: Key
  readonly below: Key
} {
  return { from, below }
}

/** Returns the range that contains only `key`. */
export const oneKey = (key: Key): KeyRange => ({ from: key, below: keyAfter(key) })

export const isOneKey = ({ from, below }: KeyRange): boolean =>
  below?.length === from.length + 1 && below === keyAfter(from)

/** Returns the range of all keys that start with `prefix`. */
export function withPrefix(prefix: Key): KeyRange {
  // The upper bound is the prefix with its last byte incremented, so trailing 0xff bytes have to go first.
  // Trimming them with a regular expression would take quadratic time.
  let lastIndex = prefix.length - 1
  while (prefix[lastIndex] === '\xff') lastIndex -= 1
  if (lastIndex < 0) return { from: prefix, below: undefined }

  const incremented = String.fromCharCode(prefix.charCodeAt(lastIndex) + 1)
  return { from: prefix, below: prefix.slice(0, lastIndex) + incremented }
}

export const contains = ({ from, below }: KeyRange, key: Key): boolean =>
  key >= from && (below === undefined || key < below)

/** A revision followed by the index of a change within it, both padded so that they sort numerically. */
export type Position = string

export const positionRadix = 36
const revisionDigits = 11
const changeDigits = 4

export const positionAt = (revision: number, changeIndex = 0): Position =>
  revision.toString(positionRadix).padStart(revisionDigits, '0') +
  changeIndex.toString(positionRadix).padStart(changeDigits, '0')

export const revisionAt = (position: Position): number =>
  Number.parseInt(position.slice(0, revisionDigits), positionRadix)

/** The identity on whose behalf a command is submitted. */
export interface Caller {
  readonly name: string

  /** True if the caller is limited to a share of the quota, and to its own leases. */
  readonly hasShare: boolean
}

/** Maximum size of a value that is stored as a string. Longer values remain byte arrays, outside the heap. */
export const shortValueBytesMax = 512

/** A value in a command: a byte array, or a short ASCII string, which is faster to decode. */
export type Value = Uint8Array | string

const nonAsciiCharacter = /[\x80-\uffff]/

export function isValue(value: unknown): value is Value {
  if (typeof value !== 'string') return value instanceof Uint8Array
  return value.length <= shortValueBytesMax && !nonAsciiCharacter.test(value)
}

/** A value as it is stored: a Latin-1 string like a `Key` if it is short, and otherwise a byte array. */
export type PackedValue = Uint8Array | string

/** Converts a short value to a Latin-1 string, which saves about 350 bytes compared with a byte array. */
export const packValue = (value: Value): PackedValue =>
  typeof value !== 'string' && value.length <= shortValueBytesMax ? encodeKey(value) : value

/** Returns the cheapest form in which a command can carry these bytes. */
export function toValue(bytes: Uint8Array): Value {
  const packed = packValue(bytes)
  return isValue(packed) ? packed : bytes
}

/** The inverse of `packValue`. */
export const unpackValue = <Other>(value: string | Other): Uint8Array | Other =>
  typeof value === 'string' ? keyBytes(value) : value

/** Orders two values by their bytes. */
export function compareValues(a: PackedValue, b: PackedValue): number {
  if (typeof a !== 'string' || typeof b !== 'string') return Buffer.compare(unpackValue(a), unpackValue(b))
  if (a === b) return 0
  return a < b ? -1 : 1
}

/** A stored change: either a put or a deletion. */
export interface KeyWrite {
  readonly key: Key

  /** `null` for a deletion. */
  readonly value: PackedValue | null

  /** Revision at which the key was created; 0 for a deletion. */
  readonly createRevision: number

  /** Number of puts since the key was created; 0 for a deletion. */
  readonly version: number

  readonly lease: bigint | null

  /** Position of the key's previous change, which a compaction may have dropped; `null` if there was none. */
  readonly previous: Position | null

  /** Time of day in milliseconds since 1970. */
  readonly timeMs: number

  /** Name of the identity that made the change; `null` if it was caused by the expiry of a lease. */
  readonly by: string | null
}

export interface Lease {
  /** A non-zero, signed 64-bit integer. */
  readonly id: bigint

  readonly ttlMs: number

  /** Name of the identity to which the lease was granted. */
  readonly owner: string

  /** True if the lease was created for a single put with a TTL. Such a lease is dropped with its last key. */
  readonly isImplicit: boolean
}

/** Returns a lease's key in the `leases` table: its id as 16 hex digits. */
export const leaseKey = (id: bigint): string => BigInt.asUintN(64, id).toString(16).padStart(16, '0')

/** Returns the key of the timer that expires a lease. */
export const leaseTimer = (id: bigint): string => `lease ${leaseKey(id)}`

export function initialState() {
  return {
    /**
     * Increases by one with each transaction that changes something, and jumps ahead after an import, a recovery
     * or a restore.
     */
    revision: 1,

    /** The oldest revision that clients may ask for. */
    compacted: 0,

    /** The oldest revision that is still fully stored. It trails `compacted` briefly: see compaction.ts. */
    intact: 0,

    /** Position at which the next sweep of compacted changes resumes. */
    sweepFrom: positionAt(0),

    /** True while the timer of a sweep is scheduled. */
    isSweeping: false,

    /** True while the timer that compacts by age is scheduled. */
    isAging: false,

    /** The group's revision (`ctx.revision`) at the last `jumpIfRecovered` call; `null` before the first. */
    groupRevision: null as number | null,

    /** Number of keys that were deleted by expiring leases in the log entry with this index. */
    expired: { index: 0, keys: 0 },

    /** Estimated memory used by the keys, their history and the leases. */
    bytes: 0,

    /** True if an operator has raised the NOSPACE alarm by hand, regardless of the quota. */
    isAlarmRaised: false,

    /** The history, by position. */
    changes: new Table<KeyWrite>(),

    /** The latest change of each existing key. */
    keys: new Table<Position>(),

    /** The latest change of each deleted key, until it is compacted. */
    deleted: new Table<Position>(),

    leases: new Table<Lease>(),

    /** The keys that are attached to leases, as a set of `leaseKey(id) + key`. */
    attached: new Table<null>(),

    /** The part of `bytes` that is charged to each identity. */
    accounts: new Table<number>(),
  }
}

export type State = WithSettings<ReturnType<typeof initialState>, typeof settings>
export type StoreState = ReadonlyState<State>

export const rejections = [
  /** A key, a value or a number is not valid. */
  'bad-request',
  /** The revision was compacted, or belongs to an earlier history. Start the list or the watch over. */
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
  /** A lease with this id already exists. */
  'lease-exists',
  /** The store or the client has reached its quota. */
  'full',
  /** The request touches more keys than `keysPerRequestMax`, or is too expensive in some other way. */
  'too-large',
] as const

export type RejectionCode = (typeof rejections)[number]

export function reject(code: RejectionCode, message: string, data?: object): never {
  throw new Rejection(code, message, data)
}

/** Formats a key for an error message. */
export const quoteKey = (key: Key): string => `'${keyBytes(key).toString()}'`
