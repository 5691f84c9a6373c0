// Shared by all etcd services: conversions between protobuf fields and the store's types, and the types with
// which a service defines its methods.

import type { RpcCall, RpcRule, StreamItem } from '@quorate/server/internal'
import protobuf, { type Type } from 'protobufjs'
import type { store } from '../machine/machine.ts'
import type { Version } from '../machine/reads.ts'
import { keyBytesMax } from '../machine/settings.ts'
import { encodeKey, type KeyRange, keyBytes, oneKey } from '../machine/state.ts'
import type { KeyValueStore } from '../server/key-value-store.ts'

/** Quorate has no Raft terms, so it always reports the same one. */
export const raftTerm = 1

/** A 64-bit integer in a request, which protobufjs decodes as two signed 32-bit halves. */
export interface Int64 {
  readonly low: number
  readonly high: number
}

/** A bytes field in a request. protobufjs represents a missing field as an empty array. */
export type Bytes = Uint8Array | readonly never[]

/** Values beyond 2^53 are rounded, but no revision gets that high. */
export const toNumber = ({ low, high }: Int64): number => high * 2 ** 32 + (low >>> 0)

export const toBigInt = ({ low, high }: Int64): bigint => (BigInt(high | 0) << 32n) + BigInt(low >>> 0)

/** In etcd, the id 0 means "no lease". */
export const toLeaseId = (id: Int64): bigint | null => toBigInt(id) || null

/**
 * Returns a 64-bit id for a response. protobufjs needs a string for that, but would send `'0'`, whereas etcd
 * omits a default value.
 */
export const formatId = (id: bigint | number | null): string | null => (id ? `${id}` : null)

const noBytes = new Uint8Array()

export const toBytes = (bytes: Bytes): Uint8Array => (bytes instanceof Uint8Array ? bytes : noBytes)

export const toKey = (bytes: Bytes): string => encodeKey(toBytes(bytes))

export interface RangeFields {
  readonly key: Bytes
  readonly range_end: Bytes
}

/**
 * Truncates the bound of a range to one byte more than the longest possible key. Further bytes cannot affect
 * which keys are selected, and would only use memory.
 */
const toBound = (bytes: Bytes): string => encodeKey(toBytes(bytes).subarray(0, keyBytesMax + 1))

/** In etcd, an empty `range_end` selects a single key, and `\0` selects all keys from `key` on. */
export function toRange({ key, range_end }: RangeFields): KeyRange {
  const from = toBound(key)
  const below = toBound(range_end)

  if (below === '') return oneKey(from)
  if (below === '\0') return { from, below: undefined }
  return { from, below }
}

/** Builds a `KeyValue` message. For a deletion, only the key and the revision are set. */
export function formatKeyValue(
  entry: Version,
  options?: { readonly omitValue: boolean | undefined },
): object {
  return {
    key: entry.key,
    create_revision: entry.createRevision,
    mod_revision: entry.modRevision,
    version: entry.version,
    value: options?.omitValue ? null : entry.value,
    lease: formatId(entry.lease),
  }
}

/**
 * In our responses, a bytes field can also be a Latin-1 string, as keys and short values are stored. This
 * saves two buffers for each key of a range. protobufjs would read such a string as base64.
 */
class Latin1Writer extends protobuf.BufferWriter {
  override bytes(value: Uint8Array | string): protobuf.Writer {
    if (typeof value !== 'string') return super.bytes(value)

    // ASCII is the same in UTF-8, which the writer copies without a buffer in between.
    const isAscii = Buffer.byteLength(value) === value.length
    return isAscii ? this.string(value) : super.bytes(keyBytes(value))
  }
}

export function encodeMessage(type: Type, message: object): Uint8Array {
  return type.encode(message, new Latin1Writer()).finish()
}

/** The context that every etcd service receives. */
export interface Etcd {
  readonly store: KeyValueStore

  /** This node's limit for a response, derived from its heap. It applies on top of the store's setting. */
  readonly responseBytesMax: number

  /** Builds a `ResponseHeader` message. */
  header(revision: number): object
}

export type EtcdCall = RpcCall<typeof store>

interface UnaryHandler {
  respond(request: never, call: EtcdCall): object | Promise<object>

  /** True if the method may block indefinitely. */
  readonly waits?: boolean
}

interface StreamHandler {
  stream(requests: AsyncIterable<never>, call: EtcdCall): AsyncIterable<StreamItem>
}

/**
 * An access rule and a handler. The request type is `never` so that each handler can declare its own. If a
 * response may be long, the handler returns or yields a function that builds it: see `RpcMethod`.
 */
export type Method = RpcRule & (UnaryHandler | StreamHandler)

/** The methods of one service, by name. */
export type Methods = Readonly<Record<string, Method>>
