// Decides when the replica's durable state is written (disk.ts), and sends the messages that have to wait for
// those writes. A PROMISE or an ACK states what a replica will remember after a crash, so it normally leaves
// only once that is on disk (R9.1, R9.2).
//
// A replica whose backlog of pending writes exceeds its limit leaves the epoch, so that a hung disk cannot
// exhaust its memory (R9.6). See "Disk" in docs/protocol.

import { compareBallots } from '../model/ballot.ts'
import type { StorageRecord } from '../model/storage-record.ts'
import { saveDigest } from './digests.ts'
import {
  completeWrites,
  exceedsBacklogLimit,
  hasUnwrittenChanges,
  isBacklogHigh,
  markSnapshotComplete,
  markUnsaved,
  oldestWriteMs,
  startLagging,
  stopLagging,
  type WriteCoverage,
  writeChanges,
} from './disk.ts'
import { sendAck } from './epoch.ts'
import type { InputOf } from './input.ts'
import { notify } from './output.ts'
import { sendPromise } from './round/promise.ts'
import { refuse } from './round/refuse.ts'
import { ballotToStore } from './round/slow-members.ts'
import { resetTakeover } from './round/takeover.ts'
import { dropInstall, leaveEpoch } from './round/view.ts'
import { isNeededForCommits } from './round/votequorum.ts'
import type { State } from './state.ts'
import { wallAhead } from './time.ts'

/** A disk counts as hung once a write has been pending for this long (R5.46). */
const hungDiskMs = 30_000

/** Writes everything that has changed since the last write. */
export function persist(state: State): void {
  if (hasUnwrittenChanges(state)) writeChanges(state, buildStorageRecord(state))
}

/** Returns the record that is stored alongside the log. */
export function buildStorageRecord(state: State): StorageRecord {
  const { storeId, group, voters, epoch, blank, certain, commit, digests } = state
  const promised = ballotToStore(state)

  return {
    storeId,
    group,
    replacedAtMs: state.replacedAtMs,
    voters,
    promised,
    epoch,
    blank,
    certain,
    commit,
    source: digests.source,
    wallAheadMs: wallAhead(state),
    digest: digests.saved,
    ...(digests.halt !== null && { halt: digests.halt }),
  }
}

/**
 * Makes a finished local snapshot the current one on disk, and deletes the entries that it covers, except
 * those retained for joiners. The write cannot wait for the next flush, because it must reach the storage
 * before any chunk of another snapshot (R9.7).
 */
export function onCompact(state: State, { at }: InputOf<'compact'>): void {
  markSnapshotComplete(state, at, Math.min(at.index, state.log.start))
  persist(state)
}

/**
 * Writes `commit`, which would otherwise reach the disk only with the next entry (R9.4, R10.10), along with
 * the digest of the state (R13.6).
 */
export function onSave(state: State, { digest }: InputOf<'save'>): void {
  if (digest !== undefined) saveDigest(state, digest)
  markUnsaved(state)
  persist(state)
}

/** Handles the completion of all writes up to `token`. */
export function onWritesComplete(state: State, token: number): void {
  const stored = completeWrites(state, token)
  if (stored !== null) releaseMessages(state, stored)
  rejoinIfDrained(state)
}

/** Sends the PROMISE and the ACK that were waiting for a write, unless they are outdated (R9.1, R9.2). */
function releaseMessages(state: State, stored: WriteCoverage): void {
  const pending = state.view?.promise?.pending
  if (pending && compareBallots(stored.promised, pending.ballot) === 0) sendPromise(state)

  // A write from before the latest adoption of an epoch says nothing about that epoch's log.
  if (stored.adoption === state.adoptions) sendAck(state, stored.last)
}

/**
 * Sends the pending PROMISE without waiting for its write, if a reservation on disk already covers its ballot
 * and the disk is not too far behind (R5.46). See round/slow-members.ts for reservations.
 */
export function promiseIfReserved(state: State): void {
  if (!state.view?.promise?.pending) return

  const isReserved = compareBallots(state.promised, state.disk.reservedOnDisk) <= 0
  if (!isReserved) return

  // If every commit needs this disk, it must first prove that it still works. An epoch that never commits
  // would have no witness (round/votequorum.ts), so not even fencing this node would let the others continue
  // (R5.21).
  if (isNeededForCommits(state) && !state.disk.hasStoredSinceEpoch) return

  const isHung = oldestWriteMs(state, state.nowMs) >= hungDiskMs
  if (!isHung && !isBacklogHigh(state)) sendPromise(state)
}

/** Leaves the epoch, or gives up joining it, if the backlog exceeds its limit (R9.6). */
export function leaveIfDiskLags(state: State): void {
  const isTakingPart = state.active || state.joiner !== null
  if (!isTakingPart || !exceedsBacklogLimit(state)) return

  notify(state, { notice: 'slow-disk', ...state.disk.backlog })
  leaveEpoch(state)
  dropInstall(state)
  startLagging(state)
}

/** Asks for a new round if this replica left because of its disk, and the backlog is now empty (R9.6). */
function rejoinIfDrained(state: State): void {
  if (!state.disk.lagging || state.disk.writes.length > 0) return

  stopLagging(state)
  resetTakeover(state)
  refuse(state, state.promised, 'room')
}
