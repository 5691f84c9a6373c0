// Checks that members miss messages and views only where the transport allows it. Numbers in brackets refer
// to the guarantees in ports/transport.ts.
//
// When a ring breaks, each member can have its own gaps, and no event marks them [4]. The logs still prove
// that a part of each *stay* (the events that one member received in one ring) must be free of gaps, which
// this file calls the stay's *prefix*. If the ring never broke, the prefix is the whole stay. Otherwise it
// ends where the member last sent a message that was delivered in the same ring, because a message that is
// sent after a gap must wait for a later ring.

import { sameMember } from '../model/identity.ts'
import type { View } from '../ports/transport.ts'
import {
  describeEvent,
  hasMember,
  type LoggedMessage,
  memberKey,
  messagesIn,
  type SentMessages,
  type Stay,
} from './transport-log.ts'

/** The history of one ring, as the logs of a group show it. */
export interface RingHistory {
  readonly stays: readonly Stay[]
  readonly sent: SentMessages
  readonly hasBroken: boolean

  /** True if rings may have split and merged without any view. */
  readonly hasHiddenRings: boolean
}

interface Prefix {
  readonly stay: Stay
  readonly messages: readonly LoggedMessage[]
}

/** Describes every gap in one ring that the guarantees do not allow. */
export function gapViolations(ring: RingHistory): string[] {
  const prefixes = ring.stays.map((stay) => findPrefix(stay, ring))
  const rule = ring.hasBroken
    ? 'A message that is sent after a gap must not be delivered in the same ring'
    : 'A gap must be followed by a new ring'

  return prefixes.flatMap((prefix) => {
    const { stay } = prefix
    const others = prefixes.filter((other) => other !== prefix)
    const gaps = [
      ...findUnknownSenders(prefix),
      ...findSenderGaps(prefix.messages, ring.sent),
      ...others.flatMap((other) => findMissedMessage(prefix, other, ring)),
      ...others.flatMap((other) => findMissedView(prefix, other)),
    ]

    const flaws = [...gaps.map((gap) => `${gap}. ${rule}`), ...findMissedOwnMessages(stay, ring)]
    return flaws.map((flaw) => `In ring ${stay.ring}, ${memberKey(stay.self)} ${flaw}`)
  })
}

function findPrefix(stay: Stay, ring: RingHistory): Prefix {
  const messages = messagesIn(stay)
  if (!ring.hasBroken) return { stay, messages }

  let eventCount = 0
  for (const key of findOrderedOwnMessages(stay, ring)) {
    eventCount = Math.max(eventCount, ring.sent.get(key)?.eventsBefore ?? 0)
  }
  return { stay, messages: messages.filter(({ eventIndex }) => eventIndex < eventCount) }
}

/** Returns the keys of the messages from the stay's member that anybody delivered in this ring. */
function findOrderedOwnMessages(stay: Stay, { stays }: RingHistory): Set<string> {
  // If a process joined twice during the ring, the other logs do not tell which membership sent a message.
  const hasRejoined = stays.some((other) => other !== stay && sameMember(other.self, stay.self))
  const reliableStays = hasRejoined ? [stay] : stays

  const ownMessages = reliableStays.flatMap(messagesIn).filter(({ from }) => sameMember(from, stay.self))
  return new Set(ownMessages.map(({ key }) => key))
}

/** A gap never hides a member's own messages, which it delivers before it learns the ring is over [4]. */
function findMissedOwnMessages(stay: Stay, ring: RingHistory): string[] {
  const ownMessages = messagesIn(stay).filter(({ from }) => sameMember(from, stay.self))
  const flaws = findSenderGaps(ownMessages, ring.sent)
  if (stay.endIndex === undefined) return flaws

  const delivered = new Set(ownMessages.map(({ key }) => key))
  const missed = [...findOrderedOwnMessages(stay, ring)].filter((key) => !delivered.has(key))
  return [...flaws, ...missed.map((key) => `missed its own message ${key}, which another member delivered`)]
}

/** A sender that is not in the view shows that the member missed its join [6]. */
function findUnknownSenders({ messages }: Prefix): string[] {
  return messages
    .filter(({ from, view }) => !hasMember(view, from))
    .map(({ key, view }) => `delivered ${key}, whose sender is not in the ${describeEvent(view)}`)
}

