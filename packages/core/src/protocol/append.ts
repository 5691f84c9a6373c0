// Appends proposals to the log, which is the first step in committing a command. Corosync delivers PROPOSE
// messages to all members in the same order, so no leader has to assign indexes: each replica checks that a
// proposal belongs to its current epoch and appends it as the next entry.
//
// Appending commits nothing, because that order does not survive failures. The entry still has to be written
// to disk (persist.ts) and acked by a majority of the voters (epoch.ts). See "In the epoch" in docs/protocol.

import { sameBallot } from '../model/ballot.ts'
import type { Participant, ProposedBody } from '../model/entry.ts'
import type { Process } from '../model/identity.ts'
import type { Propose } from '../wire/messages.ts'
import { findParticipant } from './counting.ts'
import { markUnsaved } from './disk.ts'
import { queueProposal } from './joiner.ts'
import { trackAppended } from './proposals.ts'
import type { State } from './state.ts'
import { isTooFarAhead, recordEntryTime } from './time.ts'

/** Appends a proposal of the current epoch, or queues it while this replica catches up (R5.18, R8.1). */
export function onPropose(state: State, from: Process, propose: Propose): void {
  const { body, payload } = propose
  if (!belongsToEpoch(state, from, propose) || isTooFarAhead(state, body.timeMs)) return

  recordEntryTime(state, body.timeMs)

  if (state.joiner !== null) {
    queueProposal(state, state.joiner, { body, payload })
    return
  }
  if (!state.active) return

  state.log.append(body, payload)
  markUnsaved(state)
  trackAppended(state, body)
}

/**
 * Whether a proposal was sent in the installed epoch, by a participant that may propose it. The ballot must
 * match because a message that was sent in one view can be delivered in the next (R5.18).
 */
function belongsToEpoch({ installed }: State, from: Process, { ballot, body }: Propose): boolean {
  if (installed === null) return false

  const participant = findParticipant(installed, from)
  if (participant === undefined || !mayPropose(participant, body)) return false

  return sameBallot(installed.install.ballot, ballot)
}

/**
 * Whether a participant may propose this entry. Any participant may propose a TICK, but commands must be the
 * sender's own, and a CLOCK must come from a voter and report that voter's own clock (R4.8, cases 4 and 5).
 */
function mayPropose({ incarnation, role, nodeid }: Participant, body: ProposedBody): boolean {
  if (body.type === 'tick') return true
  if (body.type === 'commands') return body.origin === incarnation
  return role === 'voter' && body.nodeid === nodeid
}
