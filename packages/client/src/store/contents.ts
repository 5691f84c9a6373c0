// Keys and values are bytes, and appear as strings if they are UTF-8.

import { fromBase64, toBase64 } from '../base/values.ts'
import type { KeyContent } from '../types.ts'

export type KeyName = Pick<KeyContent, 'key' | 'keyBase64'>

/** The reverse of `decodeValue`. */
export const encodeValue = (value: string | Uint8Array): Pick<KeyContent, 'value' | 'encoding'> =>
  ArrayBuffer.isView(value) ? { value: toBase64(value), encoding: 'base64' } : { value }

/** Returns a value as `put` takes it: as text, or as bytes if it is not UTF-8. */
export function decodeValue({
  value,
  encoding,
}: Pick<KeyContent, 'value' | 'encoding'>): string | Uint8Array {
  return encoding === undefined ? value : fromBase64(value)
}
