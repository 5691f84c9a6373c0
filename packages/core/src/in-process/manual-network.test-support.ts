// A network that tests drive by hand, with members that log their events.

import { type MemberLog, messageKey } from '../contracts/transport-log.ts'
import type { Channel, TransportEvent } from '../ports/transport.ts'
import { MemoryNetwork, type MemoryNetworkOptions } from './memory-network.ts'

export interface LoggedMember extends MemberLog {
  readonly channel: Channel
  readonly events: TransportEvent[]
  readonly sent: string[]

  /** Sends a string to the group and logs it. Returns false if the channel did not accept it. */
  readonly say: (text: string) => boolean
}

/**
 * Returns a network that only advances when the test steps it. The view of a new ring says whether the ring
 * is quorate, unless `options.quorum` is `'after'`.
 */
export function manualNetwork(
  nodes: readonly number[],
  options: Partial<MemoryNetworkOptions> = {},
): MemoryNetwork {
  return new MemoryNetwork({ nodes, schedule: 'manual', quorum: 'before', ...options })
}

/** Joins a group, and runs the network until the first view is delivered. */
export async function joinLogged(
  network: MemoryNetwork,
  nodeid: number,
  group = 'group',
): Promise<LoggedMember> {
  const events: TransportEvent[] = []
  const joining = network.node(nodeid).join(group, (event) => events.push(event))
  network.drain()

  const channel = await joining
  network.drain()
  return loggedMember(channel, events)
}

/** Wraps a channel whose listener appends to `events`. */
export function loggedMember(channel: Channel, events: TransportEvent[]): LoggedMember {
  const sent: string[] = []
  const eventsBeforeSend: number[] = []
  const say = (text: string) => {
    const bytes = Buffer.from(text)
    if (!channel.send(bytes)) return false

    sent.push(messageKey(bytes))
    eventsBeforeSend.push(events.length)
    return true
  }

  return { channel, self: channel.self, events, sent, eventsBeforeSend, say }
}

/** Joins the group on each node, and discards the events that the joins caused. */
export async function joinAll(network: MemoryNetwork, nodeids: readonly number[]): Promise<LoggedMember[]> {
  const members: LoggedMember[] = []
  for (const nodeid of nodeids) members.push(await joinLogged(network, nodeid))
  for (const { events } of members) events.length = 0
  return members
}

/** Returns a member's events as text: messages with their content, and views with their node ids. */
export function allEvents({ events }: LoggedMember): string[] {
  return events.map(describeEvent)
}

function describeEvent(event: TransportEvent): string {
  switch (event.type) {
    case 'message':
      return Buffer.from(event.bytes).toString()
    case 'quorum':
      return `quorum ${event.quorate}`
    case 'view': {
      const nodeids = event.members.map(({ nodeid }) => nodeid)
      return event.cause === 'ring' ? `ring [${nodeids}]` : `members [${nodeids}]`
    }
    default:
      return event.type
  }
}

/** Returns a member's events as text, without quorum notifications. */
export function orderedEvents(member: LoggedMember): string[] {
  return allEvents(member).filter((line) => !line.startsWith('quorum'))
}
