// The receiving side of catching up. A replica becomes a joiner when it accepts an INSTALL but lacks the
// base, the last entry of the log that the round chose. It sends FETCH to a donor (donor.ts), which responds
// with chunks of entries, preceded by a snapshot if necessary, and it moves on to the next donor if the
// transfer stalls. The group keeps running in the meantime, so the joiner queues new proposals until it
// reaches the base and can adopt the epoch (epoch.ts). Committed entries and snapshots take effect as soon as
// they arrive, so that a membership change does not undo the progress made so far. See "Catching up" in
// docs/protocol.

import { RunningDigest } from '../digest.ts'
import { sameBallot } from '../model/ballot.ts'
import { beginning, type Chain, chainAfter, type Index, type Position, samePosition } from '../model/entry.ts'
import type { Incarnation, Process } from '../model/identity.ts'
import type { EntriesMessage, Fetch, Install, Mismatch, SnapshotMessage } from '../wire/messages.ts'
import { participantOf } from './counting.ts'
import { forgetDigests } from './digests.ts'
import { isConnected, isResponsive, sendTo } from './direct.ts'
import { mustPauseFetching, persist, persistChunk } from './disk.ts'
import { stallCollectionsMax } from './donor.ts'
import { adopt, commitUpTo, leadsTo } from './epoch.ts'
import { Log } from './log.ts'
import { chooseDataAdvice, notify, send, stop } from './output.ts'
import { archiveIfEarlier, isOfLaterGeneration } from './round/force.ts'
import { refuse } from './round/refuse.ts'
import { resetTakeover } from './round/takeover.ts'
import { dropPartial } from './round/view.ts'
import type { InstalledState, JoinerState, PartialState, QueuedProposal, State } from './state.ts'
import { advanceCommit, enterGroup, expectVoters, limitAckBounds } from './transitions.ts'

/** Starts fetching the part of the chosen log that this replica lacks. */
export function beginJoining(state: State): void {
  const { install } = state.installed as InstalledState
  state.joiner = {
    install,
    queue: [],
    queuedBytes: 0,
    overflowed: false,
    tail: [],
    at: startOf(state, install),
    donorTurn: firstDonor(state, install),
    asked: null,
    isDirect: false,
    askAgainAtMs: 0,
    waitsForDisk: false,
    stalls: 0,
    creditMax: state.partial?.creditMax ?? state.limits.chunksInFlightMax,
    credit: 0,
  }
  reportProgress(state, state.joiner, install.base)
  fetchNext(state, state.joiner)
}

/**
 * Returns the position after which to fetch, normally the last committed entry. If the epoch belongs to a
 * later generation, an operator has forced a log that may lack entries committed here, so everything is
 * fetched (R5.31).
 */
function startOf(state: State, install: Install): Position {
  const { commit, log } = state
  if (isOfLaterGeneration(state, install)) return beginning
  return { index: commit, chain: log.chainAt(commit) as Chain }
}

function reportProgress(state: State, { at }: JoinerState, to: Index): void {
  if (at.index >= to) return
  notify(state, { notice: 'catching-up', from: at.index, to, bytes: state.partial?.bytes ?? 0 })
}

/**
 * Returns the list index of the first donor to ask. The k-th joiner normally asks the k-th donor, which
 * spreads the load (R8.8). A joiner that has part of a snapshot returns to the donor that sent the last
 * chunk, because another donor may have a different snapshot (R8.12).
 */
function firstDonor(state: State, install: Install): number {
  const { partial, self } = state
  const before = partial === null ? -1 : donorsFor(state, install).indexOf(partial.donor)
  if (before !== -1) return before
  const { participants, donors } = install
  const joiners = participants.filter(({ incarnation }) => !donors.includes(incarnation))
  return joiners.findIndex(({ incarnation }) => incarnation === self.incarnation)
}

/** Requests the next chunks, or waits until the disk has caught up (R9.6). */
function fetchNext(state: State, joiner: JoinerState): void {
  joiner.waitsForDisk = mustPauseFetching(state)
  if (joiner.waitsForDisk) expectNoChunk(joiner)
  else fetch(state, joiner)
}

function expectNoChunk(joiner: JoinerState): void {
  joiner.askAgainAtMs = Number.POSITIVE_INFINITY
  joiner.isDirect = false
}

/** Resends a FETCH through the ring if the direct connection that carried it has closed (R8.13). */
export function refetchIfDisconnected(state: State): void {
  const { joiner } = state
  if (joiner?.isDirect && !isConnected(state, joiner.asked as Process)) fetchNext(state, joiner)
}

