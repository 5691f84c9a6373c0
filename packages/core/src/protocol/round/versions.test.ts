// The versions that a group agrees on, and members that cannot run them (R5.33, R5.34).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Chain } from '../../model/entry.ts'
import type { PromiseMessage } from '../../wire/messages.ts'
import { Ensemble, runs } from '../ensemble.test-support.ts'
import { agreedAt } from './versions.ts'

const test = suite('versions')
const agreedVersion = (ensemble: Ensemble, id: number): number => {
  const { log } = ensemble.actor(id).state
  return log.versionsAt(log.last).machine
}

/** Nodes 1, 2 and so on, with the lowest and highest machine version of each. */
function startGroup(...ranges: readonly (readonly [number, number])[]): Ensemble {
  const ensemble = new Ensemble({ voters: [1, 2, 3] })
  for (const [i, [lowest, highest]] of ranges.entries()) ensemble.start(i + 1, runs(lowest, highest))

  ensemble.view(ranges.map((_, i) => i + 1))
  ensemble.deliver()
  ensemble.takeTranscript()
  return ensemble
}

test('a new group agrees on the highest version that all members can run', () => {
  assert.is(agreedVersion(startGroup([1, 2], [1, 3], [1, 2]), 3), 2)
})

test('a group without a common version does not start, and reports which members are too old', () => {
  const ensemble = startGroup([1, 1], [2, 3], [2, 3])

  assert.is(ensemble.actor(1).state.group, null)

  const needed = { protocol: 1, machine: 2 }
  assert.equal(ensemble.actor(1).state.view?.obstacle, { reason: 'version', needed, nodeids: [1] })
})

test('the agreed version is raised only if every voter participates', () => {
  const ensemble = startGroup([1, 1], [1, 2], [1, 2])
  assert.is(agreedVersion(ensemble, 3), 1)

  ensemble.view([2, 3], [1])
  ensemble.deliver()
  assert.is(agreedVersion(ensemble, 3), 1)

  const disk = ensemble.crash(1)
  ensemble.start(1, runs(1, 2), disk)
  ensemble.view([1, 2, 3])
  ensemble.deliver()
  for (const id of [1, 2, 3]) assert.is(agreedVersion(ensemble, id), 2)
})

test('a learner with an old build blocks an upgrade only while it is in the view', () => {
  const ensemble = startGroup([1, 2], [1, 2], [1, 2], [1, 1])
  assert.is(agreedVersion(ensemble, 3), 1)

  ensemble.view([1, 2, 3])
  ensemble.deliver()
  assert.is(agreedVersion(ensemble, 3), 2)
})

test('if too few members can run the agreed version, no epoch starts and the incompatible members are reported', () => {
  const ensemble = startGroup([1, 2], [1, 2], [1, 2])

  for (const id of [2, 3]) ensemble.start(id, runs(1, 1), ensemble.crash(id))
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  const { active, view } = ensemble.actor(1).state
  assert.not(active)
  assert.equal(view?.obstacle, { reason: 'version', needed: { protocol: 1, machine: 2 }, nodeids: [2, 3] })
})

for (const tooOld of [1, 3, 4]) {
  test(`node ${tooOld} does not count towards the quorum and starts no rounds if it cannot run the agreed version`, () => {
    const ensemble = startGroup([1, 2], [1, 2], [1, 2])

    if (tooOld < 4) ensemble.crash(tooOld)
    ensemble.start(tooOld, runs(1, 1))
    ensemble.view([1, 2, 3, 4].filter((id) => ensemble.actors.has(id)))
    ensemble.pass(60_000)
    const { state, notices } = ensemble.actor(tooOld)
    assert.not(state.active)

    const needed = { protocol: 1, machine: 2 }
    const obstacle = { reason: 'version', needed, nodeids: [tooOld] }
    assert.ok(
      notices.some((notice) => JSON.stringify(notice) === JSON.stringify({ notice: 'obstacle', obstacle })),
    )
    for (const id of [1, 2, 3].filter((nodeid) => nodeid !== tooOld)) {
      assert.ok(ensemble.actor(id).state.active)
    }

    const transcript = ensemble.takeTranscript()
    assert.is(transcript.filter((line) => line.includes('prepare')).length, 1)
    assert.is(transcript.filter((line) => line.includes('refuse')).length, 0)
  })
}

test('a member that cannot run the agreed version starts no rounds in a view without a quorum', () => {
  const ensemble = startGroup([1, 2], [1, 2], [1, 2])

  for (const id of [1, 3]) ensemble.crash(id)
  ensemble.start(1, runs(1, 1))
  ensemble.view([1, 2])
  ensemble.pass(60_000)

  const transcript = ensemble.takeTranscript()
  assert.ok(transcript.includes('1! version'))
  assert.ok(transcript.filter((line) => line.startsWith('1: prepare')).length <= 1)
})

