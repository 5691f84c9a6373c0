// Rounds that an operator forces (R5.30, R5.32).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { VoterSet } from '../../model/group.ts'
import type { Install } from '../../wire/messages.ts'
import { Ensemble, type Protocol, runs } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import type { RoundState } from './round-state.ts'

const test = suite('force')

/** All voters have lost their stores, and node 3 is down. The learner 4 still has the word `kept`. */
function withBlankVoters(): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3, 4)
  ensemble.submit(4, 'kept')
  ensemble.deliver()

  for (const id of [1, 2, 3]) ensemble.crash(id)
  for (const id of [1, 2]) ensemble.start(id)
  ensemble.view([1, 2, 4])
  ensemble.pass(500)
  ensemble.takeTranscript()
  return ensemble
}

test('a forced round lets blank voters continue with the log of a learner', () => {
  const ensemble = withBlankVoters()
  const { group } = ensemble.actor(4).state

  ensemble.force(1, { missing: [3] })
  ensemble.pass(1000)
  for (const id of [1, 2, 4]) {
    assert.is(ensemble.words(id), 'kept', `node ${id}`)
    assert.ok(ensemble.actor(id).state.active)
    assert.is(ensemble.actor(id).state.group?.random, group?.random)
  }

  ensemble.submit(1, 'new')
  ensemble.deliver()
  assert.is(ensemble.words(4), 'kept new')
})

test('without `logOf`, a forced round needs every voter that is not named as missing', () => {
  const ensemble = withBlankVoters()

  ensemble.force(1, {})
  ensemble.pass(1000)

  assert.ok(ensemble.takeTranscript().includes('1! no-quorum: 3'))
  assert.not(ensemble.actor(1).state.active)
})

test('a forced round fails if the member with the chosen log is absent', () => {
  const ensemble = withBlankVoters()

  ensemble.force(1, { logOf: 3 })
  ensemble.pass(1000)

  assert.ok(ensemble.takeTranscript().includes('1! no-such-log'))
  assert.not(ensemble.actor(1).state.active)
})

testRule(test, 'a force request survives an interrupted round', 'force-forgotten', (protocol) => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)

  ensemble.view([1])
  ensemble.pass(1000)
  ensemble.input(1, { type: 'force', force: { missing: [2, 3], logOf: null, voters: null } })

  // The takeover timer expires before the PREPARE is delivered, and this replica starts another round.
  const { state, engine } = ensemble.actor(1)
  for (const { round } = state; state.round === round; ) {
    ensemble.now = engine.deadlineMs
    ensemble.input(1, { type: 'time' })
  }

  ensemble.pass(1000)

  assert.ok(ensemble.actor(1).state.active)
})

test('each rejected force request is reported, even if the obstacle is the same as before', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  ensemble.view([1])
  ensemble.deliver()
  const report = ensemble.takeTranscript().at(-1)
  assert.match(`${report}`, '1! no-quorum')

  ensemble.force(1, {})
  ensemble.deliver()

  assert.is(ensemble.takeTranscript().at(-1), report)
})

test('a rejected force request does not apply to later rounds', () => {
  const ensemble = withBlankVoters()

  ensemble.force(1, { missing: [] })
  ensemble.pass(1000)
  assert.ok(ensemble.takeTranscript().includes('1! no-quorum: 3'))

  ensemble.start(3)
  ensemble.view([1, 2, 3, 4])
  ensemble.pass(1000)
  assert.not(ensemble.actor(1).state.active)
})

test('a forced round installs nothing until at least one member has responded', () => {
  const ensemble = withBlankVoters()

  for (const id of [1, 2, 4]) ensemble.actor(id).slow = true
  ensemble.force(1, { missing: [3] })
  ensemble.pass(1000)

  assert.not(ensemble.actor(1).state.active)
})

/** Only nodes 1 and 2 of five remain, and the disk of node `slowId` is stalled. */
function withSlowVoter(slowId: number, protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3, 4, 5], protocol }, 1, 2, 3, 4, 5)
  ensemble.view([1, 2])
  ensemble.deliver()
  ensemble.takeTranscript()
  ensemble.actor(slowId).slow = true
  return ensemble
}

