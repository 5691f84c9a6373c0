// Tests how a joiner catches up under load, when it exceeds its limits, and when its donors fail or use
// different limits (docs/protocol, "Catching up").

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Chain } from '../model/entry.ts'
import type { Incarnation } from '../model/identity.ts'
import {
  defaultReplicaLimits,
  defaultReplicaTimeouts,
  type ReplicaLimits,
  type ReplicaTimeouts,
} from '../model/limits-and-timeouts.ts'
import { encodeMessage } from '../wire/message-bytes.ts'
import type { Fetch, Message } from '../wire/messages.ts'
import { assertAllHave, count, Ensemble, type Protocol, withNode3Behind } from './ensemble.test-support.ts'
import { testRule } from './test-rule.test-support.ts'

const test = suite('catching up')

test('a joiner receives the missing entries and the commands proposed meanwhile', () => {
  const ensemble = withNode3Behind()

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'fetch')
  ensemble.submit(2, 'meanwhile')
  ensemble.deliver()
  assertAllHave(ensemble, 'a b c d e f g h meanwhile')

  const transcript = ensemble.takeTranscript()
  assert.ok(transcript.includes('3: fetch from 1'))
  // Node 3 lacked the VIEW entry of the epoch that it missed (index 2) and the eight words.
  assert.ok(transcript.includes('1: entries 2 to 10'))
})

testRule(
  test,
  'a joiner appends the VIEW entry before its queued proposals',
  'queue-before-view',
  (protocol) => {
    const ensemble = withNode3Behind({}, protocol)

    ensemble.view([1, 2, 3])
    ensemble.deliverUntil(({ type }) => type === 'fetch')
    ensemble.submit(2, 'meanwhile')
    ensemble.deliver()

    assert.is(count(ensemble.takeTranscript(), '3: refuse'), 0)
  },
)

/** Size of an encoded message in bytes. */
const encodedSize = (message: Message): number =>
  encodeMessage({ incarnation: 1 as Incarnation, group: 0 }, message).length

test('a chunk contains several entries, but never exceeds its limit', () => {
  const chunkBytesMax = 300
  const ensemble = withNode3Behind({ chunkBytesMax })
  const largeWord = 'large'.repeat(45)

  for (const word of [largeWord, 'small']) {
    ensemble.submit(1, word)
    ensemble.deliver()
  }

  const counts: number[] = []
  ensemble.lose = (to, _, message) => {
    if (to !== 3 || message.type !== 'entries') return false
    counts.push(message.entries.length)

    const bytes = encodedSize(message) - encodedSize({ ...message, entries: [] })
    assert.ok(bytes <= chunkBytesMax, `${message.entries.length} entries have ${bytes} bytes`)
    return false
  }

  ensemble.view([1, 2, 3])
  ensemble.deliver()

  assertAllHave(ensemble, `a b c d e f g h ${largeWord} small`)
  assert.ok(Math.max(...counts) > 1, 'no chunk contains several entries')
})

const slowNetworkTitle = 'a joiner on a slow network does not cause endless rounds'

testRule(test, slowNetworkTitle, 'no-doubling', (protocol) => {
  const ensemble = withNode3Behind({ chunkBytesMax: 50 }, protocol)

  for (let i = 0; i < 50; i++) {
    ensemble.submit(1, 'more')
    ensemble.deliver()
  }

  ensemble.view([1, 2, 3])
  ensemble.takeTranscript()
  ensemble.passSlowly(60_000, ({ type }) => (type === 'entries' ? 200 : 0.2))
  assert.ok(ensemble.actor(3).state.active)

  const rounds = count(ensemble.takeTranscript(), '3: prepare')
  assert.ok(rounds <= 5, `${rounds} rounds`)
})

test('a joiner asks the next donor before it starts a takeover, even with short timeouts', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], timeouts: { collectionMs: 10 } }, 1, 2, 3)
  ensemble.view([1, 2], [3])
  ensemble.deliver()
  ensemble.submit(1, 'word')
  ensemble.deliver()

  ensemble.view([1, 2, 3])
  ensemble.lose = (to, from, { type }) => type === 'entries' && to === 3 && from === 1
  ensemble.deliver()
  ensemble.takeTranscript()

  ensemble.pass(60)

  assert.is(ensemble.words(3), 'word')
  assert.is(count(ensemble.takeTranscript(), '3: prepare'), 0)
})

