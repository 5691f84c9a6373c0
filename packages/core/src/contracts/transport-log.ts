// Divides the events of one member into memberships, and each membership into stays. A membership lasts from
// its first view to `down`. A stay is the part of a membership that belongs to one ring.

import { createHash } from 'node:crypto'
import { sameMember } from '../model/identity.ts'
import type { Delivery, Member, RingId, TransportEvent, View } from '../ports/transport.ts'

/** Everything that one channel has received and sent. */
export interface MemberLog {
  /** The member at the time of the join. */
  readonly self: Member
  readonly events: readonly TransportEvent[]
  /** Keys ({@link messageKey}) of the messages that `send` accepted, in order. No two may be equal. */
  readonly sent: readonly string[]
  /**
   * For each message in `sent`, the number of events that the member had received when it sent the message,
   * or a lower bound. Without these numbers, the checks must accept a gap anywhere in a ring that later
   * broke.
   */
  readonly eventsBeforeSend?: readonly number[]
}

/** Sent messages by their {@link LoggedMessage.key}. `index` counts the messages of one sender. */
export type SentMessages = ReadonlyMap<string, { readonly index: number; readonly eventsBefore: number }>

/** A delivered message, by its key. */
export interface LoggedMessage {
  readonly type: 'message'
  readonly from: Member
  /** The sender's `memberKey` and the `messageKey`, separated by a space. */
  readonly key: string
  /** The receiver's view at the time of delivery. */
  readonly view: View
  /** Index in the receiver's {@link MemberLog.events}. */
  readonly eventIndex: number
}

/** Messages and views that a member received during one ring. */
export interface Stay {
  readonly self: Member
  readonly ring: string
  /** The previous stay in this membership; `undefined` if the member joined during this ring. */
  readonly before: Stay | undefined
  readonly first: View
  readonly items: (LoggedMessage | View)[]
  /** Index of the first event that showed the end of the ring; `undefined` if there is none. */
  endIndex: number | undefined
}

export function memberKey({ nodeid, pid }: Member): string {
  return `${nodeid}/${pid}`
}

export function ringKey({ nodeid, seq }: RingId): string {
  return `${nodeid}:${seq}`
}

/** Identifies a message by its printable prefix, its length and a digest. */
export function messageKey(bytes: Uint8Array): string {
  const start = Buffer.from(bytes.subarray(0, 16))
    .toString('latin1')
    .replace(/[^ -~].*/s, '')
  const digest = createHash('sha1').update(bytes).digest('base64url').slice(0, 8)
  return `${start}(${bytes.byteLength} bytes, ${digest})`
}

export interface ParsedLog {
  readonly self: Member
  readonly events: readonly TransportEvent[]
  /**
   * An `up` event can change the member's `memberKey`, and the log may not tell which messages were sent
   * before that event. Each message is therefore listed under every `memberKey` that the member has had.
   */
  readonly sent: SentMessages
  readonly memberships: readonly (readonly Stay[])[]
}

export function parseLog(log: MemberLog): ParsedLog {
  const { self, events } = log
  const ups = events.filter((event) => event.type === 'up')
  const selves = [log, ...ups].map(({ self }) => memberKey(self))
  const sent = new Map(
    log.sent.flatMap((key, index) => {
      const eventsBefore = log.eventsBeforeSend?.[index] ?? 0
      return selves.map((sender) => [`${sender} ${key}`, { index, eventsBefore }] as const)
    }),
  )
  return { self, events, sent, memberships: membershipsOf(log) }
}

function membershipsOf(log: MemberLog): Stay[][] {
  const memberships: Stay[][] = []
  let self = log.self
  let stays: Stay[] | undefined
  for (const [eventIndex, event] of log.events.entries()) {
    if (event.type === 'down') stays = undefined
    else if (event.type === 'up') self = event.self
    else if (event.type === 'view' && stays === undefined) {
      stays = [beginStay(self, event, undefined)]
      memberships.push(stays)
    } else if (stays !== undefined && (event.type === 'view' || event.type === 'message')) {
      addTo(stays, event, eventIndex)
    }
  }
  return memberships
}

function addTo(stays: Stay[], event: Delivery | View, eventIndex: number): void {
  const stay = stays.at(-1) as Stay
  if (event.type === 'message') {
    const { type, from, bytes } = event
    const previous = stay.items.at(-1) ?? stay.first
    const view = previous.type === 'view' ? previous : previous.view
    stay.items.push({ type, from, key: `${memberKey(from)} ${messageKey(bytes)}`, view, eventIndex })
    return
  }

  const endsRing = event.cause === 'ring' || event.left.some(({ reason }) => reason === 'node-lost')
  if (endsRing) stay.endIndex ??= eventIndex

  if (event.cause === 'membership') stay.items.push(event)
  else stays.push(beginStay(stay.self, event, stay))
}

function beginStay(self: Member, first: View, before: Stay | undefined): Stay {
  return { self, ring: ringKey(first.ring), before, first, items: [], endIndex: undefined }
}

export function messagesIn({ items }: Stay): LoggedMessage[] {
  return items.filter((item) => item.type === 'message')
}

export function describeEvent(event: TransportEvent): string {
  switch (event.type) {
    case 'view':
      return `view ${event.cause} [${event.members.map(memberKey)}] ring ${ringKey(event.ring)} quorate ${event.quorate}`
    case 'message':
      return `message ${messageKey(event.bytes)} from ${memberKey(event.from)}`
    case 'quorum':
      return `quorum ${event.quorate} of ring ${ringKey(event.ring)}`
    case 'up':
      return `up as ${memberKey(event.self)}`
    case 'down':
      return `down: ${event.error.message}`
    case 'drain':
      return event.type
  }
}

export function hasMember(view: View, member: Member): boolean {
  return view.members.some((each) => sameMember(each, member))
}
