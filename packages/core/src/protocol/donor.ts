// The sending side of catching up. A donor is a replica that already had the chosen log when the epoch was
// installed, and it responds to FETCH requests from the joiners that did not (joiner.ts). Each FETCH carries
// a credit, the number of chunks that the joiner is ready to receive.
//
// A donor normally sends entries from its in-memory log. If those entries are gone, or the joiner cannot use
// them, it sends a snapshot instead, which it encodes one chunk at a time so that it can keep handling
// commands. See "Catching up" in docs/protocol.

import { RunningDigest } from '../digest.ts'
import { sameBallot } from '../model/ballot.ts'
import { type Chain, type Index, samePosition, type Unchained } from '../model/entry.ts'
import { isQuorum } from '../model/group.ts'
import type { Process } from '../model/identity.ts'
import type { EntriesMessage, Fetch, PartialSnapshot, SnapshotMessage } from '../wire/messages.ts'
import { isParticipant, listVotingDonors } from './counting.ts'
import { sendTo } from './direct.ts'
import type { InstalledState } from './epoch-state.ts'
import type { InputOf } from './input.ts'
import { reportObstacle, send } from './output.ts'
import { memberKey, type PromiseState } from './round/round-state.ts'
import { collectionTimeoutMs } from './round/takeover.ts'
import type { State } from './state.ts'
import type { ChunkRequest, DonorState } from './transfer-state.ts'

/**
 * The longest that a joiner waits for a chunk before it asks again, in collection timeouts. The takeover
 * timeout must be longer, so that the joiner retries before it starts a new round (R8.8).
 */
export const stallCollectionsMax = 4

// Upper bounds on a CHUNK's encoding overhead: for each entry's length, and for the rest of the message.
const lengthBytesMax = 5
const headerBytesMax = 128

type Chunk = EntriesMessage | SnapshotMessage

export function onRingFetch(state: State, from: Process, request: Fetch): void {
  serveFetch(state, from, request, 'ring')
}

/**
 * Responds to a FETCH from the direct channel. That channel is not ordered with the ring, so a FETCH can
 * arrive before the INSTALL of its epoch, and is then kept until this replica adopts the epoch (R8.13).
 */
export function onDirectFetch(state: State, from: Process, request: Fetch): void {
  const promise = state.view?.promise ?? null
  const isEarly = state.installed === null && promise !== null && sameBallot(promise.ballot, request.ballot)

  if (isEarly) {
    promise.earlyFetches.set(memberKey(from), { from, request })
  } else {
    serveFetch(state, from, request, 'direct')
  }
}

/** Responds to the FETCHes that arrived ahead of the INSTALL. */
export function serveEarlyFetches(state: State, promise: PromiseState): void {
  for (const { from, request } of promise.earlyFetches.values()) {
    serveFetch(state, from, request, 'direct')
  }
}

/** Responds to a FETCH with entries, a snapshot or MISMATCH. */
function serveFetch(state: State, from: Process, message: Fetch, channel: 'ring' | 'direct'): void {
  if (!isForThisDonor(state, from, message)) return

  const { ballot, index, chain, partial, machineVersionMin } = message
  const localChain = state.log.chainAt(index)
  const isRetained = localChain !== undefined

  if (isRetained && localChain !== chain) {
    // MISMATCH stops the joiner, so it is sent only if the conflicting entry is committed (R8.4).
    if (index <= state.commit) {
      send(state, { type: 'mismatch', ballot, joiner: from.incarnation, index, chain })
    }
    return
  }

  const isDirect = channel === 'direct'
  const chunksMax = isDirect ? state.limits.chunksInFlightMax : remainingRingCredit(state, from)
  const credit = Math.min(message.credit, chunksMax)
  if (credit <= 0) return

  const request: ChunkRequest = { joiner: from, isDirect, partial, credit, machineVersionMin }
  if (isRetained && machineVersionAfter(state, index) >= machineVersionMin) {
    sendEntries(state, request, message)
  } else if (machineVersionAfter(state, state.commit) >= machineVersionMin) {
    sendSnapshot(state, request, index)
  } else {
    onJoinerTooNew(state, from)
  }
}

/** Whether a FETCH is addressed to this replica, and comes from a participant of its current epoch. */
function isForThisDonor(state: State, from: Process, { ballot, donor }: Fetch): boolean {
  const { active, installed, epoch, self } = state
  if (!active || installed === null) return false

  return sameBallot(epoch.ballot, ballot) && donor === self.incarnation && isParticipant(installed, from)
}