test('a donor does not repeat chunks that are in flight', () => {
  const ensemble = withNode3Behind({ chunkBytesMax: 50, chunksInFlightMax: 2 })

  ensemble.view([1, 2, 3])
  let fetch: Fetch | undefined
  ensemble.deliverUntil((message) => {
    if (message.type === 'fetch') fetch = message
    return message.type === 'entries'
  })
  ensemble.inject(1, 3, fetch as Fetch)
  assert.is(count(ensemble.takeTranscript(), '1: entries'), 2)

  // One of the two chunks arrives, which leaves room for one more.
  ensemble.deliver(1)
  ensemble.inject(1, 3, fetch as Fetch)
  assert.is(count(ensemble.takeTranscript(), '1: entries'), 1)
})

test('a joiner keeps its log if the fetched entries do not match the chain in INSTALL', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  // Node 3 appends an entry that nobody else receives.
  ensemble.lose = (to) => to !== 3
  ensemble.submit(3, 'own')
  ensemble.deliver(1)
  ensemble.lose = () => false

  ensemble.view([1, 2], [3])
  ensemble.submit(1, 'other')
  ensemble.deliver()

  const { state } = ensemble.actor(3)
  const { lastChain, last } = state.log
  assert.is(last, 2)

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'entries')
  assert.ok(state.installed)

  // Corrupt the chain that node 3 expects, so that the donor's entries cannot match it.
  Object.assign(state.installed.install, { chain: 1 })
  ensemble.lose = (_, __, { type }) => type === 'entries'
  ensemble.inject(3, 1, { ...entriesFrom(ensemble), commit: 0 })
  assert.ok(ensemble.takeTranscript().some((line) => /^3: refuse .*: lost$/.test(line)))
  assert.is(state.log.last, last)
  assert.is(state.log.lastChain, lastChain)
})

/** The entries that node 1 would send to node 3. */
function entriesFrom(ensemble: Ensemble) {
  const { log, epoch, installed } = ensemble.actor(1).state
  const base = installed?.install.base ?? 0
  const from = { index: 1, chain: log.chainAt(1) ?? log.lastChain }
  const entries = log.slice(1, base).map(({ body, payload }) => ({ body, payload }))
  return { type: 'entries', ballot: epoch.ballot, from, entries } as const
}

test('a joiner with a full queue abandons the epoch, fetches committed entries, and requests a new round', () => {
  const ensemble = withNode3Behind({ queuedBytesMax: 100 })

  ensemble.view([1, 2, 3])
  ensemble.lose = (_, __, { type }) => type === 'fetch'
  ensemble.deliver()
  for (const word of 'ijklmnop') {
    ensemble.submit(2, word)
    ensemble.deliver()
  }

  assert.ok(ensemble.actor(3).state.joiner?.overflowed)
  assert.is(ensemble.actor(3).state.joiner?.queue.length, 0)

  ensemble.lose = () => false
  ensemble.takeTranscript()
  ensemble.pass(1000)
  assertAllHave(ensemble, 'a b c d e f g h i j k l m n o p')
  assert.is(count(ensemble.takeTranscript(), '3: refuse 3.1: room'), 1)
})