for (const slowId of [1, 2]) {
  for (const logOf of [null, slowId]) {
    const title = `node 1 does not reject a force request because node ${slowId} is late (logOf: ${logOf})`

    testRule(test, title, 'late-voter-rejects-force', (protocol) => {
      const ensemble = withSlowVoter(slowId, protocol)

      ensemble.force(1, { missing: [3, 4, 5], logOf })
      ensemble.pass(200)
      // Node 1 has reported no obstacle such as `no-quorum` or `no-such-log`.
      assert.not.match(`${ensemble.takeTranscript()}`, /1! no-/)

      ensemble.actor(slowId).slow = false
      ensemble.sync(slowId)
      ensemble.deliver()
      for (const id of [1, 2]) assert.ok(ensemble.actor(id).state.active)
    })
  }
}

for (const [coordinator, slowId] of [
  [1, 2],
  [2, 1],
] as const) {
  test(`node ${coordinator} rejects a force request within seconds if node ${slowId} never responds`, () => {
    const ensemble = withSlowVoter(slowId)

    ensemble.force(coordinator, { missing: [3, 4, 5] })
    ensemble.pass(9000)

    assert.ok(ensemble.takeTranscript().includes(`${coordinator}! no-quorum: ${slowId}`))
    assert.is(ensemble.actor(coordinator).state.order, null)
  })
}

test('a late PROMISE does not revive a rejected force request', () => {
  const ensemble = withSlowVoter(2)

  ensemble.force(1, { missing: [3, 4, 5] })
  for (let ms = 0; ms < 9000 && ensemble.actor(1).state.order !== null; ms += 10) ensemble.pass(10)
  assert.ok(ensemble.takeTranscript().includes('1! no-quorum: 2'))

  ensemble.actor(2).slow = false
  ensemble.sync(2)
  ensemble.deliver()
  for (const id of [1, 2]) assert.not(ensemble.actor(id).state.active)
})

test('a forced round can start a new group although a voter is missing', () => {
  const ensemble = Ensemble.started({ voters: [1, 2, 3] }, 1, 2)
  ensemble.view([1, 2])
  ensemble.pass(100)

  ensemble.force(1, { missing: [3] })
  ensemble.pass(1000)
  ensemble.submit(2, 'word')
  ensemble.deliver()

  assert.is(ensemble.words(1), 'word')
  assert.equal(ensemble.actor(1).machine.versions, { protocol: 1, machine: 1, names: [] })
})

/** Nodes 1 and 2 continue in a new generation with other voters, while nodes 3 and 4 are absent. */
function withForcedVoters(): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3, 4] }, 1, 2, 3, 4)
  ensemble.submit(3, 'both')
  ensemble.deliver()
  ensemble.view([1, 2], [3], [4])
  ensemble.pass(100)

  const voters: VoterSet = { nodeids: [1, 2, 3], policy: 'majority' }
  ensemble.force(1, { missing: [3, 4], voters })
  ensemble.pass(1000)
  ensemble.submit(1, 'forced')
  ensemble.deliver()
  return ensemble
}

test('a forced voter set applies to all participants', () => {
  const ensemble = withForcedVoters()

  for (const id of [1, 2]) {
    assert.equal(ensemble.actor(id).state.voters.nodeids, [1, 2, 3])
    assert.is(ensemble.words(id), 'both forced')
  }
})

for (const coordinator of ['new', 'old'] as const) {
  test(`a member of the old generation archives its state if a member of the ${coordinator} generation coordinates`, () => {
    const ensemble = withForcedVoters()

    // Node 3 is alone, so this command waits until the node is back.
    const returning = 3
    ensemble.submit(returning, 'waiting')
    const before = ensemble.actor(returning).state
    const { storeId } = before

    if (coordinator === 'old') for (const id of [1, 2]) ensemble.actor(id).hung = true
    ensemble.view([1, 2, 3])
    for (const id of [1, 2]) ensemble.actor(id).hung = false
    if (coordinator === 'old') ensemble.view([1, 2, 3])
    ensemble.pass(2000)

    const { state, notices, stopped } = ensemble.actor(returning)
    assert.is(stopped, null)
    assert.ok(notices.some(({ notice }) => notice === 'archived'))
    assert.is(state.storeId, storeId)
    assert.equal(state.group, ensemble.actor(1).state.group)
    assert.ok(ensemble.words(returning).startsWith('both forced'), ensemble.words(returning))
    assert.ok(state.active)
  })
}

