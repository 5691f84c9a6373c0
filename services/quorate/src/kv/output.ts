// Formats keys and values for the terminal.

import type { KeyContent, KeyName } from '@quorate/client'
import { type Io, plain } from '@quorate/server/internal/command-line'
import { abbreviate, type OutputOptions } from '../text.ts'

/** Formats a number of keys with thousands separators, as in `1,500 keys`. */
export function formatKeyCount(count: number): string {
  return count === 1 ? '1 key' : `${count.toLocaleString('en')} keys`
}

/** Prints the keys that a command would delete without `--dry-run`. */
export async function previewDeletion(
  keys: AsyncIterable<KeyName> | Iterable<KeyName>,
  { json }: OutputOptions,
  io: Io,
): Promise<void> {
  let count = 0
  for await (const { key, keyBase64 } of keys) {
    await io.out(json ? JSON.stringify({ key, keyBase64 }) : plain(key))
    count += 1
  }

  if (!json) await io.out(`Would delete ${formatKeyCount(count)}`)
}

/** Describes a value in one line. Only binary values have an `encoding`, and we show their size. */
export function describeValue({ value, encoding }: Pick<KeyContent, 'value' | 'encoding'>): string {
  if (encoding === undefined) return abbreviate(value)

  const bytes = Buffer.byteLength(value, encoding)
  return `(${bytes.toLocaleString('en')} ${bytes === 1 ? 'byte' : 'bytes'} of binary data)`
}
