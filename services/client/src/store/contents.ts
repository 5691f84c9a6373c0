// The store's keys and values are bytes. Its API sends them as strings if they are valid UTF-8, and as Base64
// otherwise.

import { base64 } from '@scure/base'
import { throwInvalidField } from '../base/encode.ts'
import { formatBase64 } from '../base/values.ts'
import type { KeyContent } from '../types.ts'

/** Identifies a key. `keyBase64` is present if the key is not valid UTF-8. */
export type KeyName = Pick<KeyContent, 'key' | 'keyBase64'>

/** Encodes a value for the API. This is the inverse of `decodeValue`. */
export function encodeValue(value: string | Uint8Array): Pick<KeyContent, 'value' | 'encoding'> {
  if (ArrayBuffer.isView(value)) return { value: formatBase64(value), encoding: 'base64' }
  return { value }
}

/** Returns a value in the form that `put` accepts: a string, or bytes if it is not valid UTF-8. */
export function decodeValue({
  value,
  encoding,
}: Pick<KeyContent, 'value' | 'encoding'>): string | Uint8Array {
  return encoding === undefined ? value : base64.decode(value)
}

/** The fields with which `get`, `list` and `watch` describe a stored key. */
const metadataFields = new Set(['type', 'revision', 'expiresAtMs', 'lease'])

/**
 * Returns the content of an item of `putAll`, which may be a key that was read from the store.
 *
 * @throws {ServiceError} `bad-request` if it has any other field, such as `ttlMs`
 */
export function pickContent({ key, keyBase64, value, encoding, ...rest }: KeyContent): KeyContent {
  // Without a revision, the item does not come from the store, so its author expects an expiry to apply.
  const wasRead = 'revision' in rest
  const unknown = Object.keys(rest).find((name) => !wasRead || !metadataFields.has(name))
  if (unknown !== undefined) {
    throwInvalidField('An item of putAll', 'have only the fields key, keyBase64, value and encoding', unknown)
  }

  return { key, keyBase64, value, encoding }
}
