// Exports the store's keys and leases as an etcd snapshot, which `etcdutl snapshot restore` can load.
//
// A snapshot is the only way to give etcd keys with their original revisions. Putting them one by one would
// renumber them, which matters because etcd's locks order their waiters by `create_revision`.
//
// File layout: https://etcd.io/docs/v3.5/learning/persistent-storage-files/#bbolt-btree-membersnapdb

import { createHash } from 'node:crypto'
import protobuf from 'protobufjs'
import { toVersion } from '../machine/reads.ts'
import { revisionAt, type StoreState } from '../machine/state.ts'
import { type Entry, encodeBolt } from './bolt.ts'
import { encodeMessage, formatKeyValue } from './messages.ts'
import { readEtcdProtocol } from './protocol.ts'

/** Size of the chunks in which the file is sent. By default, clients accept messages of up to 4 MiB. */
const chunkBytes = 1024 * 1024

const changesPerPause = 500

/** The protobuf tags of the first two fields in etcd's `Lease` message. */
const leaseTags = { id: 0x08, ttl: 0x10 }

/** etcd marks a deletion by appending this to its revision. */
const tombstoneMarker = Buffer.from('t')

/** Yields the file in chunks, and `undefined` wherever the node may pause. The file ends with its SHA-256. */
export function* encodeSnapshot(state: StoreState): Generator<Buffer | undefined, void> {
  const pages = encodeBolt({
    key: () => listKeys(state),
    lease: () => listLeases(state),
    members: () => [],
    members_removed: () => [],
    meta: () => listMetadata(state),
  })

  const hash = createHash('sha256')
  let pending: Buffer[] = []
  let pendingBytes = 0

  for (const page of pages) {
    if (page !== undefined) {
      hash.update(page)
      pending.push(page)
      pendingBytes += page.length
    }
    if (pendingBytes < chunkBytes) {
      yield
      continue
    }

    const data = Buffer.concat(pending)
    pending = []
    pendingBytes = 0

    // A page that holds a large value can span several chunks.
    for (let start = 0; start < data.length; start += chunkBytes) {
      yield data.subarray(start, start + chunkBytes)
    }
  }

  yield Buffer.concat([...pending, hash.digest()])
}

/** Yields the current version of each key. etcd indexes them by revision, so we walk the history in order. */
function* listKeys(state: StoreState): Iterable<Entry | undefined> {
  const type = readEtcdProtocol().lookupType('KeyValue')

  // This also serves as the sub-revision, whose only purpose is to order the changes within a revision.
  let changeIndex = 0

  for (const [position, change] of state.changes) {
    const isCurrent = state.keys.get(change.key) === position
    if (isCurrent) {
      const message = formatKeyValue(toVersion(change, position))
      yield [encodeRevision(revisionAt(position), changeIndex), encodeMessage(type, message)]
    }

    changeIndex += 1
    if (changeIndex % changesPerPause === 0) yield
  }

  // `snapshot status` and `--bump-revision` take the revision from the last entry, so we finish with an entry
  // at the current revision. It deletes a key that never existed.
  const tombstone = Buffer.concat([encodeRevision(state.revision, changeIndex), tombstoneMarker])
  yield [tombstone, type.encode({ key: Buffer.from('\0quorate snapshot') }).finish()]
}

/** Each lease restarts with its full TTL, just as it does when etcd elects a new leader. */
function* listLeases({ leases }: StoreState): Iterable<Entry> {
  for (const [hexId, { id, ttlMs }] of leases) {
    const ttlSeconds = Math.ceil(ttlMs / 1_000)

    const writer = protobuf.Writer.create()
    writer.uint32(leaseTags.id).int64(`${id}`)
    writer.uint32(leaseTags.ttl).int64(ttlSeconds)
    yield [Buffer.from(hexId, 'hex'), writer.finish()]
  }
}

/**
 * Marks the whole history as compacted, since the snapshot does not contain it. A client that has seen the
 * current revision can resume with the next one, and all other clients have to start over.
 */
function listMetadata(state: StoreState): Entry[] {
  const compacted = encodeRevision(state.revision + 1, 0)
  return [
    [Buffer.from('finishedCompactRev'), compacted],
    [Buffer.from('scheduledCompactRev'), compacted],
  ]
}

/** Encodes a revision as etcd does: two big-endian 64-bit integers, separated by an underscore. */
function encodeRevision(main: number, sub: number): Buffer {
  const integerBytes = 8
  const subOffset = integerBytes + 1

  const bytes = Buffer.alloc(subOffset + integerBytes, '_')
  bytes.writeBigUInt64BE(BigInt(main))
  bytes.writeBigUInt64BE(BigInt(sub), subOffset)
  return bytes
}
