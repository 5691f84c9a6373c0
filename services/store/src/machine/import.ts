// Imports keys and leases from an etcd cluster, the *source*. They keep their revisions and ids, so that
// clients go on holding their locks. An import is split into *parts*, each of which is one command.

import type { Context } from '@quorate/core'
import { countAttached, dropLease, insertKey } from './changes.ts'
import { skipTo } from './compaction.ts'
import { addLease, requireLease } from './leases.ts'
import { checkRoom } from './quotas.ts'
import type { KeyValue } from './reads.ts'
import { type Caller, type Lease, leaseKey, quoteKey, reject, type State, type StoreState } from './state.ts'

/**
 * The store's revision jumps this far beyond that of the source, so that it stays ahead even if the source
 * remains in use for other keys.
 */
const revisionMargin = 1_000_000_000

/** Leaves enough safe integers for the margin and for all later jumps. */
export const importedRevisionMax = 2 ** 52

export interface ImportInput {
  /** Revision of the source. No key may be newer than this. */
  readonly revision: number

  readonly leaseOwner: string

  /** Every lease restarts with its full TTL. */
  readonly leases: readonly Pick<Lease, 'id' | 'ttlMs'>[]

  readonly keys: readonly ImportedKey[]
  readonly caller: Caller
}

type ImportedKey = Pick<KeyValue, 'key' | 'createRevision' | 'modRevision' | 'version' | 'lease'> & {
  readonly value: Uint8Array
}

/**
 * Applies one part of an import, and returns the new revision.
 *
 * The keys are inserted into the past, where no watch would see them. Each part therefore compacts the whole
 * history, which forces every watch to start over.
 */
export function importPart(state: State, input: ImportInput, ctx: Context): number {
  checkPart(state, input)

  // An empty part is allowed in a full store, because it only compacts, which may free some space.
  if (input.keys.length > 0) checkRoom(state, input.caller, ctx.stateBytesMax)

  importLeases(state, input, ctx)
  importKeys(state, input, ctx)

  // Advance by at least two: a watch that has seen revision R resumes at R + 1, which must be compacted too.
  skipTo(state, Math.max(state.revision + 2, input.revision + revisionMargin), ctx)
  return state.revision
}

function importLeases(state: State, { leases, leaseOwner }: ImportInput, ctx: Context): void {
  for (const { id, ttlMs } of leases) {
    // An earlier part or a failed import may already have added the lease.
    const existing = state.leases.get(leaseKey(id))
    if (existing !== undefined) {
      if (countAttached(state, id) > 0) checkSameOwner(existing, leaseOwner)
      dropLease(state, existing, ctx)
    }

    addLease(state, { id, ttlMs, caller: { name: leaseOwner, hasShare: false } }, ctx, 'explicit')
  }
}

function importKeys(state: State, { keys, caller }: ImportInput, ctx: Context): void {
  for (const [index, { modRevision, ...put }] of keys.entries()) {
    if (state.keys.has(put.key)) {
      reject('revision-mismatch', `${quoteKey(put.key)} exists. Delete it before you import it`)
    }
    if (put.lease !== null) requireLease(state, put.lease, caller)

    insertKey(state, ctx, { ...put, by: caller.name }, modRevision, index)
  }
}

/**
 * Runs the checks that do not depend on the store's contents.
 *
 * @throws {Rejection} `too-large`, `bad-request`
 */
export function checkPart({ settings }: StoreState, { revision, leases, keys }: ImportInput): void {
  const { keysPerRequestMax } = settings
  if (keys.length > keysPerRequestMax || leases.length > keysPerRequestMax) {
    reject('too-large', `One request may import at most ${keysPerRequestMax} keys, and as many leases`)
  }

  for (const { key, createRevision, modRevision } of keys) {
    if (createRevision > modRevision || modRevision > revision) {
      reject('bad-request', `${quoteKey(key)} must have createRevision <= modRevision <= ${revision}`)
    }
  }
}

/**
 * Prevents an import from handing a lease that still has keys to a different owner.
 *
 * @throws {Rejection} `lease-exists`
 */
export function checkSameOwner(existing: Lease, owner: string): void {
  if (existing.owner !== owner) {
    reject('lease-exists', `The lease ${leaseKey(existing.id)} exists, and belongs to '${existing.owner}'`)
  }
}
