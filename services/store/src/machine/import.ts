// Keys and leases that come from an etcd. They keep their revisions and ids, so that clients continue to hold
// their locks.

import type { Context } from '@quorate/core'
import { countAttached, dropLease, insertKey } from './changes.ts'
import { skipTo } from './compaction.ts'
import { addLease, getLease } from './leases.ts'
import { checkRoom } from './quotas.ts'
import type { KeyValue } from './reads.ts'
import { type Caller, type Lease, leaseKey, reject, type State, type StoreState, showKey } from './state.ts'

/**
 * The store continues this far above its source. So it also stays ahead of a source that continues for other
 * keys.
 */
const importMargin = 1_000_000_000

/** Leaves room for the margin, and for all later jumps. */
export const importedRevisionMax = 2 ** 52

export interface ImportInput {
  /** Revision of the source. No key is newer. */
  readonly revision: number
  readonly leaseOwner: string
  /** Each starts its whole TTL again. */
  readonly leases: readonly Pick<Lease, 'id' | 'ttlMs'>[]
  readonly keys: readonly Pick<
    KeyValue,
    'key' | 'value' | 'createRevision' | 'modRevision' | 'version' | 'lease'
  >[]
  readonly caller: Caller
}

/**
 * Adds one part of an import, and returns the new revision. The keys appear in the past, where no watch would
 * see them. So each part compacts the whole history, and each watch must start over.
 */
export function importKeys(state: State, input: ImportInput, ctx: Context): number {
  const { revision, leaseOwner: owner, leases, keys, caller } = input
  checkPart(state, input)
  // An empty part only compacts, which may make room.
  if (keys.length > 0) checkRoom(state, caller, ctx.stateBytesMax)
  for (const { id, ttlMs } of leases) {
    // An earlier part, or an import that has failed, may have added it.
    const old = state.leases.get(leaseKey(id))
    if (old !== undefined && countAttached(state, id) > 0) checkSameOwner(old, owner)
    if (old !== undefined) dropLease(state, old, ctx)
    addLease(state, { id, ttlMs, caller: { name: owner, hasShare: false } }, ctx, false)
  }
  for (const [place, { modRevision, ...put }] of keys.entries()) {
    const { key, lease } = put
    if (state.keys.has(key)) {
      reject('revision-mismatch', `${showKey(key)} exists. Delete it before you import it`)
    }
    if (lease !== null) getLease(state, lease, caller)
    insertKey(state, ctx, { ...put, by: caller.name }, modRevision, place)
  }
  // A watch that has seen revision R asks for R + 1, so that one must be compacted, too.
  skipTo(state, Math.max(state.revision + 2, revision + importMargin), ctx)
  return state.revision
}

/**
 * Makes the checks of a part that do not depend on the store's keys.
 *
 * @throws {Rejection} `too-large`, `bad-request`
 */
export function checkPart({ settings }: StoreState, { revision, leases, keys }: ImportInput): void {
  const most = settings.keysPerRequestMax
  if (Math.max(keys.length, leases.length) > most) {
    reject('too-large', `One request may import at most ${most} keys, and as many leases`)
  }
  for (const { key, createRevision, modRevision } of keys) {
    if (createRevision > modRevision || modRevision > revision) {
      reject('bad-request', `${showKey(key)} must have createRevision <= modRevision <= ${revision}`)
    }
  }
}

/** A lease that has keys keeps its owner. @throws {Rejection} `lease-exists` */
export function checkSameOwner(old: Lease, owner: string): void {
  if (old.owner !== owner) {
    reject('lease-exists', `The lease ${leaseKey(old.id)} exists, and belongs to '${old.owner}'`)
  }
}
