// Values that are not text, in hex.

import { decodeValue, type KeyContent } from '@quorate/client'

type Content = Pick<KeyContent, 'value' | 'encoding'>

/** Protobuf, as Kubernetes stores it, is often valid UTF-8. Its control characters tell it from text. */
export const isBinary = ({ value, encoding }: Content): boolean =>
  // biome-ignore lint/suspicious/noControlCharactersInRegex: all of them, except white space and escape
  encoding !== undefined || /[\x00-\x08\x0e-\x1a\x1c-\x1f]/.test(value)

export function toBytes(content: Content): Uint8Array {
  const value = decodeValue(content)
  return typeof value === 'string' ? new TextEncoder().encode(value) : value
}

/** Example: `6b 38 73 00 …`. */
export const formatHex = (bytes: Uint8Array, bytesMax = 16): string =>
  Array.from(bytes.subarray(0, bytesMax), (byte) => byte.toString(16).padStart(2, '0')).join(' ') +
  (bytes.length > bytesMax ? ' …' : '')

/**
 * Returns lines like those of `hexdump -C`: the offset, `width` bytes in hex, and the same bytes in ASCII.
 */
export function formatHexDump(bytes: Uint8Array, width: number): string {
  return Array.from({ length: Math.ceil(bytes.length / width) }, (_, line) => {
    const part = bytes.subarray(line * width, (line + 1) * width)
    const ascii = String.fromCharCode(...part).replace(/[^ -~]/g, '.')
    return `${(line * width).toString(16).padStart(4, '0')}  ${formatHex(part, width).padEnd(3 * width)} ${ascii}`
  }).join('\n')
}
