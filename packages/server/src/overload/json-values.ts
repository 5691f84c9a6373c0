// Limits what a JSON text becomes once it is parsed. Its length says little about that: the two characters
// `[]` take 50 bytes of heap, and a schema's error for them takes hundreds.

/** Maximum number of values in one request, counting each item of an array and each field of an object. */
export const jsonValuesMax = 65_536

/**
 * Estimated memory of one value of an input, which exists as JSON, decoded, and as its schema has parsed it.
 */
export const jsonValueBytes = 160

export interface JsonSize {
  readonly bytes: number
  /** As `countValues` returns it. */
  readonly values: number
}

export const measureJson = (json: string): JsonSize => ({
  bytes: Buffer.byteLength(json),
  values: countValues(json),
})

const quote = 0x22
const comma = 0x2c
const bracket = 0x5b
const backslash = 0x5c
const brace = 0x7b

/**
 * Allocates nothing, and stops above `jsonValuesMax`. An empty array or object counts as having one value.
 */
function countValues(json: string): number {
  let values = 0
  for (let at = 0; at < json.length && values <= jsonValuesMax; at++) {
    const code = json.charCodeAt(at)
    if (code === quote) at = findClosingQuote(json, at)
    else if (code === comma || code === bracket || code === brace) values += 1
  }
  return values
}

/** Most long requests are one long string, which `indexOf` skips many times faster than a loop. */
function findClosingQuote(json: string, opening: number): number {
  for (let at = json.indexOf('"', opening + 1); at !== -1; at = json.indexOf('"', at + 1)) {
    let backslashes = 0
    while (json.charCodeAt(at - 1 - backslashes) === backslash) backslashes += 1
    if (backslashes % 2 === 0) return at
  }
  return json.length
}
