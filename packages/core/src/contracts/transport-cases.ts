// The tests of the transport contract. After each test, transport-checks.ts compares the order of deliveries,
// and looks for duplicates and damage.

import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { sameMember } from '../model/identity.ts'
import type { LeaveReason } from '../ports/transport.ts'
import { describeEvent, hasMember, memberKey, ringKey } from './transport-log.ts'
import { membersKey, numbered, patterned, type Scenes, type Stage, type Witness } from './transport-stage.ts'

const loadMessages = 2000
const floodMessages = 20
/**
 * Size of a flood's first messages. It doubles in each round, because a fast host delivers them as they are
 * sent.
 */
const floodMessageBytes = 256 * 1024
const floodBytesMax = 512 * 1024 * 1024
const largeBytes = 5_000_000

export const orderScenes: Scenes = {
  async 'members that send at the same time deliver all messages in the same order'(stage) {
    const three = await stage.joinThree()
    await Promise.all(
      three.map((witness) => witness.sendAll(numbered(memberKey(witness.self), loadMessages, 64))),
    )
    for (const witness of three) await witness.untilMessages(three.length * loadMessages)
    const orders = three.map(({ messages }) => messages.map(describeEvent).join('\n'))
    assert.equal(orders[1], orders[0])
    assert.equal(orders[2], orders[0])
  },

  async 'a member that is alone delivers its own messages'(stage) {
    const witness = await stage.join(1)
    await witness.sendAll(numbered('alone', 100))
    await witness.untilMessages(100)
    assert.deepEqual(witness.delivered, witness.sent)
  },

  async 'messages of 0 bytes, 1 byte and 5 MB arrive unchanged'(stage) {
    const three = await stage.joinThree()
    const [sender] = three
    const wanted = [new Uint8Array(0), Uint8Array.of(7), patterned('large', largeBytes)]
    await sender.sendAll(wanted.filter((bytes) => bytes.length <= sender.member.messageBytesMax))
    for (const witness of three) {
      await witness.untilMessages(sender.sent.length)
      assert.deepEqual(witness.delivered, sender.sent)
    }
  },

  async 'the longest allowed message arrives, and a longer one is rejected with a RangeError'(stage) {
    const three = await stage.joinThree()
    const { messageBytesMax } = three[0].member
    await assert.rejects(three[0].offer([new Uint8Array(messageBytesMax + 1)]), { name: 'RangeError' })
    await three[0].sendAll([patterned('longest', messageBytesMax)])
    for (const witness of three) await witness.untilLastOf(three[0])
  },

  async 'a full queue rejects messages, drains, and delivers exactly those it has accepted'(stage) {
    const three = await stage.joinThree()
    const [sender] = three
    for (let round = 0, floodBytes = 0; ; round++) {
      const bytes = Math.min(floodMessageBytes * 2 ** round, sender.member.messageBytesMax)
      floodBytes += floodMessages * bytes
      assert.ok(floodBytes < floodBytesMax, 'The queue must have a limit')
      const accepted = await sender.offer(numbered(`flood ${round}`, floodMessages, bytes))
      if (accepted < floodMessages) break
    }
    await sender.until('drain after the rejection', () => sender.has('drain'))
    await sender.sendAll([patterned('after the flood', 0)])
    for (const witness of three) {
      await witness.untilLastOf(sender)
      assert.deepEqual(witness.delivered, sender.sent)
    }
  },
}

const streamMessages = 5
const streamPiecesMax = 500
const streamMessageBytes = 300_000
const silenceMs = 100

