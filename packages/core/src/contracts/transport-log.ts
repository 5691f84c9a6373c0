// Structures the events that one member received, so that transport-checks.ts can compare them with those of
// the other members.
//
// A member's log is divided into *memberships*, each of which lasts from its first view to `down`. A
// membership is in turn divided into *stays*, one for each ring that the member was in. Members, rings and
// messages are identified by *keys*, short strings that are easy to compare and to quote in a failure report.

import { createHash } from 'node:crypto'
import { sameMember } from '../model/identity.ts'
import type { Delivery, Member, RingId, TransportEvent, View } from '../ports/transport.ts'

// The number of characters that each part of a `messageKey` may have.
const labelLengthMax = 16
const digestLength = 8

/** Everything that one channel has received and sent. */
export interface MemberLog {
  /** The member at the time of the join. */
  readonly self: Member

  readonly events: readonly TransportEvent[]

  /** Keys ({@link messageKey}) of the messages that `send` accepted, in order. No two may be equal. */
  readonly sent: readonly string[]

  /**
   * For each message in `sent`, the number of events that the member had received when it sent that message,
   * or a lower bound. Without them, the checks must accept a gap anywhere in a ring that later broke.
   */
  readonly eventsBeforeSend?: readonly number[]
}

/** Sent messages by their {@link LoggedMessage.key}. */
export type SentMessages = ReadonlyMap<string, SentMessage>

interface SentMessage {
  /** Index in the sender's {@link MemberLog.sent}. */
  readonly index: number

  /** The message's entry in {@link MemberLog.eventsBeforeSend}, or 0 if that is unknown. */
  readonly eventsBefore: number
}

/** A delivered message, with a key in place of its bytes. */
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
  readonly previous: Stay | undefined

  readonly firstView: View

  /** Everything after `firstView`, in order of delivery. */
  readonly items: (LoggedMessage | View)[]

  /** Index of the first event that showed the end of the ring; `undefined` if there is none. */
  endIndex: number | undefined
}

export function memberKey({ nodeid, pid }: Member): string {
  return `${nodeid}/${pid}`
}

/** Identifies a set of members, regardless of their order. */
export function membersKey(members: readonly Member[]): string {
  return members.map(memberKey).sort().join()
}

export function ringKey({ nodeid, seq }: RingId): string {
  return `${nodeid}:${seq}`
}

/** Identifies a message by its printable prefix, its length and a digest. */
export function messageKey(bytes: Uint8Array): string {
  const prefix = Buffer.from(bytes.subarray(0, labelLengthMax)).toString('latin1')
  const label = prefix.replace(/[^ -~].*/s, '') // Cut at the first character that is not printable ASCII.
  const digest = createHash('sha1').update(bytes).digest('base64url').slice(0, digestLength)

  return `${label}(${bytes.byteLength} bytes, ${digest})`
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
  return { self, events, sent: indexSentMessages(log), memberships: splitIntoMemberships(log) }
}

function indexSentMessages(log: MemberLog): SentMessages {
  const upEvents = log.events.filter((event) => event.type === 'up')
  const identities = [log.self, ...upEvents.map(({ self }) => self)]
  const sent = new Map<string, SentMessage>()

  for (const [index, key] of log.sent.entries()) {
    const eventsBefore = log.eventsBeforeSend?.[index] ?? 0
    for (const sender of identities) sent.set(`${memberKey(sender)} ${key}`, { index, eventsBefore })
  }
  return sent
}

function splitIntoMemberships(log: MemberLog): Stay[][] {
  const memberships: Stay[][] = []
  let self = log.self
  let current: Stay[] | undefined

  for (const [eventIndex, event] of log.events.entries()) {
    switch (event.type) {
      case 'down':
        current = undefined
        break
      case 'up':
        self = event.self
        break
      case 'message':
        if (current !== undefined) addMessage(current, event, eventIndex)
        break
      case 'view':
        if (current === undefined) {
          current = [createStay(self, event)]
          memberships.push(current)
        } else {
          addView(current, event, eventIndex)
        }
        break
    }
  }
  return memberships
}

function addMessage(membership: Stay[], { type, from, bytes }: Delivery, eventIndex: number): void {
  const stay = membership.at(-1) as Stay
  const lastItem = stay.items.at(-1) ?? stay.firstView
  const view = lastItem.type === 'view' ? lastItem : lastItem.view

  stay.items.push({ type, from, key: `${memberKey(from)} ${messageKey(bytes)}`, view, eventIndex })
}

function addView(membership: Stay[], view: View, eventIndex: number): void {
  const stay = membership.at(-1) as Stay
  const endsRing = view.cause === 'ring' || view.left.some(({ reason }) => reason === 'node-lost')
  if (endsRing) stay.endIndex ??= eventIndex

  if (view.cause === 'membership') stay.items.push(view)
  else membership.push(createStay(stay.self, view, stay))
}

function createStay(self: Member, firstView: View, previous?: Stay): Stay {
  return { self, ring: ringKey(firstView.ring), previous, firstView, items: [], endIndex: undefined }
}

export function messagesIn({ items }: Stay): LoggedMessage[] {
  return items.filter((item) => item.type === 'message')
}

/** Summarizes an event in one line. */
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
  return view.members.some((other) => sameMember(other, member))
}
