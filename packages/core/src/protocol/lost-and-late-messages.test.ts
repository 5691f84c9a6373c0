// Tests of how replicas handle lost, late and unexpected messages. The random runs of `npm run simulate`
// rarely reveal mistakes in this handling. Some mistakes only delay the group, because another round starts
// after a timeout.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Chain, ProposedBody, TickBody } from '../model/entry.ts'
import { encodeBody } from '../wire/entry-bytes.ts'
import type { Message, Propose } from '../wire/messages.ts'
import { Ensemble, type Protocol } from './ensemble.test-support.ts'
import { testRule } from './test-rule.test-support.ts'

const test = suite('lost and late messages')
const all = [1, 2, 3]

const running = (protocol?: Protocol): Ensemble => Ensemble.running({ voters: all, protocol }, ...all)

function propose(ensemble: Ensemble, from: number, body: ProposedBody): Propose {
  const { ballot } = ensemble.actor(from).state.epoch
  return { type: 'propose', ballot, body, payload: encodeBody(body) }
}

/** Checks that all replicas take part in the epoch and have equal logs. */
function assertEqualLogs(ensemble: Ensemble): void {
  const chains = all.map((id) => ensemble.actor(id).state.log.lastChain)
  assert.equal(chains, [chains[0], chains[0], chains[0]])
  for (const id of all) assert.ok(ensemble.actor(id).state.active, `node ${id}`)
}

testRule(test, 'a PROPOSE of an earlier epoch is dropped', 'propose-without-ballot', (protocol) => {
  const ensemble = running(protocol)
  const late = propose(ensemble, 3, { type: 'tick', timeMs: 1 })

  ensemble.view(all)
  ensemble.deliver()
  ensemble.inject(1, 3, late)

  assertEqualLogs(ensemble)
})

testRule(
  test,
  'a replica appends nothing between PROMISE and INSTALL',
  'append-after-promise',
  (protocol) => {
    const ensemble = running(protocol)
    const late = propose(ensemble, 3, { type: 'tick', timeMs: 1 })

    ensemble.view(all)
    ensemble.deliverUntil(({ type }, from) => type === 'promise' && from === 2)

    const { log } = ensemble.actor(2).state
    const lastAtPromise = log.last
    ensemble.inject(2, 3, late)
    assert.is(log.last, lastAtPromise)

    ensemble.deliver()
    assertEqualLogs(ensemble)
  },
)

testRule(test, 'a new ring of the same members ends the epoch', 'no-view-at-totem', (protocol) => {
  const ensemble = running(protocol)
  const before = ensemble.actor(1).state.epoch.ballot.number

  ensemble.view(all)
  ensemble.deliver()

  assertEqualLogs(ensemble)
  assert.ok(ensemble.actor(1).state.epoch.ballot.number > before)
})

testRule(
  test,
  'the log with the committed entry is chosen, not the longest one of the epoch',
  'longest-of-highest-epoch',
  (protocol) => {
    const ensemble = running(protocol)

    // Node 1 appends two entries that the others miss. Nodes 2 and 3 append and commit another entry.
    const isolatesNode1 = (to: number, from: number): boolean => (to === 1) !== (from === 1)
    ensemble.lose = isolatesNode1
    ensemble.submit(1, 'lost')
    ensemble.submit(1, 'too')
    ensemble.submit(2, 'committed')
    ensemble.deliver()
    assert.is(ensemble.words(3), 'committed')

    ensemble.lose = () => false
    ensemble.view(all)
    ensemble.deliver()
    assertEqualLogs(ensemble)
    // Node 1's entries were truncated, so it resent their commands after the committed one.
    assert.is(ensemble.words(1), 'committed lost too')
  },
)

testRule(
  test,
  'a replica that missed a PROMISE sends REFUSE, which starts a round immediately',
  'refuse-ignored',
  (protocol) => {
    const ensemble = Ensemble.started({ voters: all, protocol }, ...all)
    let missed = 0

    ensemble.lose = (to, from, { type }) => to === 2 && from === 3 && type === 'promise' && missed++ === 0
    ensemble.view(all)
    ensemble.deliver()

    assert.ok(missed > 0)
    assertEqualLogs(ensemble)
  },
)

testRule(test, 'a late PROMISE starts a round immediately', 'late-promise-ignored', (protocol) => {
  const ensemble = running(protocol)

  ensemble.actor(3).slow = true
  ensemble.view(all)
  // The collection timeout of 50 ms expires, so the epoch starts without node 3.
  ensemble.pass(60)
  assert.equal(
    all.map((id) => ensemble.actor(id).state.active),
    [true, true, false],
  )

  ensemble.actor(3).slow = false
  ensemble.sync(3)
  ensemble.deliver()
  assertEqualLogs(ensemble)
})