test('a late PROMISE from a member that cannot run the agreed version starts no round', () => {
  const ensemble = startGroup([1, 2], [1, 2], [1, 2])

  ensemble.start(4, runs(1, 1)).slow = true
  ensemble.view([1, 2, 3, 4])
  ensemble.pass(100)
  ensemble.sync(4)
  ensemble.pass(10_000)

  assert.is(ensemble.takeTranscript().filter((line) => line.includes('prepare')).length, 1)
})

test('a VIEW entry raises the version of a joiner that has just received a snapshot with the old version', () => {
  const limits = { retainedEntriesMax: 1, chunkBytesMax: 60, chunksInFlightMax: 1 }
  const ensemble = new Ensemble({ voters: [1, 2, 3], limits })

  for (const id of [1, 2, 3]) ensemble.start(id, runs(1, id === 1 ? 1 : 2))
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  ensemble.view([1, 2], [3])
  ensemble.deliver()
  ensemble.submit(2, 'word')
  ensemble.deliver()

  // This view ends when node 3 has received the whole snapshot, which has version 1.
  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'snapshot')
  while (ensemble.actor(3).state.commit < 3) ensemble.deliver(1)
  assert.is(agreedVersion(ensemble, 3), 1)

  ensemble.start(1, runs(1, 2), ensemble.crash(1))
  ensemble.view([1, 2, 3])
  ensemble.deliver()
  for (const id of [1, 2, 3]) {
    assert.is(agreedVersion(ensemble, id), 2)
    assert.is(ensemble.actor(id).machine.versions.machine, 2)
    assert.is(ensemble.words(id), 'word')
  }
})

test('a new epoch takes the versions agreed at its base, not those at the end of a longer log', () => {
  const ensemble = startGroup([1, 1], [1, 2], [1, 2])
  const { self, log } = ensemble.actor(3).state
  // This log has one uncommitted entry, with the arbitrary chain 4711, which raises the machine version to 2.
  const promise = {
    commit: 1,
    chains: [log.lastChain, 4711],
    agreed: { protocol: 1, machine: 2 },
    agreedAtCommit: { protocol: 1, machine: 1 },
  } as unknown as PromiseMessage
  const responses = [{ from: self, promise, atMs: 0 }]

  assert.is(agreedAt({ index: 1, chain: log.lastChain }, responses).machine, 1)
  assert.is(agreedAt({ index: 2, chain: 4711 as Chain }, responses).machine, 2)
})

test('a joiner that cannot run the committed entries is reported if nothing can be committed without it', () => {
  const ensemble = new Ensemble({ voters: [1, 2] })

  ensemble.start(1, runs(1, 2))
  ensemble.start(2, runs(1, 1))
  ensemble.view([1, 2])
  ensemble.deliver()

  ensemble.crash(2)
  ensemble.start(2, runs(1, 2))
  ensemble.lose = (_, from, { type }) => from === 2 && type === 'ack'
  ensemble.view([1, 2])
  ensemble.deliver()

  // The entry that raises the version is not committed, because it lacks an ack of node 2.
  ensemble.crash(2)
  ensemble.lose = () => false
  ensemble.start(2, runs(2, 3))
  ensemble.view([1, 2])
  ensemble.pass(1000)

  const needed = { protocol: 1, machine: 1 }
  assert.equal(ensemble.actor(1).state.view?.obstacle, { reason: 'version', needed, nodeids: [2] })
})

test('a replica that was wrongly left out can ask for rounds again once it accepts an INSTALL', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'promise')
  const realPromise = ensemble.actor(2).state.view?.promise
  assert.ok(realPromise)

  const { ballot } = realPromise
  const { role, storeId, group, voters, epoch, commit } = ensemble.actor(2).state

  // A forged PROMISE, such as another process on node 2 could send. It claims an agreed version that node 3
  // cannot run, so node 3 considers itself left out.
  const fields = { role, storeId, blank: false, group, voters, epoch: { ...epoch, ballot }, commit }
  const agreed = { protocol: 1, machine: 9, names: [] }
  ensemble.inject(3, 2, { type: 'promise', ballot, ...fields, agreed } as unknown as PromiseMessage)
  assert.is(ensemble.actor(3).state.view?.uncounted, 'left-out')

  ensemble.deliver()
  assert.ok(ensemble.actor(3).state.active)

  // Node 3 misses a PROPOSE, and can only recover by asking for a round.
  ensemble.lose = (to, _, { type }) => to === 3 && type === 'propose'
  ensemble.submit(1, 'word')
  ensemble.deliver(1)
  ensemble.lose = () => false
  ensemble.pass(5000)
  assert.is(ensemble.words(3), 'word')
})

test.run()
