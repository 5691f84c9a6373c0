// The sending side of catching up. A donor is a replica that already had the chosen log when the epoch was
// installed, and it responds to FETCH requests from the joiners that did not (joiner.ts). It normally sends
// entries from the log that it keeps in memory. If those entries are gone, or the joiner cannot use them, it
// sends a snapshot instead, which it encodes one chunk at a time so that it can keep handling commands. Each
// FETCH carries a credit, the number of chunks that the joiner is ready to receive. This file also decides
// when old entries are dropped from memory, because a running transfer may still need them. See "Catching up"
// in docs/protocol.

import { RunningDigest } from '../digest.ts'
import { sameBallot } from '../model/ballot.ts'
import { type Chain, type Index, samePosition } from '../model/entry.ts'
import { isQuorum } from '../model/group.ts'
import type { Process } from '../model/identity.ts'
import type { EntriesMessage, Fetch, PartialSnapshot, SnapshotMessage } from '../wire/messages.ts'
import { participantOf } from './counting.ts'
import { sendTo } from './direct.ts'
import type { InputOf } from './input.ts'
import { reportObstacle, send } from './output.ts'
import { type ChunksWanted, type DonorState, type InstalledState, memberKey, type State } from './state.ts'

/**
 * Responds to a FETCH from the direct channel. That channel is not ordered with the ring, so a FETCH can
 * arrive before the INSTALL of its epoch, and is then kept until this replica adopts the epoch (R8.13).
 */
export function onDirectFetch(state: State, from: Process, request: Fetch): void {
  const { promise, installed } = state
  const isEarly = installed === null && promise !== null && sameBallot(promise.ballot, request.ballot)
  if (isEarly) promise.earlyFetches.set(memberKey(from), { from, request })
  else onFetch(state, from, request, true)
}

export function serveEarlyFetches(state: State): void {
  for (const { from, request } of state.promise?.earlyFetches.values() ?? []) {
    onFetch(state, from, request, true)
  }
}

/** Responds to a FETCH with entries, a snapshot or MISMATCH. */
export function onFetch(state: State, from: Process, request: Fetch, isDirect = false): void {
  const { active, installed, epoch, log, self } = state
  if (!active || !sameBallot(epoch.ballot, request.ballot) || request.donor !== self.incarnation) return
  if (installed === null || participantOf(installed, from) === undefined) return
  const own = log.chainAt(request.index)
  if (own !== undefined && own !== request.chain) {
    const { ballot, index, chain } = request
    if (index <= state.commit) {
      send(state, { type: 'mismatch', ballot, joiner: from.incarnation, index, chain })
    }
    return
  }
  const credit = Math.min(request.credit, isDirect ? state.limits.chunksInFlightMax : roomFor(state, from))
  if (credit <= 0) return
  const { partial, machineVersionMin } = request
  const wanted = { joiner: from, isDirect, partial, credit, machineVersionMin }
  if (own !== undefined && versionAfter(state, request.index) >= machineVersionMin) {
    sendEntries(state, wanted, request)
  } else if (versionAfter(state, state.commit) >= machineVersionMin) {
    sendSnapshot(state, wanted, request.index)
  } else {
    onJoinerTooNew(state, from)
  }
}

/**
 * Handles a joiner whose build is too new to run the machine version of the committed entries. A later VIEW
 * entry raises the version, but until that entry is committed, this donor has nothing that the joiner can
 * use.
 *
 * If a majority already has the VIEW entry, the group will soon commit it and the joiner only has to wait.
 * Otherwise the commit may need an ack from the joiner, which cannot ack until it has caught up, so this is
 * reported as an obstacle.
 */
function onJoinerTooNew(state: State, { nodeid }: Process): void {
  const { install } = state.installed as InstalledState
  const holders = install.participants.filter(
    ({ role, incarnation }) => role === 'voter' && install.donors.includes(incarnation),
  )
  const nodeids = holders.map((holder) => holder.nodeid)
  if (isQuorum(install.voters, nodeids)) return
  const { protocol, machine } = state.log.versionsAt(state.commit)
  reportObstacle(state, { reason: 'version', needed: { protocol, machine }, nodeids: [nodeid] })
}

/**
 * Returns the machine version needed to apply the entry after `index`, which the last VIEW entry before it
 * records. Entry 1 has no predecessor, but is itself a VIEW entry and records its own version.
 */
const versionAfter = ({ log }: State, index: Index): number => log.versionsAt(Math.max(index, 1)).machine

