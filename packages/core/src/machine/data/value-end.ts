// Finds the end of an encoded value (see format.ts) without decoding it or allocating anything. Every
// function takes the offset `limit` at which the available input ends.

import { depthMax, firstContainer, firstTag, tag } from './format.ts'

/** Returned for missing or corrupt bytes, and for bigints and tables, which only the decoder validates. */
export const unknownEnd = -1

/** A length or count that takes more bytes than this is corrupt. */
const lengthBytesMax = 5

const int32Bytes = 4
const float64Bytes = 8

/** The second result of `scanLength`. Returning both results in an object would cost an allocation. */
let scannedLength = 0

/**
 * Returns the offset just past the value at `start`. Any result other than `unknownEnd` guarantees that
 * `decode` accepts the value.
 *
 * @param depth the number of containers that enclose the value
 */
export function findValueEnd(bytes: Uint8Array, start: number, limit: number, depth: number): number {
  if (start >= limit) return unknownEnd

  const kind = bytes[start] as number
  const contentStart = start + 1
  if (kind < firstTag) return contentStart

  const end =
    kind < firstContainer
      ? findScalarEnd(kind, bytes, contentStart, limit)
      : findContainerEnd(kind, bytes, contentStart, limit, depth)
  return end <= limit ? end : unknownEnd
}

function findScalarEnd(kind: number, bytes: Uint8Array, start: number, limit: number): number {
  switch (kind) {
    case tag.string:
    case tag.utf16:
    case tag.bytes: {
      const dataStart = scanLength(bytes, start, limit)
      return dataStart === unknownEnd ? unknownEnd : dataStart + scannedLength
    }
    case tag.int32:
      return start + int32Bytes
    case tag.float64:
    case tag.date:
      return start + float64Bytes
    case tag.bigint:
      return unknownEnd
    default:
      // `undefined`, `null` and the booleans have no content.
      return start
  }
}

function findContainerEnd(
  kind: number,
  bytes: Uint8Array,
  start: number,
  limit: number,
  depth: number,
): number {
  if (kind >= tag.table || depth >= depthMax) return unknownEnd

  let offset = scanLength(bytes, start, limit)
  if (offset === unknownEnd) return unknownEnd

  const isObject = kind === tag.object || kind === tag.bare
  const hasKeys = isObject || kind === tag.map
  const valueCount = hasKeys ? 2 * scannedLength : scannedLength

  for (let index = 0; index < valueCount; index++) {
    const isPropertyName = isObject && index % 2 === 0
    if (isPropertyName && !isStringKind(bytes[offset])) return unknownEnd

    offset = findValueEnd(bytes, offset, limit, depth + 1)
    if (offset === unknownEnd) return unknownEnd
  }
  return offset
}

function isStringKind(kind: number | undefined): boolean {
  return kind === tag.string || kind === tag.utf16
}

/** Reads a LEB128 integer into `scannedLength`, and returns the offset just past it, or `unknownEnd`. */
function scanLength(bytes: Uint8Array, start: number, limit: number): number {
  scannedLength = 0
  let weight = 1

  for (let offset = start; offset < limit && offset < start + lengthBytesMax; offset++) {
    const byte = bytes[offset] as number
    scannedLength += (byte & 0x7f) * weight
    if (byte < 0x80) return offset + 1
    weight *= 0x80
  }
  return unknownEnd
}
