// Detects binary values in the store and formats them as hex.

import { decodeValue, type KeyContent } from '@quorate/client'
import { formatHex, hasControlCharacters } from '@quorate/client/internal'

type Content = Pick<KeyContent, 'value' | 'encoding'>

const unprintableCharacters = /[^ -~]/g

/** Each byte takes two hex digits and a space. */
const columnsPerByte = 3

export function isBinary({ value, encoding }: Content): boolean {
  return encoding !== undefined || hasControlCharacters(value)
}

export function toBytes(content: Content): Uint8Array {
  const value = decodeValue(content)
  return typeof value === 'string' ? new TextEncoder().encode(value) : value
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