/**
 * Returns how many more chunks this donor may multicast for a joiner. The limit holds however often the
 * joiner asks, so that commands do not queue behind a transfer (R8.10).
 */
function roomFor({ installed, limits }: State, { incarnation }: Process): number {
  const inFlight = installed?.chunksFor.filter((joiner) => joiner === incarnation).length ?? 0
  return limits.chunksInFlightMax - inFlight
}

function sendChunk(
  state: State,
  { joiner, isDirect }: ChunksWanted,
  chunk: EntriesMessage | SnapshotMessage,
): void {
  if (isDirect) sendTo(state, joiner, chunk)
  else {
    state.installed?.chunksFor.push(joiner.incarnation)
    send(state, chunk)
  }
}

/**
 * Handles the delivery of a chunk that this donor multicast itself, which means that it is no longer in
 * flight.
 */
export function onOwnChunk(state: State, { ballot }: EntriesMessage | SnapshotMessage): void {
  const { installed, donor } = state
  if (installed !== null && sameBallot(installed.install.ballot, ballot)) installed.chunksFor.shift()
  if (donor !== null) donor.dropAtMs = dropAtMs(state)
}

/**
 * Sends the entries up to the base, the last entry before the epoch. A joiner that has given up on the epoch
 * gets all committed entries instead (R8.9).
 */
function sendEntries(state: State, wanted: ChunksWanted, { index, upTo }: Fetch): void {
  const { install } = state.installed as InstalledState
  const end = upTo <= install.base ? upTo : Math.max(state.commit, index)
  let after = index
  let left = wanted.credit
  // The first chunk is sent even if it is empty, because it tells the joiner this donor's `commit`.
  do {
    if (after < end && !fits(state, after + 1)) {
      // The next entry is too large for this node's messages. If it is committed, a snapshot can cover it;
      // otherwise the joiner has to get it from another donor (R8.10).
      if (after < state.commit) sendSnapshot(state, { ...wanted, credit: left }, after)
      return
    }
    const { log, commit, epoch } = state
    const entries = chunkOf(state, after, end)
    const from = { index: after, chain: log.chainAt(after) as Chain }
    sendChunk(state, wanted, { type: 'entries', ballot: epoch.ballot, from, commit, entries })
    after += entries.length
    left -= 1
  } while (left > 0 && after < end)
}

// Upper bounds on a CHUNK's encoding overhead, in bytes: for each entry's length, and for the rest of the
// message.
const lengthBytesMax = 5
const headerBytesMax = 128

/**
 * Whether an entry fits into one of this node's messages. It may not, if it was proposed on a node that
 * allows larger messages.
 */
function fits({ log, messageBytesMax }: State, index: Index): boolean {
  return headerBytesMax + lengthBytesMax + log.entry(index).payload.length <= messageBytesMax
}

/**
 * Returns as many entries after `after` as fit into one chunk, and at least one if `after` is below `end`.
 */
function chunkOf({ log, limits }: State, after: Index, end: Index): EntriesMessage['entries'] {
  const entries: EntriesMessage['entries'][number][] = []
  let bytes = 0
  for (let index = after + 1; index <= end; index++) {
    const { body, payload } = log.entry(index)
    bytes += payload.length + lengthBytesMax
    if (entries.length > 0 && bytes > limits.chunkBytesMax) break
    entries.push({ body, payload })
  }
  return entries
}

/** Sends a snapshot that reaches past `after`, first asking the state machine for one if none is usable. */
function sendSnapshot(state: State, wanted: ChunksWanted, after: Index): void {
  const { donor, log } = state
  const isUsable = donor !== null && donor.at.index >= log.start && donor.at.index > after
  if (isUsable && donor.versions.machine >= wanted.machineVersionMin) sendChunks(state, donor, wanted)
  else if (state.snapshotWanted === null) {
    state.donor = null
    state.snapshotWanted = wanted
    state.outputs.push({ type: 'take-snapshot' })
  }
}

/**
 * Returns the byte offset at which to resume the joiner's partial snapshot, or 0 if this donor cannot
 * continue it and has to start over (R8.12).
 */
function offsetIn({ at, bytes, digest }: DonorState, partial: PartialSnapshot | null): number {
  if (partial === null || !samePosition(partial, at)) return 0
  const continues = partial.bytes < bytes || (partial.bytes === bytes && digest === null)
  return continues ? partial.bytes : 0
}

/**
 * Sends the snapshot chunks that are already encoded, as far as the joiner's credit allows. If credit is left
 * over, asks the state machine to encode the next chunk (R8.11).
 */
