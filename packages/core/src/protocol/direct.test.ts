// Reads and state transfers on the direct channel, and their fallback to the ring (R4.10, R8.13, R8.14, R12.6
// to R12.9).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { defaultReplicaTimeouts } from '../model/limits-and-timeouts.ts'
import { samples } from '../wire/samples.test-support.ts'
import { assertAllHave, count, Ensemble, type Protocol, withNode3Behind } from './ensemble.test-support.ts'
import { askTimeoutMs } from './reads.ts'
import { testRule } from './test-rule.test-support.ts'

const test = suite('direct channel')
const all = [1, 2, 3]

/** Starts a read on node `id`. Its arbitrary `readId` appears in `readable` once it can be served. */
const read = (ensemble: Ensemble, id: number, readId: number): void =>
  ensemble.input(id, { type: 'read', read: readId })
const readable = (ensemble: Ensemble, id: number): number[] => ensemble.actor(id).readable

/** Three voters with direct connections. Node 4 is a learner if `ids` includes it. */
function connected(protocol?: Protocol, ids = all): Ensemble {
  const ensemble = Ensemble.running({ voters: all, protocol }, ...ids)
  ensemble.connect(ids)
  return ensemble
}

/** Node 2 commits `new` with the acks of `ackers`. The other nodes have the entry, but receive no ack. */
function commitOnlyAtNode2(ensemble: Ensemble, ackers: readonly number[]): void {
  for (const id of all) ensemble.actor(id).slow = !ackers.includes(id)
  ensemble.lose = (to, _, { type }) => type === 'ack' && to !== 2
  ensemble.submit(2, 'new')
  ensemble.deliver()

  assert.equal(
    all.map((id) => ensemble.words(id)),
    ['', 'new', ''],
  )
}

test('a read asks only as many voters as a commit needs, and sends nothing through the ring', () => {
  const ensemble = connected(undefined, [1, 2, 3, 4])

  read(ensemble, 3, 7)
  read(ensemble, 4, 8)
  ensemble.deliverDirect()
  assert.equal([readable(ensemble, 3), readable(ensemble, 4)], [[7], [8]])

  const asks = ensemble.takeTranscript().filter((line) => !line.endsWith('index'))
  assert.equal(asks, ['3 > 1: ask', '4 > 1: ask', '4 > 2: ask'])
})

test('a read prefers voters other than the proposer of the last entry', () => {
  const ensemble = connected(undefined, [1, 2, 3, 4])
  ensemble.submit(1, 'new')
  ensemble.deliver()
  ensemble.takeTranscript()

  for (const id of [3, 4]) read(ensemble, id, id)
  ensemble.deliverDirect()

  const asks = ensemble.takeTranscript().filter((line) => !line.endsWith('index'))
  assert.equal(asks, ['3 > 2: ask', '4 > 2: ask', '4 > 3: ask'])
})

for (const [fault, ackers, title] of [
  ['index-is-commit', [1, 2], 'a voter responds with what it has acked, although it has not seen the commit'],
  ['read-before-index', [1, 2], 'a read waits until the highest index of the responses is committed'],
  ['own-ack-ignored', [2, 3], 'a reader counts its own highest ack'],
] as const) {
  testRule(test, title, fault, (protocol) => {
    const ensemble = connected(protocol)

    commitOnlyAtNode2(ensemble, ackers)
    read(ensemble, 3, 7)
    ensemble.deliverDirect()
    assert.equal(readable(ensemble, 3), [])

    ensemble.lose = () => false
    for (const id of all) ensemble.actor(id).slow = false
    for (const id of all) ensemble.sync(id)
    ensemble.submit(2, 'newer')
    ensemble.deliver()
    assert.equal(readable(ensemble, 3), [7])
    assert.match(ensemble.actor(3).wordsRead.join(), /^new/)
  })
}

testRule(test, 'a read does not share an ASK that was already sent', 'read-shares-sent-ask', (protocol) => {
  const ensemble = connected(protocol)

  for (const readId of [1, 2, 3]) read(ensemble, 3, readId)
  // The first ASK and its response.
  ensemble.deliverDirect(2)
  assert.equal(readable(ensemble, 3), [1])

  ensemble.deliverDirect(2)
  assert.equal(readable(ensemble, 3), [1, 2, 3])
})

testRule(test, 'a repeated response does not count for a later ASK', 'late-index-counted', (protocol) => {
  const ensemble = connected(protocol)

  read(ensemble, 3, 1)
  ensemble.deliverDirect(1)
  const responses = [...ensemble.direct]
  ensemble.deliverDirect()

  read(ensemble, 3, 2)
  // Replace the second ASK with a copy of the response to the first one.
  ensemble.direct.splice(0, 1, ...responses)
  ensemble.deliverDirect()

  assert.equal(readable(ensemble, 3), [1])
})

