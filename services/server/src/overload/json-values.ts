// Measures JSON before it is parsed. Its length says little about the memory that it will need, because the
// two characters `[]` take 50 bytes of heap, and a schema's error for them takes hundreds. The number of
// values is therefore counted as well.

/** Maximum number of values in one request, counting each item of an array and each field of an object. */
export const jsonValuesMax = 65_536

/**
 * Estimated memory per input value, which exists three times: as parsed JSON, decoded, and as the schema's
 * output.
 */
export const jsonValueBytes = 160

export interface JsonSize {
  readonly bytes: number

  /** Number of array items and object fields. Counting stops once it exceeds `jsonValuesMax`. */
  readonly values: number
}

export const measureJson = (json: string): JsonSize => ({
  bytes: Buffer.byteLength(json),
  values: countValues(json),
})

const quote = 0x22
const comma = 0x2c
const openingBracket = 0x5b
const backslash = 0x5c
const openingBrace = 0x7b

/**
 * Counts values without allocating. Every item or field follows a comma or an opening bracket, so it is
 * enough to count those. An empty array or object therefore counts as having one value.
 */
function countValues(json: string): number {
  let values = 0
  for (let index = 0; index < json.length && values <= jsonValuesMax; index++) {
    const code = json.charCodeAt(index)
    if (code === quote) {
      index = findClosingQuote(json, index)
    } else if (code === comma || code === openingBracket || code === openingBrace) {
      values += 1
    }
  }
  return values
}

/** Most long requests are one long string, which `indexOf` skips many times faster than a loop. */
function findClosingQuote(json: string, opening: number): number {
  let index = json.indexOf('"', opening + 1)
  while (index !== -1 && isEscaped(json, index)) index = json.indexOf('"', index + 1)

  return index === -1 ? json.length : index
}

function isEscaped(json: string, index: number): boolean {
  let backslashes = 0
  while (json.charCodeAt(index - 1 - backslashes) === backslash) backslashes += 1

  return backslashes % 2 === 1
}
