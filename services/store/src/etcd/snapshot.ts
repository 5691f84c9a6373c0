// The keys and leases of the store as a snapshot of etcd, for `etcdutl snapshot restore`. Only a snapshot can
// give etcd keys with their revisions: a put would renumber them, and etcd's locks order their waiters by
// `create_revision`. Layout:
// https://etcd.io/docs/v3.5/learning/persistent-storage-files/#bbolt-btree-membersnapdb

import { createHash } from 'node:crypto'
import protobuf from 'protobufjs'
import { toVersion } from '../machine/reads.ts'
import { revisionAt, type StoreState } from '../machine/state.ts'
import { type Entry, encodeBolt } from './bolt.ts'
import { omitDefaults, showKeyValue } from './messages.ts'
import { readEtcdProtocol } from './protocol.ts'

/** Clients accept messages of 4 MiB by default. */
const blobBytes = 1024 * 1024

/** Replaced changes that are skipped between two pauses. */
const skippedPerPause = 500

/**
 * Yields the parts of the file, and `undefined` whenever the node may pause. The file ends with its SHA-256.
 */
export function* encodeSnapshot(state: StoreState): Generator<Buffer | undefined, void> {
  // The snapshot has no history. A client that has seen its revision continues with the next, and all others
  // start over.
  const compacted = encodeRevision(state.revision + 1, 0)
  const file = encodeBolt({
    key: () => listKeys(state),
    lease: () => listLeases(state),
    members: () => [],
    members_removed: () => [],
    meta: () => ['finishedCompactRev', 'scheduledCompactRev'].map((name) => [Buffer.from(name), compacted]),
  })
  const hash = createHash('sha256')
  let pages = [] as Buffer[]
  let bytes = 0
  for (const page of file) {
    if (page !== undefined) {
      hash.update(page)
      pages.push(page)
      bytes += page.length
    }
    if (bytes < blobBytes) {
      yield
      continue
    }
    const all = Buffer.concat(pages)
    ;[pages, bytes] = [[], 0]
    for (let start = 0; start < all.length; start += blobBytes) yield all.subarray(start, start + blobBytes)
  }
  yield Buffer.concat([...pages, hash.digest()])
}

function* listKeys(state: StoreState): Iterable<Entry | undefined> {
  const type = readEtcdProtocol().lookupType('KeyValue')
  let steps = 0
  for (const [position, change] of state.changes) {
    if (state.keys.get(change.key) === position) {
      const message = omitDefaults(type, showKeyValue(toVersion(change, position)))
      // The second number only orders the changes of one revision.
      yield [encodeRevision(revisionAt(position), steps), type.encode(message).finish()]
    }
    if (++steps % skippedPerPause === 0) yield
  }
  // `snapshot status` and `--bump-revision` take the revision from the last entry. This one deletes a key
  // that never existed.
  const tombstone = Buffer.concat([encodeRevision(state.revision, steps), Buffer.from('t')])
  yield [tombstone, type.encode({ key: Buffer.from('\0quorate snapshot') }).finish()]
}

/** Each lease starts its whole TTL again, as it does when etcd elects a leader. */
function* listLeases({ leases }: StoreState): Iterable<Entry> {
  const tags = { id: 0x08, ttl: 0x10 }
  for (const [key, { id, ttlMs }] of leases) {
    const writer = protobuf.Writer.create().uint32(tags.id).int64(`${id}`)
    yield [
      Buffer.from(key, 'hex'),
      writer
        .uint32(tags.ttl)
        .int64(Math.ceil(ttlMs / 1_000))
        .finish(),
    ]
  }
}

function encodeRevision(main: number, sub: number): Buffer {
  const bytes = Buffer.alloc(17, '_')
  bytes.writeBigUInt64BE(BigInt(main))
  bytes.writeBigUInt64BE(BigInt(sub), 9)
  return bytes
}
