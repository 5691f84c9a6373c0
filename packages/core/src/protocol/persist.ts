// Writes the replica's durable state, and sends the messages that have to wait for those writes. A PROMISE or
// an ACK states what a replica will remember after a crash, so it normally leaves only once that is on disk
// (R9.1, R9.2).
//
// Each write carries a token, which the driver reports back when the write completes. Writes complete in
// order, and those still pending form the backlog. A replica whose backlog exceeds its limit leaves the
// epoch, so that a hung disk cannot exhaust its memory (R9.6). See "Disk" in docs/protocol.

import { compareBallots } from '../model/ballot.ts'
import type { StorageRecord } from '../model/storage-record.ts'
import { sendAck } from './epoch.ts'
import type { InputOf } from './input.ts'
import { sumPayloadBytes } from './log.ts'
import { notify } from './output.ts'
import { sendPromise } from './round/promise.ts'
import { refuse } from './round/refuse.ts'
import { ballotToStore } from './round/slow-members.ts'
import { resetTakeover } from './round/takeover.ts'
import { dropInstall, leaveEpoch } from './round/view.ts'
import { isNeededForCommits } from './round/votequorum.ts'
import type { PendingWrite, State, WriteCoverage, WriteSize } from './state.ts'
import { wallAhead } from './time.ts'

/** A disk counts as hung once a write has been pending for this long (R5.46). */
const hungDiskMs = 30_000

/** The fraction of the backlog limit above which a replica avoids taking on more work (R5.46, R9.6). */
const highBacklogFraction = 0.5

/** Writes everything that has changed since the last write, in one transaction. */
export function persist(state: State): void {
  const { log, written } = state
  if (!state.unsaved && written === log.last) return

  const newEntries = log.slice(written, log.last)
  const covers: WriteCoverage = {
    promised: state.promised,
    reserved: state.reserved,
    adoption: state.adoptions,
    last: log.last,
  }
  const token = addWrite(state, covers, { entries: newEntries.length, bytes: sumPayloadBytes(newEntries) })

  state.outputs.push({
    type: 'persist',
    token,
    record: buildStorageRecord(state),
    snapshot: state.unsavedSnapshot,
    begin: state.unsavedBegin,
    truncate: written,
    append: newEntries,
    forget: state.unsavedForget,
  })

  state.unsavedSnapshot = null
  state.unsavedForget = null
  state.unsavedBegin = null
  state.unsaved = false
  state.written = log.last
}

/** Returns the record that is stored alongside the log. */
export function buildStorageRecord(state: State): StorageRecord {
  const { storeId, group, voters, epoch, blank, certain, commit, source, savedDigest } = state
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
    source,
    wallAheadMs: wallAhead(state),
    digest: savedDigest,
  }
}

/** Writes a chunk of a snapshot that is being received from a donor. */
export function persistChunk(state: State, offset: number, bytes: Uint8Array): void {
  const token = addWrite(state, null, { entries: 0, bytes: bytes.length })
  state.outputs.push({ type: 'restore-chunk', token, offset, bytes })
}

/** Adds a write to the backlog and returns its token. */
function addWrite(state: State, covers: WriteCoverage | null, size: WriteSize): number {
  state.backlog.entries += size.entries
  state.backlog.bytes += size.bytes

  state.lastToken += 1
  state.writes.push({ token: state.lastToken, atMs: state.nowMs, covers, backlog: size })
  return state.lastToken
}

/**
 * Makes a finished local snapshot the current one on disk, and deletes the entries that it covers, except
 * those retained for joiners. The write cannot wait for the next flush, because it must reach the storage
 * before any chunk of another snapshot (R9.7).
 */
export function onCompact(state: State, { at }: InputOf<'compact'>): void {
  state.unsavedSnapshot = at
  state.unsavedForget = Math.min(at.index, state.log.start)
  state.unsaved = true
  persist(state)
}

