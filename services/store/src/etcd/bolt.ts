// Writes a file for bbolt, etcd's storage engine: https://github.com/etcd-io/bbolt/blob/v1.3.11/page.go
//
// The file contains named *buckets*, each of which is a B+ tree. We build a tree bottom-up: first its leaves
// in key order, then each level of branches above them. The file's root is one more leaf, whose entries point
// to the roots of the buckets.
//
// A tree node consists of a page header, one fixed-size *element* per entry, and then the keys and values
// that the elements point to. All numbers are little-endian, as on amd64 and arm64.

export type Entry = readonly [key: Uint8Array, value: Uint8Array]

/** Yields the entries of a bucket in key order, and `undefined` wherever the caller may pause. */
export type Bucket = () => Iterable<Entry | undefined>

/** Yields pages, and `undefined` wherever the caller may pause. */
type Pages<Result> = Generator<Buffer | undefined, Result>

/** A node that has been written, as its parent refers to it. */
interface Child {
  readonly firstKey: Uint8Array
  readonly pageId: number
}

/** Returns the four 32-bit words of an element. `keyOffset` is the distance from the element to its key. */
type ElementEncoder = (entry: Entry, keyOffset: number, index: number) => number[]

const magic = 0xed0cdaed
const formatVersion = 2

const pageBytes = 4_096
const pageHeaderBytes = 16
const bucketHeaderBytes = 16
const elementBytes = 16

const pageHeaderOffsets = { id: 0, kind: 8, elementCount: 10, overflowPages: 12 }
const pageKinds = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 }
const leafFlags = { value: 0x00, bucket: 0x01 }

/** The file starts with two meta pages and the list of free pages. */
const pageIds = { meta: [0, 1], freelist: 2, firstNode: 3 }

/** A branch with this many children fits into one page, as long as their keys have at most 24 bytes. */
const childrenMax = 100

const noBytes = new Uint8Array()

/**
 * Yields the pages of the file. Each bucket is read twice, because the meta pages at the start must already
 * contain the size of the file.
 *
 * @param buckets must be sorted by name
 */
export function* encodeBolt(buckets: Readonly<Record<string, Bucket>>): Pages<void> {
  const dryRun = new TreeWriter()
  for (const _ of dryRun.writeAll(buckets)) yield
  const pageCount = dryRun.nextPageId

  for (const pageId of pageIds.meta) yield encodeMeta(pageId, pageCount)
  yield createPage(pageIds.freelist, pageKinds.freelist)
  yield* new TreeWriter().writeAll(buckets)
}

class TreeWriter {
  nextPageId = pageIds.firstNode;

  /** Writes all buckets, followed by the file's root as the last page. */
  *writeAll(buckets: Readonly<Record<string, Bucket>>): Pages<void> {
    const rootEntries: Entry[] = []

    for (const [name, bucket] of Object.entries(buckets)) {
      let level = yield* this.#writeLeaves(bucket)
      while (level.length > 1) level = yield* this.#writeBranches(level)

      // A bucket header holds the page id of the bucket's root, and a sequence number that we leave at 0.
      const header = Buffer.alloc(bucketHeaderBytes)
      header.writeUInt32LE((level[0] as Child).pageId)
      rootEntries.push([Buffer.from(name), header])
    }

    yield* this.#writeLeaf(rootEntries, leafFlags.bucket)
  }

  *#writeLeaves(bucket: Bucket): Pages<Child[]> {
    const leaves: Child[] = []
    let entries: Entry[] = []
    let usedBytes = pageHeaderBytes

