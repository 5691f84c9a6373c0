// The everyday path: a delivered PROPOSE becomes the next entry of the log (docs/protocol, "In the epoch").

import { sameBallot } from '../model/ballot.ts'
import type { Participant, ProposedBody } from '../model/entry.ts'
import type { Process } from '../model/identity.ts'
import type { Propose } from '../wire/messages.ts'
import { participantOf } from './counting.ts'
import { enqueue } from './joiner.ts'
import { noteAppended } from './proposals.ts'
import type { State } from './state.ts'
import { acceptTime } from './time.ts'

/** Appends a proposal of the current epoch, or queues it while this replica catches up (R5.18, R8.1). */
export function onPropose(state: State, from: Process, propose: Propose): void {
  const { body, payload } = propose
  if (!belongs(state, from, propose) || !acceptTime(state, body.timeMs)) return
  if (state.joiner !== null) {
    enqueue(state, state.joiner, { body, payload })
    return
  }
  if (!state.active) return
  state.log.append(body, payload)
  state.unsaved = true
  noteAppended(state, body)
}

function belongs({ installed }: State, from: Process, { ballot, body }: Propose): boolean {
  if (installed === null) return false
  const participant = participantOf(installed, from)
  if (participant === undefined || !mayPropose(participant, body)) return false
  return sameBallot(installed.install.ballot, ballot)
}

/** Whether a participant may propose this entry (R4.8, cases 4 and 5). */
function mayPropose({ incarnation, role, nodeid }: Participant, body: ProposedBody): boolean {
  if (body.type === 'commands') return body.origin === incarnation
  return body.type === 'tick' || (role === 'voter' && body.nodeid === nodeid)
}
