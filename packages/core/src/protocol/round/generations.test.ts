// A round that an operator forces starts a new generation of the group. These tests show how members of the
// earlier generation join the new one, and when they archive their state (R5.31).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { GroupId } from '../../model/group.ts'
import { digestFormat } from '../../model/storage-record.ts'
import type { Install, Message } from '../../wire/messages.ts'
import { Ensemble } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import type { RoundState } from './round-state.ts'

const test = suite('generations')

const isArchived = (ensemble: Ensemble, id: number): boolean =>
  ensemble.actor(id).notices.some(({ notice }) => notice === 'archived')

const lateInstallTitle = 'a forced INSTALL from an earlier view archives nothing'

testRule(test, lateInstallTitle, 'archived-for-any-install', (protocol) => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)

  ensemble.submit(1, 'kept')
  ensemble.deliver()
  ensemble.force(1, { logOf: 2 })
  ensemble.deliverUntil(({ type }) => type === 'install')
  const { install } = ensemble.actor(1).state.round as RoundState

  ensemble.view([1, 2, 3])
  for (const id of [1, 2, 3]) ensemble.inject(id, 1, install as Install)
  ensemble.pass(1000)

  for (const id of [1, 2, 3]) {
    assert.is(ensemble.words(id), 'kept', `node ${id}`)
    assert.ok(ensemble.actor(id).state.active)
  }
})

const unadoptedInstallTitle = 'a forced INSTALL that nobody adopts archives nothing'

testRule(test, unadoptedInstallTitle, 'archived-before-adoption', (protocol) => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3, 4, 5], protocol }, 1, 2, 3, 4, 5)

  ensemble.submit(2, 'kept')
  ensemble.deliver()

  // Node 1 lacks the end of the log that will be chosen.
  ensemble.lose = (to, _, { type }) => type === 'propose' && to !== 2
  ensemble.submit(2, 'tail')
  ensemble.deliver(1)
  ensemble.lose = () => false

  for (const id of [3, 4, 5]) ensemble.crash(id)
  ensemble.view([1, 2])
  ensemble.pass(500)
  ensemble.force(1, { missing: [3, 4, 5] })

  // Node 1 is cut off before anybody else delivers its INSTALL.
  ensemble.lose = (to, _, { type }) => type === 'install' && to !== 1
  ensemble.deliver()
  ensemble.lose = () => false
  ensemble.view([1], [2])
  ensemble.view([1, 2])
  ensemble.pass(5000)

  ensemble.force(1, { missing: [3, 4, 5] })
  ensemble.pass(1000)

  for (const id of [1, 2]) assert.is(ensemble.words(id), 'kept', `node ${id}`)
})

for (const retainedEntriesMax of [100, 2]) {
  const payload = retainedEntriesMax === 2 ? 'a snapshot' : 'entries'

  test(`a member keeps its state until it has received ${payload} of the forced log`, () => {
    const limits = { retainedEntriesMax, chunkBytesMax: 60, chunksInFlightMax: 1 }
    const ensemble = Ensemble.running({ voters: [1, 2, 3], limits }, 1, 2, 3)

    for (const word of ['a', 'b', 'c']) {
      ensemble.submit(1, word)
      ensemble.deliver()
    }

    ensemble.view([2, 3], [1])
    ensemble.deliver()
    ensemble.submit(2, 'given-up')
    ensemble.deliver()

    ensemble.view([1, 2], [3])
    ensemble.takeTranscript()
    ensemble.force(1, { missing: [3], logOf: 1 })
    const isChunk = ({ type }: Message): boolean => type === 'snapshot' || type === 'entries'
    ensemble.deliverUntil(isChunk)
    assert.equal([ensemble.words(2), isArchived(ensemble, 2)], ['a b c given-up', false])

    ensemble.pass(1000)
    assert.equal([ensemble.words(2), isArchived(ensemble, 2)], ['a b c', true])
    assert.equal(ensemble.actor(2).state.group, ensemble.actor(1).state.group)

    const transcript = ensemble.takeTranscript().join('\n')
    assert.is(transcript.includes('1: snapshot'), retainedEntriesMax === 2)
    // Exactly one INSTALL was sent, so the transfer needed no further round.
    assert.is(transcript.split('1: install').length, 2, transcript)
  })
}