/** Resumes a transfer that was paused for the disk, once the write backlog has shrunk enough (R9.6). */
export function continueFetching(state: State): void {
  const { joiner } = state
  if (joiner === null || !joiner.waitsForDisk || mustPauseFetching(state)) return
  resetTakeover(state)
  fetchNext(state, joiner)
}

/** Sends FETCH to the donor whose turn it is. */
function fetch(state: State, joiner: JoinerState): void {
  const { install } = joiner
  const donors = donorsFor(state, install)
  const turn = donors[joiner.donorTurn % donors.length]
  const donor = install.participants.find(({ incarnation }) => incarnation === turn)
  joiner.askAgainAtMs = askAgainAtMs(state, joiner)
  if (donor === undefined) return
  joiner.asked = donor
  joiner.isDirect = isResponsive(state, donor)
  joiner.credit = joiner.creditMax
  const request: Fetch = {
    type: 'fetch',
    ballot: install.ballot,
    donor: donor.incarnation,
    ...joiner.at,
    upTo: joiner.overflowed ? Number.MAX_SAFE_INTEGER : install.base,
    credit: joiner.credit,
    partial: state.partial === null ? null : { ...state.partial.at, bytes: state.partial.bytes },
    machineVersionMin: state.machineVersions.lowest,
  }
  // The direct channel may silently drop the request, so leave enough time to retry through the ring before
  // this replica takes over and starts a new round (R8.13).
  if (joiner.isDirect) resetTakeover(state)
  if (joiner.isDirect) sendTo(state, donor, request)
  else send(state, request)
}

/**
 * Returns the time at which to ask again if no chunk arrives. The wait grows with the collection timeout and
 * doubles with each stall, so that on a slow network several donors do not end up sending the same data
 * (R8.8).
 */
function askAgainAtMs(state: State, { stalls }: JoinerState): number {
  const { nowMs, collectionMs, timeouts } = state
  const slowness = Math.max(1, collectionMs / timeouts.collectionMs) * 2 ** stalls
  return nowMs + Math.min(slowness * timeouts.stallMs, stallCollectionsMax * collectionMs)
}

const donorsFor = ({ self }: State, { donors }: Install): readonly Incarnation[] =>
  donors.filter((donor) => donor !== self.incarnation)

/**
 * Repeats the FETCH because the next chunk is overdue, normally to the next donor. The same donor is asked
 * again if it has just sent part of a snapshot (R8.12), or if a direct FETCH brought nothing, in which case
 * the retry goes through the ring (R8.13). If only some of the requested chunks arrived, the donor may allow
 * fewer in flight, so later requests ask for only that many (R8.10).
 */
export function onStall(state: State, joiner: JoinerState): void {
  const { partial } = state
  const sent = joiner.creditMax - joiner.credit
  if (sent > 0) joiner.creditMax = sent
  if (partial !== null) partial.creditMax = joiner.creditMax
  joiner.stalls += 1
  if (joiner.isDirect && sent === 0) {
    state.installed?.silent.add((joiner.asked as Process).incarnation)
    resetTakeover(state)
  } else if (partial === null || sent === 0) {
    joiner.donorTurn += 1
    if (partial !== null) partial.stalls += 1
  }
  fetchNext(state, joiner)
}

/**
 * Queues a proposal until the log has been fetched up to the base (R8.1). If the queue outgrows its limit,
 * the joiner gives up on this epoch (R8.9).
 */
export function enqueue(state: State, joiner: JoinerState, proposal: QueuedProposal): void {
  if (joiner.overflowed) return
  joiner.queue.push(proposal)
  joiner.queuedBytes += proposal.payload.length
  if (joiner.queuedBytes > state.limits.queuedBytesMax) overflow(state, joiner)
  else if (joiner.at.index > joiner.install.base) complete(state, joiner)
}

/**
 * Gives up on adopting this epoch, but keeps fetching committed entries, so that little is left to fetch
 * after the next round (R8.9).
 */
function overflow(state: State, joiner: JoinerState): void {
  joiner.overflowed = true
  joiner.queue.length = 0
  joiner.tail.length = 0
  joiner.at = startOf(state, joiner.install)
  fetchNext(state, joiner)
}

export function onEntries(state: State, from: Process, chunk: EntriesMessage): void {
  const joiner = joinerFor(state, from, chunk)
  if (joiner === null) return
  const fresh = freshEntries(joiner, chunk)
  if (fresh === null) return
  for (const { payload, body } of fresh) {
    countFetched(state, from, payload)
    joiner.tail.push({ body, payload })
    joiner.at = { index: joiner.at.index + 1, chain: chainAfter(joiner.at.chain, payload) }
  }
  takeCommitted(state, joiner, chunk.commit)
  continueJoining(state, joiner, chunk.commit, fresh.length > 0)
}

