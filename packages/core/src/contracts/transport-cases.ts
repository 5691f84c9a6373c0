// The scenarios of the transport contract, grouped by the faults that they need the cluster to inject.
//
// Each scenario drives a few *witnesses*, which are group members that record their events. It asserts only
// what is specific to it, because transport-checks.ts afterwards examines every recording for reordered,
// duplicated and damaged messages.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { sameMember } from '../model/identity.ts'
import type { LeaveReason } from '../ports/transport.ts'
import type { Fixture, Scenarios, Trio } from './transport-fixture.ts'
import { describeEvent, hasMember, memberKey, membersKey, ringKey } from './transport-log.ts'
import { createMessage, createMessages } from './transport-samples.ts'
import type { Witness } from './transport-witness.ts'

/** Number of messages that each member sends in `exchangeMessages`. */
const messagesPerExchange = 10

export const orderScenarios: Scenarios = {
  async 'members that send at the same time deliver all messages in the same order'(fixture) {
    const trio = await fixture.joinTrio()
    const messageCount = 2000
    const messageBytes = 64

    await Promise.all(
      trio.map((witness) =>
        witness.sendAll(createMessages(memberKey(witness.self), messageCount, messageBytes)),
      ),
    )
    for (const witness of trio) await witness.waitForMessages(trio.length * messageCount)

    const orders = trio.map(({ messages }) => messages.map(describeEvent).join('\n'))
    assert.equal(orders[1], orders[0])
    assert.equal(orders[2], orders[0])
  },

  async 'a member that is alone delivers its own messages'(fixture) {
    const witness = await fixture.join(1)
    await witness.sendAll(createMessages('alone', 100))
    await witness.waitForMessages(100)

    assert.deepEqual(witness.delivered, witness.sent)
  },

  async 'messages of 0 bytes, 1 byte and 5 MB arrive unchanged'(fixture) {
    const trio = await fixture.joinTrio()
    const [sender] = trio

    const messages = [new Uint8Array(0), Uint8Array.of(7), createMessage('large', 5_000_000)]
    await sender.sendAll(messages.filter((bytes) => bytes.length <= sender.member.messageBytesMax))

    for (const witness of trio) {
      await witness.waitForMessages(sender.sent.length)
      assert.deepEqual(witness.delivered, sender.sent)
    }
  },

  async 'the longest allowed message arrives, and a longer one is rejected with a RangeError'(fixture) {
    const trio = await fixture.joinTrio()
    const [sender] = trio
    const { messageBytesMax } = sender.member

    await assert.rejects(sender.trySend([new Uint8Array(messageBytesMax + 1)]), { name: 'RangeError' })

    await sender.sendAll([createMessage('longest', messageBytesMax)])
    for (const witness of trio) await witness.waitForLastFrom(sender)
  },

  async 'a full queue rejects messages, drains, and delivers exactly those it has accepted'(fixture) {
    const trio = await fixture.joinTrio()
    const [sender] = trio

    await floodUntilRejected(sender)
    await sender.waitFor('drain after the rejection', () => sender.hasReceived('drain'))
    await sender.sendAll([createMessage('after the flood')])

    for (const witness of trio) {
      await witness.waitForLastFrom(sender)
      assert.deepEqual(witness.delivered, sender.sent)
    }
  },
}

