// The nodes of a `MemoryNetwork`, and the steps in which they make progress. A message takes three steps to
// arrive: the sender's daemon *orders* it, each other daemon *receives* it, and each channel *dispatches* it
// to its listener. `rotateToken` takes such steps in bulk, while `listPossibleSteps` lets a test choose how
// they interleave.

import { sameMember } from '../model/identity.ts'
import type { DirectDelivery, Member } from '../ports/transport.ts'
import { Daemon, type ModelDriver } from './daemon.ts'
import type { ChannelHost, MemoryChannel } from './memory-channel.ts'

/** Maximum number of packets in flight in a ring. At this limit, all nodes wait for the slowest one. */
const windowPackets = 4096

/** Maximum number of packets that a node broadcasts each time it has the token. */
const packetsPerToken = 64

export interface MemoryNode extends ChannelHost {
  /** Ids of the nodes whose traffic is currently held back from this one. */
  readonly withheld: Set<number>

  /** Direct messages on their way to this node's processes. */
  readonly inbox: { readonly to: Member; readonly delivery: DirectDelivery }[]

  /** The failure detection time that the node reports, and the functions to call when it changes. */
  readonly detection: { ms: number; readonly listeners: Set<() => void> }
}

export function createNode(nodeid: number, driver: ModelDriver): MemoryNode {
  return {
    daemon: new Daemon(nodeid, driver),
    channels: new Set(),
    withheld: new Set(),
    inbox: [],
    detection: { ms: 0, listeners: new Set() },
  }
}

export function findChannel({ channels }: MemoryNode, member: Member): MemoryChannel | undefined {
  return [...channels].find(({ self }) => sameMember(self, member))
}

/** Returns the steps that a node could take next. Taking one of them invalidates the rest. */
export function listPossibleSteps(node: MemoryNode): (() => void)[] {
  const { daemon, channels } = node
  const steps: (() => void)[] = []
  if (mayOrder(daemon)) steps.push(() => daemon.order())

  const position = findReceivablePacket(node)
  if (position !== undefined) steps.push(() => daemon.receive(position))
  if (findDirectMessage(node) !== -1) steps.push(() => receiveDirectMessage(node))

  for (const channel of channels) {
    if (channel.hasUnreadQuorum) steps.push(() => channel.readQuorum())
    if (channel.canDispatch) steps.push(() => channel.dispatch())
  }
  return steps
}

/** Gives every node a turn to send, and then delivers all it can. Returns whether anything happened. */
export function rotateToken(nodes: readonly MemoryNode[]): boolean {
  let steps = 0
  for (const node of nodes) steps += orderPackets(node)
  for (const node of nodes) steps += receiveAll(node)
  for (const node of nodes) steps += dispatchAll(node)

  for (const { daemon } of nodes) daemon.ring.forgetDelivered()
  return steps > 0
}

function orderPackets({ daemon }: MemoryNode): number {
  let steps = 0
  while (steps < packetsPerToken && mayOrder(daemon)) {
    daemon.order()
    steps += 1
  }
  return steps
}

function receiveAll(node: MemoryNode): number {
  let steps = 0

  let position = findReceivablePacket(node)
  while (position !== undefined) {
    node.daemon.receive(position)
    steps += 1
    position = findReceivablePacket(node)
  }

  while (findDirectMessage(node) !== -1) {
    receiveDirectMessage(node)
    steps += 1
  }
  return steps
}

function dispatchAll({ channels }: MemoryNode): number {
  let steps = 0

  for (const channel of channels) {
    if (!channel.hasUnreadQuorum) continue
    channel.readQuorum()
    steps += 1
  }

  // Iterate over a copy, because a listener can open or close channels.
  for (const channel of [...channels]) {
    if (!channel.canDispatch) continue
    channel.dispatchAll()
    steps += 1
  }
  return steps
}

function mayOrder({ synced, outgoing, ring }: Daemon): boolean {
  if (!synced || outgoing.length === 0) return false

  const packetsInFlight = ring.packets.end - ring.firstUndelivered()
  return packetsInFlight < windowPackets
}

/** Returns the position of the oldest packet that the node lacks and can receive now. */
function findReceivablePacket({ daemon, withheld }: MemoryNode): number | undefined {
  if (!daemon.alive) return undefined

  const { packets, daemons } = daemon.ring
  for (let position = daemon.next; position < packets.end; position++) {
    if (withheld.has(packets.at(position).from.nodeid)) continue
    if (daemon.canReceive(position, daemons)) return position
  }
  return undefined
}

/** Returns the inbox index of the oldest direct message that the node can receive now, or -1. */
function findDirectMessage({ inbox, withheld }: MemoryNode): number {
  return inbox.findIndex(({ delivery }) => !withheld.has(delivery.from.nodeid))
}

function receiveDirectMessage(node: MemoryNode): void {
  const [message] = node.inbox.splice(findDirectMessage(node), 1)
  if (message !== undefined) findChannel(node, message.to)?.receiveDirect(message.delivery)
}
