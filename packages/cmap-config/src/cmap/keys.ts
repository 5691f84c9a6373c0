// The keys of CMAP, Corosync's configuration map: which names are valid, how they are passed to and from
// libcmap, and how errors name them. libcmap reports only a status code, so `addKeyHint` adds the key and
// what the code means for it.

import { CorosyncError, checkType } from '@quorate/corosync-ffi'

/** Size of the longest key (CMAP_KEYNAME_MAXLEN) with its NUL. */
export const keyMemoryBytes: number = 255 + 1

/**
 * Encodes a key or a prefix with a final NUL. The daemon checks which characters are allowed.
 *
 * libcmap must not get a key that is too long: if it rejects one in cmap_iter_init(3) or cmap_track_add(3),
 * the connection can never be freed.
 */
export function encodeKey(key: string, call: string): Uint8Array {
  checkType(call, 'A key or prefix', key, 'string')
  if (key.includes('\0')) throw new RangeError(`${call}: the key ${JSON.stringify(key)} contains a NUL.`)

  const bytes = Buffer.from(`${key}\0`)
  if (bytes.length > keyMemoryBytes) throw addKeyHint(new CorosyncError('CS_ERR_NAME_TOO_LONG', call), key)
  return bytes
}

/** Describes what `isKey` accepts, for error messages. */
export const keyRule = '3 to 255 characters of A-Z, a-z, 0-9 and ._-/:'

export function isKey(key: string): boolean {
  return /^[A-Za-z0-9._/:-]{3,255}$/.test(key)
}

/** Decodes the key in `memory` up to its NUL. */
export function decodeKey(memory: Buffer): string {
  return memory.toString('latin1', 0, memory.indexOf(0))
}

const keyHints: Readonly<Record<string, (key: string, call: string) => string>> = {
  CS_ERR_NOT_EXIST: (key) => `The map has no key "${key}". corosync-cmapctl lists the existing keys.`,
  CS_ERR_ACCESS: (key) =>
    `"${key}" is read-only. If it is set in corosync.conf, change it there on every node, then run corosync-cfgtool -R.`,
  CS_ERR_NAME_TOO_LONG: (key) => `"${key}" is not a valid key. A key has ${keyRule}.`,
  CS_ERR_INVALID_PARAM: (key, call) =>
    call === 'cmap_set'
      ? `The value for "${key}" is longer than 16,384 bytes.`
      : `${call} needs an integer, and "${key}" has another type.`,
  CS_ERR_NOT_SUPPORTED: (key, call) => `The map does not support ${call} with "${key}".`,
}

/** Returns a libcmap error with a hint that names the key. Other errors are returned unchanged. */
export function addKeyHint(error: unknown, key: string): unknown {
  if (!(error instanceof CorosyncError)) return error

  const explain = keyHints[error.code]
  return explain === undefined ? error : new CorosyncError(error.code, error.call, explain(key, error.call))
}
