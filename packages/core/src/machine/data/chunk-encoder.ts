// Encodes a value in chunks, so that a large one does not block the event loop. Together, the chunks are the
// bytes that `encode` would return.
//
// Recursion could not pause between chunks. So each open container is a generator: it writes its own head and
// keys, and yields the items for the encoder to write.

import { TableTree } from '../tables/table-tree.ts'
import { Writer } from './encode.ts'
import { snapshotDepthMax, tag } from './format.ts'
import { PackedValue } from './frozen-copy.ts'

interface Chunk {
  /** Must not be changed. */
  readonly bytes: Uint8Array
  /** Whether this is the last chunk. Later chunks are empty. */
  readonly isLast: boolean
}

type Items = Iterator<unknown, void>

export class ChunkEncoder {
  readonly #writer = new Writer(snapshotDepthMax)
  /** The open containers, the outermost first. */
  readonly #open: Items[]
  /** Encoded bytes that belong to the next chunks. A long string is encoded as a whole, and then cut. */
  #rest: Uint8Array = new Uint8Array(0)
  #error: unknown = null

  /** @param value may contain tables, and everything that `encode` accepts. It must not change any more */
  constructor(value: unknown) {
    this.#open = [[value].values()]
  }

  /**
   * Returns the next chunk. It has `bytes` bytes, or fewer if it is the last one. The time depends on
   * `bytes`, not on the size of the value. Only a long string or Uint8Array, or an object with very many
   * keys, takes longer. After an error, later calls throw the same error.
   */
  next(bytes: number): Chunk {
    if (!Number.isSafeInteger(bytes) || bytes < 1) {
      throw new RangeError(`The size of a chunk must be an integer of at least 1 (got ${bytes})`)
    }
    if (this.#error !== null) throw this.#error
    if (this.#open.length > 0 && this.#rest.length <= bytes) this.#fill(bytes)
    const chunk = this.#rest.subarray(0, bytes)
    this.#rest = this.#rest.subarray(bytes)
    return { bytes: chunk, isLast: this.#rest.length === 0 }
  }

  /**
   * Fills `#rest` with more than `bytes` bytes, or with all that remains of the value. So only the last chunk
   * empties `#rest`.
   */
  #fill(bytes: number): void {
    const writer = this.#writer
    writer.begin()
    writer.raw(this.#rest)
    try {
      while (this.#open.length > 0 && writer.position <= bytes) this.#advance()
      this.#rest = writer.takeBytes()
    } catch (error) {
      this.#error = error
      throw error
    } finally {
      writer.release()
    }
  }

  /** Writes the next item of the innermost container, or closes the container if it has no more. */
  #advance(): void {
    const { done, value } = (this.#open[this.#open.length - 1] as Items).next()
    if (done) this.#open.pop()
    else if (typeof value === 'object' && value !== null) this.#writeObject(value)
    else this.#writer.primitive(value)
  }

  #writeObject(value: object): void {
    const writer = this.#writer
    writer.checkDepth()
    if (value instanceof Uint8Array) writer.bytes(value)
    else if (value instanceof PackedValue) writer.raw(value.bytes as Uint8Array)
    else if (value instanceof Date) writer.date(value)
    else this.#open.push(itemsOf(value, writer))
  }
}

function itemsOf(value: object, writer: Writer): Items {
  if (Array.isArray(value)) return arrayItems(value, writer)
  if (value instanceof Map) return mapItems(value, writer)
  if (value instanceof Set) return setItems(value, writer)
  if (value instanceof TableTree) return tableItems(value, writer)
  return objectItems(value as Readonly<Record<string, unknown>>, writer)
}

function* arrayItems(array: readonly unknown[], writer: Writer): Items {
  writer.head(tag.array, array.length)
  for (let at = 0; at < array.length; at++) {
    const item = writer.item(array, at)
    writer.path.push(at)
    yield item
    writer.path.pop()
  }
}

function* mapItems(map: ReadonlyMap<unknown, unknown>, writer: Writer): Items {
  writer.head(tag.map, map.size)
  for (const [key, value] of map) {
    writer.path.push(key)
    yield key
    yield value
    writer.path.pop()
  }
}

function* setItems(set: ReadonlySet<unknown>, writer: Writer): Items {
  writer.head(tag.set, set.size)
  for (const item of set) {
    writer.path.push(item)
    yield item
    writer.path.pop()
  }
}

function* objectItems(object: Readonly<Record<string, unknown>>, writer: Writer): Items {
  for (const key of writer.objectHead(object)) {
    writer.string(key)
    writer.path.push(key)
    yield object[key]
    writer.path.pop()
  }
}

/** @param tree a snapshot, which never changes */
function* tableItems(tree: TableTree, writer: Writer): Items {
  writer.headWithoutCount(tag.table)
  for (const number of [tree.size, tree.hash.low, tree.hash.high, tree.entryBytes]) writer.primitive(number)
  for (const [key, value] of tree.packedPairs()) {
    writer.string(key)
    writer.path.push(key)
    yield value
    writer.path.pop()
  }
}
