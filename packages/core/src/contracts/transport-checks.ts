// Checks the events that a group's members recorded against the guarantees of the transport. Each
// `…Violations` function tests the rule in its comment, and returns one sentence for every violation. Numbers
// in brackets refer to the guarantees in ports/transport.ts.
//
// Most checks work on *stays*, the events that one member received in one ring (see transport-log.ts).

import { compareMembers } from '../model/identity.ts'
import type { Member, TransportEvent, View } from '../ports/transport.ts'
import { gapViolations } from './transport-gaps.ts'
import {
  describeEvent,
  hasMember,
  type MemberLog,
  memberKey,
  messagesIn,
  type ParsedLog,
  parseLog,
  ringKey,
  type SentMessages,
  type Stay,
} from './transport-log.ts'

export interface LogCheckOptions {
  /**
   * Set this if a ring can break before its daemons agree on the members. No view shows such a ring, so any
   * new ring may then be a merge, at which members can miss each other's first messages. Default: `false`.
   */
  readonly hasHiddenRings?: boolean
}

/** Describes all violations of the port's guarantees in the logs of one group's members. */
export function logViolations(logs: readonly MemberLog[], options: LogCheckOptions = {}): string[] {
  const parsed = logs.map(parseLog)
  const sent = new Map(parsed.flatMap((log) => [...log.sent]))

  return [
    ...parsed.flatMap(lifecycleViolations),
    ...parsed.flatMap(viewViolations),
    ...parsed.flatMap(nodeLostViolations),
    ...parsed.flatMap(duplicateViolations),
    ...ringViolations(parsed),
    ...senderViolations(parsed, sent),
    ...deliveryViolations(parsed, sent, options),
  ]
}

/**
 * Each membership of a process starts with a view [6], and lasts until `down`. `down` is followed by `up` or
 * another `down`, and `up` by a view.
 */
function lifecycleViolations({ self, events }: ParsedLog): string[] {
  const violations: string[] = []
  let expected: readonly TransportEvent['type'][] = ['view']

  for (const event of events) {
    if (!expected.includes(event.type)) {
      const received = `${memberKey(self)} received "${describeEvent(event)}"`
      violations.push(`${received} where only ${expected.join(', ')} may come`)
    }
    expected = typesAllowedAfter(event)
  }
  return violations
}

function typesAllowedAfter({ type }: TransportEvent): readonly TransportEvent['type'][] {
  if (type === 'down') return ['up', 'down']
  if (type === 'up') return ['view']
  return ['view', 'message', 'quorum', 'drain', 'down']
}

/** The members of a view are sorted, and include the view's receiver [6]. */
function viewViolations({ memberships }: ParsedLog): string[] {
  return memberships.flat().flatMap((stay) => {
    const views = [stay.firstView, ...stay.items].filter((item) => item.type === 'view')
    return views.flatMap((view) =>
      viewFlaws(stay, view).map((flaw) => `${memberKey(stay.self)}: ${flaw}: ${describeEvent(view)}`),
    )
  })
}

function viewFlaws({ self, ring }: Stay, view: View): string[] {
  const flaws: string[] = []
  if (!hasMember(view, self)) flaws.push('a view lacks the member itself')
  if (!isSorted(view.members)) flaws.push('the members of a view are not sorted')
  if (ringKey(view.ring) !== ring) {
    flaws.push(`a view with the cause 'membership' names another ring than ${ring}`)
  }
  return flaws
}

function isSorted(members: readonly Member[]): boolean {
  return members.every((member, index) => {
    const previous = members[index - 1]
    return previous === undefined || compareMembers(previous, member) < 0
  })
}

/** The reason `node-lost` means the ring is over, so no message follows until the next ring's view [6]. */
function nodeLostViolations({ memberships }: ParsedLog): string[] {
  return memberships.flat().flatMap((stay) => {
    const { self, ring, endIndex } = stay
    if (endIndex === undefined) return []

    const late = messagesIn(stay).filter(({ eventIndex }) => eventIndex > endIndex)
    return late.map(({ key }) => `${memberKey(self)} delivered ${key} in ring ${ring} after a node was lost`)
  })
}

/** A message is delivered at most once per membership [3], and a member enters each ring at most once. */
function duplicateViolations({ self, memberships }: ParsedLog): string[] {
  return memberships.flatMap((stays) => {
    const keys = findDuplicates(stays.flatMap(keysIn))
    const rings = findDuplicates(stays.map(({ ring }) => ring))
    return [
      ...keys.map((key) => `${memberKey(self)} delivered ${key} twice`),
      ...rings.map((ring) => `${memberKey(self)} saw ring ${ring} twice`),
    ]
  })
}

function findDuplicates(keys: readonly string[]): string[] {
  const seen = new Set<string>()
  const duplicates: string[] = []

  for (const key of keys) {
    if (seen.has(key)) duplicates.push(key)
    seen.add(key)
  }
  return duplicates
}

