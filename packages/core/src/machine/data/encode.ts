// Encodes values in the format that format.ts describes, and rejects values that it cannot represent.
//
// `encode` is recursive, which is fastest for the small values in commands. Snapshots use `ChunkEncoder`
// instead, which can pause in the middle of a value.

import { isBytes, isDate, isMap, isSet } from '../../realms.ts'
import { depthMax, tag } from './format.ts'
import { Writer } from './writer.ts'

/** Encoding is synchronous, so all calls share one writer and reuse its buffer. */
const writer = new Writer(depthMax)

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
  writer.reset(prefixBytes)

  // An earlier call that threw may have left its path behind.
  writer.path.length = 0

  try {
    for (const value of values) writeValue(value)
    return writer.toBytes()
  } finally {
    writer.release()
  }
}

/** Like `encodeAll`, but objects that differ only in the order of their keys get the same bytes. */
export function encodeCanonical(values: readonly unknown[]): Uint8Array {
  sortsKeys = true
  try {
    return encodeAll(values)
  } finally {
    sortsKeys = false
  }
}

function writeValue(value: unknown): void {
  if (typeof value === 'object' && value !== null) writeObject(value)
  else writer.writePrimitive(value)
}

function writeObject(value: object): void {
  writer.checkDepth()

  if (Array.isArray(value)) writeArray(value)
  else if (isMap(value)) writeMap(value)
  else if (isSet(value)) writeSet(value)
  else if (isBytes(value)) writer.writeByteArray(value)
  else if (isDate(value)) writer.writeDate(value)
  else writePlainObject(value as Record<string, unknown>)
}

function writeArray(array: readonly unknown[]): void {
  writer.writeHead(tag.array, array.length)
  for (let index = 0; index < array.length; index++) {
    writeChild(index, writer.requireItem(array, index))
  }
}

function writeMap(map: ReadonlyMap<unknown, unknown>): void {
  writer.writeHead(tag.map, map.size)
  for (const [key, value] of map) {
    writeChild(key, key)
    writeChild(key, value)
  }
}

function writeSet(set: ReadonlySet<unknown>): void {
  writer.writeHead(tag.set, set.size)
  for (const item of set) writeChild(item, item)
}

function writePlainObject(object: Record<string, unknown>): void {
  const keys = writer.writeObjectHead(object)
  const orderedKeys = sortsKeys ? keys.toSorted() : keys

  for (const key of orderedKeys) {
    writer.writeString(key)
    writeChild(key, object[key])
  }
}

/** Writes a value inside a container. `pathKey` is not written. It only locates the value in errors. */
function writeChild(pathKey: unknown, value: unknown): void {
  writer.path.push(pathKey)
  writeValue(value)
  writer.path.pop()
}
