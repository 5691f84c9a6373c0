// Keys and values in JSON. Most are text, and appear as it is.

import { isUtf8 } from 'node:buffer'
import type { KeyValue } from '@quorate/client'
import { type Key, keyBytes } from '../machine/state.ts'

type Shown = Pick<KeyValue, 'key' | 'value' | 'encoding'>

/** A value that is not UTF-8 appears in base64. A key that is not UTF-8 appears with replacement characters. */
export function showText(key: Key): Pick<Shown, 'key'>
export function showText(key: Key, value: Uint8Array): Shown
export function showText(key: Key, value?: Uint8Array): Partial<Shown> {
  const name = keyBytes(key).toString()
  if (value === undefined) return { key: name }
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length)
  return isUtf8(bytes)
    ? { key: name, value: bytes.toString() }
    : { key: name, value: bytes.toString('base64'), encoding: 'base64' }
}
