// Keys and values in JSON. Most are text, and appear as it is.

import { isUtf8 } from 'node:buffer'
import type { KeyContent, KeyName } from '@quorate/client'
import { encodeKey, type Key, keyBytes } from '../machine/state.ts'

/** Returns a key as it appears in JSON. */
export function showName(key: Key): KeyName {
  if (!/[\x80-\xff]/.test(key)) return { key }
  const bytes = keyBytes(key)
  return { key: bytes.toString(), ...(!isUtf8(bytes) && { keyBase64: bytes.toString('base64') }) }
}

/** Returns a value as it appears in JSON. */
export function showValue(value: Uint8Array): Pick<KeyContent, 'value' | 'encoding'> {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length)
  return isUtf8(bytes) ? { value: bytes.toString() } : { value: bytes.toString('base64'), encoding: 'base64' }
}

export const readContent = ({ key, keyBase64, value, encoding }: KeyContent) => ({
  key: encodeKey(keyBase64 === undefined ? key : Buffer.from(keyBase64, 'base64')),
  value: Buffer.from(value, encoding),
})
