// Voters that start from an older copy of their disk (R2.3).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Disk } from '../actor.test-support.ts'
import { assertAllHave, Ensemble, type Protocol } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { fence, meet, pair } from './votequorum.test-support.ts'

const test = suite('rolled-back disks')

function commit(ensemble: Ensemble, id: number, word: string): void {
  ensemble.submit(id, word)
  ensemble.deliver()
  assert.match(ensemble.words(id), word)
}

function formView(ensemble: Ensemble, ...groups: readonly (readonly number[])[]): void {
  ensemble.view(...groups)
  ensemble.pass(1000)
}

function rollBack(ensemble: Ensemble, id: number, copy: Disk): void {
  ensemble.crash(id)
  ensemble.start(id, {}, copy)
}

/** Creates two voters with the policy `votequorum`, of which node 2 has forgotten the word `seen`. */
function pairWithRollback(): Ensemble {
  const ensemble = pair()
  const copy = ensemble.actor(2).disk.copy()
  commit(ensemble, 1, 'seen')
  rollBack(ensemble, 2, copy)
  return ensemble
}

/** Each function starts a group, and returns a copy of node 2's disk from before the word `seen`. */
const copies = {
  'the same epoch'(ensemble: Ensemble): Disk {
    formView(ensemble, [1, 2, 3])
    return ensemble.actor(2).disk.copy()
  },
  'an earlier epoch'(ensemble: Ensemble): Disk {
    formView(ensemble, [1, 2, 3])
    const copy = ensemble.actor(2).disk.copy()
    formView(ensemble, [1, 2, 3])
    return copy
  },
  'before its first epoch'(ensemble: Ensemble): Disk {
    ensemble.view([1, 2, 3])
    ensemble.deliverUntil(({ type }) => type === 'install')
    const copy = ensemble.actor(2).disk.copy()
    ensemble.deliver()
    return copy
  },
}

for (const [age, takeCopy] of Object.entries(copies)) {
  testRule(
    test,
    `the group waits for the only other copy of a write, if a disk returns to ${age}`,
    'rolled-back-voter-counts',
    (protocol) => {
      const ensemble = Ensemble.started({ voters: [1, 2, 3], protocol }, 1, 2, 3)
      const copy = takeCopy(ensemble)
      commit(ensemble, 1, 'seen')
      formView(ensemble, [1, 2], [3])
      commit(ensemble, 1, 'unseen')

      rollBack(ensemble, 2, copy)
      formView(ensemble, [1], [2, 3])

      for (const id of [2, 3]) {
        const expected = { reason: 'no-quorum', missing: [1], withoutData: [2], rolledBack: [2] }
        assert.equal(ensemble.actor(id).state.view?.obstacle, expected)
      }

      formView(ensemble, [1, 2, 3])
      assertAllHave(ensemble, 'seen unseen')
    },
  )
}

test('beside a healthy majority, a rolled-back voter catches up, and then counts again', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  const copy = ensemble.actor(2).disk.copy()
  commit(ensemble, 1, 'seen')

  rollBack(ensemble, 2, copy)
  formView(ensemble, [1, 2, 3])
  formView(ensemble, [1], [2, 3])
  commit(ensemble, 2, 'later')

  assert.is(ensemble.words(2), 'seen later')
})

test('the evidence survives later epochs without the voter', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  const copy = ensemble.actor(2).disk.copy()
  commit(ensemble, 1, 'seen')
  formView(ensemble, [1, 3], [2])
  formView(ensemble, [1, 2], [3])
  commit(ensemble, 1, 'unseen')

  rollBack(ensemble, 2, copy)
  formView(ensemble, [1], [2, 3])

  assert.not.ok(ensemble.actor(3).state.active)
})

test('if most disks are rolled back, the group reports lost data', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  const oldDisks = [1, 2].map((id) => ({ id, copy: ensemble.actor(id).disk.copy() }))
  commit(ensemble, 1, 'seen')

  for (const { id, copy } of oldDisks) rollBack(ensemble, id, copy)
  formView(ensemble, [1, 2, 3])

  assert.equal(ensemble.actor(3).state.view?.obstacle, {
    reason: 'lost-data',
    nodeids: [1, 2],
    rolledBack: [1, 2],
  })
})

testRule(
  test,
  'with votequorum, a rolled-back voter cannot hide that it has continued alone',
  'rolled-back-voter-denies-acks',
  (protocol?: Protocol) => {
    const ensemble = pair(protocol)
    const copy = ensemble.actor(2).disk.copy()
    commit(ensemble, 1, 'seen')
    ensemble.input(1, { type: 'down' })
    meet(ensemble, [2])
    fence(ensemble, 2, 1)
    commit(ensemble, 2, 'alone')

    rollBack(ensemble, 2, copy)
    meet(ensemble, [1, 2])

    assert.equal(ensemble.actor(1).state.view?.obstacle, {
      reason: 'lost-data',
      nodeids: [2],
      rolledBack: [2],
    })
  },
)

test('with votequorum, a rolled-back voter catches up beside a witness', () => {
  const ensemble = pairWithRollback()

  meet(ensemble, [1, 2])

  assert.is(ensemble.words(2), 'both seen')
})

test('with votequorum, the group waits if it re-forms before a rolled-back voter has caught up', () => {
  const ensemble = pairWithRollback()
  ensemble.view([1, 2])
  ensemble.quorum([1, 2], true)
  ensemble.deliverUntil(({ type }) => type === 'install')
  ensemble.deliver(1)

  meet(ensemble, [1, 2])

  assert.equal(ensemble.actor(1).state.view?.obstacle, { reason: 'lost-data', nodeids: [2], rolledBack: [2] })
  assert.is(ensemble.words(1), 'both seen')
})

test.run()
