// Compaction discards old history in two phases. The *mark* takes effect immediately: it raises
// `state.compacted`, below which clients can no longer read. The *sweep* follows on a timer, raises
// `state.intact`, and drops the obsolete changes, a limited number in each log entry.
//
// A compaction is triggered by an operator, by the age of the history, or by a jump of the revision.

import { type Context, estimateRowBytes } from '@quorate/core'
import { scheduleAging } from './changes.ts'
import { charge, estimatePointerBytes } from './quotas.ts'
import { touchedBytesMax } from './settings.ts'
import {
  type KeyWrite,
  type Position,
  positionAt,
  reject,
  revisionAt,
  type State,
  type StoreState,
} from './state.ts'

/**
 * Delay between the mark and the sweep. Nodes need the history for a moment after they apply an entry,
 * because they read transaction responses and watch events from it.
 */
const sweepDelayMs = 1_000

const sweptChangesPerEntryMax = 1_000

/**
 * After a recovery, the store jumps to the group's revision divided by this number. The group's revision has
 * 16 digits, but Lua's cjson preserves only 14. The quotient fits into 14 digits until the year 2096, and
 * still grows by 25,000 per second.
 */
const revisionDivisor = 40

/**
 * Checks that clients may read at the requested revision.
 *
 * @throws {Rejection} `compacted`, `future-revision`
 */
export function checkRevision({ revision, compacted }: StoreState, requested: number): void {
  if (requested > revision) {
    reject('future-revision', `Revision ${requested} does not exist yet. The store has revision ${revision}`)
  }
  if (requested < compacted) rejectCompacted(requested, compacted)
}

/**
 * Checks that the revision exists and is newer than the last compaction.
 *
 * @throws {Rejection} `compacted`, `future-revision`
 */
export function checkCompaction(state: StoreState, revision: number): void {
  if (!Number.isSafeInteger(revision)) reject('future-revision', `There is no revision ${revision}`)
  checkRevision(state, revision)
  if (revision === state.compacted) rejectCompacted(revision, revision)
}

function rejectCompacted(requested: number, compacted: number): never {
  const message = `Revision ${requested} was compacted. The store keeps the revisions from ${compacted} on`
  reject('compacted', message, { compacted })
}

/** Discards the history before `revision`, and returns the current revision. */
export function compact(state: State, { revision }: { readonly revision: number }, ctx: Context): number {
  checkCompaction(state, revision)

  // The sweep's timer needs a little memory, which must not prevent the compaction of a full store.
  ctx.allowGrowth()
  mark(state, revision, ctx)
  return state.revision
}

function mark(state: State, revision: number, ctx: Context): void {
  state.compacted = revision

  // A sweep that is under way picks up the new mark when it finishes.
  if (state.isSweeping) return
  state.isSweeping = true
  ctx.schedule('sweep', { afterMs: sweepDelayMs }, 'sweep', revision)
}

/**
 * Drops the changes that were replaced at or before `revision`, and the tombstones before it. This timer
 * handler reschedules itself until it is done.
 */
export function sweep(state: State, revision: number, ctx: Context): void {
  state.intact = Math.max(state.intact, revision)

  // The work is also limited in bytes, because a table hashes every value that it drops.
  const pauseBelowBytes = state.bytes - touchedBytesMax
  let sweptCount = 0

  const unswept = state.changes.range({ from: state.sweepFrom, below: positionAt(revision + 1) })
  for (const [position, change] of unswept) {
    if (sweptCount === sweptChangesPerEntryMax || state.bytes < pauseBelowBytes) {
      state.sweepFrom = position
      ctx.schedule('sweep', { afterMs: 0 }, 'sweep', revision)
      return
    }
    sweptCount += 1

    if (change.previous !== null) dropChange(state, change.previous)

    // A watch may start at the compacted revision itself, and must then see that revision's deletions.
    const isObsoleteTombstone = change.value === null && revisionAt(position) !== revision
    if (isObsoleteTombstone) dropTombstone(state, position, change)
  }

  finishSweep(state, revision, ctx)
}

function finishSweep(state: State, revision: number, ctx: Context): void {
  // The next sweep revisits this revision for the tombstones that were spared.
  state.sweepFrom = positionAt(revision)
  state.isSweeping = false

  if (state.compacted > revision) {
    mark(state, state.compacted, ctx)
  } else if (ctx.isMemoryFull && state.revision === revision && state.deleted.size > 0) {
    // Only the compaction of a later revision can free the last tombstones, but no put can create that
    // revision while they fill the memory. An empty revision breaks the deadlock.
    skipTo(state, revision + 1, ctx)
  }
}

function dropChange(state: State, position: Position): void {
  const change = state.changes.get(position)
  if (change === undefined) return

  state.changes.delete(position)
  charge(state, change.by, -estimateRowBytes(position, change))
}

function dropTombstone(state: State, position: Position, tombstone: KeyWrite): void {
  dropChange(state, position)

  const isLatestChange = state.deleted.get(tombstone.key) === position
  if (isLatestChange) {
    state.deleted.delete(tombstone.key)
    charge(state, tombstone.by, -estimatePointerBytes(position, tombstone))
  }
}

/** Timer handler that compacts up to the last revision that is older than `keepHistoryMs`. */
export function compactByAge(state: State, _: unknown, ctx: Context): void {
  const revision = findRevisionAtTime(state, ctx.timeOfDay - state.settings.keepHistoryMs)
  if (revision > state.compacted) mark(state, revision, ctx)

  // If no history is left, the next change restarts the timer.
  state.isAging = false
  if (state.compacted < state.revision) scheduleAging(state, ctx)
}

/** Bisects the history for the last revision made by `timeMs`. Returns `state.compacted` if there is none. */
function findRevisionAtTime(state: StoreState, timeMs: number): number {
  let low = state.compacted
  let high = state.revision + 1

  while (high - low > 1) {
    const middle = low + Math.floor((high - low) / 2)

    // Look for the first change at or after `middle`, because revision 1 is the empty store and has none.
    const [row] = state.changes.range({ from: positionAt(middle), limit: 1 })
    const change = row?.[1]
    if (change !== undefined && change.timeMs <= timeMs) {
      low = middle
    } else {
      high = middle
    }
  }
  return low
}

/**
 * Makes the revision jump ahead if the group was recovered or restored since the last call.
 *
 * Such a group may have lost its latest changes. Clients have already seen the revisions of those changes,
 * and would keep stale caches if the store reused them. Everything before the jump counts as compacted, which
 * forces every watch to start over.
 */
export function jumpIfRecovered(state: State, ctx: Context): void {
  const { groupRevision } = state
  state.groupRevision = ctx.revision
  if (groupRevision === null || groupRevision >= ctx.firstRevision) return

  // An import may have taken the store past the usual target. In that case, the store advances by as much as
  // the target has advanced since the last call.
  const target = ctx.revision / revisionDivisor
  const previousTarget = groupRevision / revisionDivisor
  const revision = target > state.revision ? target : state.revision + target - previousTarget
  skipTo(state, Math.ceil(revision), ctx)
}

/**
 * Raises the revision without changing any key. All earlier revisions count as compacted immediately, even
 * for watches that are already running.
 */
export function skipTo(state: State, revision: number, ctx: Context): void {
  state.intact = revision
  state.revision = revision
  mark(state, revision, ctx)
}