test('an operator can choose an empty log even if only a learner knows the group id', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3, 4)
  ensemble.submit(4, 'given-up')
  ensemble.deliver()
  const { random } = ensemble.actor(4).state.group as GroupId
  ensemble.restartBlank(1, 2, 3)
  ensemble.view([1, 2, 3, 4])
  ensemble.pass(500)

  ensemble.force(1, { logOf: 2 })
  ensemble.pass(1000)

  for (const id of [1, 2, 3, 4]) {
    assert.ok(ensemble.actor(id).state.active, `node ${id}`)
    assert.is(ensemble.actor(id).state.group?.random, random)
    assert.is(ensemble.words(id), '')
  }
})

test('an operator can choose an empty log', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  ensemble.submit(1, 'given-up')
  ensemble.deliver()
  ensemble.crash(3)
  ensemble.start(3)
  ensemble.view([1, 2, 3])

  ensemble.force(1, { logOf: 3 })
  ensemble.pass(1000)

  for (const id of [1, 2, 3]) {
    assert.is(ensemble.words(id), '', `node ${id}`)
    assert.ok(ensemble.actor(id).state.active)
  }
})

const blankCoordinatorTitle = 'a coordinator without a group id takes nothing from the earlier generation'

testRule(test, blankCoordinatorTitle, 'generations-mixed', (protocol) => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3, 4, 5], protocol }, 1, 2, 3, 4, 5)

  ensemble.view([2], [3, 4, 5])
  ensemble.force(2, { missing: [1, 3, 4, 5] })
  ensemble.pass(1000)

  for (let i = 0; i < 9; i++) {
    ensemble.view([3, 4, 5])
    ensemble.submit(3, 'given-up')
    ensemble.deliver()
  }

  ensemble.crash(1)

  // With such a high ballot, all members promise immediately, and no REFUSE tells node 1 of the later
  // generation.
  ensemble.start(1).state.highestBallotNumber = 1000
  ensemble.takeTranscript()
  ensemble.view([1, 2, 3, 4, 5])
  ensemble.submit(2, 'forced')
  ensemble.pass(3000)

  // No INSTALL may take its base index from the much longer log of the earlier generation.
  const bases = ensemble.takeTranscript().flatMap((line) => / at (\d+) for /.exec(line)?.[1] ?? [])
  assert.ok(bases.length > 0 && bases.every((base) => Number(base) <= 4), `bases ${bases}`)
  for (const id of [1, 2, 3, 4, 5]) {
    assert.is(ensemble.actor(id).stopped, null)
    assert.is(ensemble.words(id), 'forced', `node ${id}`)
  }
})

test('a joiner archives its incomplete log when it switches to a later generation', () => {
  const limits = { chunkBytesMax: 60, chunksInFlightMax: 1 }
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits }, 1, 2, 3)

  ensemble.view([1, 2], [3])
  ensemble.deliver()
  for (let i = 0; i < 20; i++) ensemble.submit(1, 'given-up')
  ensemble.deliver()

  ensemble.start(4)
  ensemble.view([1, 2, 4])
  for (let i = 0; i < 100 && ensemble.actor(4).state.commit < 5; i++) ensemble.deliver(1)
  assert.ok(ensemble.actor(4).state.commit >= 5 && ensemble.actor(4).state.blank)

  ensemble.view([3, 4])
  ensemble.deliver()
  ensemble.force(3, { logOf: 3 })
  ensemble.pass(1000)
  const { stopped, state } = ensemble.actor(4)
  assert.is(stopped, null)
  assert.ok(state.active)
  assert.is(ensemble.words(4), '')
})

const archivedReplicaTitle = 'a replica that has archived its state does not count in the earlier generation'