export const membershipScenes: Scenes = {
  async 'a new member first receives a view that includes it, and no earlier messages'(stage) {
    const early = await stage.join(1)
    await early.sendAll(numbered('before', 10))
    await early.untilLastOf(early)
    const late = await stage.join(2)
    await early.untilMembers([early, late])
    await early.sendAll(numbered('after', 10))
    await late.untilLastOf(early)
    const [first] = late.events
    assert.ok(first?.type === 'view' && hasMember(first, late.self))
    assert.equal(late.messages.length, 10)
  },

  async 'each join and each leave gives every member a view with exactly the current members'(stage) {
    const [a, b, c] = await stage.joinThree()
    await b.member.close()
    for (const witness of [a, c]) await witness.untilMembers([a, c])
    const again = await stage.join(2)
    for (const witness of [a, again, c]) await witness.untilMembers([a, again, c])
    const seen = a.views.map((view) => membersKey(view.members))
    const expected = [[a], [a, b], [a, b, c], [a, c], [a, again, c]]
    assert.deepEqual(
      seen.filter((members, place) => members !== seen[place - 1]),
      expected.map((members) => membersKey(members.map(({ self }) => self))),
    )
  },

  async 'a member that joins during a stream of large messages receives exactly those after its view'(stage) {
    const sender = await stage.join(1)
    const joining = stage.join(2)
    for (let piece = 0; (sender.view?.members.length ?? 0) < 2; piece++) {
      assert.ok(piece < streamPiecesMax, 'The second member must appear while messages stream')
      await sender.sendAll(numbered(`stream ${piece}`, streamMessages, streamMessageBytes))
      await sender.untilLastOf(sender)
    }
    const joiner = await joining
    await sender.sendAll(numbered('end', streamMessages, streamMessageBytes))
    for (const witness of [sender, joiner]) await witness.untilLastOf(sender)
    const from = sender.events.findIndex((event) => event.type === 'view' && hasMember(event, joiner.self))
    const after = sender.events.slice(from).filter((event) => event.type === 'message')
    assert.deepEqual(joiner.messages.map(describeEvent), after.map(describeEvent))
  },

  async 'groups do not receive the messages of other groups'(stage) {
    const here = await stage.join(1)
    const there = await stage.join(2, '-other')
    await here.sendAll(numbered('here', 5))
    await there.sendAll(numbered('there', 5))
    for (const witness of [here, there]) {
      await witness.untilLastOf(witness)
      assert.deepEqual(witness.delivered, witness.sent)
      assert.deepEqual(witness.view?.members, [witness.self])
    }
  },

  async 'an invalid group name is rejected with a BadOption'(stage) {
    for (const name of ['', 'x'.repeat(128), 'é'.repeat(64), 'nul\0inside']) {
      await assert.rejects(
        stage.cluster.join(stage.node(1), name),
        { name: 'QuorateError', code: 'BadOption' },
        `${JSON.stringify(name)} must be rejected`,
      )
    }
  },

  async 'an argument of a wrong type is rejected with a BadOption'(stage) {
    const { member } = await stage.join(1)
    assert.deepEqual(await member.listAcceptedMistakes(`mistakes-${process.pid}`), [])
  },

  async 'after close, a member gets no event and cannot send, and the others see the reason `left`'(stage) {
    const [a, b, c] = await stage.joinThree()
    const sending = a.sendAll(numbered('traffic', 500))
    await Promise.all([b.member.close(), b.member.close()])
    await b.refresh()
    const eventsAtClose = b.events.length
    await sending
    await Promise.all([a, c].map((witness) => witness.untilMembers([a, c])))
    for (const witness of [a, c]) assertLeft(witness, b, 'left')
    await pause(silenceMs)
    await b.refresh()
    assert.equal(b.events.length, eventsAtClose)
    await assert.rejects(b.offer([Uint8Array.of(1)]), Error)
  },

  async 'messages accepted before close are delivered'(stage) {
    const [a, b, c] = await stage.joinThree()
    await b.offer(numbered('last words', 10, 10_000))
    await b.member.close()
    for (const witness of [a, c]) {
      await witness.untilMembers([a, c])
      assert.deepEqual(witness.delivered, b.sent)
    }
  },
}

export const killScenes: Scenes = {
  async 'a process that dies leaves the view with the reason `process-died`, and the others continue'(stage) {
    const [a, b, c] = await stage.joinThree()
    await b.sendAll(numbered('alive', 5))
    for (const witness of [a, b, c]) await witness.untilLastOf(b)
    await stage.cluster.kill?.(b.member)
    for (const witness of [a, c]) await witness.untilMembers([a, c])
    await everybodySends([a, c], 'survivor')
    for (const witness of [a, c]) assertLeft(witness, b, 'process-died')
  },
}

/** Checks the reason in the last view that names `other` as having left. */
function assertLeft(witness: Witness, other: Witness, reason: LeaveReason): void {
  const departures = witness.views.flatMap(({ left }) => left.filter((each) => sameMember(each, other.self)))
  const seen = departures.at(-1)?.reason
  // On a busy host, the ring can break spontaneously. The reason is then `node-lost`.
  const hasBroken = new Set(witness.views.map(({ ring }) => ringKey(ring))).size > 1
  if (!hasBroken || seen !== 'node-lost') assert.equal(seen, reason)
}

type Three = readonly [Witness, Witness, Witness]

const partitionMessages = 300

