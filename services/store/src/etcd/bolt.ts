// Writes a database of bbolt, which is etcd's storage format:
// https://github.com/etcd-io/bbolt/blob/v1.3.11/page.go
//
// A bucket is a B+ tree. Its leaves are written in order, and then each level above them. The root is one
// more leaf, whose entries name the roots of the buckets. All numbers are little-endian, as on amd64 and
// arm64.

export type Entry = readonly [key: Uint8Array, value: Uint8Array]

/**
 * Yields the entries of a bucket, sorted by their keys. `undefined` is a step at which the caller may pause.
 */
export type Bucket = () => Iterable<Entry | undefined>

/** Pages, or `undefined` for a pause. */
type Pages<Result> = Generator<Buffer | undefined, Result>

const pageBytes = 4_096
const headerBytes = 16
const elementBytes = 16
const kinds = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 }

/** Two meta pages and the list of free pages come first. */
const ids = { freelist: 2, firstTree: 3 }

/** With keys of up to 24 bytes, a branch fits into one page. */
const childrenMax = 100

/**
 * Yields the pages of the file. It reads each bucket twice, because the first pages state the size of the
 * file.
 *
 * @param buckets sorted by name
 */
export function* encodeBolt(buckets: Readonly<Record<string, Bucket>>): Pages<void> {
  const dryRun = new TreeWriter()
  for (const _ of dryRun.writeAll(buckets)) yield
  for (const id of [0, 1]) yield encodeMeta(id, dryRun.nextId)
  yield createPage(ids.freelist, kinds.freelist, 0, 0)
  yield* new TreeWriter().writeAll(buckets)
}

interface Child {
  readonly firstKey: Uint8Array
  readonly id: number
}

class TreeWriter {
  nextId = ids.firstTree;

  /** The root is the last page. */
  *writeAll(buckets: Readonly<Record<string, Bucket>>): Pages<void> {
    const roots: Entry[] = []
    for (const [name, bucket] of Object.entries(buckets)) {
      let level = yield* this.#writeLeaves(bucket)
      while (level.length > 1) level = yield* this.#writeBranches(level)
      // The id of the root, and a sequence number of 0.
      const header = Buffer.alloc(16)
      header.writeUInt32LE((level[0] as Child).id)
      roots.push([Buffer.from(name), header])
    }
    yield* this.#writeLeaf(roots, true)
  }

  *#writeLeaves(bucket: Bucket): Pages<Child[]> {
    const leaves: Child[] = []
    let entries = [] as Entry[]
    let bytes = headerBytes
    for (const entry of bucket()) {
      if (entry === undefined) {
        yield
        continue
      }
      if (entries.length > 0 && bytes + sizeOf(entry) > pageBytes) {
        leaves.push(yield* this.#writeLeaf(entries, false))
        ;[entries, bytes] = [[], headerBytes]
      }
      entries.push(entry)
      bytes += sizeOf(entry)
    }
    return [...leaves, yield* this.#writeLeaf(entries, false)]
  }

  /** Divides the children evenly, because bbolt needs at least two in each branch. */
  *#writeBranches(children: readonly Child[]): Pages<Child[]> {
    const count = Math.ceil(children.length / childrenMax)
    const start = (place: number): number => Math.floor((place * children.length) / count)
    const branches: Child[] = []
    for (let place = 0; place < count; place++) {
      const own = children.slice(start(place), start(place + 1))
      const entries = own.map(({ firstKey }): Entry => [firstKey, new Uint8Array()])
      branches.push(
        yield* this.#writeNode(kinds.branch, entries, (offset, keyBytes, _, at) => [
          ...[offset, keyBytes],
          ...[(own[at] as Child).id, 0],
        ]),
      )
    }
    return branches
  }

  #writeLeaf(entries: readonly Entry[], hasBuckets: boolean): Pages<Child> {
    return this.#writeNode(kinds.leaf, entries, (offset, keyBytes, valueBytes) => [
      ...[Number(hasBuckets), offset],
      ...[keyBytes, valueBytes],
    ])
  }

  /**
   * @param describe returns the four words of an element. `offset` is the distance from the element to its
   * key
   */
  *#writeNode(
    kind: number,
    entries: readonly Entry[],
    describe: (offset: number, keyBytes: number, valueBytes: number, place: number) => number[],
  ): Pages<Child> {
    const id = this.nextId
    const bytes = entries.reduce((sum, entry) => sum + sizeOf(entry), 0)
    const page = createPage(id, kind, entries.length, bytes)
    let end = headerBytes + entries.length * elementBytes
    for (const [place, [key, value]] of entries.entries()) {
      const element = headerBytes + place * elementBytes
      for (const [word, number] of describe(end - element, key.length, value.length, place).entries()) {
        page.writeUInt32LE(number, element + 4 * word)
      }
      page.set(key, end)
      page.set(value, end + key.length)
      end += key.length + value.length
    }
    this.nextId += page.length / pageBytes
    yield page
    return { firstKey: entries[0]?.[0] ?? new Uint8Array(), id }
  }
}

const sizeOf = ([key, value]: Entry): number => elementBytes + key.length + value.length

/** Long content continues in the following pages, which have no header. */
function createPage(id: number, kind: number, count: number, contentBytes: number): Buffer {
  const pages = Math.ceil((headerBytes + contentBytes) / pageBytes)
  const page = Buffer.alloc(pages * pageBytes)
  page.writeUInt32LE(id)
  page.writeUInt16LE(kind, 8)
  page.writeUInt16LE(count, 10)
  page.writeUInt32LE(pages - 1, 12)
  return page
}

function encodeMeta(id: number, pageCount: number): Buffer {
  const page = createPage(id, kinds.meta, 0, 0)
  const magic = 0xed0cdaed
  const version = 2
  const flags = 0
  const root = pageCount - 1
  const sequence = 0
  const transaction = id
  let end = headerBytes
  for (const each of [magic, version, pageBytes, flags]) end = page.writeUInt32LE(each, end)
  for (const each of [root, sequence, ids.freelist, pageCount, transaction]) {
    end = page.writeBigUInt64LE(BigInt(each), end)
  }
  // FNV-1a.
  let checksum = 0xcbf29ce484222325n
  for (const byte of page.subarray(headerBytes, end)) {
    checksum = BigInt.asUintN(64, (checksum ^ BigInt(byte)) * 0x100000001b3n)
  }
  page.writeBigUInt64LE(checksum, end)
  return page
}