    for (const entry of bucket()) {
      if (entry === undefined) {
        yield
        continue
      }

      if (entries.length > 0 && usedBytes + sizeOf(entry) > pageBytes) {
        leaves.push(yield* this.#writeLeaf(entries, leafFlags.value))
        entries = []
        usedBytes = pageHeaderBytes
      }
      entries.push(entry)
      usedBytes += sizeOf(entry)
    }

    // Even an empty bucket gets a leaf, which becomes its root.
    leaves.push(yield* this.#writeLeaf(entries, leafFlags.value))
    return leaves
  }

  /** Distributes the children evenly, because bbolt requires at least two in every branch. */
  *#writeBranches(children: readonly Child[]): Pages<Child[]> {
    const branchCount = Math.ceil(children.length / childrenMax)
    const branches: Child[] = []

    for (let index = 0; index < branchCount; index++) {
      const start = Math.floor((index * children.length) / branchCount)
      const end = Math.floor(((index + 1) * children.length) / branchCount)
      branches.push(yield* this.#writeBranch(children.slice(start, end)))
    }
    return branches
  }

  #writeBranch(children: readonly Child[]): Pages<Child> {
    const entries = children.map(({ firstKey }): Entry => [firstKey, noBytes])

    return this.#writeNode(pageKinds.branch, entries, ([key], keyOffset, index) => {
      const { pageId } = children[index] as Child
      // The last word is the upper half of the 64-bit page id.
      return [keyOffset, key.length, pageId, 0]
    })
  }

  #writeLeaf(entries: readonly Entry[], flags: number): Pages<Child> {
    const encodeElement: ElementEncoder = ([key, value], keyOffset) => [
      flags,
      keyOffset,
      key.length,
      value.length,
    ]
    return this.#writeNode(pageKinds.leaf, entries, encodeElement)
  }

  *#writeNode(kind: number, entries: readonly Entry[], encodeElement: ElementEncoder): Pages<Child> {
    const pageId = this.nextPageId
    const contentBytes = entries.reduce((sum, entry) => sum + sizeOf(entry), 0)
    const page = createPage(pageId, kind, entries.length, contentBytes)

    let elementOffset = pageHeaderBytes
    let dataOffset = pageHeaderBytes + entries.length * elementBytes
    for (const [index, entry] of entries.entries()) {
      const words = encodeElement(entry, dataOffset - elementOffset, index)
      for (const word of words) elementOffset = page.writeUInt32LE(word, elementOffset)

      const [key, value] = entry
      page.set(key, dataOffset)
      page.set(value, dataOffset + key.length)
      dataOffset += key.length + value.length
    }

    this.nextPageId += page.length / pageBytes
    yield page
    return { firstKey: entries[0]?.[0] ?? noBytes, pageId }
  }
}

const sizeOf = ([key, value]: Entry): number => elementBytes + key.length + value.length

/** Allocates a page and fills in its header. Long content continues in overflow pages, without a header. */
function createPage(pageId: number, kind: number, elementCount = 0, contentBytes = 0): Buffer {
  const pageCount = Math.ceil((pageHeaderBytes + contentBytes) / pageBytes)
  const page = Buffer.alloc(pageCount * pageBytes)

  page.writeUInt32LE(pageId, pageHeaderOffsets.id)
  page.writeUInt16LE(kind, pageHeaderOffsets.kind)
  page.writeUInt16LE(elementCount, pageHeaderOffsets.elementCount)
  page.writeUInt32LE(pageCount - 1, pageHeaderOffsets.overflowPages)
  return page
}

function encodeMeta(pageId: number, pageCount: number): Buffer {
  const flags = 0
  const rootPageId = pageCount - 1
  const sequence = 0
  const transactionId = pageId

  const page = createPage(pageId, pageKinds.meta)
  let offset = pageHeaderBytes
  for (const field of [magic, formatVersion, pageBytes, flags]) {
    offset = page.writeUInt32LE(field, offset)
  }
  for (const field of [rootPageId, sequence, pageIds.freelist, pageCount, transactionId]) {
    offset = page.writeBigUInt64LE(BigInt(field), offset)
  }

  const checksum = fnv1a64(page.subarray(pageHeaderBytes, offset))
  page.writeBigUInt64LE(checksum, offset)
  return page
}

function fnv1a64(bytes: Uint8Array): bigint {
  const offsetBasis = 0xcbf29ce484222325n
  const prime = 0x100000001b3n

  let hash = offsetBasis
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * prime)
  return hash
}