testRule(
  test,
  'a reader that has missed a new epoch gets no response',
  'index-after-later-promise',
  (protocol) => {
    const ensemble = connected(protocol)
    ensemble.view([1, 2])
    ensemble.submit(1, 'new')
    ensemble.deliver()

    read(ensemble, 3, 7)
    ensemble.deliverDirect()
    assert.equal(readable(ensemble, 3), [])

    ensemble.view(all)
    ensemble.deliver()
    ensemble.deliverDirect()
    ensemble.deliver()
    ensemble.deliverDirect()
    assert.equal([readable(ensemble, 3), ensemble.actor(3).wordsRead], [[7], ['new']])
  },
)

test('a response counts only if it comes from a voter of the epoch and names this reader', () => {
  const ensemble = connected(undefined, [1, 2, 3, 4])

  read(ensemble, 3, 7)
  ensemble.deliverDirect(1)
  const [{ message }] = ensemble.direct.splice(0) as [(typeof ensemble.direct)[number]]

  // Three invalid responses: from the learner, for a different reader, and through the ring.
  const forOther = { ...message, reader: ensemble.actor(2).state.self.incarnation }
  ensemble.direct.push({ from: 4, to: 3, message }, { from: 1, to: 3, message: forOther })
  ensemble.deliverDirect()
  ensemble.inject(3, 1, message)
  assert.equal(readable(ensemble, 3), [])

  ensemble.direct.push({ from: 1, to: 3, message })
  ensemble.deliverDirect()
  assert.equal(readable(ensemble, 3), [7])
})

test('while a dead host stalls the ring, only the first read waits for the timeout', () => {
  const ensemble = connected()

  ensemble.actor(1).hung = true
  ensemble.lose = () => true
  read(ensemble, 3, 1)
  ensemble.deliverDirect()
  assert.equal(readable(ensemble, 3), [])

  ensemble.pass(askTimeoutMs)
  ensemble.deliverDirect()
  read(ensemble, 3, 2)
  ensemble.deliverDirect()
  assert.equal(readable(ensemble, 3), [1, 2])
})

test('if the channel delivers nothing, only the first read waits for the timeout', () => {
  const ensemble = connected()

  for (const readId of [1, 2]) {
    read(ensemble, 3, readId)
    ensemble.pass(askTimeoutMs)
  }

  read(ensemble, 3, 3)
  ensemble.deliver()
  assert.equal(readable(ensemble, 3), [1, 2, 3])

  ensemble.deliverDirect()
  ensemble.takeTranscript()
  read(ensemble, 3, 4)
  assert.equal(ensemble.takeTranscript(), ['3 > 1: ask'], 'late responses show that the channel works again')
})

test('a read that waits for slow disks is served by the ring', () => {
  const ensemble = connected()

  for (const id of [2, 3]) ensemble.actor(id).slow = true
  ensemble.submit(2, 'uncommitted')
  ensemble.deliver()
  read(ensemble, 3, 7)
  ensemble.deliverDirect()
  assert.equal(readable(ensemble, 3), [])

  ensemble.pass(askTimeoutMs)
  assert.equal([readable(ensemble, 3), ensemble.actor(3).wordsRead], [[7], []])
})

test('a read does not ask a voter that is catching up', () => {
  const ensemble = Ensemble.running({ voters: all }, ...all)
  ensemble.restartBlank(1)
  ensemble.connect(all)
  ensemble.view(all)
  ensemble.deliver()
  ensemble.takeTranscript()

  read(ensemble, 3, 7)

  assert.equal([ensemble.actor(1).state.active, ensemble.takeTranscript()], [false, ['3 > 2: ask']])
})

test('after an idle period, the first read also checks the clock with a PROBE', () => {
  const ensemble = connected()

  ensemble.pass(60_000)

  for (const readId of [1, 2]) {
    read(ensemble, 3, readId)
    ensemble.deliverDirect()
    ensemble.deliver()
  }

  assert.equal([readable(ensemble, 3), count(ensemble.takeTranscript(), '3: probe')], [[1, 2], 1])
})

test('a read with `viaRing` is served only by the ring', () => {
  const ensemble = connected()

  ensemble.input(3, { type: 'read', read: 1, viaRing: true })
  read(ensemble, 3, 2)
  ensemble.deliverDirect()
  assert.equal(readable(ensemble, 3), [2])

  ensemble.deliver()
  assert.equal(readable(ensemble, 3), [2, 1])
})

test("a message that depends on the ring's ordering is ignored on the direct channel", () => {
  const ensemble = connected()
  const { state } = ensemble.actor(3)
  const { ballot } = state.epoch
  const from = ensemble.actor(1).state.self
  const before = JSON.stringify([state.promised, state.log.last, state.active, state.highestBallotNumber])

  for (const sample of [...Object.values(samples), ensemble.prepareFor(3, 1)]) {
    if (['ask', 'fetch'].includes(sample.type)) continue
    for (const message of [sample, { ...sample, ballot }]) {
      ensemble.input(3, { type: 'direct', received: { from, message } })
    }
  }

  assert.is(JSON.stringify([state.promised, state.log.last, state.active, state.highestBallotNumber]), before)
  assert.equal(ensemble.takeTranscript(), [])
})

