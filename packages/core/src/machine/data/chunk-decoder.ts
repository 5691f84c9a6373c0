// Decodes a snapshot while its bytes arrive, in chunks that may end anywhere.
//
// A recursive decoder could not pause at the end of a chunk. Instead, each open container has a builder,
// which is a generator that is resumed with the container's next item. The decoder itself only reads tokens:
// a scalar, a packed value, or the head of a container. If a chunk ends within a token, the decoder keeps
// that token's bytes and tries again when more have arrived.
//
// format.ts defines kinds and heads. A packed value is a table's value that stays encoded until first read.

import { freeze } from 'immer'
import { EntryHash } from '../tables/entry-hash.ts'
import { TableTree } from '../tables/table-tree.ts'
import { checkDepth, requireStringKey, setProperty, throwUnknownKind } from './decode.ts'
import { firstContainer, snapshotDepthMax, tag } from './format.ts'
import { PackedValue, packedBytesMin } from './packed-value.ts'
import { Reader, throwMalformed } from './reader.ts'

/**
 * The form in which a builder wants an item: decoded (`plain`), decoded and frozen (`frozen`), or still
 * encoded (`packed`). `packed` falls back to `frozen` if the item is short or continues in the next chunk.
 */
type ItemForm = 'plain' | 'frozen' | 'packed'

/** Yields the form in which it wants each item, receives that item, and finally returns the container. */
type Builder = Generator<ItemForm, object, unknown>

interface OpenContainer {
  readonly builder: Builder
  readonly isFrozen: boolean
  nextItemForm: ItemForm
}

/** Decodes a value that may contain tables, and freezes it as immer's `freeze(value, true)` would. */
export class ChunkDecoder {
  /** Copies of the bytes received so far for an incomplete token. */
  #partialToken: Uint8Array[] = []

  /** A lower bound on the number of bytes that the incomplete token still needs. */
  #missingBytes = 0

  /** Outermost first. */
  readonly #openContainers: OpenContainer[] = []

  #value: unknown
  #isComplete = false
  #error: unknown = null