test('a joiner with a full queue drops the uncommitted entries that it had fetched', () => {
  const ensemble = withNode3Behind({
    queuedBytesMax: 60,
    chunkBytesMax: 1,
    chunksInFlightMax: 1,
    batchCommandsMax: 1,
  })

  for (const id of [1, 2]) ensemble.actor(id).slow = true
  for (const word of 'xyz') {
    ensemble.submit(1, word)
    ensemble.deliver()
  }

  for (const id of [1, 2]) ensemble.actor(id).slow = false

  // Nodes 1 and 2 store x, y and z only after the next view, too late to ack them, so the next epoch's log
  // contains these entries, but they are not committed.
  ensemble.view([1, 2, 3])
  for (const id of [1, 2]) ensemble.sync(id)
  ensemble.deliverUntil(({ type }) => type === 'install')
  for (const id of [1, 2]) ensemble.actor(id).slow = true

  ensemble.deliverUntil(({ type }) => type === 'fetch')
  const { state } = ensemble.actor(3)
  // The committed log ends at index 10, so this fetches x and y as well.
  while (state.joiner !== null && state.joiner.at.index < 12) ensemble.deliver(1)
  ensemble.lose = (_, __, { type }) => type === 'entries' || type === 'fetch'
  assert.ok(state.joiner && state.joiner.at.index > state.commit)

  for (const word of 'ijklmn') ensemble.submit(2, word)
  ensemble.deliver()
  assert.ok(state.joiner?.overflowed)

  ensemble.lose = () => false
  for (const id of [1, 2]) {
    ensemble.actor(id).slow = false
    ensemble.sync(id)
  }

  ensemble.pass(2000)
  assertAllHave(ensemble, 'a b c d e f g h x y z i j k l m n')
})

test('a joiner stops if its committed entries differ from those of its donor', () => {
  const ensemble = withNode3Behind()

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'fetch')
  const { state } = ensemble.actor(3)
  const { ballot } = (state.installed as NonNullable<typeof state.installed>).install
  ensemble.takeTranscript()

  // Forge a FETCH in which node 3 claims an arbitrary, wrong chain for its committed entry.
  const foreign = { index: 1, chain: 4711 as Chain }
  const donor = ensemble.actor(1).state.self.incarnation
  const request = { upTo: 10, credit: 1, partial: null, machineVersionMin: 1 }
  const fetch = { type: 'fetch', ballot, donor, ...request, ...foreign } as const
  ensemble.inject(1, 3, fetch)
  assert.equal(ensemble.takeTranscript(), ['1: mismatch'])

  ensemble.deliver()
  assert.is(ensemble.actor(3).stopped, 'mismatch')
})

test('a joiner tries the next donor if the first one does not respond', () => {
  const ensemble = withNode3Behind()

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'fetch')
  ensemble.actor(1).hung = true
  ensemble.pass(200)

  assert.ok(ensemble.takeTranscript().includes('2: entries 2 to 10'))
  assert.ok(ensemble.actor(3).state.active)
})

testRule(
  test,
  'a joiner does not adopt the epoch before its log is complete',
  'adopted-before-transfer',
  (protocol) => {
    const ensemble = withNode3Behind({}, protocol)
    const { epoch } = ensemble.actor(3).state

    ensemble.view([1, 2, 3])
    ensemble.deliverUntil(({ type }) => type === 'fetch')

    assert.equal(ensemble.actor(3).state.epoch, epoch)
  },
)

// A joiner also catches up if the limits and timeouts of the nodes differ, or change meanwhile (R8.8, R8.10).

const letters = [...'abcdefgh']
const words = letters.map((letter) => letter.repeat(60))

/** Number of chunks, of at most 60 bytes each, in the snapshot that node 3 needs after `withDonors`. */
const snapshotChunks = 14

/** Node 3 and the learner 4 need a snapshot from nodes 1 and 2. */
function withDonors(limits: (id: number) => Partial<ReplicaLimits>, protocol?: Protocol): Ensemble {
  const ensemble = new Ensemble({ voters: [1, 2, 3], protocol })
  const limitsFor = (id: number) => ({
    ...defaultReplicaLimits,
    chunkBytesMax: 60,
    retainedEntriesMax: 2,
    ...limits(id),
  })

  const start = (id: number) => ensemble.start(id, { limits: limitsFor(id) })
  for (const id of [1, 2, 3]) start(id)
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  ensemble.view([1, 2], [3])
  ensemble.deliver()
  for (const word of words) {
    ensemble.submit(1, word)
    ensemble.deliver()
  }

  start(4)
  ensemble.takeTranscript()
  return ensemble
}

