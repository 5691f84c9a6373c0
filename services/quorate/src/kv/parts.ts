// Sends the keys of an import in parts, each of which is one command.

import { type KeyContent, ServiceError } from '@quorate/client'
import type { Io } from '@quorate/server/command-line'
import { CliError } from '@quorate/server/command-line'
import { countKeys } from './output.ts'

/** A part takes no further key beyond these. */
export const part = { keysMax: 1_000, bytesMax: 1024 * 1024 }

interface Target<Item> {
  contentOf(item: Item): KeyContent
  send(items: readonly Item[]): Promise<unknown>
  /** Says what to do after a failure in the middle. */
  readonly advice: string
}

/** Returns the number of keys. */
export async function sendInParts<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  io: Io,
  { contentOf, send, advice }: Target<Item>,
): Promise<number> {
  let imported = 0
  const sendPart = async (keys: readonly Item[]): Promise<void> => {
    try {
      await send(keys)
      imported += keys.length
      io.progress?.(countKeys(imported))
    } catch (error) {
      if (!(error instanceof ServiceError && error.code === 'too-large')) throw error
      if (keys.length === 1)
        throw new CliError(1, `'${contentOf(keys[0] as Item).key}' is too large. ${error.message}`)
      // The limits of this store are lower than the defaults.
      await sendPart(keys.slice(0, keys.length >> 1))
      await sendPart(keys.slice(keys.length >> 1))
    }
  }
  let [keys, bytes] = [[] as Item[], 0]
  try {
    for await (const item of items) {
      const { key, value } = contentOf(item)
      const size = Buffer.byteLength(key) + Buffer.byteLength(value)
      if (keys.length === part.keysMax || (keys.length > 0 && bytes + size > part.bytesMax)) {
        await sendPart(keys)
        ;[keys, bytes] = [[], 0]
      }
      keys.push(item)
      bytes += size
    }
    if (keys.length > 0) await sendPart(keys)
  } catch (error) {
    if (imported > 0) io.problem(`The import has stopped after ${countKeys(imported)}. ${advice}`)
    throw error
  } finally {
    io.progress?.('')
  }
  return imported
}