// State transfer

const words = 'a b c d e f g h'
const bySnapshot = { retainedEntriesMax: 2, chunkBytesMax: 8, chunksInFlightMax: 2 }

/** Node 3 lacks eight words, and has just sent its first FETCH on the direct channel. */
function joining(limits = {}, protocol?: Protocol): Ensemble {
  const ensemble = withNode3Behind(limits, protocol)
  ensemble.connect(all)
  ensemble.view(all)
  ensemble.deliver()
  ensemble.takeTranscript()
  return ensemble
}

const transfersOnRing = (ensemble: Ensemble): string[] =>
  ensemble.takeTranscript().filter((line) => /^\d: (fetch|entries|snapshot)/.test(line))

for (const [name, limits] of Object.entries({ entries: {}, 'a snapshot': bySnapshot })) {
  test(`a joiner fetches ${name} without the ring`, () => {
    const ensemble = joining(limits)

    ensemble.deliverDirect()

    assertAllHave(ensemble, words)
    assert.equal(transfersOnRing(ensemble), [])
  })
}

testRule(test, 'a donor keeps a FETCH that overtakes the INSTALL', 'early-fetch-dropped', (protocol) => {
  const ensemble = withNode3Behind({}, protocol)

  ensemble.connect(all)
  ensemble.view(all)

  // Node 3 receives the INSTALL first, and its FETCH reaches node 1 before the INSTALL does.
  ensemble.lose = (to, from, message) => {
    if (message.type !== 'install' || to !== 1) return false
    ensemble.inject(3, from, message)
    ensemble.deliverDirect()
    return false
  }

  ensemble.deliver()
  ensemble.deliverDirect()

  assertAllHave(ensemble, words)
})

testRule(
  test,
  'a joiner waits for the PROPOSEs that its snapshot has overtaken',
  'queue-not-awaited',
  (protocol) => {
    const ensemble = joining(bySnapshot, protocol)
    const delayed: Parameters<Ensemble['inject']>[] = []

    // Hold back all ring messages to node 3.
    ensemble.lose = (...delivery) => delivery[0] === 3 && delayed.push(delivery) > 0
    ensemble.submit(1, 'i')
    ensemble.deliver()
    ensemble.deliverDirect()
    assert.is(ensemble.words(3), `${words} i`)

    ensemble.lose = () => false
    for (const delivery of delayed) ensemble.inject(...delivery)
    ensemble.submit(1, 'j')
    ensemble.deliver()
    assertAllHave(ensemble, `${words} i j`)
    assert.is(count(ensemble.takeTranscript(), '1: prepare'), 0)
  },
)

test('a transfer falls back to the ring as soon as its connection closes', () => {
  const ensemble = joining(bySnapshot)

  // Only the FETCH and the first chunk of 8 bytes get through, so the ring must resume at that offset.
  ensemble.deliverDirect(2)
  ensemble.direct.length = 0
  ensemble.connect([1, 2])
  ensemble.deliver()

  assertAllHave(ensemble, words)
  assert.match(transfersOnRing(ensemble)[1] ?? '', /^1: snapshot at \d+, bytes from 8$/)
})

testRule(
  test,
  'a transfer uses the ring after one stall of the direct channel',
  'silent-donor-asked-directly',
  (protocol) => {
    const ensemble = joining(bySnapshot, protocol)

    ensemble.pass(defaultReplicaTimeouts.stallMs)

    assertAllHave(ensemble, words)
  },
)

testRule(
  test,
  'a direct FETCH times out before a takeover, even after stalls in the ring',
  'takeover-during-direct-fetch',
  (protocol) => {
    for (let ringOnlyMs = 0; ringOnlyMs < 1000; ringOnlyMs += 100) {
      const ensemble = withNode3Behind({}, protocol)
      ensemble.lose = (_, __, { type }) => type === 'entries'
      ensemble.view(all)
      ensemble.pass(ringOnlyMs)
      ensemble.connect(all)

      for (let step = 0; step < 20; step++) {
        ensemble.pass(25)
        const { joiner, takeoverMs } = ensemble.actor(3).state
        if (joiner?.isDirect) assert.ok(takeoverMs !== null && joiner.askAgainAtMs < takeoverMs)
      }
    }
  },
)

test('a transfer returns to the direct channel if the donor was only slow', () => {
  const ensemble = joining(bySnapshot)

  ensemble.lose = (_, __, { type }) => type === 'fetch'
  ensemble.pass(defaultReplicaTimeouts.stallMs)
  ensemble.deliverDirect()

  assertAllHave(ensemble, words)
  assert.is(transfersOnRing(ensemble).length, 1)
})

test.run()
