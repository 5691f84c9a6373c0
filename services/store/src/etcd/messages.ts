// The values in etcd's messages, and what all its methods share.

import type { RpcCall, RpcRule, StreamItem } from '@quorate/server/internal'
import protobuf, { type Field, type Type } from 'protobufjs'
import type { store } from '../machine/machine.ts'
import type { Version } from '../machine/reads.ts'
import { keyBytesMax } from '../machine/settings.ts'
import { encodeKey, type KeyRange, keyBytes, oneKey } from '../machine/state.ts'
import type { KeyValueStore } from '../server/key-value-store.ts'

/** A number of 64 bits in a request, as its two halves. */
export interface Int64 {
  readonly low: number
  readonly high: number
}

/** Bytes in a request. protobufjs has an empty array for a field that is missing. */
export type Bytes = Uint8Array | readonly never[]

/** Beyond 2^53, the result is rounded. No revision is that high. */
export const toNumber = ({ low, high }: Int64): number => high * 2 ** 32 + (low >>> 0)

export const toBigInt = ({ low, high }: Int64): bigint => (BigInt(high | 0) << 32n) + BigInt(low >>> 0)

export const toLease = (id: Int64): bigint | null => toBigInt(id) || null

const noBytes = new Uint8Array()

export const toBytes = (bytes: Bytes): Uint8Array => (bytes instanceof Uint8Array ? bytes : noBytes)

export const toKey = (bytes: Bytes): string => encodeKey(toBytes(bytes))

export interface RangeFields {
  readonly key: Bytes
  readonly range_end: Bytes
}

/**
 * No key is longer than `keyBytesMax`. So the bytes after the next one select nothing, and would only take
 * memory.
 */
const toBound = (bytes: Bytes): string => encodeKey(toBytes(bytes).subarray(0, keyBytesMax + 1))

/** Without an end, the range is one key. The end `\0` stands for no end. */
export function toRange({ key, range_end }: RangeFields): KeyRange {
  const from = toBound(key)
  const below = toBound(range_end)
  return below === '' ? oneKey(from) : { from, below: below === '\0' ? undefined : below }
}

/** Returns the message `KeyValue`. A deletion has only its key and revision. */
export const showKeyValue = (found: Version, withValue = true): object => ({
  key: keyBytes(found.key),
  create_revision: found.createRevision,
  mod_revision: found.modRevision,
  version: found.version,
  value: withValue ? found.value : null,
  lease: found.lease?.toString(),
})

/** Returns whether a field has its default value, which neither gRPC nor the gateway sends. */
export const isDefault = ({ long }: Field, value: unknown): boolean =>
  !value || (long && value === '0') || (value as ArrayLike<unknown>).length === 0

/**
 * Clears the default values in a response. protobufjs would send them, and Go tells empty bytes from missing
 * ones.
 */
export function omitDefaults(type: Type, message: object): object {
  const fields = message as Record<string, unknown>
  for (const field of type.fieldsArray) {
    const { name, resolvedType, repeated } = field
    const value = fields[name]
    if (value === undefined || value === null) continue
    if (isDefault(field, value)) fields[name] = undefined
    else if (resolvedType instanceof protobuf.Type) {
      for (const each of (repeated ? value : [value]) as object[]) omitDefaults(resolvedType, each)
    }
  }
  return message
}

/** The store, as etcd's methods use it. */
export interface Etcd {
  readonly store: KeyValueStore
  /**
   * This node's limit for a response, which follows from its heap. It applies besides the store's setting.
   */
  readonly responseBytesMax: number
  /** Returns the message `ResponseHeader`. */
  header(revision: number): object
}

export type EtcdCall = RpcCall<typeof store>

/**
 * The methods of one service, by name. `respond` takes one request, and `stream` may take and give several
 * messages. If a response may be long, they return or yield a function that builds it: see `RpcMethod`.
 */
export type Methods = Readonly<
  Record<
    string,
    RpcRule &
      (
        | {
            respond(request: never, call: EtcdCall): object | Promise<object>
            /** True if the response can take any time. */
            readonly waits?: boolean
          }
        | { stream(requests: AsyncIterable<never>, call: EtcdCall): AsyncIterable<StreamItem> }
      )
  >
>
