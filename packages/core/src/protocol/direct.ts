// The direct channel: messages to a single member, beside the ring (R4.10). It only makes reads and state
// transfers faster. Whenever it fails, they continue through the ring.

import { type Member, type Process, sameMember } from '../model/identity.ts'
import type { DirectMessage } from '../wire/messages.ts'
import type { State } from './state.ts'

export function sendTo(state: State, to: Member, message: DirectMessage): void {
  state.outputs.push({ type: 'send-to', to, message })
}

export const isConnected = ({ connections }: State, member: Member): boolean =>
  connections.some((each) => sameMember(each, member))

/**
 * Whether a participant is connected, and has not let a direct request time out since its last direct
 * message.
 */
export const isResponsive = (state: State, participant: Process): boolean =>
  isConnected(state, participant) && state.installed?.silent.has(participant.incarnation) === false

/**
 * Notes the open connections. A participant that lost its connection gets another chance with the next one.
 */
export function noteConnections(state: State, members: readonly Member[]): void {
  state.connections = members
  const { installed } = state
  if (installed === null) return
  for (const participant of installed.install.participants) {
    if (!isConnected(state, participant)) installed.silent.delete(participant.incarnation)
  }
}
