// When a halt starts although a voter is silent (R13.10), and what a restart does to it (R13.11). The tests
// choose the digests, and compare them at arbitrary indexes.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { Ensemble, type Protocol } from './ensemble.test-support.ts'
import { isHalted } from './halt.ts'
import { testRule } from './test-rule.test-support.ts'

const test = suite('the halt')

/** See digests.ts. */
const disputeMsMax = 3000

const voters = [1, 2, 3]

const startGroup = (protocol?: Protocol): Ensemble => Ensemble.running({ voters, protocol }, ...voters)

/** Lets members report their digests, which are given by process id. */
function compare(ensemble: Ensemble, index: number, digests: Record<number, number>): void {
  for (const [id, digest] of Object.entries(digests)) {
    ensemble.input(Number(id), { type: 'digest', series: 'regular', index, digest })
  }
  ensemble.deliver()
}

const listHalted = (ensemble: Ensemble): number[] =>
  voters.filter((id) => ensemble.actors.has(id) && isHalted(ensemble.actor(id).state))

const listWarnings = (ensemble: Ensemble, id: number) =>
  ensemble.actor(id).notices.filter(({ notice }) => notice === 'states-differ')

/** Crashes all nodes, and lets some of them form a new epoch. */
function restart(ensemble: Ensemble, ids: readonly number[]): void {
  for (const id of [...ensemble.actors.keys()]) {
    const disk = ensemble.crash(id)
    if (ids.includes(id)) ensemble.start(id, {}, disk)
  }
  ensemble.view(ids)
  ensemble.pass(1000)
}

/**
 * Returns a group that has halted at index 9, because node 2 differs. Node 3 agrees with node 1, but only has
 * a copy of its state, so these two are no majority (R13.5).
 */
function startHaltedGroup(protocol?: Protocol): Ensemble {
  const ensemble = startGroup(protocol)

  const disk = ensemble.crash(3)
  disk.rewrite((record) => ({ ...record, source: ensemble.actor(1).state.storeId }))
  ensemble.start(3, {}, disk)
  ensemble.view(voters)
  ensemble.pass(1000)

  compare(ensemble, 9, { 1: 10, 2: 20, 3: 10 })
  assert.equal(listHalted(ensemble), voters)
  return ensemble
}

testRule(
  test,
  'a dispute that a silent voter leaves open halts',
  'halt-waits-for-every-voter',
  (protocol) => {
    const ensemble = startGroup(protocol)
    compare(ensemble, 5, { 1: 10, 2: 10 })

    compare(ensemble, 9, { 1: 10, 2: 20 })
    ensemble.pass(disputeMsMax - 1)
    assert.equal(listHalted(ensemble), [])

    ensemble.pass(1)
    assert.equal(listHalted(ensemble), [1, 2])
    assert.equal(listWarnings(ensemble, 1), [
      { notice: 'states-differ', after: 5, index: 9, nodeids: [[1], [2]] },
    ])
  },
)

testRule(test, 'further disputes do not postpone the halt', 'halt-postponed-by-disputes', (protocol) => {
  const ensemble = startGroup(protocol)

  for (const index of [9, 10, 11]) {
    compare(ensemble, index, { 1: 10, 2: 20 })
    ensemble.pass(disputeMsMax / 3)
  }

  assert.equal(listHalted(ensemble), [1, 2])
})

testRule(
  test,
  'a dispute that is decided in time causes no halt',
  'halt-after-decided-dispute',
  (protocol) => {
    const ensemble = startGroup(protocol)
    compare(ensemble, 9, { 1: 10, 2: 20 })
    ensemble.pass(disputeMsMax - 1)

    compare(ensemble, 9, { 3: 10 })
    ensemble.pass(10 * disputeMsMax)

    assert.equal(listWarnings(ensemble, 1), [])
    assert.is(ensemble.actor(2).stopped, 'diverged')
  },
)

test('an agreement about an earlier index does not decide a dispute', () => {
  const ensemble = startGroup()
  compare(ensemble, 8, { 1: 10 })
  compare(ensemble, 9, { 1: 10, 2: 20 })

  compare(ensemble, 8, { 3: 10 })
  ensemble.pass(disputeMsMax)

  assert.equal(listHalted(ensemble), [1, 2])
})