/**
 * All members see the same nodes in a ring, and the same members in its first view. They need not agree on its
 * quorum, which a qdevice can change at any time.
 */
function ringViolations(logs: readonly ParsedLog[]): string[] {
  const lastValues = new Map<string, string>()
  const violations: string[] = []

  function checkAgreement(fact: string, value: string): void {
    const other = lastValues.get(fact) ?? value
    lastValues.set(fact, value)
    if (value !== other) violations.push(`${fact} is ${value} for one member and ${other} for another`)
  }

  for (const event of logs.flatMap((log) => log.events)) {
    if (event.type !== 'view') continue

    const ring = ringKey(event.ring)
    checkAgreement(`The node list of ring ${ring}`, `[${event.nodeids}]`)
    if (event.cause === 'ring') {
      checkAgreement(`The first view of ring ${ring}`, `[${event.members.map(memberKey)}]`)
    }
  }
  return violations
}

/** Only sent messages are delivered [3], in the order of sending [1]. */
function senderViolations(logs: readonly ParsedLog[], sent: SentMessages): string[] {
  const memberships = logs.flatMap((log) => log.memberships)
  const loggedSenders = new Set([...logs, ...memberships.flat()].map(({ self }) => memberKey(self)))
  const violations: string[] = []

  for (const stays of memberships) {
    const lastIndexes = new Map<string, number>()
    for (const stay of stays) {
      for (const { from, key } of messagesIn(stay)) {
        const sender = memberKey(from)
        if (!loggedSenders.has(sender)) continue

        const index = sent.get(key)?.index
        const flaw = sendOrderFlaw(index, lastIndexes.get(sender))
        if (flaw !== null) {
          violations.push(`${memberKey(stay.self)} delivered ${key} in ring ${stay.ring} ${flaw}`)
        }
        if (index !== undefined) lastIndexes.set(sender, index)
      }
    }
  }
  return violations
}

function sendOrderFlaw(index: number | undefined, lastIndex = 0): string | null {
  if (index === undefined) return 'although nobody sent it'
  return index < lastIndex ? 'after a later message of its sender' : null
}

/** Compares what the members delivered in each ring. */
function deliveryViolations(
  logs: readonly ParsedLog[],
  sent: SentMessages,
  { hasHiddenRings = false }: LogCheckOptions,
): string[] {
  const allStays = logs.flatMap((log) => log.memberships.flat())
  const rings = new Set(allStays.map(({ ring }) => ring))

  return [...rings].flatMap((ring) => {
    const stays = allStays.filter((stay) => stay.ring === ring)
    const hasBroken = stays.some((stay) => isRingOver(stay, allStays))

    const reorderings = listPairs(stays).flatMap(([a, b]) => orderViolations(a, b))
    const gaps = gapViolations({ stays, sent, hasBroken, hasHiddenRings })
    return [...reorderings, ...gaps]
  })
}

/**
 * Whether the ring of a stay has broken. The member may have died between a gap and the next view, so a later
 * ring in any other log also counts as evidence.
 */
function isRingOver({ firstView, endIndex }: Stay, allStays: readonly Stay[]): boolean {
  if (endIndex !== undefined) return true

  const laterViews = allStays
    .map((stay) => stay.firstView)
    .filter(({ ring }) => ring.seq > firstView.ring.seq)
  return laterViews.some(({ nodeids }) => nodeids.some((nodeid) => firstView.nodeids.includes(nodeid)))
}

/** Two members deliver the messages of one ring in the same order [1]. */
function orderViolations(a: Stay, b: Stay): string[] {
  const orderOfA = listCommonKeys(a, b)
  const orderOfB = listCommonKeys(b, a)
  const difference = describeFirstDifference(orderOfA, orderOfB)
  if (difference === undefined) return []

  const members = `${memberKey(a.self)} and ${memberKey(b.self)}`
  return [`In ring ${a.ring} ${members} delivered messages in different orders: ${difference}`]
}

/** Returns the keys of the messages that both stays contain, in the order of the first. */
function listCommonKeys(stay: Stay, other: Stay): string[] {
  const otherKeys = new Set(keysIn(other))
  return keysIn(stay).filter((key) => otherKeys.has(key))
}

function keysIn(stay: Stay): string[] {
  return messagesIn(stay).map(({ key }) => key)
}

function describeFirstDifference(a: readonly string[], b: readonly string[]): string | undefined {
  for (let index = 0; index < Math.max(a.length, b.length); index++) {
    if (a[index] !== b[index]) {
      return `${a[index] ?? 'nothing'} versus ${b[index] ?? 'nothing'} at index ${index}`
    }
  }
  return undefined
}

function listPairs(stays: readonly Stay[]): (readonly [Stay, Stay])[] {
  return stays.flatMap((a, index) => stays.slice(index + 1).map((b) => [a, b] as const))
}