function sendChunks(state: State, donor: DonorState, wanted: ChunksWanted): void {
  const { partial, credit } = wanted
  const { at: snapshot, versions, source } = donor
  const { commit, epoch } = state
  const { chunkBytesMax } = state.limits
  const shared = { type: 'snapshot', ballot: epoch.ballot, commit, snapshot, versions, source } as const
  donor.dropAtMs = dropAtMs(state)
  let offset = offsetIn(donor, partial)
  for (let left = credit; left > 0 && (offset < donor.bytes || donor.digest === null); left--) {
    if (offset >= donor.bytes) {
      encodeNext(state, { ...wanted, partial: { ...snapshot, bytes: offset }, credit: left })
      return
    }
    const place = Math.floor(offset / chunkBytesMax)
    const bytes = (donor.chunks[place] as Uint8Array).subarray(offset % chunkBytesMax)
    const digest = place === donor.chunks.length - 1 ? donor.digest : null
    sendChunk(state, wanted, { ...shared, offset, bytes, digest })
    offset += bytes.length
  }
}

/**
 * Returns the time at which to drop the snapshot if nobody asks for it. This is late enough for a joiner
 * whose request timed out to ask again and still find the same snapshot (R8.8).
 */
function dropAtMs(state: State): number {
  const { nowMs, collectionMs, timeouts } = state
  return nowMs + Math.max(timeouts.snapshotIdleMs, 2 * stallCollectionsMax * collectionMs)
}

/** Asks the state machine to encode the next chunk. `onEncodedChunk` resumes the request when it is ready. */
function encodeNext(state: State, wanted: ChunksWanted): void {
  if (state.snapshotWanted !== null) return
  state.snapshotWanted = wanted
  state.outputs.push({ type: 'encode-chunk', bytes: state.limits.chunkBytesMax })
}

export function onSnapshot(state: State, { index }: InputOf<'snapshot'>): void {
  const wanted = state.snapshotWanted
  state.snapshotWanted = null
  const chain = state.log.chainAt(index)
  if (chain === undefined) return
  state.donor = {
    at: { index, chain },
    versions: state.log.versionsAt(index),
    source: state.source,
    chunks: [],
    bytes: 0,
    running: new RunningDigest(),
    digest: null,
    dropAtMs: 0,
  }
  if (state.active && wanted !== null) sendChunks(state, state.donor, wanted)
}

export function onEncodedChunk(state: State, { index, offset, bytes, last }: InputOf<'encoded-chunk'>): void {
  const { donor, snapshotWanted: wanted } = state
  state.snapshotWanted = null
  if (donor === null || donor.at.index !== index || donor.bytes !== offset) return
  donor.chunks.push(bytes)
  donor.bytes += bytes.length
  donor.running.add(bytes)
  if (last) donor.digest = donor.running.finish()
  if (state.active && wanted !== null) sendChunks(state, donor, wanted)
}

export function dropSnapshot(state: State): void {
  if (state.donor !== null) state.outputs.push({ type: 'drop-snapshot' })
  state.donor = null
  state.snapshotWanted = null
}

/**
 * The longest that a joiner waits for a chunk before it asks again, in collection timeouts. The takeover
 * timeout must be longer, so that the joiner retries before it starts a new round (R8.8).
 */
export const stallCollectionsMax = 4

/**
 * A donor keeps the entries after its snapshot for joiners. Once the log exceeds this multiple of
 * `retainedBytesMax`, it drops the snapshot, so that a slow joiner cannot exhaust its memory (R8.8).
 */
const pinnedRetentions = 2

/** Drops committed entries from memory if there are more than the limits allow. */
export function forgetOld(state: State): void {
  const { log, limits, applied } = state
  if (state.snapshotWanted !== null) return
  if (log.bytes > pinnedRetentions * limits.retainedBytesMax) dropSnapshot(state)
  // Keep the entries after the snapshot, which joiners need, and the chain that this replica's next ack will
  // carry.
  const pinned = Math.min(state.donor?.at.index ?? applied, nextAck(state) ?? applied)
  const end = Math.min(applied, state.written, pinned)
  const excess = end - log.start - limits.retainedEntriesMax
  if (excess > 0) log.forget(log.start + excess)
  while (log.bytes > limits.retainedBytesMax && log.start < end) log.forget(log.start + 1)
}

/**
 * Returns the index of the next ack that a pending write will trigger. Writes from before the latest adoption
 * of an epoch trigger none.
 */
const nextAck = ({ writes, adoptions }: State): Index | undefined =>
  writes.find(({ covers }) => covers?.adoption === adoptions)?.covers?.last