function countFetched({ fetched }: State, { nodeid }: Process, { length }: Uint8Array): void {
  fetched.bytes += length
  fetched.donor = nodeid
}

/**
 * Returns the joiner's state if the message comes from a donor of the epoch being joined, or else `null`
 * (R4.8).
 */
function joinerFor(
  { joiner, installed }: State,
  from: Process,
  { ballot }: { readonly ballot: Install['ballot'] },
): JoinerState | null {
  if (joiner === null || installed === null || !sameBallot(installed.install.ballot, ballot)) return null
  const isDonor = installed.install.donors.includes(from.incarnation)
  return isDonor && participantOf(installed, from) !== undefined ? joiner : null
}

/**
 * Returns the entries of a chunk that this joiner still needs, or `null` if the chunk does not continue what
 * it has fetched. A chunk may overlap or start too late, because joiners also receive chunks meant for others
 * (R8.10).
 */
function freshEntries(
  { install, at, overflowed }: JoinerState,
  { from, entries, commit }: EntriesMessage,
): EntriesMessage['entries'] | null {
  const known = at.index - from.index
  if (known < 0 || known > entries.length) return null
  let { chain } = from
  for (const { payload } of entries.slice(0, known)) chain = chainAfter(chain, payload)
  if (chain !== at.chain) return null
  // Stop at the base, because later entries come from the queue. After an overflow there is no queue, so take
  // everything that the donor has committed.
  const end = overflowed ? commit : install.base
  return entries.slice(known, Math.max(known, end - from.index))
}

/**
 * Appends and applies the fetched entries that the donor has already committed. They remain valid even if
 * this epoch is never adopted, so a replica that is far behind makes progress even when views change often
 * (R8.2).
 */
function takeCommitted(state: State, joiner: JoinerState, donorCommit: Index): void {
  const { install } = joiner
  const first = joiner.at.index - joiner.tail.length
  const end = Math.min(donorCommit, joiner.at.index)
  if (end <= first) return
  archiveIfEarlier(state, install)
  const entries = joiner.tail.splice(0, end - first)
  for (const [i, { body, payload }] of entries.entries()) {
    const index = first + i + 1
    const chain = chainAfter(state.log.chainAt(index - 1) as Chain, payload)
    if (state.log.chainAt(index) === chain) continue
    cutDeadTail(state, index)
    state.log.append(body, payload)
  }
  joinGroup(state, install)
  state.unsaved = true
  commitUpTo(state, end)
}

/**
 * Takes the group id from the INSTALL ahead of adoption, because this replica now holds committed data and
 * must know which group and generation that data belongs to (R8.5).
 */
function joinGroup(state: State, { group, voters }: Install): void {
  enterGroup(state, group)
  if (state.blank) expectVoters(state, voters)
}

/**
 * Removes the entries from `index` on, because they conflict with entries that the group has committed
 * (R8.3).
 */
function cutDeadTail(state: State, index: Index): void {
  if (index > state.log.last) return
  state.log.truncate(index - 1)
  state.written = Math.min(state.written, index - 1)
  limitAckBounds(state)
}

/**
 * Decides what to do after a chunk: adopt the epoch if the base has been reached, or request more chunks if
 * all the requested ones have arrived. A joiner whose queue overflowed instead continues until it has
 * everything that the donor has committed, and then asks for a new round (R8.9).
 */
function continueJoining(state: State, joiner: JoinerState, donorCommit: Index, isFresh: boolean): void {
  const { install } = joiner
  if (isFresh) {
    reportProgress(state, joiner, Math.max(install.base, donorCommit))
    resetTakeover(state)
    joiner.askAgainAtMs = askAgainAtMs(state, joiner)
    joiner.credit -= 1
  }
  if (joiner.overflowed && joiner.at.index >= donorCommit) endJoining(state, install, 'room')
  else if (!joiner.overflowed && joiner.at.index >= install.base) complete(state, joiner)
  else if (isFresh && joiner.credit <= 0) fetchNext(state, joiner)
}

/** Stops catching up for this epoch, and asks for a new round. */
function endJoining(state: State, { ballot }: Install, reason: 'room' | 'lost'): void {
  state.joiner = null
  state.installed = null
  refuse(state, ballot, reason)
}

/**
 * Adopts the epoch with the fetched entries, or asks for a new round if their chain shows that a message was
 * lost (R8.6). A snapshot on the direct channel can cover proposals that the ring has not delivered here yet.
 * The joiner then waits for them first, because it would otherwise append them a second time (R8.14).
 */
