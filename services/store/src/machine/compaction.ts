// Compaction sets a mark immediately. A timer then drops what is no longer needed, a part in each log entry.

import { type Context, estimateRowBytes } from '@quorate/core'
import { scheduleAging } from './changes.ts'
import { charge, estimatePointerBytes } from './quotas.ts'
import { touchedBytesMax } from './settings.ts'
import { type Position, positionAt, reject, revisionAt, type State, type StoreState } from './state.ts'

/**
 * Time from the mark to the sweep, in milliseconds. Nodes read the responses of transactions and the events
 * of watches from the history, a moment after the entry that made them.
 */
const sweepDelayMs = 1_000

/** Changes that one log entry sweeps. */
const sweptPerEntry = 1_000

/** @throws {Rejection} `compacted`, `future-revision` */
export function checkRevision({ revision, compacted }: StoreState, wanted: number): void {
  if (wanted > revision) {
    reject('future-revision', `Revision ${wanted} does not exist yet. The store has revision ${revision}`)
  }
  if (wanted < compacted) rejectCompacted(wanted, compacted)
}

function rejectCompacted(wanted: number, compacted: number): never {
  reject(
    'compacted',
    `Revision ${wanted} was compacted. The store keeps the revisions from ${compacted} on`,
    {
      compacted,
    },
  )
}

/** @throws {Rejection} `compacted`, `future-revision` */
export function checkCompaction(state: StoreState, revision: number): void {
  if (!Number.isSafeInteger(revision)) reject('future-revision', `There is no revision ${revision}`)
  checkRevision(state, revision)
  if (revision === state.compacted) rejectCompacted(revision, revision)
}

/** Drops the history before a revision. Returns the current revision. */
export function compact(state: State, { revision }: { readonly revision: number }, ctx: Context): number {
  checkCompaction(state, revision)
  ctx.allowGrowth()
  mark(state, revision, ctx)
  return state.revision
}

function mark(state: State, revision: number, ctx: Context): void {
  state.compacted = revision
  if (state.isSweeping) return
  state.isSweeping = true
  ctx.schedule('sweep', { afterMs: sweepDelayMs }, 'sweep', revision)
}

/** Drops the changes that were replaced up to `revision`, and the deletions before it. */
export function sweep(state: State, revision: number, ctx: Context): void {
  state.intact = Math.max(state.intact, revision)
  let left = sweptPerEntry
  // A table hashes each value that it drops.
  const bytesMin = state.bytes - touchedBytesMax
  const due = state.changes.range({ from: state.sweepFrom, below: positionAt(revision + 1) })
  for (const [position, change] of due) {
    const { key, value, previous } = change
    if (left-- === 0 || state.bytes < bytesMin) {
      state.sweepFrom = position
      ctx.schedule('sweep', { afterMs: 0 }, 'sweep', revision)
      return
    }
    if (previous !== null) drop(state, previous)
    // A watch may start at the compacted revision, and must then see its deletions.
    if (value !== null || revisionAt(position) === revision) continue
    drop(state, position)
    if (state.deleted.get(key) !== position) continue
    state.deleted.delete(key)
    charge(state, change.by, -estimatePointerBytes(position, change))
  }
  state.sweepFrom = positionAt(revision)
  state.isSweeping = false
  if (state.compacted > revision) mark(state, state.compacted, ctx)
  // Only a later revision frees the last tombstones. But while they fill the memory, no put can make one.
  else if (ctx.isMemoryFull && state.revision === revision && state.deleted.size > 0) {
    skipTo(state, revision + 1, ctx)
  }
}

function drop(state: State, position: Position): void {
  const change = state.changes.get(position)
  if (change === undefined) return
  state.changes.delete(position)
  charge(state, change.by, -estimateRowBytes(position, change))
}

/** Compacts up to the last revision that is older than `keepHistoryMs`. */
export function age(state: State, _: unknown, ctx: Context): void {
  const beforeMs = ctx.timeOfDay - state.settings.keepHistoryMs
  let old = state.compacted
  let young = state.revision + 1
  while (young - old > 1) {
    const middle = old + Math.floor((young - old) / 2)
    // Revision 1 is the empty store, and has no change.
    const [[, change] = []] = state.changes.range({ from: positionAt(middle), limit: 1 })
    if (change !== undefined && change.timeMs <= beforeMs) old = middle
    else young = middle
  }
  if (old > state.compacted) mark(state, old, ctx)
  state.isAging = false
  if (state.compacted < state.revision) scheduleAging(state, ctx)
}

/**
 * The store jumps to this fraction of the group's revision, which has 16 digits. Lua's cjson keeps only 14,
 * and these suffice until the year 2096. The fraction still rises by 25,000 each second.
 */
const revisionDivisor = 40

/**
 * A forced or restored group may lack its last changes. Clients have seen their revisions, and would keep
 * stale caches if these were used again. So the revision jumps, and all before it counts as compacted: each
 * watch must start over.
 */
export function noticeNewHistory(state: State, ctx: Context): void {
  const { groupRevision } = state
  state.groupRevision = ctx.revision
  if (groupRevision === null || groupRevision >= ctx.firstRevision) return
  const fraction = ctx.revision / revisionDivisor
  // An import can have put the store beyond the fraction. It then rises by as much as the fraction has risen.
  const revision =
    fraction > state.revision ? fraction : state.revision + fraction - groupRevision / revisionDivisor
  skipTo(state, Math.ceil(revision), ctx)
}

/**
 * Raises the revision without a change. All revisions before it count as compacted, also for watches that
 * run.
 */
export function skipTo(state: State, revision: number, ctx: Context): void {
  state.revision = state.intact = revision
  mark(state, revision, ctx)
}