testRule(test, archivedReplicaTitle, 'generations-mixed', (protocol) => {
  const limits = { chunkBytesMax: 60, chunksInFlightMax: 1 }
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits, protocol }, 1, 2, 3)

  for (const word of ['a', 'b', 'c']) {
    ensemble.submit(1, word)
    ensemble.deliver()
  }

  ensemble.view([1, 2], [3])
  ensemble.submit(1, 'given-up')
  ensemble.deliver()
  ensemble.force(3, { missing: [1, 2] })
  ensemble.pass(1000)

  ensemble.lose = (to, _, { type }) => to === 1 && type === 'entries'
  ensemble.view([1, 2, 3])
  for (let i = 0; i < 1000 && !isArchived(ensemble, 2); i++) ensemble.deliver(1)
  ensemble.lose = () => false
  assert.ok(ensemble.actor(2).state.blank)

  ensemble.view([1, 2], [3])
  ensemble.pass(5000)
  for (const id of [1, 2]) assert.not(ensemble.actor(id).state.active, `node ${id} goes on without 3`)
  assert.is(ensemble.words(1), 'a b c given-up')

  ensemble.view([1, 2, 3])
  ensemble.pass(5000)
  for (const id of [1, 2, 3]) assert.is(ensemble.words(id), 'a b c', `node ${id}`)
})

test('an operator can return to the log of an earlier generation', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.view([1, 2], [3])
  ensemble.submit(1, 'wanted')
  ensemble.deliver()
  ensemble.force(3, { missing: [1, 2] })
  ensemble.pass(1000)

  ensemble.view([1, 2, 3])
  ensemble.force(1, { logOf: 2 })
  ensemble.pass(1000)

  for (const id of [1, 2, 3]) assert.is(ensemble.words(id), 'wanted', `node ${id}`)
})

test('a message that merely names a later generation archives nothing', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3, 4)

  ensemble.submit(1, 'kept')
  ensemble.deliver()
  const { state } = ensemble.actor(4)

  // Node 4 names a later generation without having any of its entries, as a faulty process could.
  Object.assign(state, { group: { ...state.group, generation: { ...state.promised, number: 7 } } })
  const { group, voters, commit, promised } = state
  for (const id of [1, 2, 3]) {
    const { ballot } = ensemble.actor(id).state.epoch
    ensemble.inject(id, 4, { type: 'refuse', ballot, promised, reason: 'promised', group, voters, commit })
  }

  ensemble.pass(1000)
  ensemble.view([1, 2, 3, 4])
  ensemble.pass(1000)
  ensemble.view([1, 2, 3], [4])
  ensemble.submit(1, 'new')
  ensemble.pass(1000)

  for (const id of [1, 2, 3]) {
    assert.is(ensemble.words(id), 'kept new', `node ${id}`)
    assert.not(isArchived(ensemble, id))
  }
})

test('a replica does not stop if its digest differs from those of the earlier generation', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  const reportDigest = (id: number, digest: number): void =>
    ensemble.input(id, { type: 'digest', index: 2, digest })

  ensemble.actor(1).slow = true
  ensemble.view([1, 2, 3])
  ensemble.pass(60)
  for (const id of [2, 3]) reportDigest(id, 7)
  ensemble.deliver()
  assert.is(ensemble.actor(1).state.digests.get(2)?.size, 2)

  ensemble.actor(1).slow = false
  ensemble.sync(1)
  ensemble.view([1], [2, 3])
  ensemble.force(1, { missing: [2, 3] })
  ensemble.pass(1000)
  const group = ensemble.actor(2).state.group as GroupId

  // These digests were in flight during the forced round.
  for (const id of [2, 3]) {
    const { source } = ensemble.actor(id).state
    ensemble.inject(1, id, { type: 'digest', group, index: 2, format: digestFormat, digest: 7, source })
  }

  ensemble.view([1, 2, 3])
  ensemble.pass(1000)
  reportDigest(1, 8)
  assert.is(ensemble.actor(1).stopped, null)

  for (const id of [2, 3]) reportDigest(id, 8)
  ensemble.deliver()
  assert.is(ensemble.actor(1).state.agreedIndex, 2)
})

test.run()