test('a node that is not in the forced voter set becomes a standby', () => {
  const ensemble = withForcedVoters()

  ensemble.view([1, 2, 3, 4])
  ensemble.pass(2000)

  assert.is(ensemble.actor(4).state.role, 'standby')
  assert.ok(ensemble.actor(4).state.active)
  assert.is(ensemble.words(4), 'both forced')
})

test('a standby that is new in the forced voter set votes immediately', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], standbys: [4] }, 1, 2, 3, 4)
  const voters: VoterSet = { nodeids: [1, 2, 4], policy: 'majority' }

  ensemble.force(1, { voters })
  ensemble.pass(1000)
  assert.is(ensemble.actor(4).state.role, 'voter')
  assert.is(ensemble.actor(3).state.role, 'standby')

  ensemble.view([1, 4], [2], [3])
  ensemble.pass(1000)
  ensemble.submit(1, 'word')
  ensemble.deliver()
  assert.is(ensemble.words(4), 'word')
})

test('a forced round uses the chosen log even if other members have committed more', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
  ensemble.submit(1, 'all')
  ensemble.deliver()
  ensemble.view([1, 2], [3])
  ensemble.submit(1, 'given-up')
  ensemble.deliver()

  ensemble.view([1, 2, 3])
  ensemble.force(3, { logOf: 3 })
  ensemble.pass(1000)

  for (const id of [1, 2, 3]) {
    assert.is(ensemble.actor(id).stopped, null)
    assert.is(ensemble.words(id).startsWith('all'), true)
    assert.not(ensemble.words(id).includes('given-up'), `node ${id}`)
    assert.is(
      ensemble.actor(id).notices.some(({ notice }) => notice === 'archived'),
      id !== 3,
    )
  }
})

/**
 * Nodes 1 and 2 have different entries at one index. Either entry may be committed, because the absent node 3
 * may have acked it.
 */
function withAmbiguousLogs(): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  ensemble.lose = (to, from) => to !== from
  ensemble.submit(1, 'one')
  ensemble.submit(2, 'two')
  ensemble.deliver(2)
  ensemble.lose = () => false
  ensemble.crash(3)

  // After a restart, neither node knows whether its ack got out.
  for (const id of [1, 2]) ensemble.start(id, {}, ensemble.crash(id))
  ensemble.view([1, 2])
  ensemble.deliver()

  assert.equal(ensemble.actor(1).state.obstacle, { reason: 'ambiguous', index: 2, missing: [3] })

  return ensemble
}

/**
 * The learners 4 and 5 belong to different groups, which all voters have lost. Node 4's group is in its
 * second generation.
 */
function withTwoGroups(): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3, 4)

  ensemble.force(1, {})
  ensemble.pass(1000)
  ensemble.submit(4, 'four')
  ensemble.deliver()

  ensemble.restartBlank(1, 2, 3)
  ensemble.start(5)
  ensemble.view([1, 2, 3, 5], [4])
  ensemble.pass(500)
  ensemble.submit(5, 'five')
  ensemble.deliver()

  ensemble.restartBlank(1, 2, 3)
  ensemble.view([1, 2, 3, 4, 5])
  ensemble.pass(500)

  assert.is(ensemble.actor(1).obstacle, 'groups')

  return ensemble
}

test('a force request that does not choose between two groups is rejected permanently', () => {
  const ensemble = withTwoGroups()

  ensemble.force(1, {})
  ensemble.deliver()

  assert.is(ensemble.actor(1).state.order, null)
})

test('if there are two groups, a forced round uses the chosen log, whatever their generations', () => {
  for (const [logOf, word] of [
    [4, 'four'],
    [5, 'five'],
  ] as const) {
    const ensemble = withTwoGroups()

    ensemble.force(1, { logOf })
    ensemble.pass(1000)

    for (const id of [1, 2, 3]) assert.is(ensemble.words(id), word)
  }
})

