// Tests how a recovered group and the group that it replaces behave when they meet (R5.60, R5.61).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { digestFormat } from '../../model/storage-record.ts'
import { count, Ensemble, type Protocol } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { findConflict } from './strangers.ts'
import { meet, pair } from './votequorum.test-support.ts'
import { classifyHandOver } from './votequorum.ts'

const test = suite('retiring')

function formView(ensemble: Ensemble, ...groups: readonly (readonly number[])[]): void {
  ensemble.view(...groups)
  ensemble.pass(2000)
}

function commit(ensemble: Ensemble, id: number, word: string): void {
  ensemble.submit(id, word)
  ensemble.deliver()
  assert.match(ensemble.words(id), word)
}

/** One of three voters was recovered and has committed `new`, while the other two have committed `old`. */
function withTwoSides(recovered: number, protocol?: Protocol): { ensemble: Ensemble; old: [number, number] } {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)
  const old = [1, 2, 3].filter((id) => id !== recovered) as [number, number]

  ensemble.recover(recovered)
  formView(ensemble, old, [recovered])
  commit(ensemble, old[0], 'old')
  commit(ensemble, recovered, 'new')

  ensemble.takeTranscript()
  return { ensemble, old }
}

/** Checks that a replica is out of service, but still runs and has its data. */
function assertRetired(ensemble: Ensemble, id: number, words: string): void {
  const { state, stopped } = ensemble.actor(id)

  assert.equal(
    { active: state.active, obstacle: state.view?.obstacle, stopped, words: ensemble.words(id) },
    { active: false, obstacle: { reason: 'replaced' }, stopped: null, words },
  )
}

for (const recovered of [1, 2, 3]) {
  testRule(
    test,
    `the old majority retires beside recovered node ${recovered}`,
    'never-retires',
    (protocol) => {
      const { ensemble, old } = withTwoSides(recovered, protocol)

      formView(ensemble, [1, 2, 3])
      ensemble.submit(old[0], 'late')
      commit(ensemble, recovered, 'next')

      for (const id of old) assertRetired(ensemble, id, 'old')
      assert.is(ensemble.words(recovered), 'new next')
    },
  )
}

test('standbys and learners retire like voters', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], standbys: [4] }, 1, 2, 3, 4, 5)
  commit(ensemble, 1, 'old')

  ensemble.recover(3)
  formView(ensemble, [3, 4, 5])

  for (const id of [4, 5]) assertRetired(ensemble, id, 'old')
})

testRule(test, 'any message that names the later group ends the epoch', 'retires-in-epoch', (protocol) => {
  const { ensemble } = withTwoSides(3, protocol)
  const { group, digests } = ensemble.actor(3).state
  const { source } = digests
  assert.ok(group)

  ensemble.submit(1, 'late')
  ensemble.deliver(1)
  ensemble.inject(1, 3, { type: 'digest', group, index: 1, format: digestFormat, digest: 1, source })
  ensemble.pass(2000)

  assertRetired(ensemble, 1, 'old')
})

testRule(test, 'the old majority stays retired after a restart', 'retirement-not-stored', (protocol) => {
  const { ensemble } = withTwoSides(3, protocol)
  formView(ensemble, [1, 2, 3])

  for (const id of [1, 2]) ensemble.start(id, {}, ensemble.crash(id))
  formView(ensemble, [1, 2], [3])

  for (const id of [1, 2]) assertRetired(ensemble, id, 'old')
})

test('a retired replica sends nothing unasked, and sets no timer', () => {
  const { ensemble } = withTwoSides(3)
  formView(ensemble, [1, 2, 3])
  ensemble.takeTranscript()

  formView(ensemble, [1, 2])

  assert.is(count(ensemble.transcript, '1:') + count(ensemble.transcript, '2:'), 0)
  assert.is(ensemble.actor(1).engine.deadlineMs, Number.POSITIVE_INFINITY)
})

