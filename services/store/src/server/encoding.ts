// Converts keys and values between the store's bytes and JSON. Most of them are valid UTF-8 and appear as
// plain strings. Anything else is sent as base64.

import { isUtf8 } from 'node:buffer'
import type { KeyContent, KeyName } from '@quorate/client'
import { encodeKey, type Key, keyBytes, type PackedValue, unpackValue } from '../machine/state.ts'

export interface DecodedContent {
  readonly key: Key
  readonly value: Buffer
}

const nonAsciiByte = /[\x80-\xff]/

/**
 * Returns the JSON fields for a key. If it is not valid UTF-8, `key` contains replacement characters, and
 * `keyBase64` holds the exact bytes.
 */
export function showName(key: Key): KeyName {
  // Keys are stored as Latin-1 strings, so an ASCII key needs no conversion.
  if (!nonAsciiByte.test(key)) return { key }

  const bytes = keyBytes(key)
  if (isUtf8(bytes)) return { key: bytes.toString() }
  return { key: bytes.toString(), keyBase64: bytes.toString('base64') }
}

/** Returns the JSON fields for a value. */
export function showValue(value: PackedValue): Pick<KeyContent, 'value' | 'encoding'> {
  if (typeof value === 'string' && !nonAsciiByte.test(value)) return { value }

  const bytes = unpackValue(value)
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (isUtf8(buffer)) return { value: buffer.toString() }
  return { value: buffer.toString('base64'), encoding: 'base64' }
}

/** The inverse of `showName` and `showValue`. */
export function decodeContent({ key, keyBase64, value, encoding }: KeyContent): DecodedContent {
  const exactKey = keyBase64 === undefined ? key : Buffer.from(keyBase64, 'base64')
  return { key: encodeKey(exactKey), value: Buffer.from(value, encoding) }
}

/** Encodes a key for use in a pagination cursor. */
export const keyToCursor = (key: Key): string => keyBytes(key).toString('base64url')

/** The inverse of `keyToCursor`. */
export const cursorToKey = (cursor: string): Key => Buffer.from(cursor, 'base64url').toString('latin1')