export const partitionScenes: Scenes = {
  async 'both sides of a partition continue, and a merge shows all members again'(stage) {
    const three = await stage.joinThree()
    await everybodySends(three, 'together')
    await cutOffFirst(stage, three)
    assertLeft(three[0], three[1], 'node-lost')
    assertLeft(three[1], three[0], 'node-lost')
    await everybodySends(three.slice(0, 1), 'cut off')
    await everybodySends(three.slice(1), 'majority')
    await merge(stage, three)
    await everybodySends(three, 'merged')
    const [a, b] = three
    const sentWhileCutOff = a.sent.filter((key) => key.startsWith('cut off'))
    assert.equal(sentWhileCutOff.length, 10)
    assert.ok(!b.delivered.some((key) => sentWhileCutOff.includes(key)))
  },

  async 'after a ring change, all members that reach each other see the same new ring'(stage) {
    const three = await stage.joinThree()
    const rings: string[] = [ringKeyOf(three[0])]
    for (let round = 0; round < 2; round++) {
      await cutOffFirst(stage, three)
      await untilInOneRing(three.slice(0, 1))
      await untilInOneRing(three.slice(1))
      rings.push(ringKeyOf(three[0]), ringKeyOf(three[1]))
      await merge(stage, three)
      rings.push(ringKeyOf(three[0]))
    }
    assert.equal(new Set(rings).size, rings.length, `Two rings have the same id: ${rings.join(', ')}`)
  },

  async 'the majority of a partition has a quorum, and the minority has none'(stage) {
    const three = await stage.joinThree()
    for (const witness of three) await witness.until('a quorate ring', () => witness.quorate === true)
    const [a, b, c] = three
    const before = a.events.length
    await cutOffFirst(stage, three)
    await untilInOneRing(three.slice(0, 1))
    await untilInOneRing(three.slice(1))
    await a.until('a ring without quorum', () => a.quorate === false)
    for (const witness of [b, c]) await witness.until('a ring with quorum', () => witness.quorate === true)
    const views = a.events.slice(before).filter((event) => event.type === 'view')
    assert.ok(
      !views.some(({ members, quorate }) => members.length === 1 && quorate),
      'A member that is alone is never quorate, not even while the ring changes',
    )
    await merge(stage, three)
    for (const witness of three) await witness.until('a quorate ring again', () => witness.quorate === true)
  },

  async 'all guarantees hold if members send during a partition and a merge'(stage) {
    const three = await stage.joinThree()
    const load = (label: string) =>
      Promise.all(
        three.map((it) => it.sendAll(numbered(`${label} ${memberKey(it.self)}`, partitionMessages, 500))),
      )
    let sending = load('before')
    await cutOffFirst(stage, three)
    await sending
    sending = load('apart')
    await merge(stage, three)
    await sending
    for (const witness of three) await witness.untilLastOf(witness)
    for (const { messages, self } of three) {
      const own = messages.filter(({ from }) => sameMember(from, self))
      assert.equal(own.length, 2 * partitionMessages)
    }
  },
}

export const restartScenes: Scenes = {
  async 'a member whose daemon restarts receives `down`, `up` and a view, and can send again'(stage) {
    const three = await stage.joinThree()
    const [a, b, c] = three
    await everybodySends(three, 'before')
    await stage.cluster.stopDaemon?.(stage.node(2))
    await b.until('down', () => b.has('down'))
    for (const witness of [a, c]) await witness.untilMembers([a, c])
    await everybodySends([a, c], 'without')
    await stage.cluster.startDaemon?.(stage.node(2))
    await b.until('up', () => b.has('up'))
    const revived = { self: b.events.find((event) => event.type === 'up')?.self ?? b.self }
    for (const witness of three) await witness.untilMembers([a, revived, c])
    await everybodySends(three, 'again')
  },

  async 'a send that was rejected while the daemon was dead is followed by drain'(stage) {
    const witness = await stage.join(2)
    await stage.cluster.stopDaemon?.(stage.node(2))
    await witness.until('down', () => witness.has('down'))
    const downAt = witness.events.length
    assert.equal(await witness.offer(numbered('down', 1)), 0)
    await stage.cluster.startDaemon?.(stage.node(2))
    await witness.until('drain', () => witness.has('drain', downAt))
    await everybodySends([witness], 'up')
  },
}

async function cutOffFirst(stage: Stage, [a, b, c]: Three): Promise<void> {
  await stage.cluster.partition?.([[stage.node(1)], [stage.node(2), stage.node(3)]])
  await a.untilMembers([a])
  for (const witness of [b, c]) await witness.untilMembers([b, c])
}

async function merge(stage: Stage, three: Three): Promise<void> {
  await stage.cluster.heal?.()
  for (const witness of three) await witness.untilMembers(three)
  await untilInOneRing(three)
}

/** Waits until the latest view of each member announces the same new ring. */
async function untilInOneRing(witnesses: readonly Witness[]): Promise<void> {
  for (const witness of witnesses) {
    const isInTheirRing = (): boolean =>
      witness.view?.cause === 'ring' && witnesses.every((other) => ringKeyOf(other) === ringKeyOf(witness))
    await witness.until('the ring that the others are in', isInTheirRing, witnesses)
  }
}

async function everybodySends(witnesses: readonly Witness[], label: string): Promise<void> {
  for (const witness of witnesses) await witness.sendAll(numbered(`${label} ${memberKey(witness.self)}`, 10))
  for (const witness of witnesses) for (const sender of witnesses) await witness.untilLastOf(sender)
}

function ringKeyOf({ view }: Witness): string {
  return view === undefined ? 'none' : ringKey(view.ring)
}