/** Node 3 lacks two words that nodes 1 and 2 have: a committed one and an uncommitted one. */
function withMissingEntries(protocol?: Protocol): Ensemble {
  const ensemble = running(protocol)

  ensemble.view([1, 2], [3])
  ensemble.deliver()
  ensemble.submit(1, 'committed')
  ensemble.deliver()

  for (const id of [1, 2]) ensemble.actor(id).slow = true
  ensemble.submit(1, 'uncommitted')
  ensemble.deliver()
  for (const id of [1, 2]) ensemble.actor(id).slow = false

  ensemble.view(all)
  for (const id of [1, 2]) ensemble.sync(id)
  ensemble.deliverUntil(({ type }) => type === 'install')
  for (const id of [1, 2]) ensemble.actor(id).slow = true
  return ensemble
}

const isEntries = ({ type }: Message): boolean => type === 'entries'

testRule(test, 'a joiner commits no more than its donor has committed', 'donor-beyond-commit', (protocol) => {
  const ensemble = withMissingEntries(protocol)

  ensemble.deliverUntil(isEntries)
  ensemble.deliver(1)

  const donorCommit = ensemble.actor(1).state.commit
  const joinerCommit = ensemble.actor(3).state.commit
  assert.ok(joinerCommit <= donorCommit, `the joiner has committed ${joinerCommit}, the donor ${donorCommit}`)
})

testRule(
  test,
  "a joiner ignores entries that do not continue its log's chain",
  'transfer-chain-unchecked',
  (protocol) => {
    const ensemble = withMissingEntries(protocol)

    ensemble.deliverUntil(isEntries)

    const { commit, promised } = ensemble.actor(3).state
    const body: TickBody = { type: 'tick', timeMs: 7 }
    const entries = [{ body, payload: encodeBody(body) }]
    const from = { index: commit, chain: 12_345 as Chain }
    ensemble.inject(3, 1, { type: 'entries', ballot: promised, from, commit: commit + 1, entries })

    assert.is(ensemble.actor(3).state.commit, commit)
  },
)

testRule(test, 'a joiner starts no takeover while it makes progress', 'takeover-never-reset', (protocol) => {
  const limits = { chunkBytesMax: 1, chunksInFlightMax: 1 }
  const ensemble = Ensemble.running({ voters: all, limits, protocol }, ...all)

  ensemble.view([1, 2], [3])
  ensemble.deliver()
  for (let word = 0; word < 12; word++) {
    ensemble.submit(1, String(word))
    ensemble.deliver()
  }

  ensemble.takeTranscript()
  ensemble.view(all)

  // The transfer takes longer than the takeover timeout, but the chunks arrive at short intervals.
  for (let chunk = 0; chunk < 10; chunk++) {
    ensemble.deliverUntil(isEntries)
    ensemble.deliver(1)
    ensemble.now += 100
    ensemble.input(3, { type: 'time' })
  }

  ensemble.deliver()

  assertEqualLogs(ensemble)
  assert.not(ensemble.takeTranscript().some((line) => line.startsWith('3: prepare')))
})

testRule(test, 'a learner truncates entries that the voters never received', 'tail-not-cut', (protocol) => {
  const ensemble = Ensemble.running({ voters: all, protocol }, 1, 2, 3, 4, 5)

  ensemble.lose = (to, _, { type }) => type === 'propose' && to < 4
  ensemble.submit(5, 'lost')
  ensemble.deliver()
  ensemble.lose = () => false
  assert.is(ensemble.actor(4).state.log.last, 2)

  ensemble.crash(5)
  ensemble.view([1, 2, 3, 4])
  ensemble.takeTranscript()
  ensemble.deliver()
  assertEqualLogs(ensemble)
  assert.is(ensemble.actor(4).state.log.lastChain, ensemble.actor(1).state.log.lastChain)
  assert.is(ensemble.takeTranscript().filter((line) => line.startsWith('1: install')).length, 1)
})

testRule(test, "a learner's ack does not count towards a majority", 'learners-acks-count', (protocol) => {
  const ensemble = Ensemble.running({ voters: all, protocol }, 1, 2, 3, 4)

  ensemble.lose = (to) => to === 2 || to === 3
  ensemble.submit(1, 'lost')
  ensemble.deliver()

  assert.is(ensemble.actor(4).state.log.last, 2)
  assert.is(ensemble.words(1), '')
})

testRule(
  test,
  'if either of two conflicting entries may have been committed, the round chooses the one whose ack came back to its sender',
  'possible-for-certain',
  (protocol) => {
    const ensemble = running(protocol)

    // Each node receives only its own messages. Node 3 then crashes, so the others cannot know what it acked.
    ensemble.lose = (to, from) => to !== from
    ensemble.submit(1, 'acked')
    ensemble.deliver()
    ensemble.submit(2, 'stored')
    ensemble.deliverUntil(({ type }, from) => type === 'ack' && from === 2)

    ensemble.lose = () => false
    ensemble.crash(3)

    // After the restart, node 2 no longer knows what it had acked.
    ensemble.start(2, {}, ensemble.crash(2))
    ensemble.view([1, 2])
    ensemble.deliver()

    assert.ok(ensemble.actor(1).state.active)
    assert.is(ensemble.words(2).split(' ')[0], 'acked')
  },
)

test.run()
