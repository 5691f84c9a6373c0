// Checks the logs of a group's members against the guarantees of the transport. Numbers in brackets refer to the
// guarantees in ports/transport.ts.

import { compareMembers } from '../model/identity.ts'
import type { Member, TransportEvent, View } from '../ports/transport.ts'
import {
  describeEvent,
  hasMember,
  type LoggedMessage,
  type MemberLog,
  memberKey,
  type ParsedLog,
  parseLog,
  ringKey,
  type Stay,
} from './transport-log.ts'

export interface LogCheckOptions {
  /**
   * Whether members that move together to the next ring must have delivered the same messages. Default: `true`. Use
   * `false` if a ring can break before its daemons have agreed on the members. Views do not show such a ring. So two
   * members can seem to move together, although they were in different rings in between.
   */
  readonly completeness?: boolean
}

/** Describes all violations of the port's guarantees in the logs of one group's members. */
export function logViolations(logs: readonly MemberLog[], options: LogCheckOptions = {}): string[] {
  const parsed = logs.map(parseLog)
  return [
    ...parsed.flatMap(grammarViolations),
    ...parsed.flatMap(viewViolations),
    ...parsed.flatMap(duplicateViolations),
    ...ringViolations(parsed),
    ...senderViolations(parsed),
    ...pairViolations(parsed, options.completeness !== false),
  ]
}

/**
 * Each membership of a process starts with a view [6], and lasts until `down`. `down` is followed by `up` or another
 * `down`, and `up` by a view.
 */
function grammarViolations({ self, events }: ParsedLog): string[] {
  const found: string[] = []
  let expected: readonly TransportEvent['type'][] = ['view']
  for (const event of events) {
    if (!expected.includes(event.type)) {
      const received = `${memberKey(self)} received "${describeEvent(event)}"`
      found.push(`${received} where only ${expected.join(', ')} may come`)
    }
    if (event.type === 'down') expected = ['up', 'down']
    else if (event.type === 'up') expected = ['view']
    else expected = ['view', 'message', 'quorum', 'drain', 'down']
  }
  return found
}

/** The members of a view are sorted, and include the view's receiver. Messages come from members of the view [6]. */
function viewViolations({ memberships }: ParsedLog): string[] {
  return memberships.flat().flatMap((stay) => {
    const self = memberKey(stay.self)
    let view = stay.first
    return [stay.first, ...stay.items].flatMap((item) => {
      if (item.type === 'view') {
        view = item
        return viewFlaws(stay, view).map((flaw) => `${self}: ${flaw}: ${describeEvent(item)}`)
      }
      if (hasMember(view, item.from)) return []
      return [`${self} delivered ${item.key}, whose sender is not in the ${describeEvent(view)}`]
    })
  })
}

function viewFlaws({ self, ring }: Stay, view: View): string[] {
  const flaws: string[] = []
  if (!hasMember(view, self)) flaws.push('a view lacks the member itself')
  const { members } = view
  const isSorted = members.slice(1).every((each, place) => compareMembers(members[place] as Member, each) < 0)
  if (!isSorted) flaws.push('the members of a view are not sorted')
  if (ringKey(view.ring) !== ring)
    flaws.push(`a view with the cause 'membership' names another ring than ${ring}`)
  return flaws
}

/** A message is delivered at most once per membership [3], and a member enters each ring at most once. */
function duplicateViolations({ self, memberships }: ParsedLog): string[] {
  return memberships.flatMap((stays) => {
    const keys = repeated(stays.flatMap(({ items }) => keysIn(items)))
    const rings = repeated(stays.map(({ ring }) => ring))
    return [
      ...keys.map((key) => `${memberKey(self)} delivered ${key} twice`),
      ...rings.map((ring) => `${memberKey(self)} saw ring ${ring} twice`),
    ]
  })
}

function repeated(keys: readonly string[]): string[] {
  const seen = new Set<string>()
  return keys.filter((key) => seen.size === seen.add(key).size)
}