/**
 * Handles a joiner whose build is too new to run the machine version of the committed entries. A later VIEW
 * entry raises the version, but until that entry is committed, this donor has nothing the joiner can use.
 *
 * If a majority already has the VIEW entry, the group will soon commit it and the joiner only has to wait.
 * Otherwise the commit may need an ack from the joiner, which cannot ack until it has caught up, so this is
 * reported as an obstacle.
 */
function onJoinerTooNew(state: State, joiner: Process): void {
  const { install } = state.installed as InstalledState
  if (isQuorum(install.voters, listVotingDonors(install))) return

  const { protocol, machine } = state.log.versionsAt(state.commit)
  reportObstacle(state, { reason: 'version', needed: { protocol, machine }, nodeids: [joiner.nodeid] })
}

/**
 * Returns the machine version needed to apply the entry after `index`, which the last VIEW entry before it
 * records. Entry 1 has no predecessor, but is itself a VIEW entry and records its own version.
 */
function machineVersionAfter({ log }: State, index: Index): number {
  return log.versionsAt(Math.max(index, 1)).machine
}

/**
 * Returns how many more chunks this donor may multicast for a joiner. The limit holds however often the
 * joiner asks, so that commands do not queue behind a transfer (R8.10).
 */
function remainingRingCredit({ installed, limits }: State, { incarnation }: Process): number {
  const inFlight = installed?.chunksFor.filter((joiner) => joiner === incarnation).length ?? 0
  return limits.chunksInFlightMax - inFlight
}

function sendChunk(state: State, { joiner, isDirect }: ChunkRequest, chunk: Chunk): void {
  if (isDirect) {
    sendTo(state, joiner, chunk)
  } else {
    state.installed?.chunksFor.push(joiner.incarnation)
    send(state, chunk)
  }
}

/** Handles the delivery of a chunk that this donor multicast itself, which is thus no longer in flight. */
export function onOwnChunk(state: State, { ballot }: Chunk): void {
  const { installed, donor } = state

  // The ring delivers our chunks in the order in which we sent them, so this is the oldest one.
  if (installed !== null && sameBallot(installed.install.ballot, ballot)) installed.chunksFor.shift()
  if (donor !== null) donor.dropAtMs = snapshotExpiryMs(state)
}

// Entries

/**
 * Sends the entries up to the base, the last entry before the epoch. A joiner that has given up on the epoch
 * gets all committed entries instead (R8.9).
 */
function sendEntries(state: State, request: ChunkRequest, { index, upTo }: Fetch): void {
  const { log, commit, epoch } = state
  const { install } = state.installed as InstalledState
  const end = upTo <= install.base ? upTo : Math.max(commit, index)

  let sentUpTo = index
  let { credit } = request

  // The first chunk is sent even if it is empty, because it tells the joiner this donor's `commit`.
  do {
    if (sentUpTo < end && !fitsInMessage(state, sentUpTo + 1)) {
      // If the oversized entry is committed, a snapshot can cover it. Otherwise the joiner has to get it from
      // another donor (R8.10).
      if (sentUpTo < commit) sendSnapshot(state, { ...request, credit }, sentUpTo)
      return
    }

    const entries = collectEntries(state, sentUpTo, end)
    const start = { index: sentUpTo, chain: log.chainAt(sentUpTo) as Chain }
    sendChunk(state, request, { type: 'entries', ballot: epoch.ballot, from: start, commit, entries })

    sentUpTo += entries.length
    credit -= 1
  } while (credit > 0 && sentUpTo < end)
}

/** Whether this node can send an entry, which may come from a node that allows larger messages. */
function fitsInMessage({ log, messageBytesMax }: State, index: Index): boolean {
  return headerBytesMax + lengthBytesMax + log.entry(index).payload.length <= messageBytesMax
}

/** Returns the next chunk's entries, from `after` + 1 up to at most `end`. The first may exceed the limit. */
function collectEntries({ log, limits }: State, after: Index, end: Index): Unchained[] {
  const entries: Unchained[] = []
  let bytes = 0

  for (let index = after + 1; index <= end; index++) {
    const { body, payload } = log.entry(index)
    bytes += payload.length + lengthBytesMax
    if (entries.length > 0 && bytes > limits.chunkBytesMax) break

    entries.push({ body, payload })
  }
  return entries
}

// Snapshots

/** Sends a snapshot that reaches past `after`, first asking the state machine for one if none is usable. */
function sendSnapshot(state: State, request: ChunkRequest, after: Index): void {
  const { donor, log } = state
  const isRecentEnough = donor !== null && donor.at.index >= log.start && donor.at.index > after

  if (isRecentEnough && donor.versions.machine >= request.machineVersionMin) {
    sendSnapshotChunks(state, donor, request)
  } else if (state.snapshotWanted === null) {
    state.donor = null
    state.snapshotWanted = request
    state.outputs.push({ type: 'take-snapshot' })
  }
}

