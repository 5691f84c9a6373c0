// Detects binary values in the store and formats them as hex.

import { decodeValue, type KeyContent } from '@quorate/client'

type Content = Pick<KeyContent, 'value' | 'encoding'>

/** All control characters except whitespace and escape. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are what it looks for
const controlCharacter = /[\x00-\x08\x0e-\x1a\x1c-\x1f]/

const unprintableCharacters = /[^ -~]/g

/** Each byte takes two hex digits and a space. */
const columnsPerByte = 3

/**
 * Valid UTF-8 is not necessarily text: the Protobuf that Kubernetes stores often differs only by its control
 * characters.
 */
export function isBinary({ value, encoding }: Content): boolean {
  return encoding !== undefined || controlCharacter.test(value)
}

export function toBytes(content: Content): Uint8Array {
  const value = decodeValue(content)
  return typeof value === 'string' ? new TextEncoder().encode(value) : value
}

/** Formats the first `bytesMax` bytes. Example: `6b 38 73 00 …`. */
export function formatHex(bytes: Uint8Array, bytesMax = 16): string {
  const hex = Array.from(bytes.subarray(0, bytesMax), (byte) => byte.toString(16).padStart(2, '0')).join(' ')
  return bytes.length > bytesMax ? `${hex} …` : hex
}

/** Formats bytes like `hexdump -C`: each line has an offset, bytes in hex, and the same bytes in ASCII. */
export function formatHexDump(bytes: Uint8Array, bytesPerLine: number): string {
  const lines: string[] = []

  for (let offset = 0; offset < bytes.length; offset += bytesPerLine) {
    const lineBytes = bytes.subarray(offset, offset + bytesPerLine)
    const address = offset.toString(16).padStart(4, '0')
    const hex = formatHex(lineBytes, bytesPerLine).padEnd(columnsPerByte * bytesPerLine)
    const ascii = String.fromCharCode(...lineBytes).replace(unprintableCharacters, '.')
    lines.push(`${address}  ${hex} ${ascii}`)
  }
  return lines.join('\n')
}
