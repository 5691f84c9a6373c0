// How a round deals with slow disks, lost messages, dead coordinators and messages of other views (R5.4 to
// R5.14).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { defaultReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import { count, Ensemble, type Protocol, withNode3Behind } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { rankOf } from './takeover.ts'

const test = suite('rounds')

test('a member with a late PROMISE joins in one extra round', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.actor(3).slow = true
  ensemble.view([1, 2, 3])
  // The collection timeout of 50 ms expires, so the epoch starts without node 3.
  ensemble.pass(60)

  ensemble.actor(3).slow = false
  ensemble.sync(3)
  ensemble.deliver()

  const rounds = ensemble.takeTranscript().filter((line) => /prepare|install|promise/.test(line))
  assert.equal(rounds, [
    '1: prepare 2.1',
    '1: promise 2.1',
    '2: promise 2.1',
    '1: install 2.1 at 1 for 1 2',
    '3: promise 2.1',
    '1: prepare 3.1',
    '1: promise 3.1',
    '2: promise 3.1',
    '3: promise 3.1',
    '1: install 3.1 at 2 for 1 2 3',
  ])
})

test('a coordinator with a late PROMISE joins in one extra round', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.actor(1).slow = true
  ensemble.view([1, 2, 3])
  ensemble.pass(60)

  ensemble.actor(1).slow = false
  ensemble.sync(1)
  ensemble.pass(20)

  assert.ok(ensemble.actor(1).state.active)
  assert.is(ensemble.takeTranscript().filter((line) => line.includes('prepare')).length, 2)
})

testRule(test, 'a member that missed a PROMISE rejects the INSTALL', 'no-participants-rule', (protocol) => {
  const ensemble = Ensemble.started({ voters: [1, 2, 3], protocol }, 1, 2, 3)

  ensemble.lose = (to, from, { type }) => to === 3 && from === 2 && type === 'promise'
  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'install')
  ensemble.deliver(1)

  assert.ok(ensemble.takeTranscript().includes('3: refuse 1.1: missed'))
})

testRule(
  test,
  'a member that promised in another view rejects the INSTALL',
  'no-refuse-from-other-view',
  (protocol) => {
    const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)

    ensemble.view([1, 2, 3])
    ensemble.deliverUntil(({ type }) => type === 'install')
    const install = ensemble.actor(1).state.view?.round?.install
    ensemble.view([1, 2, 3])
    assert.ok(install)

    ensemble.takeTranscript()
    ensemble.inject(3, 1, install)
    assert.ok(ensemble.takeTranscript().includes('3: refuse 2.1: missed'))
    assert.not(ensemble.actor(3).state.active)
  },
)

test('another member takes over if the coordinator hangs', () => {
  const ensemble = Ensemble.started({ voters: [1, 2, 3] }, 1, 2, 3)
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  ensemble.actor(1).hung = true
  ensemble.view([1, 2, 3])
  ensemble.pass(1000)

  assert.ok(ensemble.actor(2).state.active)
  assert.ok(ensemble.actor(3).state.active)
  assert.is(ensemble.takeTranscript().filter((line) => line.includes('prepare')).length, 2)
})

test('a postponed round is cancelled when the coordinator promises a higher ballot', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  const { state } = ensemble.actor(1)

  ensemble.actor(3).slow = true
  ensemble.view([1, 2, 3])

  // Node 3 is late twice. The first extra round starts immediately, but the second is postponed (R5.7).
  for (let i = 0; i < 2; i++) {
    ensemble.pass(150)
    // The first time, the PROMISE reaches the disk without the reservation (R5.46).
    ensemble.sync(3, 2)
    ensemble.deliver()
  }

  assert.ok(state.view?.delayedRoundMs)

  ensemble.inject(1, 2, ensemble.prepareFor(1, 2))
  assert.is(state.view?.delayedRoundMs, null)
})

/**
 * Starts a view in which node 3 cannot catch up, and the first `lateRounds` rounds end without node 2's
 * PROMISE.
 */
function withLateVoter(lateRounds: number): Ensemble {
  const ensemble = withNode3Behind()
  const late = new Set<number>()
  ensemble.lose = (_, from, message) => {
    if (message.type === 'prepare' && late.size < lateRounds) late.add(message.ballot.number)
    if (message.type === 'promise') return from === 2 && late.has(message.ballot.number)
    return message.type === 'fetch' && from === 3
  }

  ensemble.view([1, 2, 3])
  return ensemble
}

test('a round is not postponed while the epoch needs a joiner to commit', () => {
  const ensemble = withLateVoter(2)

  ensemble.submit(1, 'i')
  ensemble.pass(3 * defaultReplicaTimeouts.collectionMs + 10)

  assert.is(ensemble.words(2), 'a b c d e f g h i')
})

test('at the maximum collection timeout, rounds are postponed again to give the joiner time', () => {
  const ensemble = withLateVoter(Number.POSITIVE_INFINITY)

  ensemble.pass(4 * defaultReplicaTimeouts.collectionMsMax)

  // The timeouts of these rounds are 50, 100, 200, 400 and 800 ms.
  assert.is(count(ensemble.takeTranscript(), '1: prepare'), 5)
  assert.ok(ensemble.actor(1).state.view?.delayedRoundMs)
})

