// Decodes values from the format that format.ts describes. The format has no checksum, so corrupt bytes
// either cause a `Malformed` error or decode to a different value.
//
// `decode` is recursive and needs the complete input. It is almost twice as fast as `ChunkDecoder`, which can
// decode a snapshot while its bytes are still arriving.

import { depthMax, firstContainer, tag } from './format.ts'
import { Reader, throwMalformed } from './reader.ts'

/** Every value takes at least one byte, so a key and its value take at least two. */
const itemBytesMin = 1
const pairBytesMin = 2

/** @throws {QuorateError} `Malformed` if bytes are missing, corrupt or left over */
export function decode(bytes: Uint8Array): unknown {
  const reader = new Reader(bytes)
  const value = decodeNext(reader)
  reader.checkAtEnd()
  return value
}

/**
 * Decodes the value at the reader's position.
 *
 * @param depth the number of containers that enclose the value
 */
export function decodeNext(reader: Reader, depth = 0): unknown {
  const kind = reader.readByte()
  return kind < firstContainer ? reader.readScalar(kind) : readContainer(kind, reader, depth + 1)
}

function readContainer(kind: number, reader: Reader, depth: number): unknown {
  switch (kind) {
    case tag.object:
      return readProperties({}, reader, depth)
    case tag.array:
      return readItems(reader, depth)
    case tag.set:
      return new Set(readItems(reader, depth))
    case tag.map:
      return readMap(reader, depth)
    case tag.bare:
      return readProperties(Object.create(null), reader, depth)
    default:
      return throwUnknownKind(kind)
  }
}

function readItems(reader: Reader, depth: number): unknown[] {
  const count = readCount(reader, itemBytesMin, depth)

  const items: unknown[] = []
  for (let index = 0; index < count; index++) {
    items.push(decodeNext(reader, depth))
  }
  return items
}

function readMap(reader: Reader, depth: number): Map<unknown, unknown> {
  const count = readCount(reader, pairBytesMin, depth)

  const map = new Map<unknown, unknown>()
  for (let index = 0; index < count; index++) {
    const key = decodeNext(reader, depth)
    map.set(key, decodeNext(reader, depth))
  }
  return map
}

function readProperties(target: Record<string, unknown>, reader: Reader, depth: number): object {
  const count = readCount(reader, pairBytesMin, depth)

  for (let index = 0; index < count; index++) {
    const key = requireStringKey(decodeNext(reader, depth))
    setProperty(target, key, decodeNext(reader, depth))
  }
  return target
}

/**
 * Reads a container's count and checks it against the remaining input, so that a corrupt count cannot exhaust
 * memory.
 */
function readCount(reader: Reader, bytesPerItemMin: number, depth: number): number {
  checkDepth(depth)

  const count = reader.readLength()
  if (count * bytesPerItemMin > reader.remainingBytes) throwMalformed('a count is too high')
  return count
}

/** @param depth the number of open containers, including the one that is being opened */
export function checkDepth(depth: number, limit: number = depthMax): void {
  if (depth > limit) throwMalformed('they nest too deeply')
}

export function requireStringKey(key: unknown): string {
  if (typeof key !== 'string') throwMalformed('a key is not a string')
  return key
}

export function throwUnknownKind(kind: number): never {
  throwMalformed(`no value starts with ${kind}`)
}

/** Sets an own property, even if it is named `__proto__`, where an assignment would change the prototype. */
export function setProperty(object: Record<string, unknown>, key: string, value: unknown): void {
  if (key === '__proto__') {
    Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true })
  } else {
    object[key] = value
  }
}
