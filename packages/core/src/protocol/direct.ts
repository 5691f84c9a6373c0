// The direct channel carries messages from one member to another, bypassing Corosync's ring (R4.10). It only
// serves to speed up reads and state transfers, which fall back to the ring whenever it fails.
//
// An open connection does not prove that messages get through, because a firewall may be dropping them. A
// participant that lets a direct request time out is therefore marked as silent, and is not relied on until
// it sends a direct message or reconnects.

import { type Member, type Process, sameMember } from '../model/identity.ts'
import type { DirectMessage } from '../wire/messages.ts'
import { isParticipant } from './counting.ts'
import type { State } from './state.ts'

export function sendTo(state: State, to: Member, message: DirectMessage): void {
  state.outputs.push({ type: 'send-to', to, message })
}

export function isConnected({ connections }: State, member: Member): boolean {
  return connections.some((peer) => sameMember(peer, member))
}

/** Whether a participant of the current epoch is connected and not marked as silent. */
export function isResponsive(state: State, participant: Process): boolean {
  const { installed } = state
  if (installed === null) return false

  return isConnected(state, participant) && !installed.silent.has(participant.incarnation)
}

/** Clears the silent mark of a participant that has just sent a direct message. */
export function markResponsive({ installed }: State, sender: Process): void {
  if (installed !== null && isParticipant(installed, sender)) {
    installed.silent.delete(sender.incarnation)
  }
}

/** Replaces the list of connected members. */
export function updateConnections(state: State, members: readonly Member[]): void {
  state.connections = members

  const { installed } = state
  if (installed === null) return

  // A silent participant that has lost its connection gets another chance when it reconnects.
  for (const participant of installed.install.participants) {
    if (!isConnected(state, participant)) installed.silent.delete(participant.incarnation)
  }
}
