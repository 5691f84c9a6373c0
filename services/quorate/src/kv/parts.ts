// Sends the keys of an import in parts, each of which is one request. An import does this twice: first it has
// the store check all parts, and only then it changes anything.

import { type KeyContent, ServiceError } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { CliError, plain } from '@quorate/server/internal/command-line'
import { countKeys } from './output.ts'

/** A part takes no further key beyond these. */
const part = { keysMax: 1_000, bytesMax: 1024 * 1024 }

/** An error shows this many characters of a key. */
const shownLengthMax = 200

/** Errors that are due to the size of a part, or to one of its items. */
const contentCodes = ['too-large', 'body-too-large', 'bad-request']

interface Target<Item> {
  contentOf(item: Item): KeyContent
  send(items: readonly Item[]): Promise<unknown>
  /** Says what to do after a failure in the middle. `null` if `send` only checks. */
  readonly advice: string | null
}

/**
 * Returns the number of keys, and their size with and without their values.
 *
 * @throws {CliError} the store rejects a key
 */
export async function sendInParts<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  io: Io,
  { contentOf, send, advice }: Target<Item>,
): Promise<{ keys: number; bytes: number; keyBytes: number }> {
  const total = { keys: 0, bytes: 0, keyBytes: 0 }
  const sendPart = async (keys: readonly Item[]): Promise<void> => {
    await send(keys)
    total.keys += keys.length
    io.progress?.(`${advice === null ? 'Checked' : 'Imported'} ${countKeys(total.keys)}`)
  }
  const describe = (item: Item): string => {
    const { key } = contentOf(item)
    return `The key '${plain(key.slice(0, shownLengthMax))}${key.length > shownLengthMax ? '...' : ''}'`
  }
  let keys = [] as Item[]
  let bytes = 0
  try {
    for await (const item of items) {
      const { key, keyBase64, value, encoding } = contentOf(item)
      const keySize =
        keyBase64 === undefined ? Buffer.byteLength(key) : Buffer.byteLength(keyBase64, 'base64')
      const size = keySize + Buffer.byteLength(value, encoding)
      if (keys.length === part.keysMax || (keys.length > 0 && bytes + size > part.bytesMax)) {
        await sendAll(keys, sendPart, describe)
        ;[keys, bytes] = [[], 0]
      }
      keys.push(item)
      bytes += size
      total.bytes += size
      total.keyBytes += keySize
    }
    await sendAll(keys, sendPart, describe)
  } catch (error) {
    if (advice !== null && total.keys > 0) {
      io.problem(`The import has stopped after ${countKeys(total.keys)}. ${advice}`)
    }
    throw error
  } finally {
    io.progress?.('')
  }
  return total
}

/**
 * Sends items in parts that the store accepts. It halves a part that is too large or invalid, because the
 * store may have lower limits than the defaults, and to find the item at fault.
 *
 * @throws {CliError} the store rejects a single item
 */
export async function sendAll<Item>(
  items: readonly Item[],
  send: (items: readonly Item[]) => Promise<unknown>,
  describe: (item: Item) => string,
  countMax: number = part.keysMax,
): Promise<void> {
  for (let start = 0; start < items.length; start += countMax) {
    const some = items.slice(start, start + countMax)
    try {
      await send(some)
    } catch (error) {
      if (!(error instanceof ServiceError && contentCodes.includes(error.code))) throw error
      if (some.length === 1) {
        throw new CliError(1, `${describe(some[0] as Item)} cannot be imported. ${plain(error.message)}`)
      }
      await sendAll(some, send, describe, Math.ceil(some.length / 2))
    }
  }
}