/** All members see the same members in the first view of a ring, and report the same quorum for it. */
function ringViolations(logs: readonly ParsedLog[]): string[] {
  const known = new Map<string, string>()
  const found: string[] = []
  const compare = (what: string, value: string) => {
    const other = known.get(what) ?? value
    known.set(what, value)
    if (value !== other) found.push(`${what} is ${value} for one member and ${other} for another`)
  }
  for (const event of logs.flatMap((log) => log.events)) {
    if (event.type !== 'view' && event.type !== 'quorum') continue
    const ring = ringKey(event.ring)
    if (event.quorate !== null) compare(`The quorum of ring ${ring}`, String(event.quorate))
    if (event.type === 'view' && event.cause === 'ring') {
      compare(`The first view of ring ${ring}`, `[${event.members.map(memberKey)}]`)
    }
  }
  return found
}

/** Only sent messages are delivered [3], in the order of sending [1], and without a gap within a ring [4, 5]. */
function senderViolations(logs: readonly ParsedLog[]): string[] {
  const sent = new Map(logs.flatMap((log) => [...log.sent]))
  const places = new Map(
    [...sent.values()].flatMap((keys) => keys.map((key, place) => [key, place] as const)),
  )
  const found: string[] = []
  for (const stays of logs.flatMap(({ memberships }) => memberships)) {
    const lastOfSenders = new Map<string, Placed>()
    for (const { self, ring, items } of stays)
      for (const { from, key } of messagesIn(items)) {
        const sender = memberKey(from)
        if (!sent.has(sender)) continue
        const place = places.get(key)
        const flaw = placeFlaw(place, ring, lastOfSenders.get(sender))
        if (flaw !== null) found.push(`${memberKey(self)} delivered ${key} in ring ${ring} ${flaw}`)
        if (place !== undefined) lastOfSenders.set(sender, { place, ring })
      }
  }
  return found
}

/** A message's place among those that its sender has sent, and the ring in which it was delivered. */
interface Placed {
  readonly place: number
  readonly ring: string
}

function placeFlaw(place: number | undefined, ring: string, last: Placed | undefined): string | null {
  if (place === undefined) return 'although nobody sent it'
  if (last === undefined) return null
  if (place < last.place) return 'after a later message of its sender'
  const missing = place - last.place - 1
  return ring === last.ring && missing > 0
    ? `although the ${missing} message(s) before it were left out`
    : null
}

function pairViolations(logs: readonly ParsedLog[], completeness: boolean): string[] {
  const found: string[] = []
  const stays = logs.flatMap((log) => log.memberships.flat())
  for (const ring of new Set(stays.map((stay) => stay.ring))) {
    const inRing = stays.filter((stay) => stay.ring === ring)
    for (const [index, a] of inRing.entries()) {
      for (const b of inRing.slice(index + 1)) {
        found.push(...orderViolations(a, b))
        if (completeness) found.push(...completenessViolations(a, b, inRing))
      }
    }
  }
  return found
}

type Items = Stay['items']

/** Two members deliver the messages of one ring in the same order [1]. */
function orderViolations(a: Stay, b: Stay): string[] {
  const inA = keysIn(a.items)
  const inB = keysIn(b.items)
  const setA = new Set(inA)
  const setB = new Set(inB)
  const difference = firstDifference(
    inA.filter((key) => setB.has(key)),
    inB.filter((key) => setA.has(key)),
  )
  return difference === undefined
    ? []
    : [`In ring ${a.ring} ${names(a, b)} delivered messages in different orders: ${difference}`]
}