test('if the protocol cannot choose a log, a forced round uses the log that the operator names', () => {
  for (const [logOf, word] of [
    [1, 'one'],
    [2, 'two'],
  ] as const) {
    const ensemble = withAmbiguousLogs()

    ensemble.force(1, { logOf })
    ensemble.pass(1000)

    for (const id of [1, 2]) assert.is(ensemble.words(id).split(' ')[0], word)
  }
})

test('a forced round resolves an ambiguous choice if the operator names the missing voter', () => {
  const ensemble = withAmbiguousLogs()

  ensemble.force(1, { missing: [3] })
  ensemble.pass(1000)

  assert.is(ensemble.words(1), ensemble.words(2))
  assert.ok(ensemble.actor(2).state.active)
})

test('a replica without a group ignores the voter set of a forced INSTALL from an earlier view', () => {
  const ensemble = Ensemble.started({ voters: [1, 2, 3] }, 1, 2)

  ensemble.view([1, 2])
  ensemble.pass(100)
  const voters: VoterSet = { nodeids: [1, 2], policy: 'majority' }
  ensemble.force(1, { missing: [3], voters })
  ensemble.deliverUntil(({ type }) => type === 'install')
  const { install } = ensemble.actor(1).state.round as RoundState

  ensemble.start(3)
  ensemble.view([1, 2, 3])
  ensemble.inject(2, 1, install as Install)
  assert.equal(ensemble.actor(2).state.voters.nodeids, [1, 2, 3])

  ensemble.pass(1000)
  for (const id of [1, 2, 3]) assert.ok(ensemble.actor(id).state.active, `node ${id}`)
})

test('the agreed versions are raised after a forced round if every voter participates', () => {
  const ensemble = new Ensemble({ voters: [1, 2] })

  ensemble.start(1, runs(1, 2))
  ensemble.start(2, runs(1, 1))
  ensemble.view([1, 2])
  ensemble.deliver()

  ensemble.start(2, runs(1, 2), ensemble.crash(2))
  ensemble.view([1, 2])
  ensemble.force(1, {})
  ensemble.pass(1000)

  assert.ok(ensemble.actor(2).state.active)
  assert.is(ensemble.actor(2).machine.versions.machine, 2)
})

// Process 101 is a second process on node 1.
for (const learner of [4, 101]) {
  test(`a lone learner on node ${learner % 100} cannot force a round if the operator names no new voters`, () => {
    const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)
    ensemble.start(learner, { mayVote: false })
    ensemble.view([1, 2, 3, learner])
    ensemble.deliver()
    ensemble.view([1, 2, 3], [learner])

    ensemble.force(learner, { missing: [1, 2, 3] })
    ensemble.pass(1000)
    const { notices } = ensemble.actor(learner)
    const obstacles = notices.map((notice) => notice.notice === 'obstacle' && notice.obstacle)
    assert.ok(obstacles.some((obstacle) => obstacle && obstacle.reason === 'no-voter'))

    ensemble.submit(1, 'kept')
    ensemble.deliver()
    ensemble.view([1, 2, 3, learner])
    ensemble.pass(1000)
    assert.is(ensemble.words(learner), 'kept')
  })
}

test('an operator can make a lone learner the only voter, after reopening it as a standby', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3, 4)

  ensemble.start(4, { mayVote: true }, ensemble.crash(4))
  ensemble.view([4])
  ensemble.force(4, { missing: [1, 2, 3], voters: { nodeids: [4], policy: 'majority' } })
  ensemble.submit(4, 'alone')
  ensemble.pass(1000)

  assert.is(ensemble.words(4), 'alone')
})

test('a forced round does not adopt a log that no member can run, and reports the needed versions', () => {
  const ensemble = Ensemble.running({ voters: [1, 2] }, 1, 2)

  for (const id of [1, 2]) ensemble.start(id, runs(7, 7), ensemble.crash(id))
  ensemble.view([1], [2])
  ensemble.force(1, { missing: [2] })
  ensemble.pass(1000)
  const { state, notices } = ensemble.actor(1)
  assert.not(state.active)

  const obstacles = notices.flatMap((notice) => (notice.notice === 'obstacle' ? [notice.obstacle] : []))
  const expected = { reason: 'version', needed: { protocol: 1, machine: 1 }, nodeids: [1] }
  assert.equal(
    obstacles.filter(({ reason }) => reason === 'version'),
    [expected],
  )
})

test.run()
