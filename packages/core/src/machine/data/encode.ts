// Encodes values in the format that format.ts describes, and rejects values that it cannot represent.
//
// `encode` is recursive, which is fastest for the small values in commands. Snapshots use `ChunkEncoder`
// instead, which can pause in the middle of a value.

import { isBytes, isDate, isMap, isSet } from '../../realms.ts'
import { depthMax, tag } from './format.ts'
import { Writer } from './writer.ts'

/** Encoding is synchronous, so all calls share one writer and reuse its buffer. */
const sharedWriter = new Writer(depthMax)

/** True while `encodeCanonical` runs. */
let sortsKeys = false

/**
 * Encodes null, undefined, a boolean, number, bigint, string, Date or Uint8Array, or an array, plain object,
 * Map or Set of such values. An immer draft is encoded with its current content.
 *
 * @throws {QuorateError} `Unserializable`, with a message that says what cannot be encoded and where it is
 */
export function encode(value: unknown): Uint8Array {
  return encodeAll([value])
}

/** Encodes several values back to back, leaving the result's first `prefixBytes` bytes for the caller. */
export function encodeAll(values: readonly unknown[], prefixBytes = 0): Uint8Array {
  try {
    return writeAll(values, prefixBytes).toBytes()
  } finally {
    sharedWriter.release()
  }
}

/** Like `encodeAll`, but returns the bytes as a Latin-1 string, which is cheaper than a byte array. */
export function encodeAsString(values: readonly unknown[]): string {
  try {
    return writeAll(values, 0).toLatin1()
  } finally {
    sharedWriter.release()
  }
}

/**
 * Like `encodeAll`, but objects that differ only in the order of their keys get the same bytes. The result is
 * meant to be hashed immediately, and is overwritten by the next call of any function in this file.
 */
export function encodeCanonical(values: readonly unknown[]): Uint8Array {
  sortsKeys = true
  try {
    return writeAll(values, 0).toView()
  } finally {
    sortsKeys = false
    sharedWriter.release()
  }
}

function writeAll(values: readonly unknown[], prefixBytes: number): Writer {
  sharedWriter.reset(prefixBytes)

  // An earlier call that threw may have left its path behind. Clearing an empty one would free its storage.
  if (sharedWriter.path.length > 0) sharedWriter.path.length = 0

  for (const value of values) writeValue(sharedWriter, value)
  return sharedWriter
}

/** Appends a whole value to `writer`. Throws the same errors as `encode`. */
export function writeValue(writer: Writer, value: unknown): void {
  if (typeof value === 'object' && value !== null) writeObject(writer, value)
  else writer.writePrimitive(value)
}

function writeObject(writer: Writer, value: object): void {
  writer.checkDepth()

  // Most objects are plain, and the checks for the other types are slow.
  if (Array.isArray(value)) writeArray(writer, value)
  else if (Object.getPrototypeOf(value) === Object.prototype) writePlainObject(writer, value)
  else if (isMap(value)) writeMap(writer, value)
  else if (isSet(value)) writeSet(writer, value)
  else if (isBytes(value)) writer.writeByteArray(value)
  else if (isDate(value)) writer.writeDate(value)
  else writePlainObject(writer, value)
}

function writeArray(writer: Writer, array: readonly unknown[]): void {
  writer.writeHead(tag.array, array.length)
  for (let index = 0; index < array.length; index++) {
    writeChild(writer, index, writer.requireItem(array, index))
  }
}

function writeMap(writer: Writer, map: ReadonlyMap<unknown, unknown>): void {
  writer.writeHead(tag.map, map.size)
  for (const [key, value] of map) {
    writeChild(writer, key, key)
    writeChild(writer, key, value)
  }
}

function writeSet(writer: Writer, set: ReadonlySet<unknown>): void {
  writer.writeHead(tag.set, set.size)
  for (const item of set) writeChild(writer, item, item)
}

function writePlainObject(writer: Writer, object: object): void {
  const keys = writer.writeObjectHead(object)
  const orderedKeys = sortsKeys ? keys.toSorted() : keys

  for (const key of orderedKeys) {
    writer.writeString(key)
    writeChild(writer, key, (object as Record<string, unknown>)[key])
  }
}

/** Writes a value inside a container. `pathKey` is not written. It only locates the value in errors. */
function writeChild(writer: Writer, pathKey: unknown, value: unknown): void {
  writer.path.push(pathKey)
  writeValue(writer, value)
  writer.path.pop()
}
