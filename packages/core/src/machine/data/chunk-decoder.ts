// Decodes a snapshot while its bytes arrive, in chunks that can end anywhere. Recursion could not pause at
// the end of a chunk. So each open container is built by a generator, which waits for its next item.

import { freeze } from 'immer'
import { EntryHash, TableTree } from '../tables/table-tree.ts'
import { asKey, checkDepth, malformed, Reader, setProperty, unknownKind } from './decode.ts'
import { firstContainer, snapshotDepthMax, tag } from './format.ts'
import { PackedValue, packedBytesMin } from './frozen-copy.ts'

/**
 * How a container takes its next item: decoded (`plain`), decoded and frozen (`frozen`), or still encoded
 * (`packed`). If a `packed` item is short, or continues in the next chunk, it is taken as `frozen` instead.
 */
type Taken = 'frozen' | 'plain' | 'packed'

/** A generator that builds a container. It yields how it takes its next item, and receives that item. */
type Builder = Generator<Taken, object, unknown>

interface OpenContainer {
  readonly builder: Builder
  readonly isFrozen: boolean
  takes: Taken
}

/** Decodes a value that can also contain tables, and freezes it like immer's `freeze(value, true)`. */
export class ChunkDecoder {
  /**
   * Copy of the first bytes of a scalar, or of a container's head (kind and count). The rest has not arrived
   * yet.
   */
  #partial: Uint8Array[] = []
  /** At least this many bytes of the partial scalar or head are still missing. */
  #missing = 0
  /** The open containers, the outermost first. */
  readonly #open: OpenContainer[] = []
  #value: unknown
  #isComplete = false
  #error: unknown = null

  /**
   * Reads the next chunk. The caller can reuse its memory. After an error, all calls throw the same error.
   */
  add(chunk: Uint8Array): void {
    if (this.#error !== null) throw this.#error
    this.#missing -= chunk.length
    if (this.#missing > 0) this.#partial.push(new Uint8Array(chunk))
    else this.#read(this.#partial.length === 0 ? chunk : Buffer.concat([...this.#partial, chunk]))
  }

  /** @throws {QuorateError} `Malformed`: bytes are missing or damaged */
  finish(): unknown {
    if (this.#error !== null) throw this.#error
    return this.#isComplete ? this.#value : malformed('they end too early')
  }

  #read(bytes: Uint8Array): void {
    this.#partial = []
    const reader = new Reader(bytes)
    let start = 0
    try {
      for (; !this.#isComplete; start = reader.position) this.#readNext(reader)
      reader.finish()
    } catch (error) {
      this.#missing = reader.missing
      this.#partial = [new Uint8Array(bytes.subarray(start))]
      if (this.#missing > 0) return
      this.#error = error
      throw error
    }
  }

  /** Reads a scalar, a packed value, or the start of a container. Changes nothing if bytes are missing. */
  #readNext(reader: Reader): void {
    const takes = this.#open[this.#open.length - 1]?.takes ?? 'frozen'
    const start = reader.position
    if (takes === 'packed' && reader.skip(this.#open.length, packedBytesMin)) {
      this.#put(new PackedValue(reader.copied, start, reader.position))
      return
    }
    const kind = reader.kind()
    if (kind < firstContainer) this.#put(reader.scalar(kind))
    else this.#beginContainer(kind, reader, takes !== 'plain')
  }

  #beginContainer(kind: number, reader: Reader, isFrozen: boolean): void {
    checkDepth(this.#open.length + 1, snapshotDepthMax)
    const takes = isFrozen ? 'frozen' : 'plain'
    this.#open.push({ builder: builderOf(kind, reader, takes), isFrozen, takes })
    // Starts the builder, which has not asked for an item yet.
    this.#put(undefined)
  }

  /**
   * Adds a value to the innermost container. If this container is then complete, adds it to the one around
   * it.
   */
  #put(value: unknown): void {
    let complete = value
    while (this.#open.length > 0) {
      const container = this.#open[this.#open.length - 1] as OpenContainer
      const next = container.builder.next(complete)
      if (!next.done) {
        container.takes = next.value
        return
      }
      complete = container.isFrozen ? frozen(next.value) : next.value
      this.#open.pop()
    }
    this.#value = complete
    this.#isComplete = true
  }
}

/**
 * Like immer's `freeze`, but faster. Freezing does not affect a `TableTree`, because all its fields are
 * private.
 */
const frozen = (value: object): object =>
  value instanceof Map || value instanceof Set ? freeze(value) : Object.freeze(value)

function builderOf(kind: number, reader: Reader, takes: Taken): Builder {
  switch (kind) {
    case tag.object:
      return buildObject({}, reader.length(), takes)
    case tag.array:
      return buildArray(reader.length(), takes)
    case tag.set:
      return buildSet(reader.length(), takes)
    case tag.map:
      return buildMap(reader.length(), takes)
    case tag.bare:
      return buildObject(Object.create(null), reader.length(), takes)
    case tag.table:
      return buildTable()
    default:
      return unknownKind(kind)
  }
}

function* buildArray(count: number, takes: Taken): Builder {
  const array: unknown[] = []
  for (let left = count; left > 0; left--) array.push(yield takes)
  return array
}

function* buildSet(count: number, takes: Taken): Builder {
  const set = new Set<unknown>()
  for (let left = count; left > 0; left--) set.add(yield takes)
  return set
}

/**
 * Keys are not frozen, because immer does not freeze them either. Replicas must not differ in what is frozen.
 */
function* buildMap(count: number, takes: Taken): Builder {
  const map = new Map<unknown, unknown>()
  for (let left = count; left > 0; left--) map.set(yield 'plain', yield takes)
  return map
}

function* buildObject(object: Record<string, unknown>, count: number, takes: Taken): Builder {
  for (let left = count; left > 0; left--) setProperty(object, asKey(yield 'plain'), yield takes)
  return object
}

function* buildTable(): Builder {
  const count = asInteger(yield 'plain')
  const low = asInteger(yield 'plain')
  const high = asInteger(yield 'plain')
  if (count < 0) malformed('a count is below 0')
  const tree = new TableTree(undefined, new EntryHash(low, high), asInteger(yield 'plain'))
  for (let left = count; left > 0; left--) {
    if (!tree.append(asKey(yield 'plain'), yield 'packed')) malformed('the keys of a table are out of order')
  }
  return tree
}

function asInteger(item: unknown): number {
  return Number.isSafeInteger(item) ? (item as number) : malformed('a table starts without four integers')
}