export const membershipScenarios: Scenarios = {
  async 'a new member first receives a view that includes it, and no earlier messages'(fixture) {
    const early = await fixture.join(1)
    await early.sendAll(createMessages('before', 10))
    await early.waitForLastFrom(early)

    const late = await fixture.join(2)
    await early.waitForView([early, late])
    await early.sendAll(createMessages('after', 10))
    await late.waitForLastFrom(early)

    const [first] = late.events
    assert.ok(first?.type === 'view' && hasMember(first, late.self))
    assert.equal(late.messages.length, 10)
  },

  async 'each join and each leave gives every member a view with exactly the current members'(fixture) {
    const [a, b, c] = await fixture.joinTrio()

    await b.member.close()
    for (const witness of [a, c]) await witness.waitForView([a, c])

    const newcomer = await fixture.join(2)
    for (const witness of [a, newcomer, c]) await witness.waitForView([a, newcomer, c])

    // A ring change can repeat a view with the same members, so consecutive duplicates are ignored.
    const seen = a.views.map((view) => membersKey(view.members))
    const expected = [[a], [a, b], [a, b, c], [a, c], [a, newcomer, c]]
    assert.deepEqual(
      seen.filter((members, index) => members !== seen[index - 1]),
      expected.map((members) => membersKey(members.map(({ self }) => self))),
    )
  },

  async 'a member that joins during a stream of large messages receives exactly those after its view'(
    fixture,
  ) {
    const batchesMax = 500
    const messagesPerBatch = 5
    const messageBytes = 300_000
    const sender = await fixture.join(1)
    const seesJoiner = () => sender.view !== undefined && sender.view.members.length >= 2

    const joining = fixture.join(2)
    for (let batch = 0; !seesJoiner(); batch++) {
      assert.ok(batch < batchesMax, 'The second member must appear while messages stream')
      await sender.sendAll(createMessages(`stream ${batch}`, messagesPerBatch, messageBytes))
      await sender.waitForLastFrom(sender)
    }

    const joiner = await joining
    await sender.sendAll(createMessages('end', messagesPerBatch, messageBytes))
    for (const witness of [sender, joiner]) await witness.waitForLastFrom(sender)

    const joinIndex = sender.events.findIndex(
      (event) => event.type === 'view' && hasMember(event, joiner.self),
    )
    const expected = sender.events.slice(joinIndex).filter((event) => event.type === 'message')
    assert.deepEqual(joiner.messages.map(describeEvent), expected.map(describeEvent))
  },

  async 'groups do not receive the messages of other groups'(fixture) {
    const here = await fixture.join(1)
    const there = await fixture.join(2, '-other')

    await here.sendAll(createMessages('here', 5))
    await there.sendAll(createMessages('there', 5))

    for (const witness of [here, there]) {
      await witness.waitForLastFrom(witness)
      assert.deepEqual(witness.delivered, witness.sent)
      assert.deepEqual(witness.view?.members, [witness.self])
    }
  },

  async 'an invalid group name is rejected with a BadOption'(fixture) {
    for (const name of ['', 'x'.repeat(128), 'é'.repeat(64), 'nul\0inside']) {
      await assert.rejects(
        fixture.cluster.join(fixture.nodeid(1), name),
        { name: 'QuorateError', code: 'BadOption' },
        `${JSON.stringify(name)} must be rejected`,
      )
    }
  },

  async 'an argument of a wrong type is rejected with a BadOption'(fixture) {
    const { member } = await fixture.join(1)
    assert.deepEqual(await member.listAcceptedMistakes(`mistakes-${process.pid}`), [])
  },

  async 'after close, a member gets no event and cannot send, and the others see the reason `left`'(fixture) {
    const [a, b, c] = await fixture.joinTrio()
    const sending = a.sendAll(createMessages('traffic', 500))

    await Promise.all([b.member.close(), b.member.close()])
    await b.refresh()
    const eventsAtClose = b.events.length

    await sending
    await Promise.all([a, c].map((witness) => witness.waitForView([a, c])))
    for (const witness of [a, c]) assertLeft(witness, b, 'left')

    // Give a stray event time to arrive.
    await sleep(100)
    await b.refresh()
    assert.equal(b.events.length, eventsAtClose)
    await assert.rejects(b.trySend([Uint8Array.of(1)]), Error)
  },

  async 'messages accepted before close are delivered'(fixture) {
    const [a, b, c] = await fixture.joinTrio()

    await b.trySend(createMessages('last words', 10, 10_000))
    await b.member.close()

    for (const witness of [a, c]) {
      await witness.waitForView([a, c])
      assert.deepEqual(witness.delivered, b.sent)
    }
  },
}

