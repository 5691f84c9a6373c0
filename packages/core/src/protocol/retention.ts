// Keeps the in-memory log within its limits. A replica retains its most recent entries even after applying
// them, so that a member that has fallen only a little behind can catch up without a snapshot (donor.ts).
// Dropping an entry here does not delete it from the disk.

import type { Index } from '../model/entry.ts'
import { dropSnapshot } from './donor.ts'
import type { State } from './state.ts'

/**
 * A snapshot that is being served pins the entries after it. Once the log exceeds this multiple of
 * `retainedBytesMax`, the snapshot is dropped, so a slow joiner cannot exhaust the donor's memory (R8.8).
 */
const pinnedBytesFactor = 2

/** Drops the oldest entries while the log exceeds its limits, except for those that are still needed. */
export function trimLog(state: State): void {
  const { log, limits } = state

  // The machine is still working on a snapshot for a joiner, which will need the entries after it.
  if (state.snapshotWanted !== null) return

  if (log.bytes > pinnedBytesFactor * limits.retainedBytesMax) dropSnapshot(state)

  const lastDroppable = findLastDroppableIndex(state)
  const excessEntries = lastDroppable - log.start - limits.retainedEntriesMax
  if (excessEntries > 0) log.forget(log.start + excessEntries)

  while (log.bytes > limits.retainedBytesMax && log.start < lastDroppable) {
    log.forget(log.start + 1)
  }
}

/**
 * Returns the index up to which entries have been applied and handed to the storage, and are needed neither
 * by a joiner that is receiving a snapshot nor for the chain in this replica's next ack.
 */
function findLastDroppableIndex(state: State): Index {
  const { applied, disk, donor } = state
  const snapshotIndex = donor?.at.index ?? applied
  const nextAckIndex = findNextAckIndex(state) ?? applied

  return Math.min(applied, disk.written, snapshotIndex, nextAckIndex)
}

/**
 * Returns the index of the next ack that a pending write will trigger. Writes from before the latest adoption
 * of an epoch trigger none.
 */
function findNextAckIndex({ disk, adoptions }: State): Index | undefined {
  const write = disk.writes.find(({ covers }) => covers?.adoption === adoptions)
  return write?.covers?.last
}
