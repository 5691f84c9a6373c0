// The writes of a replica, and the messages that wait for them (docs/protocol, "Disk").

import { compareBallots } from '../model/ballot.ts'
import type { StorageRecord } from '../model/storage-record.ts'
import { sendAck } from './epoch.ts'
import type { InputOf } from './input.ts'
import { bytesOf } from './log.ts'
import { notify } from './output.ts'
import { sendPromise } from './round/promise.ts'
import { refuse } from './round/refuse.ts'
import { ballotToStore } from './round/slow-members.ts'
import { resetTakeover } from './round/takeover.ts'
import { dropInstall, leaveEpoch } from './round/view.ts'
import { isNeededForCommits } from './round/votequorum.ts'
import type { Backlog, Covered, State, WriteState } from './state.ts'
import { wallAhead } from './time.ts'

/**
 * A disk counts as hung once a write has waited for this long. Reserved ballots then do not apply (R5.46).
 */
const hungMs = 30_000

/** Writes what has changed since the last write, in one transaction. */
export function persist(state: State): void {
  const { log, written, unsavedSnapshot, unsavedForget, unsavedBegin } = state
  if (!state.unsaved && written === log.last) return
  const append = log.slice(written, log.last)
  const covers = {
    promised: state.promised,
    reserved: state.reserved,
    adoption: state.adoptions,
    last: log.last,
  }
  state.outputs.push({
    type: 'persist',
    token: addWrite(state, covers, { entries: append.length, bytes: bytesOf(append) }),
    record: recordOf(state),
    snapshot: unsavedSnapshot,
    begin: unsavedBegin,
    truncate: written,
    append,
    forget: unsavedForget,
  })
  state.unsavedSnapshot = null
  state.unsavedForget = null
  state.unsavedBegin = null
  state.unsaved = false
  state.written = log.last
}

export function persistChunk(state: State, offset: number, bytes: Uint8Array): void {
  const token = addWrite(state, null, { entries: 0, bytes: bytes.length })
  state.outputs.push({ type: 'restore-chunk', token, offset, bytes })
}

/** Adds a write to the backlog, and returns its token. */
function addWrite(state: State, covers: Covered | null, backlog: Backlog): number {
  state.lastToken += 1
  state.writes.push({ token: state.lastToken, atMs: state.nowMs, covers, backlog })
  state.backlog.entries += backlog.entries
  state.backlog.bytes += backlog.bytes
  return state.lastToken
}

/**
 * Marks the finished snapshot of this replica's own state as the current one on disk. This write must reach
 * the storage before any chunk of another snapshot. The write deletes the entries up to `at`, except those
 * kept for joiners (R9.7).
 */
export function onCompact(state: State, { at }: InputOf<'compact'>): void {
  state.unsavedSnapshot = at
  state.unsavedForget = Math.min(at.index, state.log.start)
  state.unsaved = true
  persist(state)
}

/**
 * Writes `commit`, which otherwise reaches the disk only with the next entry (R9.4, R10.10), and a digest
 * (R13.6).
 */
export function onSave(state: State, { digest = state.savedDigest }: InputOf<'save'>): void {
  state.savedDigest = digest
  state.unsaved = true
  persist(state)
}

export function onStored(state: State, { token }: InputOf<'stored'>): void {
  let newest: Covered | null = null
  while (state.writes[0] !== undefined && state.writes[0].token <= token) {
    const { atMs, covers, backlog } = state.writes.shift() as WriteState
    noteWriteTime(state, atMs)
    newest = covers ?? newest
    state.backlog.entries -= backlog.entries
    state.backlog.bytes -= backlog.bytes
  }
  state.hasStoredSinceEpoch = !state.active
  if (newest !== null) sendWhatIsStored(state, newest)
  returnIfStored(state)
}

/** Skips a write that overlaps the last noted one, so that one slow sync does not count twice. */
function noteWriteTime(state: State, startMs: number): void {
  const { nowMs, writeTimes } = state
  if (startMs < writeTimes.endMs) return
  state.writeTimes = { previousMs: writeTimes.lastMs, lastMs: nowMs - startMs, endMs: nowMs }
}

/** Returns for how long the oldest write has waited for the disk, or 0 if none waits. */
export const oldestWriteMs = ({ writes }: State, nowMs: number): number => nowMs - (writes[0]?.atMs ?? nowMs)

/** Sends the PROMISE and the ack that waited for a write, unless they are outdated (R9.1, R9.2). */
function sendWhatIsStored(state: State, { promised, reserved, adoption, last }: Covered): void {
  state.reservedOnDisk = reserved
  const pending = state.promise?.pending ?? null
  if (pending !== null && compareBallots(promised, pending.ballot) === 0) sendPromise(state)
  if (adoption === state.adoptions) sendAck(state, last)
}

/**
 * Sends the PROMISE of a reserved ballot without waiting for the disk, unless the disk is too far behind
 * (R5.46).
 */
export function promiseIfReserved(state: State): void {
  if (state.promise?.pending == null || compareBallots(state.promised, state.reservedOnDisk) > 0) return
  // An epoch that needs a disk which has just died would have no witness (R5.21).
  if (isNeededForCommits(state) && !state.hasStoredSinceEpoch) return
  const isHung = oldestWriteMs(state, state.nowMs) >= hungMs
  if (!isHung && !mustPauseFetching(state)) sendPromise(state)
}

export function recordOf(state: State): StorageRecord {
  const { storeId, group, voters, epoch, blank, certain, commit, source, savedDigest } = state
  const promised = ballotToStore(state)
  return {
    storeId,
    group,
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

/** Leaves the epoch, or gives up joining it, if too many writes wait for the disk (R9.6). */
export function leaveIfDiskLags(state: State): void {
  const { active, joiner, backlog } = state
  if ((!active && joiner === null) || !backlogExceeds(state, 1)) return
  notify(state, { notice: 'slow-disk', ...backlog })
  leaveEpoch(state)
  dropInstall(state)
  state.lagging = true
}

/** Whether so many writes wait for the disk that a joiner must pause its requests (R9.6). */
export const mustPauseFetching = (state: State): boolean => backlogExceeds(state, 1 / 2)

function backlogExceeds({ backlog, limits }: State, share: number): boolean {
  return backlog.entries > share * limits.backlogEntriesMax || backlog.bytes > share * limits.backlogBytesMax
}

/**
 * Asks for a new round if this replica has left because of its disk, and everything is now on disk (R9.6).
 */
function returnIfStored(state: State): void {
  if (!state.lagging || state.writes.length > 0) return
  state.lagging = false
  resetTakeover(state)
  refuse(state, state.promised, 'room')
}
