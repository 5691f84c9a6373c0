// Implements `recover`, with which an operator continues a group from the data of one stopped replica. The
// decision is a single write to that replica's storage (protocol/new-group.ts).

import { inspect } from 'node:util'
import { failOnProblem, unknownName } from '../../check-options.ts'
import { random53 } from '../../digest.ts'
import { badOption } from '../../errors.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import type { Index } from '../../model/entry.ts'
import type { VoterSet } from '../../model/group.ts'
import type { Storage, StorageRecord, StorageWrite, Stored, StoredSnapshot } from '../../ports/storage.ts'
import { buildRecoveredRecord, nothingToRecover } from '../../protocol/new-group.ts'
import { copyError } from '../calls/call-errors.ts'
import { claimStorage } from '../open/claim-storage.ts'
import type { Replica } from '../replica.ts'
import { endOf } from './offline-tools.ts'

/** Options of {@link recover}. */
export interface RecoverOptions {
  /**
   * The voters of the recovered group, which must include this node. Allowed only with the policy
   * `votequorum`. Default: the old group's voters
   */
  readonly voters?: readonly number[] | undefined
}

/** The point from which a recovered group continues. */
export interface Recovery {
  /** Index of the last entry that was kept. Anything that the old group confirmed after it is lost. */
  readonly index: Index

  readonly voters: VoterSet
}

/** The members of a {@link Replica} of any machine that `recover` needs. */
type RecoverableReplica = Pick<Replica, 'status' | 'internals' | 'close'>

/**
 * Continues a group that has lost a majority of its voters for good, using the data of one stopped replica.
 * **Confirmed commands that this replica lacks are lost.** The call closes the storage, even if it fails.
 *
 * ```ts
 * await replica.close()
 * await recover(await openStorage({ path }))
 * replica = await openReplica({ ...options, storage: await openStorage({ path }) })
 * ```
 *
 * With the policy `majority`, this node becomes the only voter. Every replica of the old group that meets it
 * reports the obstacle `replaced`, and keeps its data but commits nothing more. Reopen those replicas with an
 * empty storage, and give them their votes back with `replica.admin.changeVoters`.
 *
 * Nothing checks whether the old group still works, so a mistaken call takes a healthy group out of service.
 * See docs/protocol/membership.md (R5.57 to R5.61).
 *
 * @throws {QuorateError} `Rejected` if the storage does not have the group's data, `BadOption` if `voters` is
 * not allowed or a replica is using the storage, or the storage's own error if the write fails
 */
export function recover(storage: Storage, options?: RecoverOptions): Promise<Recovery>

/**
 * Recovers the group from an open replica that has no storage. The call closes the replica, and returns a
 * disk in memory with the state that it had applied.
 *
 * ```ts
 * const disk = await recover(replica)
 * replica = await openReplica({ ...options, storage: disk.open() })
 * ```
 *
 * This node must be listed in `voters` on all nodes. Otherwise the empty voters start another group as soon
 * as this replica has closed.
 *
 * @throws {QuorateError} `Rejected` if the replica does not have the group's state, or `BadOption` if it has
 * a storage. In both cases, the replica stays open.
 */
export function recover(replica: RecoverableReplica): Promise<MemoryDisk>

export async function recover(
  target: Storage | RecoverableReplica,
  options: RecoverOptions = {},
): Promise<Recovery | MemoryDisk> {
  if (isReplica(target)) return recoverReplica(target, options)

  if (typeof target?.load !== 'function') {
    badOption(`recover needs an open storage, or a replica without storage (got ${inspect(target)})`)
  }
  return recoverStorage(target, options)
}

/**
 * Returns what `recover` would do with this data, and changes nothing.
 *
 * @throws {QuorateError} if `recover` would reject the data or the options
 */
export function planRecovery(stored: Stored | null, options: RecoverOptions): Recovery {
  if (stored === null) throw nothingToRecover()

  const { commit, voters } = buildRecord(stored, options)
  return { index: commit, voters }
}

function isReplica(target: unknown): target is RecoverableReplica {
  return typeof target === 'object' && target !== null && 'internals' in target
}

async function recoverStorage(storage: Storage, options: RecoverOptions): Promise<Recovery> {
  claimStorage(storage, 'recover')

  try {
    const stored = await storage.load()
    if (stored === null) throw nothingToRecover()

    const record = buildRecord(stored, options)
    await write(storage, { record })
    return { index: record.commit, voters: record.voters }
  } finally {
    await storage.close()
  }
}

async function recoverReplica(replica: RecoverableReplica, options: RecoverOptions): Promise<MemoryDisk> {
  const { stored: storageStatus, ended } = replica.status
  if (storageStatus !== null) {
    badOption('recover: this replica has a storage. Close the replica, and pass its storage, opened again')
  }
  if (ended !== null) throw copyError(ended)

  // Closing discards the only copy of the state, so first make sure that the recovery will be accepted.
  planRecovery(replica.internals.captureApplied(), options)
  await replica.close()

  // Capture the state only now, because a replica that still had a quorum went on applying commands.
  const stored = replica.internals.captureApplied()
  return storeInMemory({ ...stored, record: buildRecord(stored, options) })
}

function buildRecord(stored: Stored, options: RecoverOptions): StorageRecord {
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    badOption(`recover: the options must be an object, such as { voters: [1, 2] } (got ${inspect(options)})`)
  }
  failOnProblem('recover: ', unknownName(Object.keys(options), ['voters'], 'option '))

  return buildRecoveredRecord(stored.record, {
    nodeid: stored.owner.nodeid,
    lastIndex: endOf(stored).index,
    voters: options.voters,
    wallMs: Date.now(),
    random: random53,
  })
}

async function storeInMemory({ owner, record, snapshot }: Stored): Promise<MemoryDisk> {
  const { chunks, ...position } = snapshot as StoredSnapshot
  const disk = new MemoryDisk()
  const storage = disk.open()

  let offset = 0
  for await (const bytes of chunks) {
    // The encoder reuses its buffer, so the disk needs a copy.
    await write(storage, { chunk: { offset, bytes: new Uint8Array(bytes) } })
    offset += bytes.length
  }

  await write(storage, { owner, record, snapshot: position, begin: position })
  await storage.close()
  return disk
}

function write(storage: Storage, change: StorageWrite): Promise<void> {
  return new Promise((resolve, reject) => {
    storage.write(change, (error) => (error === undefined ? resolve() : reject(error)))
  })
}