test('a silent voter alone causes no halt', () => {
  const ensemble = startGroup()

  compare(ensemble, 9, { 1: 10 })
  ensemble.pass(10 * disputeMsMax)

  assert.equal(listHalted(ensemble), [])
})

test('the halt ends when the silent voter confirms the last disputed index', () => {
  const ensemble = startGroup()
  compare(ensemble, 9, { 1: 10, 2: 20 })
  ensemble.pass(disputeMsMax)
  compare(ensemble, 10, { 1: 11, 2: 21 })

  compare(ensemble, 9, { 3: 10 })
  assert.ok(listHalted(ensemble).includes(1))

  compare(ensemble, 10, { 3: 11 })
  ensemble.pass(10 * disputeMsMax)
  assert.not.ok(listHalted(ensemble).includes(1))
})

testRule(test, 'a restarted replica is halted before it compares anything', 'halt-not-stored', (protocol) => {
  const ensemble = startHaltedGroup(protocol)

  for (const id of voters) ensemble.start(id, {}, ensemble.crash(id))

  assert.equal(listHalted(ensemble), voters)
})

testRule(test, 'a restarted replica repeats its warning once', 'stored-halt-without-warning', (protocol) => {
  const ensemble = startHaltedGroup(protocol)
  const warnings = listWarnings(ensemble, 1)

  restart(ensemble, voters)
  assert.equal(listWarnings(ensemble, 1), warnings)

  ensemble.view(voters)
  ensemble.pass(1000)
  compare(ensemble, 12, { 1: 10, 2: 20, 3: 10 })
  assert.equal(listWarnings(ensemble, 1), warnings)
})

testRule(test, 'a stored halt ends once the faulty node is off', 'stored-halt-without-end', (protocol) => {
  const ensemble = startHaltedGroup(protocol)
  restart(ensemble, [1, 3])

  compare(ensemble, 9, { 1: 10, 3: 10 })

  assert.equal(listHalted(ensemble), [])
})

testRule(test, 'a stored halt waits for all voters of the epoch', 'stored-halt-ends-alone', (protocol) => {
  const ensemble = startHaltedGroup(protocol)
  restart(ensemble, voters)

  compare(ensemble, 12, { 1: 10, 3: 10 })
  ensemble.pass(10 * disputeMsMax)

  assert.equal(listHalted(ensemble), voters)
})

testRule(test, 'a stored halt ignores earlier indexes', 'stored-halt-ends-at-earlier-index', (protocol) => {
  const ensemble = startHaltedGroup(protocol)
  restart(ensemble, [1, 3])

  compare(ensemble, 8, { 1: 10, 3: 10 })

  assert.equal(listHalted(ensemble), [1, 3])
})

testRule(test, 'a dispute makes a stored halt final again', 'stored-halt-stays-provisional', (protocol) => {
  const ensemble = startHaltedGroup(protocol)
  restart(ensemble, voters)
  compare(ensemble, 9, { 1: 10, 2: 20 })

  ensemble.crash(2)
  ensemble.view([1, 3])
  ensemble.pass(1000)
  compare(ensemble, 13, { 1: 10, 3: 10 })

  assert.ok(listHalted(ensemble).includes(1))
})

test('a replica that halted before it adopted any epoch is not released by its own replay', () => {
  const ensemble = startHaltedGroup()
  const disk = ensemble.crash(3)
  disk.rewrite((record) => ({ ...record, epoch: { ...record.epoch, participants: [] } }))
  ensemble.start(3, {}, disk)

  compare(ensemble, 9, { 3: 10 })

  assert.equal(listHalted(ensemble), voters)
})

test('the end of a halt is stored, too', () => {
  const ensemble = startGroup()
  compare(ensemble, 9, { 1: 10, 2: 20, 3: 30 })
  compare(ensemble, 10, { 1: 10, 2: 10, 3: 10 })

  restart(ensemble, voters)

  assert.equal(listHalted(ensemble), [])
})

test('a recovered group does not inherit the halt', () => {
  const ensemble = startHaltedGroup()

  ensemble.recover(1)

  assert.equal(listHalted(ensemble), [2, 3])
})

test.run()