/**
 * Writes `commit`, which would otherwise reach the disk only with the next entry (R9.4, R10.10), along with
 * the digest of the state (R13.6).
 */
export function onSave(state: State, { digest }: InputOf<'save'>): void {
  if (digest !== undefined) state.savedDigest = digest
  state.unsaved = true
  persist(state)
}

/** Removes the writes up to `token` from the backlog, and sends the messages that were waiting for them. */
export function completeWrites(state: State, token: number): void {
  let stored: WriteCoverage | null = null

  while (state.writes[0] !== undefined && state.writes[0].token <= token) {
    const write = state.writes.shift() as PendingWrite
    recordWriteTime(state, write.atMs)
    state.backlog.entries -= write.backlog.entries
    state.backlog.bytes -= write.backlog.bytes
    if (write.covers !== null) stored = write.covers
  }

  state.hasStoredSinceEpoch = !state.active
  if (stored !== null) releaseMessages(state, stored)
  rejoinIfDrained(state)
}

function recordWriteTime(state: State, startMs: number): void {
  const { nowMs, writeTimes } = state

  // Skip a write that overlaps the last recorded one, so that a single slow sync does not count twice.
  if (startMs < writeTimes.endMs) return

  state.writeTimes = { previousMs: writeTimes.lastMs, lastMs: nowMs - startMs, endMs: nowMs }
}

/** Sends the PROMISE and the ACK that were waiting for a write, unless they are outdated (R9.1, R9.2). */
function releaseMessages(state: State, stored: WriteCoverage): void {
  state.reservedOnDisk = stored.reserved

  const pending = state.promise?.pending
  if (pending && compareBallots(stored.promised, pending.ballot) === 0) sendPromise(state)

  // A write from before the latest adoption of an epoch says nothing about that epoch's log.
  if (stored.adoption === state.adoptions) sendAck(state, stored.last)
}

/**
 * Sends the pending PROMISE without waiting for its write, if a reservation on disk already covers its ballot
 * and the disk is not too far behind (R5.46). See round/slow-members.ts for reservations.
 */
export function promiseIfReserved(state: State): void {
  if (!state.promise?.pending) return

  const isReserved = compareBallots(state.promised, state.reservedOnDisk) <= 0
  if (!isReserved) return

  // If every commit needs this disk, it must first prove that it still works. An epoch that never commits
  // would have no witness (round/votequorum.ts), so not even fencing this node would let the others continue
  // (R5.21).
  if (isNeededForCommits(state) && !state.hasStoredSinceEpoch) return

  const isHung = oldestWriteMs(state, state.nowMs) >= hungDiskMs
  if (!isHung && !isBacklogHigh(state)) sendPromise(state)
}

/** Returns how long the oldest pending write has been waiting, or 0 if there is none. */
export function oldestWriteMs({ writes }: State, nowMs: number): number {
  const oldest = writes[0]
  return oldest === undefined ? 0 : nowMs - oldest.atMs
}

/** Leaves the epoch, or gives up joining it, if the backlog exceeds its limit (R9.6). */
export function leaveIfDiskLags(state: State): void {
  const isTakingPart = state.active || state.joiner !== null
  if (!isTakingPart || !exceedsBacklogLimit(state)) return

  notify(state, { notice: 'slow-disk', ...state.backlog })
  leaveEpoch(state)
  dropInstall(state)
  state.lagging = true
}

/** Asks for a new round if this replica left because of its disk, and the backlog is now empty (R9.6). */
function rejoinIfDrained(state: State): void {
  if (!state.lagging || state.writes.length > 0) return

  state.lagging = false
  resetTakeover(state)
  refuse(state, state.promised, 'room')
}

export function isBacklogHigh(state: State): boolean {
  return exceedsBacklogLimit(state, highBacklogFraction)
}

function exceedsBacklogLimit({ backlog, limits }: State, fraction = 1): boolean {
  return (
    backlog.entries > fraction * limits.backlogEntriesMax || backlog.bytes > fraction * limits.backlogBytesMax
  )
}
