// Keys and values for people.

import type { KeyContent, KeyName } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { plain } from '@quorate/server/internal/command-line'
import { brief } from '../text.ts'

export const countKeys = (count: number): string =>
  `${count.toLocaleString('en')} ${count === 1 ? 'key' : 'keys'}`

/** Prints the keys that a command would delete without `--dry-run`. */
export async function previewDeletion(
  keys: AsyncIterable<KeyName> | Iterable<KeyName>,
  json: boolean,
  io: Io,
): Promise<void> {
  let count = 0
  for await (const { key, keyBase64 } of keys) {
    await io.out(json ? JSON.stringify({ key, keyBase64 }) : plain(key))
    count += 1
  }
  if (!json) await io.out(`Would delete ${countKeys(count)}`)
}

/** Describes a value in one line. */
export const describeValue = ({ value, encoding }: Pick<KeyContent, 'value' | 'encoding'>): string =>
  encoding === undefined
    ? brief(value)
    : `(${Buffer.byteLength(value, encoding).toLocaleString('en')} bytes of binary data)`