  /**
   * Decodes the next chunk, whose memory the caller may reuse afterwards. Once a call has failed, all later
   * calls throw the same error.
   */
  add(chunk: Uint8Array): void {
    if (this.#error !== null) throw this.#error

    this.#missingBytes -= chunk.length
    if (this.#missingBytes > 0) {
      this.#partialToken.push(new Uint8Array(chunk))
      return
    }

    const bytes = this.#partialToken.length === 0 ? chunk : Buffer.concat([...this.#partialToken, chunk])
    this.#partialToken = []
    this.#readTokens(bytes)
  }

  /**
   * Returns the decoded value.
   *
   * @throws {QuorateError} `Malformed` if bytes are missing or corrupt
   */
  finish(): unknown {
    if (this.#error !== null) throw this.#error
    if (!this.#isComplete) throwMalformed('they end too early')
    return this.#value
  }

  #readTokens(bytes: Uint8Array): void {
    const reader = new Reader(bytes)
    let tokenStart = 0

    try {
      while (!this.#isComplete) {
        this.#readToken(reader)
        tokenStart = reader.position
      }
      reader.checkAtEnd()
    } catch (error) {
      // Running out of input is not a failure, because the token continues in the next chunk.
      this.#missingBytes = reader.missingBytes
      this.#partialToken = [new Uint8Array(bytes.subarray(tokenStart))]
      if (this.#missingBytes > 0) return

      this.#error = error
      throw error
    }
  }

  /** If the token is incomplete, this throws and leaves the decoder unchanged. */
  #readToken(reader: Reader): void {
    const depth = this.#openContainers.length
    const form = this.#openContainers[depth - 1]?.nextItemForm ?? 'frozen'

    if (form === 'packed') {
      const start = reader.position
      const wasSkipped = reader.trySkipValue(depth, packedBytesMin)
      if (wasSkipped) {
        this.#deliver(new PackedValue(reader.copyInput(), start, reader.position))
        return
      }
    }

    const kind = reader.readByte()
    if (kind < firstContainer) this.#deliver(reader.readScalar(kind))
    else this.#openContainer(kind, reader, form === 'packed' ? 'frozen' : form)
  }

  #openContainer(kind: number, reader: Reader, form: 'plain' | 'frozen'): void {
    checkDepth(this.#openContainers.length + 1, snapshotDepthMax)

    const builder = createBuilder(kind, reader, form)
    this.#openContainers.push({ builder, isFrozen: form === 'frozen', nextItemForm: form })

    // Run the builder until it asks for its first item. A generator ignores the value that starts it.
    this.#deliver(undefined)
  }

  /**
   * Passes a value to the innermost builder. If that completes its container, passes the container to the
   * enclosing builder, and so on.
   */
  #deliver(value: unknown): void {
    const containers = this.#openContainers
    let item = value

    while (containers.length > 0) {
      const container = containers[containers.length - 1] as OpenContainer
      const step = container.builder.next(item)
      if (!step.done) {
        container.nextItemForm = step.value
        return
      }

      item = container.isFrozen ? freezeContainer(step.value) : step.value
      containers.pop()
    }

    this.#value = item
    this.#isComplete = true
  }
}

/**
 * Like immer's `freeze`, but faster. A `TableTree` stays writable, because freezing does not affect private
 * fields.
 */
function freezeContainer(container: object): object {
  return container instanceof Map || container instanceof Set ? freeze(container) : Object.freeze(container)
}

/** Reads the rest of a container's head, and returns a builder for its items. */
function createBuilder(kind: number, reader: Reader, form: ItemForm): Builder {
  switch (kind) {
    case tag.object:
      return buildObject({}, reader.readLength(), form)
    case tag.array:
      return buildArray(reader.readLength(), form)
    case tag.set:
      return buildSet(reader.readLength(), form)
    case tag.map:
      return buildMap(reader.readLength(), form)
    case tag.bare:
      return buildObject(Object.create(null), reader.readLength(), form)
    case tag.table:
      return buildTable()
    default:
      return throwUnknownKind(kind)
  }
}

function* buildArray(count: number, form: ItemForm): Builder {
  const array: unknown[] = []
  for (let index = 0; index < count; index++) array.push(yield form)
  return array
}

function* buildSet(count: number, form: ItemForm): Builder {
  const set = new Set<unknown>()
  for (let index = 0; index < count; index++) set.add(yield form)
  return set
}

function* buildMap(count: number, form: ItemForm): Builder {
  const map = new Map<unknown, unknown>()
  for (let index = 0; index < count; index++) {
    // Immer does not freeze keys, and all replicas must agree on what is frozen.
    const key = yield 'plain'
    map.set(key, yield form)
  }
  return map
}

function* buildObject(target: Record<string, unknown>, count: number, form: ItemForm): Builder {
  for (let index = 0; index < count; index++) {
    const key = requireStringKey(yield 'plain')
    setProperty(target, key, yield form)
  }
  return target
}

function* buildTable(): Builder {
  const count = requireInteger(yield 'plain')
  const hashLow = requireInteger(yield 'plain')
  const hashHigh = requireInteger(yield 'plain')
  if (count < 0) throwMalformed('a count is below 0')
  const entryBytes = requireInteger(yield 'plain')

  const tree = new TableTree(new EntryHash(hashLow, hashHigh), entryBytes)
  for (let index = 0; index < count; index++) {
    const key = requireStringKey(yield 'plain')
    const value = yield 'packed'
    if (!tree.canAppend(key)) throwMalformed('the keys of a table are out of order')
    tree.append(key, value)
  }
  return tree
}

function requireInteger(item: unknown): number {
  if (!Number.isSafeInteger(item)) throwMalformed('a table starts without four integers')
  return item as number
}