/** Finds messages that are missing between two delivered messages of the same sender. */
function findSenderGaps(messages: readonly LoggedMessage[], sent: SentMessages): string[] {
  const gaps: string[] = []
  const lastIndexes = new Map<string, number>()

  for (const { from, key } of messages) {
    const index = sent.get(key)?.index
    if (index === undefined) continue

    const lastIndex = lastIndexes.get(memberKey(from)) ?? index
    const missing = index - lastIndex - 1
    if (missing > 0) gaps.push(`delivered ${key} although the ${missing} message(s) before it were left out`)
    lastIndexes.set(memberKey(from), index)
  }
  return gaps
}

/** Finds the first message that the other member delivered and that `prefix` should contain but lacks [4]. */
function findMissedMessage(prefix: Prefix, other: Prefix, ring: RingHistory): string[] {
  const [missed] = findUndelivered(prefix.stay, other.stay, ring)
  if (missed === undefined) return []

  // The gap lies within the prefix if the prefix contains a message that was ordered after the missed one.
  const prefixKeys = new Set(prefix.messages.map(({ key }) => key))
  const isSkipped = messagesIn(other.stay).some(
    ({ key, eventIndex }) => eventIndex > missed.eventIndex && prefixKeys.has(key),
  )
  if (isSkipped) return [`missed ${missed.key}, which ${memberKey(other.stay.self)} delivered`]

  // If each prefix has a message that the other lacks, one of them has a gap, whichever message came first.
  const [extra] = findUndelivered(other.stay, prefix.stay, ring)
  if (extra === undefined || !prefixKeys.has(extra.key) || !other.messages.includes(missed)) return []

  return [`delivered ${extra.key} where ${memberKey(other.stay.self)} delivered ${missed.key}`]
}

/** Returns `other`'s messages that `stay` lacks, except those before its join [6] or lost at a merge [5]. */
function findUndelivered(stay: Stay, other: Stay, ring: RingHistory): LoggedMessage[] {
  const delivered = new Set(messagesIn(stay).map(({ key }) => key))
  const heardFrom = new Set<string>()
  const undelivered: LoggedMessage[] = []

  for (const message of messagesIn(other)) {
    const sender = memberKey(message.from)
    if (delivered.has(message.key)) {
      heardFrom.add(sender)
    } else if (heardFrom.has(sender) || !mayMissFirst(sender, stay, ring)) {
      undelivered.push(message)
    }
  }
  return undelivered
}

/**
 * True if `receiver` may have missed the first messages of `sender` in this ring, because it joined later [6]
 * or a merge brought the two together [5]. An earlier merge also counts if `receiver` delivered no message of
 * `sender` since then. If the logs do not show the sender's previous ring, a merge is assumed.
 */
function mayMissFirst(sender: string, receiver: Stay, ring: RingHistory): boolean {
  if (receiver.previous === undefined) return true
  if (sender === memberKey(receiver.self)) return false
  if (ring.hasHiddenRings) return true

  // Walk back through the rings that the two have shared, looking for a message that got through.
  let senderStay = ring.stays.find(({ self }) => memberKey(self) === sender)?.previous
  let receiverStay: Stay | undefined = receiver.previous
  while (senderStay !== undefined && senderStay.ring === receiverStay?.ring) {
    if (messagesIn(receiverStay).some(({ from }) => memberKey(from) === sender)) return false
    senderStay = senderStay.previous
    receiverStay = receiverStay.previous
  }
  return true
}

/** Two members without a gap deliver each message in the same view [6]. */
function findMissedView(prefix: Prefix, other: Prefix): string[] {
  const listMembers = ({ members }: View) => `[${members.map(memberKey)}]`
  const otherViews = new Map(other.messages.map(({ key, view }) => [key, listMembers(view)]))

  for (const { key, view } of prefix.messages) {
    const here = listMembers(view)
    const there = otherViews.get(key) ?? here
    if (here !== there) {
      return [`delivered ${key} in the view ${here}, and ${memberKey(other.stay.self)} in ${there}`]
    }
  }
  return []
}
