// Decides when a joiner, a replica that is catching up (joiner.ts), sends FETCH and which donor it asks.
//
// Each FETCH grants the donor a credit of several chunks, and the next one follows when they have all
// arrived. If a chunk is overdue, the transfer has stalled, and the joiner normally moves on to the next
// donor. It prefers the direct channel, because bulk data in the ring would delay everybody's commands. See
// "Flow control for joiners" in docs/protocol/liveness.md.

import type { Incarnation, Process } from '../model/identity.ts'
import type { Fetch, Install } from '../wire/messages.ts'
import { isConnected, isResponsive, sendTo } from './direct.ts'
import { isBacklogHigh } from './disk.ts'
import { stallCollectionsMax } from './donor.ts'
import { send } from './output.ts'
import { collectionTimeoutMs, resetTakeover } from './round/takeover.ts'
import type { State } from './state.ts'
import type { JoinerState } from './transfer-state.ts'

/** Returns the donors that this replica can ask. */
export function listDonors({ self }: State, { donors }: Install): readonly Incarnation[] {
  return donors.filter((donor) => donor !== self.incarnation)
}

/** Returns the list index of the first donor to ask. */
export function chooseFirstDonor(state: State, install: Install): number {
  const { partial, self } = state

  // Return to the donor of a partly received snapshot, because another may have a different one (R8.12).
  if (partial !== null) {
    const previousDonorIndex = listDonors(state, install).indexOf(partial.donor)
    if (previousDonorIndex !== -1) return previousDonorIndex
  }

  // The k-th joiner asks the k-th donor, which spreads the load (R8.8).
  const joiners = install.participants.filter(({ incarnation }) => !install.donors.includes(incarnation))
  return joiners.findIndex(({ incarnation }) => incarnation === self.incarnation)
}

/** Requests the next chunks, or pauses the transfer until the disk has caught up (R9.6). */
export function fetchNext(state: State, joiner: JoinerState): void {
  joiner.waitsForDisk = isBacklogHigh(state)

  if (joiner.waitsForDisk) {
    stopExpectingChunks(joiner)
  } else {
    sendFetch(state, joiner)
  }
}

/** Keeps both the stall timeout and a closed connection from causing another FETCH. */
export function stopExpectingChunks(joiner: JoinerState): void {
  joiner.askAgainAtMs = Number.POSITIVE_INFINITY
  joiner.isDirect = false
}

/** Resends a FETCH through the ring if the direct connection that carried it has closed (R8.13). */
export function refetchIfDisconnected(state: State): void {
  const { joiner } = state
  if (joiner?.isDirect && !isConnected(state, joiner.asked as Process)) fetchNext(state, joiner)
}

/** Resumes a transfer that was paused for the disk, once the write backlog has shrunk enough (R9.6). */
export function resumeFetching(state: State): void {
  const { joiner } = state
  if (joiner === null || !joiner.waitsForDisk || isBacklogHigh(state)) return

  resetTakeover(state)
  fetchNext(state, joiner)
}

/** Sends FETCH to the donor whose turn it is. */
function sendFetch(state: State, joiner: JoinerState): void {
  restartStallTimer(state, joiner)

  const donor = findCurrentDonor(state, joiner)
  if (donor === undefined) return

  joiner.asked = donor
  joiner.isDirect = isResponsive(state, donor)
  joiner.credit = joiner.creditMax

  const request = buildFetch(state, joiner, donor)
  if (joiner.isDirect) {
    // The direct channel may silently drop the request, so leave enough time to retry through the ring before
    // this replica takes over and starts a new round (R8.13).
    resetTakeover(state)
    sendTo(state, donor, request)
  } else {
    send(state, request)
  }
}

function findCurrentDonor(state: State, { install, donorTurn }: JoinerState): Process | undefined {
  const donors = listDonors(state, install)
  const current = donors[donorTurn % donors.length]
  return install.participants.find(({ incarnation }) => incarnation === current)
}

function buildFetch({ partial, machineVersions }: State, joiner: JoinerState, donor: Process): Fetch {
  return {
    type: 'fetch',
    ballot: joiner.install.ballot,
    donor: donor.incarnation,
    ...joiner.at,
    // A joiner whose queue overflowed cannot adopt this epoch, and wants all committed entries (R8.9).
    upTo: joiner.overflowed ? Number.MAX_SAFE_INTEGER : joiner.install.base,
    credit: joiner.credit,
    partial: partial === null ? null : { ...partial.at, bytes: partial.bytes },
    machineVersionMin: machineVersions.lowest,
  }
}

/**
 * Sets the time at which to ask again if no chunk arrives. The wait grows with the collection timeout and
 * doubles with each stall, so that on a slow network several donors do not send the same data (R8.8).
 */
export function restartStallTimer(state: State, joiner: JoinerState): void {
  const { nowMs, timeouts } = state
  const collectionMs = collectionTimeoutMs(state)

  const networkSlowness = Math.max(1, collectionMs / timeouts.collectionMs)
  const backoff = networkSlowness * 2 ** joiner.stalls
  const timeoutMs = Math.min(backoff * timeouts.stallMs, stallCollectionsMax * collectionMs)

  joiner.askAgainAtMs = nowMs + timeoutMs
}

/** Repeats the FETCH because the next chunk is overdue. */
export function onStall(state: State, joiner: JoinerState): void {
  const { partial } = state
  joiner.stalls += 1

  // If only some chunks arrived, the donor may allow fewer in flight, so ask for only that many (R8.10).
  const received = joiner.creditMax - joiner.credit
  if (received > 0) joiner.creditMax = received
  if (partial !== null) partial.creditMax = joiner.creditMax

  if (joiner.isDirect && received === 0) {
    // The channel may be at fault, so ask the same donor again through the ring (R8.13).
    const donor = joiner.asked as Process
    state.installed?.silent.add(donor.incarnation)
    resetTakeover(state)
  } else if (partial === null || received === 0) {
    // Only a donor that has just sent part of a snapshot is worth staying with (R8.12).
    joiner.donorTurn += 1
    if (partial !== null) partial.stalls += 1
  }

  fetchNext(state, joiner)
}