testRule(test, 'a round does not wait for retired replicas', 'retired-is-silent', (protocol) => {
  const { ensemble } = withTwoSides(1, protocol)

  ensemble.view([1, 2, 3])
  ensemble.deliver()

  assert.ok(ensemble.actor(1).state.active)
})

test('a retired replica keeps empty voters from starting another group', () => {
  const { ensemble } = withTwoSides(3)
  ensemble.start(4)
  formView(ensemble, [1, 2, 4])
  formView(ensemble, [3, 4])

  ensemble.restartBlank(1, 2, 3)
  formView(ensemble, [1, 2, 3, 4])

  assertRetired(ensemble, 4, 'old')
  assert.is(ensemble.actor(1).state.group, null)
})

testRule(test, 'retired replicas are no conflict', 'replaced-group-conflicts', (protocol) => {
  const { ensemble } = withTwoSides(3, protocol)

  formView(ensemble, [1, 2, 3])

  for (const id of [1, 2, 3]) assert.is(findConflict(ensemble.actor(id).state), null)
  assert.not.match(ensemble.transcript.join(), 'conflict')
})

testRule(
  test,
  'an empty coordinator between both groups continues the later one',
  'replaced-group-counted',
  (protocol) => {
    const { ensemble } = withTwoSides(3, protocol)
    ensemble.restartBlank(1)

    // Node 2 hears of the later group only when both have promised the empty node's ballot.
    ensemble.lose = (to, from, { type }) =>
      from === 3 && (type === 'prepare' || (type === 'refuse' && to === 2))
    formView(ensemble, [1, 2, 3])

    assert.not.match(ensemble.transcript.join(), 'groups')
    assert.is(ensemble.words(1), 'new')
    assertRetired(ensemble, 2, 'old')
  },
)

testRule(test, 'an INSTALL of the old group stops nobody', 'replaced-group-stops-recovered', (protocol) => {
  // The recovered group has the voter 3 only, and a process with the old data returns on that node.
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)
  const copy = ensemble.actor(3).disk.copy()
  ensemble.recover(3)
  ensemble.start(4)
  formView(ensemble, [3, 4])
  ensemble.crash(3)
  ensemble.start(3, {}, copy)

  // The old group misses the messages of node 4 (F2).
  ensemble.lose = (to, from) => from === 4 && to !== 4
  formView(ensemble, [1, 2, 3, 4])

  assert.ok(ensemble.actor(1).state.active)
  assert.is(ensemble.actor(4).stopped, null)
})

test('an empty coordinator between both groups joins the later one', () => {
  // With votequorum, all three remain voters, so node 1 coordinates.
  const ensemble = Ensemble.started({ voters: { nodeids: [1, 2, 3], policy: 'votequorum' } }, 1, 2, 3)
  meet(ensemble, [1, 2, 3])
  ensemble.restartBlank(1)
  ensemble.recover(3)

  meet(ensemble, [1, 2, 3])

  assert.equal(ensemble.actor(1).state.group, ensemble.actor(3).state.group)
  assert.not.match(ensemble.transcript.join(), 'groups')
})

testRule(test, 'with votequorum, a retired voter is not awaited', 'quorum-recovery-waits', (protocol) => {
  const ensemble = pair(protocol)

  ensemble.recover(2)
  meet(ensemble, [1, 2])
  commit(ensemble, 2, 'alone')
  assertRetired(ensemble, 1, 'both')

  ensemble.restartBlank(1)
  meet(ensemble, [1, 2])
  assert.is(ensemble.words(1), 'both alone')
})

test('neither side waits for a hand-over to the other', () => {
  const ensemble = pair()
  ensemble.recover(2)
  meet(ensemble, [1, 2])

  for (const id of [1, 2]) assert.is(classifyHandOver(ensemble.actor(id).state), 'done')
})

test('with votequorum, a retired voter is reported as missing, and not as another group', () => {
  const ensemble = pair()

  ensemble.recover(2)
  ensemble.view([1, 2])
  ensemble.quorum([1, 2], false)
  ensemble.pass(2000)

  assert.is(ensemble.actor(2).state.view?.obstacle?.reason, 'no-quorum')
})

test.run()