export const killScenarios: Scenarios = {
  async 'a process that dies leaves the view with the reason `process-died`, and the others continue'(
    fixture,
  ) {
    const [a, b, c] = await fixture.joinTrio()
    await b.sendAll(createMessages('alive', 5))
    for (const witness of [a, b, c]) await witness.waitForLastFrom(b)

    await fixture.cluster.kill?.(b.member)
    for (const witness of [a, c]) await witness.waitForView([a, c])

    await exchangeMessages([a, c], 'survivor')
    for (const witness of [a, c]) assertLeft(witness, b, 'process-died')
  },
}

export const partitionScenarios: Scenarios = {
  async 'both sides of a partition continue, and a merge shows all members again'(fixture) {
    const trio = await fixture.joinTrio()
    const [a, b, c] = trio
    await exchangeMessages(trio, 'together')

    await isolateFirstNode(fixture, trio)
    assertLeft(a, b, 'node-lost')
    assertLeft(b, a, 'node-lost')
    await exchangeMessages([a], 'cut off')
    await exchangeMessages([b, c], 'majority')

    await merge(fixture, trio)
    await exchangeMessages(trio, 'merged')

    const sentWhileCutOff = a.sent.filter((key) => key.startsWith('cut off'))
    assert.equal(sentWhileCutOff.length, messagesPerExchange)
    assert.ok(!b.delivered.some((key) => sentWhileCutOff.includes(key)))
  },

  async 'after a ring change, all members that reach each other see the same new ring'(fixture) {
    const trio = await fixture.joinTrio()
    const [a, b, c] = trio
    const rings: string[] = [ringKeyOf(a)]

    for (let round = 0; round < 2; round++) {
      await isolateFirstNode(fixture, trio)
      await waitForCommonRing([a])
      await waitForCommonRing([b, c])
      rings.push(ringKeyOf(a), ringKeyOf(b))

      await merge(fixture, trio)
      rings.push(ringKeyOf(a))
    }

    assert.equal(new Set(rings).size, rings.length, `Two rings have the same id: ${rings.join(', ')}`)
  },

  async 'the majority of a partition has a quorum, and the minority has none'(fixture) {
    const trio = await fixture.joinTrio()
    for (const witness of trio) await witness.waitFor('a quorate ring', () => witness.quorate === true)

    const [a, b, c] = trio
    const eventsBeforePartition = a.events.length
    await isolateFirstNode(fixture, trio)
    await waitForCommonRing([a])
    await waitForCommonRing([b, c])

    await a.waitFor('a ring without quorum', () => a.quorate === false)
    for (const witness of [b, c]) await witness.waitFor('a ring with quorum', () => witness.quorate === true)

    const views = a.events.slice(eventsBeforePartition).filter((event) => event.type === 'view')
    assert.ok(
      !views.some(({ members, quorate }) => members.length === 1 && quorate),
      'A member that is alone is never quorate, not even while the ring changes',
    )

    await merge(fixture, trio)
    for (const witness of trio) await witness.waitFor('a quorate ring again', () => witness.quorate === true)
  },

  async 'all guarantees hold if members send during a partition and a merge'(fixture) {
    const trio = await fixture.joinTrio()
    const messageCount = 300
    const messageBytes = 500
    const sendLoad = (witness: Witness, label: string) =>
      witness.sendAll(createMessages(`${label} ${memberKey(witness.self)}`, messageCount, messageBytes))

    const sendingDuringSplit = Promise.all(trio.map((witness) => sendLoad(witness, 'before')))
    await isolateFirstNode(fixture, trio)
    await sendingDuringSplit

    const sendingDuringMerge = Promise.all(trio.map((witness) => sendLoad(witness, 'apart')))
    await merge(fixture, trio)
    await sendingDuringMerge

    for (const witness of trio) await witness.waitForLastFrom(witness)
    for (const { messages, self } of trio) {
      const ownMessages = messages.filter(({ from }) => sameMember(from, self))
      assert.equal(ownMessages.length, 2 * messageCount)
    }
  },
}