/**
 * Sends the snapshot chunks that are already encoded, as far as the joiner's credit allows. If credit is left
 * over, asks the state machine to encode the next chunk (R8.11).
 */
function sendSnapshotChunks(state: State, donor: DonorState, request: ChunkRequest): void {
  donor.dropAtMs = snapshotExpiryMs(state)

  let offset = findResumeOffset(donor, request.partial)
  let { credit } = request

  while (credit > 0 && offset < donor.bytes) {
    const chunk = buildSnapshotChunk(state, donor, offset)
    sendChunk(state, request, chunk)
    offset += chunk.bytes.length
    credit -= 1
  }

  if (credit > 0 && !isFullyEncoded(donor)) {
    const partial = { ...donor.at, bytes: offset }
    encodeNextChunk(state, { ...request, partial, credit })
  }
}

/**
 * Returns the byte offset at which to resume the joiner's partial snapshot, or 0 if this donor cannot
 * continue it and has to start over (R8.12).
 */
function findResumeOffset(donor: DonorState, partial: PartialSnapshot | null): number {
  if (partial === null || !samePosition(partial, donor.at)) return 0

  const canResume = partial.bytes < donor.bytes || (partial.bytes === donor.bytes && !isFullyEncoded(donor))
  return canResume ? partial.bytes : 0
}

function isFullyEncoded(donor: DonorState): boolean {
  return donor.digest !== null
}

/** Builds the message with the bytes from `offset` to the end of the encoded chunk that contains it. */
function buildSnapshotChunk(
  { epoch, commit, limits }: State,
  donor: DonorState,
  offset: number,
): SnapshotMessage {
  const chunkIndex = Math.floor(offset / limits.chunkBytesMax)
  const encoded = donor.chunks[chunkIndex] as Uint8Array
  const isLastEncoded = chunkIndex === donor.chunks.length - 1

  return {
    type: 'snapshot',
    ballot: epoch.ballot,
    commit,
    snapshot: donor.at,
    versions: donor.versions,
    source: donor.source,
    offset,
    bytes: encoded.subarray(offset % limits.chunkBytesMax),
    digest: isLastEncoded ? donor.digest : null,
  }
}

/**
 * Returns the time at which to drop the snapshot if nobody asks for it. This is late enough for a joiner
 * whose request timed out to ask again and still find the same snapshot (R8.8).
 */
function snapshotExpiryMs(state: State): number {
  const stallMsMax = stallCollectionsMax * collectionTimeoutMs(state)
  return state.nowMs + Math.max(state.timeouts.snapshotIdleMs, 2 * stallMsMax)
}

/** Asks the state machine to encode the next chunk, unless it is already busy with another request. */
function encodeNextChunk(state: State, request: ChunkRequest): void {
  if (state.snapshotWanted !== null) return

  state.snapshotWanted = request
  state.outputs.push({ type: 'encode-chunk', bytes: state.limits.chunkBytesMax })
}

/** Starts serving the snapshot that the state machine has taken. */
export function onSnapshot(state: State, { index }: InputOf<'snapshot'>): void {
  const request = state.snapshotWanted
  state.snapshotWanted = null

  const chain = state.log.chainAt(index)
  if (chain === undefined) return

  state.donor = {
    at: { index, chain },
    versions: state.log.versionsAt(index),
    source: state.digests.source,
    chunks: [],
    bytes: 0,
    running: new RunningDigest(),
    digest: null,
    dropAtMs: 0,
  }

  if (state.active && request !== null) sendSnapshotChunks(state, state.donor, request)
}

/** Adds a newly encoded chunk to the snapshot, and resumes the request that was waiting for it. */
export function onEncodedChunk(state: State, { index, offset, bytes, last }: InputOf<'encoded-chunk'>): void {
  const request = state.snapshotWanted
  state.snapshotWanted = null

  const { donor } = state
  const isExpected = donor !== null && donor.at.index === index && donor.bytes === offset
  if (!isExpected) return

  donor.chunks.push(bytes)
  donor.bytes += bytes.length
  donor.running.add(bytes)
  if (last) donor.digest = donor.running.finish()

  if (state.active && request !== null) sendSnapshotChunks(state, donor, request)
}

export function dropSnapshot(state: State): void {
  if (state.donor !== null) state.outputs.push({ type: 'drop-snapshot' })
  state.donor = null
  state.snapshotWanted = null
}
