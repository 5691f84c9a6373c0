// Makes the store's keys and values readable where they appear in the log or in the state.
//
// The store keeps a key, and a short value, as a string with one character per byte, so that `café` looks like
// `cafÃ©`. A longer value is a byte array, which the nodes send as `{ $bytes: HEX }`. They may truncate either
// form, and then append an ellipsis.

/** The name of the store in a combined machine. */
export const storePart = 'store'

const ellipsis = '…'

/** A longer value is decoded only in part, because a search converts every value in the log. */
const decodedBytesMax = 4_096

/** The fields of the store's inputs, results and rows that hold a key or a value. */
const byteFields: ReadonlySet<string> = new Set(['key', 'from', 'below', 'value'])

/** All control characters except whitespace and escape. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are what it looks for
const controlCharacter = /[\x00-\x08\x0e-\x1a\x1c-\x1f]/

/**
 * Valid UTF-8 is not necessarily text: the Protobuf that Kubernetes stores often differs only by its control
 * characters.
 */
export function hasControlCharacters(text: string): boolean {
  return controlCharacter.test(text)
}

/** Formats the first `bytesMax` bytes. Example: `6b 38 73 00 …`. */
export function formatHex(bytes: Uint8Array, bytesMax = 16): string {
  const hex = Array.from(bytes.subarray(0, bytesMax), (byte) => byte.toString(16).padStart(2, '0')).join(' ')
  return bytes.length > bytesMax ? `${hex} ${ellipsis}` : hex
}

/** Replaces all keys and values in a tagged value of the store by their text. Binary ones stay as they are. */
export function decodeStoreValues(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(decodeStoreValues)

  const fields = Object.entries(value).map(([name, field]) => {
    if (!byteFields.has(name)) return [name, decodeStoreValues(field)]
    if (typeof field === 'string') return [name, decodeStoreKey(field) ?? field]
    return [name, typeof field?.$bytes === 'string' ? (decodeHexText(field.$bytes) ?? field) : field]
  })
  return Object.fromEntries(fields)
}

/** Returns the text of a string that has one character per byte, or `null` if the bytes are not UTF-8. */
export function decodeStoreKey(key: string): string | null {
  const isTruncated = key.endsWith(ellipsis)
  const characters = isTruncated ? key.slice(0, -ellipsis.length) : key
  if (/[\u0100-\uffff]/.test(characters)) return null

  const bytes = Uint8Array.from(characters, (character) => character.charCodeAt(0))
  return decodeUtf8(bytes, isTruncated)
}

/** Parses the whole bytes at the start of `hex`, up to `bytesMax`. */
function parseHex(hex: string, bytesMax: number): Uint8Array {
  const pairs = hex.slice(0, 2 * bytesMax).match(/[\da-f]{2}/g) ?? []
  return Uint8Array.from(pairs, (pair) => Number.parseInt(pair, 16))
}

function decodeHexText(hex: string): string | null {
  const bytes = parseHex(hex, decodedBytesMax)
  const text = decodeUtf8(bytes, hex.length > 2 * bytes.length)
  return text === null || hasControlCharacters(text) ? null : text
}

function decodeUtf8(bytes: Uint8Array, isTruncated: boolean): string | null {
  try {
    // With `stream`, the decoder holds back a character that the truncation has cut in two.
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: isTruncated })
    return isTruncated ? text + ellipsis : text
  } catch {
    // The bytes are not UTF-8.
    return null
  }
}
