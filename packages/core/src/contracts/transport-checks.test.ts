// Each check must detect its violation in a handwritten log, and report nothing for a correct log.
// Violations name a member as NODEID/PID, such as 1/10, and a ring as NODEID:SEQ, such as 1:4.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Member, TransportEvent, View } from '../ports/transport.ts'
import { logViolations } from './transport-checks.ts'
import { type MemberLog, messageKey } from './transport-log.ts'

const [one, two, three]: [Member, Member, Member] = [member(1), member(2), member(3)]

function member(nodeid: number): Member {
  return { nodeid, pid: 10 }
}

function view(
  cause: View['cause'],
  seq: number,
  members: readonly Member[],
  quorate: boolean | null = true,
): View {
  return {
    type: 'view',
    cause,
    members,
    left: [],
    ring: { nodeid: 1, seq: BigInt(seq) },
    nodeids: [1, 2],
    quorate,
  }
}

function message(from: Member, text: string): TransportEvent {
  return { type: 'message', from, bytes: Buffer.from(text) }
}

function log(self: Member, sent: readonly string[], ...events: TransportEvent[]): MemberLog {
  return { self, events, sent: sent.map((text) => messageKey(Buffer.from(text))) }
}

const down: TransportEvent = { type: 'down', error: new Error('the daemon died') }
const both = [one, two]
const alone = view('membership', 4, [one])
const joined = view('membership', 4, both)
const nextRing = view('ring', 8, both)
const a = message(one, 'a')
const b = message(one, 'b')
const c = message(one, 'c')
const reply = message(two, 'reply')

function assertViolation(logs: readonly MemberLog[], expected: RegExp): void {
  const violations = logViolations(logs)
  assert.ok(
    violations.some((violation) => expected.test(violation)),
    `${expected} is not in: ${violations.join('\n') || 'nothing found'}`,
  )
}

function assertClean(...logs: MemberLog[]): void {
  assert.equal(logViolations(logs), [])
}

test('equal logs are correct', () => {
  const events = [joined, message(one, 'a'), message(two, 'b'), nextRing, message(one, 'c')]
  assertClean(log(one, ['a', 'c'], alone, ...events), log(two, ['b'], ...events))
})

test('a membership must start with a view', () => {
  assertViolation([log(one, ['a'], message(one, 'a'))], /"message a.*" where only view may come/)
})

test('no message may come between down and up', () => {
  assertViolation([log(one, ['a'], joined, down, message(one, 'a'))], /where only up, down may come/)
})

test('after down and up, the same message may be delivered again', () => {
  const up: TransportEvent = { type: 'up', self: one }
  assertClean(
    log(one, ['a'], joined, message(one, 'a'), down, up, view('membership', 8, both), message(one, 'a')),
  )
})

test('a view must include the member itself', () => {
  assertViolation([log(one, [], joined, view('membership', 4, [two]))], /lacks the member itself/)
})

test('the members of a view must be sorted', () => {
  assertViolation([log(one, [], view('membership', 4, [two, one]))], /not sorted/)
})

test('a view with the cause `membership` must name the same ring as the previous view', () => {
  assertViolation([log(one, [], joined, view('membership', 8, both))], /names another ring/)
})

test('the sender of a message must be in the view', () => {
  assertViolation([log(one, [], joined, message(three, 'x'))], /3\/10 x.* in the view/)
})

test('a message must not be delivered twice', () => {
  assertViolation(
    [log(one, ['a'], joined, message(one, 'a'), nextRing, message(one, 'a'))],
    /delivered 1\/10 a.* twice/,
  )
})

test('a member must not see a ring twice', () => {
  assertViolation([log(one, [], joined, nextRing, view('ring', 4, both))], /saw ring 1:4 twice/)
})

test('the first view of a ring must have the same members everywhere', () => {
  const logs = [log(one, [], joined, nextRing), log(two, [], joined, view('ring', 8, [two]))]
  assertViolation(logs, /first view of ring 1:8 is \[2\/10\] for one member and \[1\/10,2\/10\] for another/)
})

test('all members must report the same nodes for a ring', () => {
  const outdated = { ...joined, nodeids: [2] }
  assertViolation([log(one, [], joined), log(two, [], outdated)], /node list of ring 1:4 is \[2\]/)
})

test('the quorum of a ring may change, and differ between its members', () => {
  const quorumLost: TransportEvent = { type: 'quorum', ring: { nodeid: 1, seq: 4n }, quorate: false }
  assertClean(log(one, [], joined), log(two, [], joined, quorumLost))
})

test('a delivered message must have been sent', () => {
  assertViolation([log(one, ['a'], joined, message(one, 'A'))], /although nobody sent it/)
})

test('messages of one sender must be delivered in order', () => {
  assertViolation(
    [log(one, ['a', 'b'], joined, message(one, 'b'), message(one, 'a'))],
    /after a later message/,
  )
})

test('messages of one sender must have no gap while a ring lasts, but may have one between rings', () => {
  assertViolation([log(one, ['a', 'b', 'c'], joined, a, c)], /1 message\(s\) before it were left out/)
  assertClean(log(one, ['a', 'b', 'c'], joined, a, nextRing, c))
})

test('all members must deliver the messages of a ring in the same order', () => {
  assertViolation(
    [log(one, ['a'], joined, a, reply), log(two, ['reply'], joined, reply, a)],
    /messages in different orders/,
  )
})

/** The start of ring 4 for two members that have heard from each other, so that no merge explains a loss. */
const settled = [view('membership', 1, both), message(one, 'hi'), message(two, 'hi'), view('ring', 4, both)]

