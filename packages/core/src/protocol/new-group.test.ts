// The record that a recovery writes, and the group that starts from it (R5.57 to R5.59).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { assertNoticed } from '../../seeded-faults/assert-noticed.ts'
import { importFaulty } from '../../seeded-faults/faulty-copy.ts'
import type { faultsInRecoveredRecord } from '../../seeded-faults/recovery.ts'
import { replaces } from '../model/group.ts'
import { Ensemble, type EnsembleOptions } from './ensemble.test-support.ts'
import { meet, pair } from './round/votequorum.test-support.ts'

const test = suite('recovering a group')

/** Like `testRule`, for a fault in new-group.ts. The scenario gets a running group of three voters. */
function testRecovery(
  name: string,
  fault: keyof typeof faultsInRecoveredRecord,
  scenario: (ensemble: Ensemble) => void,
): void {
  const run = (newGroup?: EnsembleOptions['newGroup']): void => {
    const limits = { chunkBytesMax: 60, chunksInFlightMax: 1 }
    scenario(Ensemble.running({ voters: [1, 2, 3], limits, newGroup }, 1, 2, 3))
  }

  test(name, () => run())
  test(`… which fails with the seeded fault '${fault}'`, async () => {
    const newGroup = await importFaulty(fault, 'protocol/new-group.ts')
    await assertNoticed(fault, () => run(newGroup))
  })
}

function formView(ensemble: Ensemble, ...groups: readonly (readonly number[])[]): void {
  ensemble.view(...groups)
  ensemble.pass(2000)
}

testRecovery(
  'the survivor becomes the only voter, and commits alone',
  'recovery-keeps-voters',
  (ensemble) => {
    ensemble.recover(3)
    formView(ensemble, [3])
    ensemble.submit(3, 'alone')
    ensemble.deliver()

    assert.is(ensemble.words(3), 'alone')
    assert.equal(ensemble.actor(3).state.voters, { nodeids: [3], policy: 'majority' })
  },
)

testRecovery('entries of unknown fate count as committed', 'recovery-keeps-commit', (ensemble) => {
  ensemble.lose = (to, _, { type }) => to === 3 && type === 'ack'
  ensemble.submit(1, 'confirmed')
  ensemble.deliver()
  assert.equal([ensemble.words(1), ensemble.words(3)], ['confirmed', ''])

  ensemble.recover(3)

  assert.is(ensemble.words(3), 'confirmed')
})

testRecovery('a replica that is still fetching its first log is rejected', 'blank-recovered', (ensemble) => {
  for (const word of 'abcdefgh') {
    ensemble.submit(1, word)
    ensemble.deliver()
  }

  ensemble.restartBlank(3)
  ensemble.view([1, 2, 3])
  while (ensemble.words(3) === '') ensemble.deliver(1)
  const { blank, group } = ensemble.actor(3).state
  assert.ok(blank && group !== null)

  assert.throws(
    () => ensemble.recover(3),
    ({ code }: { code: string }) => code === 'Rejected',
  )
})

testRecovery('the recovered group replaces the old one', 'recovery-draws-origin', (ensemble) => {
  ensemble.recover(3)

  assert.ok(replaces(ensemble.actor(3).state.group, ensemble.actor(1).state.group))
})

testRecovery(
  'a second recovery ranks later, even if the clock went back',
  'recovery-trusts-clock',
  (ensemble) => {
    ensemble.recover(3, { wallMs: 5000 })
    const first = ensemble.actor(3).state.group

    ensemble.recover(3, { wallMs: 1000 })

    assert.ok(replaces(ensemble.actor(3).state.group, first))
  },
)

testRecovery(
  'a retired replica can take the group back, even if its clock is behind',
  'recovery-forgets-later-group',
  (ensemble) => {
    formView(ensemble, [1, 2], [3])
    ensemble.submit(1, 'right')
    ensemble.deliver()
    ensemble.recover(3, { wallMs: 5000 })
    formView(ensemble, [1, 2, 3])

    ensemble.recover(1, { wallMs: 1000 })
    ensemble.restartBlank(2)
    formView(ensemble, [1, 2, 3])

    assert.is(ensemble.words(2), 'right')
    assert.ok(ensemble.actor(3).state.isRetired)
  },
)

test('of two recoveries in the same millisecond, exactly one survives', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  for (const id of [1, 2]) ensemble.recover(id, { wallMs: 5000 })
  formView(ensemble, [1, 2])

  assert.equal([1, 2].filter((id) => ensemble.actor(id).state.active).length, 1)
  assert.equal([1, 2].filter((id) => ensemble.actor(id).state.isRetired).length, 1)
})

test('only the recovered replica reports the recovery, and only in its first epoch', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  const index = ensemble.actor(1).state.log.last

  ensemble.recover(1)
  ensemble.restartBlank(2)
  formView(ensemble, [1, 2])
  formView(ensemble, [1, 2])

  const notices = [1, 2].map((id) =>
    ensemble.actor(id).notices.filter(({ notice }) => notice === 'recovered'),
  )
  assert.equal(notices, [[{ notice: 'recovered', index }], []])
})

test('emptied nodes get their votes back by an ordinary change', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  ensemble.recover(3)
  ensemble.restartBlank(1, 2)
  formView(ensemble, [1, 2, 3])

  ensemble.change(3, [1, 2, 3])
  ensemble.pass(2000)
  formView(ensemble, [1, 2], [3])
  ensemble.submit(1, 'without-3')
  ensemble.deliver()

  assert.is(ensemble.words(2), 'without-3')
})

test('with votequorum, the voters stay unless the operator names others', () => {
  for (const [voters, expected] of [
    [undefined, [1, 2]],
    [
      [3, 1],
      [1, 3],
    ],
  ] as const) {
    const ensemble = pair()

    ensemble.recover(1, { voters })
    meet(ensemble, [1])

    const { active, voters: voterSet } = ensemble.actor(1).state
    assert.equal([active, voterSet], [true, { nodeids: expected, policy: 'votequorum' }])
  }
})

test("with votequorum, a recovered group still needs Corosync's quorum", () => {
  const ensemble = pair()

  ensemble.recover(1)
  ensemble.view([1])
  ensemble.quorum([1], false)
  ensemble.pass(2000)

  assert.is(ensemble.actor(1).state.view?.obstacle?.reason, 'no-quorum')
})

test('voters are rejected with the policy majority, and if they lack the recovering node', () => {
  const isBadOption = ({ code }: { code: string }): boolean => code === 'BadOption'

  assert.throws(() => Ensemble.running({ voters: [1, 2] }, 1, 2).recover(1, { voters: [1, 2] }), isBadOption)
  for (const voters of [[2], [], [1, 1]]) assert.throws(() => pair().recover(1, { voters }), isBadOption)
})

test.run()