function tune(ensemble: Ensemble, id: number, timeouts: Partial<ReplicaTimeouts>): void {
  const { limits } = ensemble.actor(id).state
  ensemble.input(id, { type: 'tune', limits, timeouts: { ...defaultReplicaTimeouts, ...timeouts } })
}

/**
 * Checks that node 3 catches up within `withinMs` if each `fetch` and `snapshot` message takes 20 ms. Returns
 * the number of chunks that donors have sent.
 */
function chunksToCatchUp(ensemble: Ensemble, withinMs = 20_000): number {
  ensemble.passSlowly(withinMs, ({ type }) => (type === 'snapshot' || type === 'fetch' ? 20 : 0.2))

  assert.ok(ensemble.actor(3).state.active, 'node 3 has not caught up')
  assert.equal(ensemble.actor(3).machine.words, words)

  return ensemble.takeTranscript().filter((line) => line.includes(': snapshot at')).length
}

for (const donorLimit of [1, 2, 3]) {
  const name = `a joiner that requests 4 chunks at a time catches up even if donors send at most ${donorLimit}`

  testRule(test, name, 'credit-never-learned', (protocol) => {
    const ensemble = withDonors((id) => ({ chunksInFlightMax: id === 3 ? 4 : donorLimit }), protocol)

    ensemble.view([1, 2, 3])

    assert.is(chunksToCatchUp(ensemble, 700), snapshotChunks)
  })
}

const creditTitle = 'in the next round, a joiner still requests only as many chunks as its donor sends'

testRule(test, creditTitle, 'credit-forgotten-in-round', (protocol) => {
  const ensemble = withDonors((id) => ({ chunksInFlightMax: id === 3 ? 4 : 1 }), protocol)
  const { state } = ensemble.actor(3)

  ensemble.view([1, 2, 3])
  while (state.joiner?.creditMax !== 1) {
    ensemble.passSlowly(10, ({ type }) => (type === 'snapshot' ? 20 : 0.2))
  }

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'install')
  ensemble.deliverUntil(({ type }) => type === 'fetch')

  assert.is(state.joiner?.creditMax, 1)
  assert.is(state.joiner?.stalls, 0)
})

test('a joiner that requests one chunk at a time receives each chunk once', () => {
  const ensemble = withDonors((id) => ({ chunksInFlightMax: id === 3 ? 1 : 4 }))

  ensemble.view([1, 2, 3])

  assert.is(chunksToCatchUp(ensemble), snapshotChunks)
})

test('a partial snapshot transfer resumes with a different chunk size', () => {
  const ensemble = withDonors((id) => ({ chunkBytesMax: id === 2 ? 17 : 60, chunksInFlightMax: 1 }))
  const { state } = ensemble.actor(3)

  // Node 4 receives chunks only from its own donor, node 2.
  const isFromOtherDonor = (to: number, from: number): boolean => to === 4 && from === 1
  ensemble.lose = (to, from, { type }) =>
    type === 'ack' || (type === 'snapshot' && isFromOtherDonor(to, from))
  ensemble.view([1, 2, 3, 4])
  ensemble.deliverUntil(() => state.partial?.bytes === 120)

  // Only node 4 continues, so node 2 encodes more of the snapshot than node 3 has received.
  ensemble.lose = (_, from, { type }) => type === 'ack' || (type === 'fetch' && from === 3)
  ensemble.deliverUntil(() => (ensemble.actor(2).state.donor?.bytes ?? 0) > 200)
  ensemble.lose = () => false
  ensemble.takeTranscript()
  ensemble.view([2, 3], [1], [4])
  ensemble.deliver()
  assert.equal(ensemble.actor(3).machine.words, words)

  const transcript = ensemble.takeTranscript()
  assert.is(count(transcript, '2: snapshot at 10, bytes from 120'), 1)
  assert.is(count(transcript, '2: snapshot at 10, bytes from 0'), 0)
})

const idleSnapshotTitle =
  'a donor keeps its snapshot until the joiner can ask again, even if snapshotIdleMs is shorter'

testRule(test, idleSnapshotTitle, 'snapshot-dropped-early', (protocol) => {
  const ensemble = withDonors(() => ({}), protocol)

  for (const id of [1, 2]) tune(ensemble, id, { snapshotIdleMs: 1 })
  ensemble.view([1, 2, 3])

  assert.is(chunksToCatchUp(ensemble), snapshotChunks)
})

