// Finds the end of an encoded value without decoding it. The format is in format.ts.

import { depthMax, firstContainer, firstTag, tag } from './format.ts'

/** Returned if bytes are missing or damaged, and for bigints and tables, whose end only the decoder finds. */
export const unknownEnd = -1

/** A length or count that takes more bytes than this is damaged. */
const lengthBytesMax = 5

/** The length that `lengthEnd` read last; 0 if it was not complete. */
let length = 0

/**
 * Returns the end of the value that starts at `start`. If it is not `unknownEnd`, `decode` accepts the value.
 */
export function valueEnd(bytes: Uint8Array, start: number, end: number, depth: number): number {
  if (start >= end) return unknownEnd
  const kind = bytes[start] as number
  if (kind < firstTag) return start + 1
  const known =
    kind < firstContainer
      ? scalarEnd(kind, bytes, start + 1, end)
      : containerEnd(kind, bytes, start + 1, end, depth)
  return known <= end ? known : unknownEnd
}

function scalarEnd(kind: number, bytes: Uint8Array, at: number, end: number): number {
  switch (kind) {
    case tag.string:
    case tag.utf16:
    case tag.bytes: {
      const start = lengthEnd(bytes, at, end)
      return start === unknownEnd ? unknownEnd : start + length
    }
    case tag.int32:
      return at + 4
    case tag.float64:
    case tag.date:
      return at + 8
    case tag.bigint:
      return unknownEnd
    default:
      return at
  }
}

function containerEnd(kind: number, bytes: Uint8Array, start: number, end: number, depth: number): number {
  if (kind >= tag.table || depth >= depthMax) return unknownEnd
  let at = lengthEnd(bytes, start, end)
  const hasStringKeys = kind === tag.object || kind === tag.bare
  const items = hasStringKeys || kind === tag.map ? 2 * length : length
  for (let item = 0; item < items && at !== unknownEnd; item++) {
    if (hasStringKeys && item % 2 === 0 && !isString(bytes[at])) return unknownEnd
    at = valueEnd(bytes, at, end, depth + 1)
  }
  return at
}

const isString = (kind: number | undefined): boolean => kind === tag.string || kind === tag.utf16

/** Reads a length into `length`, and returns its end. */
function lengthEnd(bytes: Uint8Array, start: number, end: number): number {
  length = 0
  for (let at = start, unit = 1; at < end && at < start + lengthBytesMax; at++, unit *= 0x80) {
    const byte = bytes[at] as number
    length += (byte & 0x7f) * unit
    if (byte < 0x80) return at + 1
  }
  length = 0
  return unknownEnd
}