for (const node3State of ['blank', 'intact']) {
  test(`a coordinator reports no obstacle while its own PROMISE is late, and node 3 is ${node3State}`, () => {
    const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

    if (node3State === 'blank') ensemble.restartBlank(3)
    ensemble.actor(1).slow = true
    ensemble.view([1, 3])
    ensemble.pass(60)
    assert.is(ensemble.actor(1).obstacle, 'none')

    ensemble.actor(1).slow = false
    ensemble.sync(1)
    ensemble.deliver()
    assert.is(ensemble.actor(1).obstacle, node3State === 'blank' ? 'no-quorum' : 'none')
  })
}

test('a PREPARE from a different ring or from outside the view is ignored', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3, 4)
  ensemble.view([1, 2, 3], [4])
  ensemble.deliver()
  ensemble.takeTranscript()

  ensemble.inject(3, 4, ensemble.prepareFor(3, 4))
  const prepare = ensemble.prepareFor(3, 2)
  ensemble.inject(3, 2, { ...prepare, ring: { ...prepare.ring, seq: prepare.ring.seq + 1n } })

  assert.equal(ensemble.takeTranscript(), [])
})

// The takeover timeout (R5.5, R5.7)

/**
 * Shortest takeover timeout of node 3, as a multiple of the collection timeout: `baseCollections`, plus its
 * rank of 2 times `collectionsPerRank` (takeover.ts).
 */
const node3TakeoverFactor = 5 + 2 * 2.5

test('a PREPARE with an absurd collection timeout does not prevent a takeover', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  const prepare = { ...ensemble.prepareFor(1, 1), collectionTimeoutMs: Number.MAX_SAFE_INTEGER }

  ensemble.inject(2, 1, prepare)
  ensemble.inject(3, 1, prepare)
  ensemble.actor(1).hung = true
  ensemble.pass(10 * defaultReplicaTimeouts.collectionMsMax)

  assert.ok(ensemble.actor(2).state.active)
  assert.ok(ensemble.actor(3).state.active)
})

test('a member that rejects an INSTALL gives the coordinator the full timeout for another round', () => {
  const ensemble = Ensemble.started({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.lose = (to, from, { type }) => to === 3 && from === 2 && type === 'promise'
  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'install')
  ensemble.now += 300
  ensemble.deliverUntil(({ type }) => type === 'refuse')

  const { takeoverMs } = ensemble.actor(3).state
  assert.ok(
    (takeoverMs as number) >= ensemble.now + node3TakeoverFactor * defaultReplicaTimeouts.collectionMs,
  )
})

const slowNetworkTitle = 'on a slow network, the timeouts grow until a round succeeds'

testRule(test, slowNetworkTitle, 'no-doubling', (protocol) => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)

  ensemble.view([1, 2, 3])
  ensemble.passSlowly(60_000, () => 100)

  assert.ok([1, 2, 3].every((id) => ensemble.actor(id).state.active))
})

test('after a failed round, a coordinator ranks first again once it has installed an epoch', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.view([1, 2, 3])
  ensemble.passSlowly(60_000, () => 100)

  const topRanked = [1, 2, 3].filter((id) => rankOf(ensemble.actor(id).state) === 0)
  assert.equal(topRanked, [1])
})

test('lowering collectionMsMax does not shorten the collection timeout of the current view', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.view([1, 2, 3])
  for (const { id, state } of ensemble.actors.values()) {
    const timeouts = { ...defaultReplicaTimeouts, collectionMsMax: 1 }
    ensemble.input(id, { type: 'tune', limits: state.limits, timeouts })
  }

  ensemble.passSlowly(10_000, () => 5)

  for (const { state } of ensemble.actors.values()) {
    assert.ok(state.active)
    assert.is(state.view?.collectionMs, defaultReplicaTimeouts.collectionMs)
  }
})

// Departure reasons (R4.9)

/** Nodes 1 and 2 have lost node 3, and their transports give different reasons. */
function withoutNode3(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)
  ensemble.reasonFor = (to) => (to === 1 ? 'process-died' : 'node-lost')
  ensemble.crash(3)
  ensemble.view([1, 2])
  return ensemble
}

/** Returns the reasons for leaving in the last VIEW entry that a replica has committed, such as `3 left`. */
function reasonsAt(ensemble: Ensemble, id: number): string[] {
  const { log, commit } = ensemble.actor(id).state
  const views = log.slice(log.start, commit).flatMap(({ body }) => (body.type === 'view' ? [body] : []))
  return views.at(-1)?.left.map(({ pid, reason }) => `${pid} ${reason}`) ?? []
}

testRule(
  test,
  "all replicas log the coordinator's reason for a member's departure",
  'own-reasons-in-view-entry',
  (protocol) => {
    const ensemble = withoutNode3(protocol)

    ensemble.deliver()

    for (const id of [1, 2]) assert.equal(reasonsAt(ensemble, id), ['3 process-died'])
  },
)

test('the reason for a departure is kept until the next epoch starts, and then forgotten', () => {
  const ensemble = withoutNode3()

  ensemble.view([1, 2])
  ensemble.deliver()
  for (const id of [1, 2]) assert.equal(reasonsAt(ensemble, id), ['3 process-died'])

  ensemble.view([1, 2])
  ensemble.deliver()
  for (const id of [1, 2]) assert.equal(reasonsAt(ensemble, id), [])
})

test.run()
