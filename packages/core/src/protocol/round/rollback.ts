// Detects a voter whose disk has gone back in time, as it does when an operator rolls a virtual machine back
// to a snapshot. Such a disk has the right store id, so the voter itself cannot know that it has forgotten
// entries. Other members can, because they have seen it ack these entries, and their PROMISEs say so (R2.3).
//
// A member keeps this evidence only in memory, and the rule can only make a round wait for more voters.

import { compareBallots } from '../../model/ballot.ts'
import type { PromiseMessage, SeenAck } from '../../wire/messages.ts'
import { votersIn } from '../counting.ts'
import type { InstalledState } from '../epoch-state.ts'
import type { State } from '../state.ts'
import { lastIndex, type NodePromise } from './choose-log.ts'

/**
 * Remembers each voter's last ack in the epoch that this replica is leaving. It leaves out the entries that are
 * not committed, because a healthy voter may have to cut those off (R8.3).
 */
export function recordSeenAcks({ seenAcks, commit }: State, { install, acks }: InstalledState): void {
  for (const { nodeid, storeId } of votersIn(install)) {
    const ack = acks.get(nodeid)
    if (ack === undefined) continue

    seenAcks.set(nodeid, { nodeid, storeId, ballot: install.ballot, index: Math.min(ack.index, commit) })
  }
}

/** Whether a voter's PROMISE lacks an epoch or an entry that one of `witnesses` has seen it ack. */
export function isRolledBack(voter: NodePromise, witnesses: readonly NodePromise[]): boolean {
  const acks = witnesses.flatMap(({ promise }) => promise.seenAcks ?? [])
  return acks.some((ack) => ack.nodeid === voter.nodeid && hasForgotten(voter.promise, ack))
}

export function hasForgotten(promise: PromiseMessage, ack: SeenAck): boolean {
  // An empty disk does not pretend to remember anything, so R2.2 deals with it.
  if (promise.blank && promise.storeId !== ack.storeId) return false

  return compareBallots(promise.epoch.ballot, ack.ballot) < 0 || lastIndex(promise) < ack.index
}