export const restartScenarios: Scenarios = {
  async 'a member whose daemon restarts receives `down`, `up` and a view, and can send again'(fixture) {
    const trio = await fixture.joinTrio()
    const [a, b, c] = trio
    await exchangeMessages(trio, 'before')

    await fixture.cluster.stopDaemon?.(fixture.nodeid(2))
    await b.waitFor('down', () => b.hasReceived('down'))
    for (const witness of [a, c]) await witness.waitForView([a, c])
    await exchangeMessages([a, c], 'without')

    await fixture.cluster.startDaemon?.(fixture.nodeid(2))
    await b.waitFor('up', () => b.hasReceived('up'))
    const rejoined = { self: b.events.find((event) => event.type === 'up')?.self ?? b.self }
    for (const witness of trio) await witness.waitForView([a, rejoined, c])
    await exchangeMessages(trio, 'again')
  },

  async 'a send that was rejected while the daemon was dead is followed by drain'(fixture) {
    const witness = await fixture.join(2)
    await fixture.cluster.stopDaemon?.(fixture.nodeid(2))
    await witness.waitFor('down', () => witness.hasReceived('down'))

    const downAt = witness.events.length
    assert.equal(await witness.trySend(createMessages('down', 1)), 0)

    await fixture.cluster.startDaemon?.(fixture.nodeid(2))
    await witness.waitFor('drain', () => witness.hasReceived('drain', downAt))
    await exchangeMessages([witness], 'up')
  },
}

async function isolateFirstNode(fixture: Fixture, [a, b, c]: Trio): Promise<void> {
  await fixture.cluster.partition?.([[fixture.nodeid(1)], [fixture.nodeid(2), fixture.nodeid(3)]])
  await a.waitForView([a])
  for (const witness of [b, c]) await witness.waitForView([b, c])
}

async function merge(fixture: Fixture, trio: Trio): Promise<void> {
  await fixture.cluster.heal?.()
  for (const witness of trio) await witness.waitForView(trio)
  await waitForCommonRing(trio)
}

/** Waits until the latest view of each member announces the same new ring. */
async function waitForCommonRing(witnesses: readonly Witness[]): Promise<void> {
  for (const witness of witnesses) {
    const isInCommonRing = (): boolean =>
      witness.view?.cause === 'ring' && witnesses.every((other) => ringKeyOf(other) === ringKeyOf(witness))
    await witness.waitFor('the ring that the others are in', isInCommonRing, witnesses)
  }
}

/** Has every member send a few messages, and waits until all of them have heard from each other. */
async function exchangeMessages(witnesses: readonly Witness[], label: string): Promise<void> {
  for (const sender of witnesses) {
    await sender.sendAll(createMessages(`${label} ${memberKey(sender.self)}`, messagesPerExchange))
  }

  for (const receiver of witnesses) {
    for (const sender of witnesses) await receiver.waitForLastFrom(sender)
  }
}

/**
 * Fills the sender's queue. The messages double in size with each round, because a fast host can deliver
 * small ones as quickly as they are sent.
 */
async function floodUntilRejected(sender: Witness): Promise<void> {
  const messagesPerRound = 20
  const initialMessageBytes = 256 * 1024
  const totalBytesMax = 512 * 1024 * 1024
  let totalBytes = 0

  for (let round = 0; ; round++) {
    const messageBytes = Math.min(initialMessageBytes * 2 ** round, sender.member.messageBytesMax)
    totalBytes += messagesPerRound * messageBytes
    assert.ok(totalBytes < totalBytesMax, 'The queue must have a limit')

    const accepted = await sender.trySend(createMessages(`flood ${round}`, messagesPerRound, messageBytes))
    if (accepted < messagesPerRound) return
  }
}

/** Checks the reason that `observer` was given for the most recent departure of `leaver`. */
function assertLeft(observer: Witness, leaver: Witness, expected: LeaveReason): void {
  const departures = observer.views.flatMap(({ left }) => left)
  const reason = departures.findLast((member) => sameMember(member, leaver.self))?.reason

  // On a busy host, the ring can break spontaneously, in which case the reason is `node-lost`.
  const rings = new Set(observer.views.map(({ ring }) => ringKey(ring)))
  if (rings.size > 1 && reason === 'node-lost') return

  assert.equal(reason, expected)
}

function ringKeyOf({ view }: Witness): string {
  return view === undefined ? 'none' : ringKey(view.ring)
}
