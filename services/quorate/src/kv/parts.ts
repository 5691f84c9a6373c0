// Splits an import into parts, each of which fits into a single request. An import makes two passes over its
// keys: the first has the store check every part, and only the second one changes anything.

import type { KeyContent } from '@quorate/client'
import { CliError, type Io, plain } from '@quorate/server/internal/command-line'
import { exitCodes, hasErrorCode } from '../errors.ts'
import { formatKeyCount } from './output.ts'

/** Describes one pass over the items of an import, each of which holds a key. */
interface Pass<Item> {
  readonly progressLabel: 'Checked' | 'Imported'

  /** Tells the user what to do if the pass fails halfway. A pass that only checks needs no advice. */
  readonly recoveryAdvice?: string

  contentOf(item: Item): KeyContent
  send(part: readonly Item[]): Promise<unknown>
}

interface ImportSize {
  keys: number

  /** The size of the keys and their values. */
  bytes: number

  /** The size of the keys alone. */
  keyBytes: number
}

const partItemsMax = 1_000

/** A part only exceeds this size if it consists of a single item. */
const partBytesMax = 1024 * 1024

/** Error messages truncate a key to this many characters. */
const shownKeyLengthMax = 200

/**
 * Sends all keys while showing the progress, and returns their total size.
 *
 * @throws {CliError} if the store rejects a key
 */
export async function sendKeysInParts<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  io: Io,
  pass: Pass<Item>,
): Promise<ImportSize> {
  const total: ImportSize = { keys: 0, bytes: 0, keyBytes: 0 }
  const describe = (item: Item): string => describeKey(pass.contentOf(item))

  async function sendAndReport(part: readonly Item[]): Promise<void> {
    await pass.send(part)
    total.keys += part.length
    io.progress?.(`${pass.progressLabel} ${formatKeyCount(total.keys)}`)
  }

  try {
    for await (const part of splitIntoParts(items, pass.contentOf)) {
      await sendWithBisection(part.items, sendAndReport, describe)
      total.bytes += part.bytes
      total.keyBytes += part.keyBytes
    }
    return total
  } catch (error) {
    if (pass.recoveryAdvice !== undefined && total.keys > 0) {
      io.problem(`The import has stopped after ${formatKeyCount(total.keys)}. ${pass.recoveryAdvice}`)
    }
    throw error
  } finally {
    io.progress?.('')
  }
}

interface Part<Item> extends Omit<ImportSize, 'keys'> {
  readonly items: Item[]
}

async function* splitIntoParts<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  contentOf: (item: Item) => KeyContent,
): AsyncGenerator<Part<Item>> {
  let part: Part<Item> = { items: [], bytes: 0, keyBytes: 0 }

  for await (const item of items) {
    const content = contentOf(item)
    const keyBytes = measureKey(content)
    const bytes = keyBytes + Buffer.byteLength(content.value, content.encoding)

    const fits = part.items.length < partItemsMax && part.bytes + bytes <= partBytesMax
    if (!fits && part.items.length > 0) {
      yield part
      part = { items: [], bytes: 0, keyBytes: 0 }
    }

    part.items.push(item)
    part.bytes += bytes
    part.keyBytes += keyBytes
  }

  if (part.items.length > 0) yield part
}

/**
 * Sends items in parts, and halves any part that the store rejects as too large or invalid. This both adapts
 * to a store with lower limits than the defaults, and narrows an error down to the item that caused it.
 *
 * @throws {CliError} if the store rejects a single item
 */
export async function sendWithBisection<Item>(
  items: readonly Item[],
  send: (part: readonly Item[]) => Promise<unknown>,
  describe: (item: Item) => string,
  partLength: number = partItemsMax,
): Promise<void> {
  for (let start = 0; start < items.length; start += partLength) {
    const part = items.slice(start, start + partLength)

    try {
      await send(part)
    } catch (error) {
      if (!hasErrorCode(error, 'too-large', 'body-too-large', 'bad-request')) throw error
      if (part.length === 1) {
        throw new CliError(
          exitCodes.failure,
          `${describe(part[0] as Item)} cannot be imported. ${plain(error.message)}`,
        )
      }

      await sendWithBisection(part, send, describe, Math.ceil(part.length / 2))
    }
  }
}

function measureKey({ key, keyBase64 }: KeyContent): number {
  return keyBase64 === undefined ? Buffer.byteLength(key) : Buffer.byteLength(keyBase64, 'base64')
}

function describeKey({ key }: KeyContent): string {
  if (key.length <= shownKeyLengthMax) return `The key '${plain(key)}'`
  return `The key '${plain(key.slice(0, shownKeyLengthMax))}...'`
}
