// Implements `quorate kv import --from-etcd`, which copies etcd's keys and leases into the store and
// preserves their revisions.
//
// An import takes many requests and cannot be rolled back, so it makes two passes over the same snapshot. The
// first has the store validate everything, and only the second one writes. Either pass fails if etcd's keys
// change in the meantime.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ImportedKey, ImportedLease, StoreClient } from '@quorate/client'
import { CliError, type Io } from '@quorate/server/internal/command-line'
import { exitCodes, hasErrorCode } from '../errors.ts'
import { EtcdClient } from './etcd-client.ts'
import type { EtcdOptions } from './etcd-options.ts'
import { EtcdSnapshot } from './etcd-snapshot.ts'
import { sendKeysInParts, sendWithBisection } from './parts.ts'

/** The result of an import, which `--json` prints. */
export interface EtcdImport {
  /** The number of imported keys. */
  readonly imported: number

  /** The number of imported leases. */
  readonly leases: number

  /** etcd's revision after the import. */
  readonly sourceRevision: number

  /** The store's revision after the import. */
  readonly revision: number
}

/** The contents of a snapshot, as found by the first pass. */
interface Inventory {
  readonly keyCount: number
  readonly leases: readonly ImportedLease[]
}

/** Deleted keys and old values may count against the quota for this long after they were compacted. */
const reclaimTimeoutMs = 60_000

const retryDelayMs = 200
const repeatAdvice = 'To repeat it, add --replace'

/**
 * Runs only the first pass, which changes nothing, and returns the number of keys.
 *
 * @throws {CliError} if etcd does not respond, rejects a request or changes, or if the store already has
 * keys, or would reject a key or a lease
 * @throws {ServiceError} if the store lacks space, or denies the import
 */
export async function checkImport(store: StoreClient, options: EtcdOptions, io: Io): Promise<number> {
  using etcd = new EtcdClient(options, io.signal)
  const snapshot = await EtcdSnapshot.open(etcd, options)

  const { keyCount } = await checkSnapshot(store, snapshot, options, io)
  return keyCount
}

/** Runs both passes. It throws the same errors as {@link checkImport}. */
export async function importEtcd(store: StoreClient, options: EtcdOptions, io: Io): Promise<EtcdImport> {
  using etcd = new EtcdClient(options, io.signal)
  const snapshot = await EtcdSnapshot.open(etcd, options)
  const { leases } = await checkSnapshot(store, snapshot, options, io)

  // The store expects `null` rather than an empty prefix in order to delete all keys.
  if (options.replace) await store.deletePrefix(options.prefix || null)
  await advanceRevision(store, snapshot.revision, options)
  const imported = await copySnapshot(store, snapshot, leases, options, io)

  const sourceRevision = await snapshot.checkUnchanged(
    imported,
    `so the store's copy is out of date. Block etcd's clients. ${repeatAdvice}`,
  )
  const revision = await advanceRevision(store, sourceRevision, options)
  return { imported, leases: leases.length, sourceRevision, revision }
}

async function checkSnapshot(
  store: StoreClient,
  snapshot: EtcdSnapshot,
  options: EtcdOptions,
  io: Io,
): Promise<Inventory> {
  const { prefix, leaseOwner } = options

  // Start with an empty request, so that an invalid lease owner is not blamed on the first key.
  const emptyRequest = { revision: snapshot.revision, prefix, leaseOwner, keys: [], leases: [] }
  await store.checkImport(emptyRequest)
  if (!options.replace) await checkStoreIsEmpty(store, prefix)

  // A client may hold a lease without any key. Only a full import copies such leases, because there is no way
  // to tell whether they belong to a prefix.
  const keyCountByLease = new Map<string, number>()
  if (prefix === '') {
    for (const id of snapshot.leaseIds) keyCountByLease.set(id, 0)
  }

  const size = await sendKeysInParts(snapshot.readKeys(), io, {
    progressLabel: 'Checked',
    contentOf: ({ content }) => content,
    async send(keys) {
      await store.checkImport({ ...emptyRequest, keys })
      for (const { lease } of keys) {
        if (lease !== undefined) keyCountByLease.set(lease, (keyCountByLease.get(lease) ?? 0) + 1)
      }
    },
  })

  const leases = await snapshot.readLeases([...keyCountByLease.keys()])
  const countedLeases = leases.map((lease) => ({ ...lease, keys: keyCountByLease.get(lease.id) ?? 0 }))
  await sendWithBisection(
    countedLeases,
    (part) => store.checkImport({ ...emptyRequest, leases: part }),
    describeLease,
  )

  await store.checkRoom({ ...size, leases: leases.length, replaces: prefix })
  await snapshot.checkUnchanged(
    size.keys,
    "but all other checks have passed. The store is unchanged. Block etcd's clients, and repeat it",
  )
  return { keyCount: size.keys, leases }
}