function complete(state: State, joiner: JoinerState): void {
  const { install, queue, tail, at } = joiner
  if (at.index > install.base + 1 + queue.length) {
    expectNoChunk(joiner)
    return
  }
  if (!leadsTo(install, queue, at)) {
    endJoining(state, install, 'lost')
    return
  }
  state.joiner = null
  archiveIfEarlier(state, install)
  state.log.truncate(state.commit)
  state.written = Math.min(state.written, state.commit)
  for (const { body, payload } of tail) state.log.append(body, payload)
  adopt(state, queue)
}

/** Stops this replica, because its committed entries differ from a donor's (R8.4). */
export function onMismatch(state: State, from: Process, mismatch: Mismatch): void {
  const { joiner, index } = mismatch
  if (joiner !== state.self.incarnation || joinerFor(state, from, mismatch) === null) return
  const text = `The committed entries of this replica up to index ${index} differ from those of the group. This replica keeps its state. ${chooseDataAdvice}`
  stop(state, 'mismatch', text)
}

// Snapshots, which arrive in chunks (R8.11, R8.12)

export function onSnapshotChunk(state: State, from: Process, chunk: SnapshotMessage): void {
  const joiner = joinerFor(state, from, chunk)
  if (joiner === null || chunk.snapshot.index <= joiner.at.index) return
  const partial = continuePartial(state, joiner, from, chunk)
  if (partial === null) return
  countFetched(state, from, chunk.bytes)
  if (chunk.digest !== null) restore(state, joiner, partial, chunk.digest)
  continueJoining(state, joiner, chunk.commit, true)
  // Make a completed snapshot the current one on disk now, before the chunks of another can overwrite it
  // (R9.7).
  if (state.unsavedSnapshot !== null) persist(state)
}

/**
 * Adds a chunk to the snapshot being received, or starts a new snapshot with it. Returns `null` if the chunk
 * can do neither.
 */
function continuePartial(
  state: State,
  joiner: JoinerState,
  from: Process,
  { snapshot, versions, source, offset, bytes }: SnapshotMessage,
): PartialState | null {
  const { partial } = state
  const same = partial !== null && samePosition(partial.at, snapshot)
  const continues = same && offset === partial.bytes
  if (!continues && !mayStart(state, joiner, from, { offset, same })) return null
  const donor = from.incarnation
  const current: PartialState = continues
    ? partial
    : { at: snapshot, versions, source, donor, bytes: 0, digest: new RunningDigest(), stalls: 0 }
  current.donor = donor
  persistChunk(state, offset, bytes)
  current.bytes += bytes.length
  current.digest.add(bytes)
  current.stalls = 0
  state.partial = current
  return current
}

/**
 * Whether a chunk may start a new snapshot, which discards any partly received one. The chunk may have been
 * meant for another joiner, so a partial snapshot is abandoned only if no donor can continue it and the chunk
 * looks like the response to this joiner's own FETCH (R8.12).
 */
function mayStart(
  state: State,
  { install, asked, credit, creditMax }: JoinerState,
  from: Process,
  { offset, same }: { readonly offset: number; readonly same: boolean },
): boolean {
  const { partial } = state
  if (offset !== 0) return false
  if (partial === null) return true
  const donors = donorsFor(state, install)
  const isStuck = !donors.includes(partial.donor) || partial.stalls >= donors.length
  const isFirstSinceFetch = credit === creditMax
  return isStuck && from.incarnation === asked?.incarnation && (!same || isFirstSinceFetch)
}

/**
 * Restores the state from a fully received snapshot. The replica's `epoch` does not change until adoption,
 * because it must not claim an epoch whose entries it may still lack (R8.5). A wrong digest means that the
 * chunks came from donors with different states, and the transfer starts over.
 */
function restore(state: State, joiner: JoinerState, partial: PartialState, digest: number): void {
  if (partial.digest.finish() !== digest) {
    dropPartial(state)
    return
  }
  state.partial = null
  const { install } = joiner
  archiveIfEarlier(state, install)
  const { at, versions, source } = partial
  const { index, chain } = at
  if (state.log.chainAt(index) !== chain) {
    cutDeadTail(state, index)
    state.log = new Log({ index, chain, versions })
    state.unsavedBegin = { index, chain }
    state.written = index
  }
  advanceCommit(state, index)
  state.source = source
  forgetDigests(state)
  joinGroup(state, install)
  state.unsaved = true
  state.unsavedSnapshot = at
  joiner.tail.length = 0
  joiner.at = { index, chain }
  joiner.credit = 0
  notify(state, { notice: 'restored', index })
  state.outputs.push({ type: 'restore', index })
}