test('a donor keeps its snapshot for a joiner with a very long stall timeout', () => {
  const ensemble = withDonors((id) => ({ chunksInFlightMax: id === 3 ? 4 : 1 }))

  for (const id of [1, 2]) tune(ensemble, id, { snapshotIdleMs: 1 })
  tune(ensemble, 3, { stallMs: 10_000 })
  ensemble.view([1, 2, 3])

  assert.is(chunksToCatchUp(ensemble), snapshotChunks)
})

const backoffTitle = 'a joiner waits longer after each stall, in case its stall timeout is too short'

testRule(test, backoffTitle, 'stall-not-doubled', (protocol) => {
  const ensemble = withDonors(() => ({}), protocol)

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'snapshot')
  tune(ensemble, 3, { stallMs: 1 })

  const chunks = chunksToCatchUp(ensemble)
  assert.ok(chunks < 60, `${chunks} chunks`)
})

// Entries that are too large for a donor's messages

const large = 'large'.repeat(40)
const messageBytesMax = 250

/**
 * Node 3 has the small words, but lacks the large one that follows. The large word does not fit into a
 * message of the nodes in `limited`. `before` runs before node 3 is cut off.
 */
function withLargeEntry(
  limited: readonly number[],
  before: (ensemble: Ensemble) => void = () => {},
): Ensemble {
  const limits = { ...defaultReplicaLimits, chunkBytesMax: 100, retainedEntriesMax: 4 }
  const ensemble = new Ensemble({ voters: [1, 2, 3] })
  for (const id of [1, 2, 3]) ensemble.start(id, { limits, ...(limited.includes(id) && { messageBytesMax }) })

  ensemble.view([1, 2, 3])
  ensemble.submit(1, ...words)
  ensemble.deliver()
  before(ensemble)

  ensemble.view([1, 2], [3])
  ensemble.deliver()
  ensemble.submit(1, large)
  return ensemble
}

test('a donor sends a snapshot instead of an entry that is too large for its messages', () => {
  const ensemble = withLargeEntry([1, 2])
  ensemble.deliver()
  ensemble.submit(1, 'after')
  ensemble.deliver()

  ensemble.view([1, 2, 3])

  ensemble.lose = (_, from, message) => {
    const isTooLarge = message.type === 'entries' && encodedSize(message) > messageBytesMax
    assert.not(isTooLarge, `node ${from} sends ${encodedSize(message)} bytes`)
    return false
  }

  ensemble.deliver()

  assert.equal(ensemble.actor(3).machine.words, [...words, large, 'after'])
  assert.ok(ensemble.actor(3).state.active)
})

test('a donor takes a new snapshot if an entry after its last snapshot is too large for its messages', () => {
  const ensemble = withLargeEntry([1, 2], (group) => {
    // A new learner makes node 1 take a snapshot before the large entry exists.
    group.start(4)
    group.view([1, 2, 3, 4])
    group.deliver()
  })

  const { state } = ensemble.actor(1)
  assert.ok(state.donor)

  ensemble.deliver()
  ensemble.view([1, 2, 3], [4])
  ensemble.deliver()
  assert.equal(ensemble.actor(3).machine.words, [...words, large])
  assert.ok(ensemble.actor(3).state.active)
})

test('an uncommitted entry that is too large for one donor is fetched from another donor', () => {
  const ensemble = withLargeEntry([1])
  ensemble.lose = (_, __, { type }) => type === 'ack'
  ensemble.deliver()

  ensemble.lose = () => false
  ensemble.view([1, 2, 3])
  ensemble.takeTranscript()
  ensemble.pass(200)
  assert.ok(ensemble.actor(3).state.active)
  assert.equal(ensemble.actor(3).machine.words, [...words, large])

  const transcript = ensemble.takeTranscript()
  assert.is(count(transcript, '1: snapshot'), 0)
  assert.is(count(transcript, '2: entries'), 1)
})

test.run()