/** Keeps an import from merging with an earlier attempt, whose keys etcd may have deleted since. */
async function checkStoreIsEmpty(store: StoreClient, prefix: string): Promise<void> {
  const { value: first } = await store.list(prefix).next()
  if (first === undefined) return

  const advice = 'Select other keys with --etcd-prefix, or delete those of the store with --replace'
  throw new CliError(exitCodes.failure, `The store already has keys, such as '${first.key}'. ${advice}.`)
}

/** Writes the keys and leases to the store, and returns the number of keys. */
async function copySnapshot(
  store: StoreClient,
  snapshot: EtcdSnapshot,
  allLeases: readonly ImportedLease[],
  { leaseOwner }: EtcdOptions,
  io: Io,
): Promise<number> {
  const { revision } = snapshot
  const reclaimDeadlineMs = performance.now() + reclaimTimeoutMs
  const unsentLeases = new Map(allLeases.map((lease) => [lease.id, lease]))

  async function importPart(keys: readonly ImportedKey[], leases: readonly ImportedLease[]): Promise<void> {
    await retryWhileFull(() => store.import({ revision, leaseOwner, leases, keys }), reclaimDeadlineMs)
    for (const { id } of leases) unsentLeases.delete(id)
  }

  // Each lease is sent along with the first key that uses it.
  const size = await sendKeysInParts(snapshot.readKeys(), io, {
    progressLabel: 'Imported',
    contentOf: ({ content }) => content,
    send: (keys) => importPart(keys, findLeasesUsedBy(keys, unsentLeases)),
    recoveryAdvice: repeatAdvice,
  })

  const keylessLeases = [...unsentLeases.values()]
  await sendWithBisection(keylessLeases, (leases) => importPart([], leases), describeLease)
  return size.keys
}

function findLeasesUsedBy(
  keys: readonly ImportedKey[],
  leasesById: ReadonlyMap<string, ImportedLease>,
): ImportedLease[] {
  const ids = new Set(keys.map(({ lease }) => lease).filter((id) => id !== undefined))
  return [...ids].map((id) => leasesById.get(id)).filter((lease) => lease !== undefined)
}

/**
 * Sends an empty import, which makes the store catch up with `revision` and compact its history. Returns the
 * store's revision.
 */
function advanceRevision(store: StoreClient, revision: number, { leaseOwner }: EtcdOptions): Promise<number> {
  return store.import({ revision, leaseOwner, leases: [], keys: [] })
}

async function retryWhileFull(request: () => Promise<unknown>, deadlineMs: number): Promise<void> {
  for (;;) {
    try {
      await request()
      return
    } catch (error) {
      if (!hasErrorCode(error, 'full', 'memory-full') || performance.now() > deadlineMs) throw error
    }

    await sleep(retryDelayMs)
  }
}

/** Names a lease the way etcdctl does, by its 64-bit id in hexadecimal. */
function describeLease({ id }: ImportedLease): string {
  const unsignedId = BigInt.asUintN(64, BigInt(id))
  return `The lease ${unsignedId.toString(16).padStart(16, '0')}`
}