/** Members that move together to the next ring have delivered the same messages [4, 6], except after a merge [5]. */
function completenessViolations(a: Stay, b: Stay, inRing: readonly Stay[]): string[] {
  if (a.nextRing === undefined || a.nextRing !== b.nextRing || sawLeave(a, b) || sawLeave(b, a)) return []
  // A member that joined during the ring has delivered only the messages after its join.
  const [early, late] = a.before === undefined && hasMember(a.first, b.self) ? [b, a] : [a, b]
  const candidates = late.before === undefined ? itemsAfterJoin(early, late.self) : [early.items]
  const differences = candidates.map((items) => difference({ ...early, items }, late, inRing))
  if (differences.includes(undefined)) return []
  const what = differences[0] ?? `${memberKey(early.self)} never saw ${memberKey(late.self)} join`
  return [
    `${names(a, b)} moved together from ring ${a.ring} to ${a.nextRing} but delivered different messages: ${what}`,
  ]
}

/** Compares the messages that `a` and `b` delivered. Returns the first difference that [5] does not allow. */
function difference(a: Stay, b: Stay, inRing: readonly Stay[]): string | undefined {
  const fromA = bySender(a.items)
  const fromB = bySender(b.items)
  for (const sender of new Set([...fromA.keys(), ...fromB.keys()])) {
    const inA = fromA.get(sender) ?? []
    const inB = fromB.get(sender) ?? []
    const [loser, shorter, longer] = inA.length < inB.length ? [a, inA, inB] : [b, inB, inA]
    const lost = longer.length - shorter.length
    const origin = inRing.find((stay) => memberKey(stay.self) === sender)
    const excused = lost > 0 && mayLoseFrom(sender, loser, origin)
    const found = firstDifference(shorter, excused ? longer.slice(lost) : longer)
    if (found !== undefined) return found
  }
  return undefined
}

/**
 * True if `loser` may have missed the first messages of `sender` in this ring, because a merge brought the two together
 * [5]. A merge several rings ago also counts if `loser` delivered no message of `sender` between that merge and this
 * ring. If the logs do not show the previous ring of `sender` or of `loser`, a merge is assumed.
 */
function mayLoseFrom(sender: string, loser: Stay, origin: Stay | undefined): boolean {
  if (sender === memberKey(loser.self)) return false
  if (origin?.before === undefined || loser.before === undefined) return true
  if (origin.before.ring !== loser.before.ring) return true
  return !bySender(loser.before.items).has(sender) && mayLoseFrom(sender, loser.before, origin.before)
}

/** Returns the items of `stay` after each join of `joiner`. A process can join several times during one ring. */
function itemsAfterJoin(stay: Stay, joiner: Member): Items[] {
  const after: Items[] = []
  let view = stay.first
  for (const [index, item] of stay.items.entries()) {
    if (item.type !== 'view') continue
    if (!hasMember(view, joiner) && hasMember(item, joiner)) after.push(stay.items.slice(index + 1))
    view = item
  }
  return after
}

/** True if `stay` shows that the other member left, even if it returned. Then the two did not move together. */
function sawLeave(stay: Stay, other: Stay): boolean {
  const views = [stay.first, ...stay.items].filter((item) => item.type === 'view')
  const appeared = views.findIndex((view) => hasMember(view, other.self))
  return appeared >= 0 && views.slice(appeared).some((view) => !hasMember(view, other.self))
}

const messagesIn = (items: Items): LoggedMessage[] => items.filter((item) => item.type === 'message')

const keysIn = (items: Items): string[] => messagesIn(items).map(({ key }) => key)

function bySender(items: Items): Map<string, string[]> {
  const senders = new Map<string, string[]>()
  for (const { from, key } of messagesIn(items)) {
    const keys = senders.get(memberKey(from)) ?? []
    keys.push(key)
    senders.set(memberKey(from), keys)
  }
  return senders
}

function firstDifference(a: readonly string[], b: readonly string[]): string | undefined {
  for (let index = 0; index < Math.max(a.length, b.length); index++) {
    if (a[index] !== b[index])
      return `${a[index] ?? 'nothing'} against ${b[index] ?? 'nothing'} at place ${index}`
  }
  return undefined
}

function names(a: Stay, b: Stay): string {
  return `${memberKey(a.self)} and ${memberKey(b.self)}`
}