function settledLog(self: Member, sent: readonly string[], ...events: TransportEvent[]): MemberLog {
  return log(self, ['hi', ...sent], ...settled, ...events)
}

test('members that stay together may have different gaps when their ring breaks', () => {
  assertClean(
    settledLog(one, ['a', 'b', 'c'], a, b, c, nextRing),
    settledLog(two, ['reply'], a, reply, c, nextRing),
  )
})

test('a gap must be followed by a new ring', () => {
  const logs = [settledLog(one, ['a'], a, reply), settledLog(two, ['reply'], reply)]
  assertViolation(logs, /2\/10 missed 1\/10 a.*followed by a new ring/)
})

test('while a ring lasts, a member may lag but must not deliver something else', () => {
  const sender = settledLog(one, ['a', 'b'], a, b)
  assertClean(sender, settledLog(two, ['reply'], a))
  assertViolation([sender, settledLog(two, ['reply'], a, reply)], /delivered 1\/10 b.* where 2\/10 delivered/)
})

test('all members may die between a gap and the next ring', () => {
  const successor = log(three, [], view('membership', 8, [three]))
  assertClean(settledLog(one, ['a', 'b'], a, b), settledLog(two, [], b), successor)
})

test('a message that is sent after a gap must wait for the next ring', () => {
  // Member two misses `b`. It sends its reply after `eventCount` deliveries: 1 is before the gap, and 2 is
  // after it.
  const replyAfter = (eventCount: number, ...tail: TransportEvent[]): MemberLog[] => [
    settledLog(one, ['a', 'b', 'c'], a, b, c, ...tail),
    { ...settledLog(two, ['reply'], a, c, ...tail), eventsBeforeSend: [0, settled.length + eventCount] },
  ]

  assertClean(...replyAfter(1, reply, nextRing))
  assertClean(...replyAfter(2, nextRing, reply))
  assertViolation(replyAfter(2, reply, nextRing), /missed 1\/10 b.*sent after a gap/)
})

test("a gap must not hide a member's own messages", () => {
  const receiver = settledLog(two, [], a, nextRing)

  assertClean(settledLog(one, ['a'], down), receiver)
  assertViolation([settledLog(one, ['a'], nextRing), receiver], /missed its own message/)
  assertViolation([settledLog(one, ['a'], nextRing, a), receiver], /missed its own message/)
  assertViolation([settledLog(one, ['a', 'b', 'c'], a, c, nextRing)], /left out/)
})

test('a member may miss a view only when its ring breaks', () => {
  const all = [one, two, three]
  const missJoin = (...tail: TransportEvent[]) => [
    settledLog(one, ['a'], view('membership', 4, all), a, ...tail),
    settledLog(two, [], a, ...tail),
  ]

  assertClean(...missJoin(message(three, 'x'), view('ring', 8, all)))
  assertViolation(missJoin(), /delivered 1\/10 a.* in the view/)
})

test('no message of the old ring may follow the reason `node-lost`', () => {
  const lost: View = { ...alone, left: [{ ...two, reason: 'node-lost' }] }
  const died: View = { ...alone, left: [{ ...two, reason: 'process-died' }] }

  assertClean(log(one, ['a'], joined, died, a))
  assertClean(log(one, ['a'], joined, lost, view('ring', 8, [one]), a))
  assertViolation([log(one, ['a'], joined, lost, a)], /after a node was lost/)
})

test('the two sides of a partition may deliver different messages', () => {
  assertClean(
    log(one, ['a'], joined, a, view('membership', 4, [one]), view('ring', 8, [one])),
    log(two, ['reply'], joined, reply, view('membership', 4, [two]), {
      ...view('ring', 8, [two]),
      ring: { nodeid: 2, seq: 8n },
    }),
  )
})

test('a member that left and returned during one ring may have missed messages', () => {
  const rejoin = [view('membership', 4, [one]), view('membership', 4, both), nextRing]
  assertClean(log(one, ['a'], alone, joined, message(one, 'a'), ...rejoin), log(two, [], joined, nextRing))
})

test('after a merge, a member may miss the first messages of a sender, but no later ones', () => {
  const inOwnRing = (self: Member, members: readonly Member[]) => ({
    ...view('membership', 4, members),
    ring: { nodeid: self.nodeid, seq: 4n },
  })
  const before = (self: Member) => [inOwnRing(self, [self]), inOwnRing(self, both)]
  const merged = view('ring', 8, both)
  const sender = log(one, ['a', 'b'], ...before(one), merged, a, b, reply)

  assertClean(sender, log(two, ['reply'], ...before(two), merged, b, reply))
  assertViolation([sender, log(two, ['reply'], ...before(two), merged, a, reply)], /missed 1\/10 b/)
})

test('a member that joins must deliver exactly the messages after its view', () => {
  const sender = log(one, ['a', 'b', 'c'], alone, a, joined, b, c, reply)

  assertClean(sender, log(two, ['reply'], joined, b, c, reply))
  assertViolation([sender, log(two, ['reply'], joined, b, reply)], /missed 1\/10 c/)
  assertViolation([sender, log(two, ['reply'], joined, a, b, c, reply)], /delivered 1\/10 a.* in the view/)
})

test('with `hasHiddenRings`, any new ring may be a merge', () => {
  const logs = [settledLog(one, ['a', 'b'], a, b), settledLog(two, [], b)]
  assertViolation(logs, /missed 1\/10 a/)
  assert.equal(logViolations(logs, { hasHiddenRings: true }), [])
})

test.run()
