// Forced rounds that know nothing of each other start sibling generations. Only an operator chooses between
// them (R5.50 to R5.53).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { Ensemble, type Protocol } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { replacedMax } from './generations.ts'
import { findConflict } from './strangers.ts'
import { meet, pair } from './votequorum.test-support.ts'
import { classifyHandOver } from './votequorum.ts'

const test = suite('siblings')

function write(ensemble: Ensemble, id: number, word: string): void {
  ensemble.submit(id, word)
  ensemble.deliver()
}

/** The node first stores its `commit`, so that it shows all its words even without an epoch. */
function restart(ensemble: Ensemble, id: number): void {
  ensemble.input(id, { type: 'save' })
  ensemble.start(id, {}, ensemble.crash(id))
}

/** Cuts a node off, and forces it to continue as the only voter. */
function forceAlone(ensemble: Ensemble, id: number): void {
  ensemble.view([id])
  ensemble.force(id, { logOf: id, voters: { nodeids: [id], policy: 'majority' } })
  ensemble.pass(1000)
}

/** Three voters. Each of `ids` was forced to continue alone, and then wrote its id. */
function forcedApart(ids: readonly number[], protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)
  write(ensemble, 1, 'all')
  for (const id of ids) {
    forceAlone(ensemble, id)
    write(ensemble, id, `${id}`)
  }

  return ensemble
}

function merge(ensemble: Ensemble, ids: readonly number[]): void {
  meet(ensemble, ids)
  ensemble.pass(30_000)
}

function choose(ensemble: Ensemble, coordinator: number, logOf: number): void {
  ensemble.force(coordinator, { logOf })
  ensemble.pass(30_000)
}

/** Checks each node's words and, if it is not serving, its obstacle. */
function expectNodes(ensemble: Ensemble, expected: Readonly<Record<number, string>>): void {
  const actual = Object.keys(expected).map((id) => {
    const { state, stopped } = ensemble.actor(Number(id))
    assert.is(stopped, null)
    return [id, `${ensemble.words(Number(id))}${state.active ? '' : ` (${state.obstacle?.reason})`}`]
  })

  assert.equal(Object.fromEntries(actual), expected)
}

function expectUnited(ensemble: Ensemble, ids: readonly number[], words: string): void {
  write(ensemble, ids[0] as number, 'united')
  expectNodes(ensemble, Object.fromEntries(ids.map((id) => [id, `${words} united`])))
  for (const id of ids) assert.is(findConflict(ensemble.actor(id).state), null)
}

/**
 * Two hosts lose power. One is forced, and dies. The other is forced, and serves. The first one boots again.
 */
function forcedInTurn(abandoned: number, live: number, protocol?: Protocol): Ensemble {
  const ensemble = pair(protocol)

  for (const [id, other, word] of [
    [abandoned, live, 'abandoned'],
    [live, abandoned, 'live'],
  ] as const) {
    restart(ensemble, id)
    meet(ensemble, [id])

    // The rounds of this wait give the abandoned generation the higher ballot.
    if (id === abandoned) ensemble.pass(30_000)
    ensemble.force(id, { missing: [other] })
    ensemble.pass(1000)
    write(ensemble, id, word)
  }

  restart(ensemble, abandoned)
  return ensemble
}

for (const [abandoned, live, fault] of [
  [2, 1, 'highest-generation-wins'],
  [1, 2, 'sibling-resumes'],
] as const) {
  const name = `node ${live} keeps serving when node ${abandoned} returns with an abandoned generation`

  testRule(test, name, fault, (protocol) => {
    const ensemble = forcedInTurn(abandoned, live, protocol)

    merge(ensemble, [1, 2])
    const { adoptions } = ensemble.actor(live).state
    ensemble.pass(60_000)
    write(ensemble, live, 'more')

    expectNodes(ensemble, { [live]: 'both live more', [abandoned]: 'both abandoned (siblings)' })
    // The conflict has not interrupted the live side with new epochs.
    assert.is(ensemble.actor(live).state.adoptions, adoptions)
    for (const id of [1, 2]) {
      assert.equal(findConflict(ensemble.actor(id).state), { reason: 'siblings', sides: [[1], [2]] })
    }
  })
}

testRule(
  test,
  'a restarted generation waits for a sibling that is late',
  'sibling-not-awaited',
  (protocol) => {
    const ensemble = forcedInTurn(1, 2, protocol)

    ensemble.lose = (to, from) => to !== from
    meet(ensemble, [1, 2])
    ensemble.lose = () => false
    ensemble.pass(30_000)

    expectNodes(ensemble, { 1: 'both abandoned (siblings)', 2: 'both live' })
  },
)

testRule(
  test,
  'a waiting side does not take over while the live side restarts',
  'sibling-forgotten',
  (protocol) => {
    const ensemble = forcedInTurn(2, 1, protocol)

    merge(ensemble, [1, 2])
    restart(ensemble, 1)
    for (let views = 0; views < 2; views++) merge(ensemble, [2])
    expectNodes(ensemble, { 2: 'both abandoned (siblings)' })

    merge(ensemble, [1, 2])
    choose(ensemble, 1, 1)
    expectUnited(ensemble, [1, 2], 'both live')
  },
)

test('after the sides have met, a partition leaves only the live one serving', () => {
  const ensemble = forcedInTurn(2, 1)

  merge(ensemble, [1, 2])
  for (const id of [1, 2]) merge(ensemble, [id])

  expectNodes(ensemble, { 1: 'both live', 2: 'both abandoned (siblings)' })
})

test('a waiting side can be chosen after the other side has died', () => {
  const ensemble = forcedInTurn(2, 1)

  merge(ensemble, [1, 2])
  ensemble.crash(1)
  merge(ensemble, [2])
  ensemble.force(2, { logOf: 2, missing: [1] })
  ensemble.pass(30_000)

  expectUnited(ensemble, [2], 'both abandoned')
})

test('a restarted generation does not wait forever for a hung member', () => {
  const ensemble = forcedApart([1])

  restart(ensemble, 1)
  ensemble.actor(2).hung = true
  merge(ensemble, [1, 2])

  expectNodes(ensemble, { 1: 'all 1' })
})

test('a voter does not try to hand over to a sibling', () => {
  const ensemble = forcedInTurn(1, 2)
  merge(ensemble, [1, 2])

  for (const id of [1, 2]) {
    ensemble.input(id, { type: 'leave' })
    assert.is(classifyHandOver(ensemble.actor(id).state), 'done')
  }
})

for (const restarted of [[], [2], [3], [2, 3]]) {
  for (const bystander of ['earlier', 'blank']) {
    test(`any node can choose either side (restarted: [${restarted}], node 1 is ${bystander})`, () => {
      for (const coordinator of [1, 2, 3]) {
        for (const chosen of [2, 3]) {
          const ensemble = forcedApart([2, 3])

          for (const id of restarted) restart(ensemble, id)
          if (bystander === 'blank') ensemble.restartBlank(1)
          merge(ensemble, [1, 2, 3])
          const side = (id: number): string => `all ${id}${restarted.includes(id) ? ' (siblings)' : ''}`
          expectNodes(ensemble, {
            1: `${bystander === 'blank' ? '' : 'all'} (siblings)`,
            2: side(2),
            3: side(3),
          })

          choose(ensemble, coordinator, chosen)
          expectUnited(ensemble, [1, 2, 3], `all ${chosen}`)
          assert.equal(ensemble.actor(coordinator).state.voters.nodeids, [chosen])
        }
      }
    })
  }
}

testRule(
  test,
  'both sides keep serving, and a third node joins neither',
  'siblings-share-rounds',
  (protocol) => {
    const ensemble = forcedApart([1, 2], protocol)

    merge(ensemble, [1, 2, 3])

    expectNodes(ensemble, { 1: 'all 1', 2: 'all 2', 3: 'all (siblings)' })
  },
)

test('a node that has met only one side belongs to that side', () => {
  const ensemble = forcedApart([1, 2])

  merge(ensemble, [2, 3])
  merge(ensemble, [1, 3])
  expectNodes(ensemble, { 1: 'all 1', 3: 'all 2 (siblings)' })

  choose(ensemble, 1, 1)
  merge(ensemble, [1, 2, 3])
  expectUnited(ensemble, [1, 2, 3], 'all 1')
})

test('a force request that names no log chooses neither side', () => {
  const ensemble = forcedInTurn(1, 2)

  merge(ensemble, [1, 2])
  for (const id of [1, 2]) {
    ensemble.force(id, { missing: [3 - id] })
    ensemble.pass(30_000)
  }

  expectNodes(ensemble, { 1: 'both abandoned (siblings)', 2: 'both live' })
})

testRule(test, 'one choice replaces three siblings', 'sibling-not-replaced', (protocol) => {
  const ensemble = forcedApart([1, 2, 3], protocol)

  merge(ensemble, [1, 2, 3])
  assert.equal(findConflict(ensemble.actor(3).state), { reason: 'siblings', sides: [[1], [2], [3]] })

  choose(ensemble, 1, 2)
  expectUnited(ensemble, [1, 2, 3], 'all 2')
})

test('a choice does not replace a sibling that is absent', () => {
  const ensemble = forcedApart([1, 2, 3])

  merge(ensemble, [1, 2])
  choose(ensemble, 1, 2)
  merge(ensemble, [1, 2, 3])

  expectNodes(ensemble, { 1: 'all 2', 2: 'all 2', 3: 'all 3' })
})

test('a choice waits for a sibling with a slow disk', () => {
  const ensemble = forcedApart([1, 2])

  merge(ensemble, [1, 2])
  ensemble.actor(2).slow = true
  ensemble.force(1, { logOf: 1 })
  ensemble.pass(3 * ensemble.actor(1).state.timeouts.collectionMs)

  ensemble.actor(2).slow = false
  ensemble.sync(2)
  ensemble.pass(30_000)

  expectUnited(ensemble, [1, 2], 'all 1')
})

test('a takeover does not interrupt a choice that is waiting for a hung member', () => {
  const ensemble = forcedApart([1, 2])

  ensemble.actor(3).hung = true
  meet(ensemble, [1, 2, 3])
  ensemble.force(2, { logOf: 2 })
  ensemble.pass(1000)

  expectUnited(ensemble, [1, 2], 'all 2')
})

test('a choice survives a power failure before the other side has fetched anything', () => {
  const ensemble = forcedInTurn(1, 2)

  merge(ensemble, [1, 2])
  ensemble.force(1, { logOf: 2 })
  ensemble.deliverUntil(({ type }) => type === 'fetch')
  for (const id of [1, 2]) restart(ensemble, id)
  merge(ensemble, [1, 2])

  expectUnited(ensemble, [1, 2], 'both live')
})

test('a side that starts a round during the choice yields', () => {
  const ensemble = forcedApart([1, 2])

  merge(ensemble, [1, 2])
  ensemble.force(1, { logOf: 1 })
  ensemble.deliverUntil(({ type }) => type === 'promise')
  ensemble.now = ensemble.actor(2).engine.deadlineMs
  ensemble.input(2, { type: 'time' })
  ensemble.pass(30_000)

  expectUnited(ensemble, [1, 2], 'all 1')
})

/** Node 2 has joined the first forced generation of node 1, and has missed this many later ones. */
function afterChain(forces: number, protocol?: Protocol): Ensemble {
  const ensemble = forcedApart([1], protocol)
  merge(ensemble, [1, 2])
  for (let count = 0; count < forces; count++) forceAlone(ensemble, 1)
  write(ensemble, 1, 'later')
  return ensemble
}

testRule(test, 'a chain of forced rounds needs no choice', 'only-parent-generation', (protocol) => {
  const ensemble = afterChain(replacedMax, protocol)

  merge(ensemble, [1, 2, 3])

  expectUnited(ensemble, [1, 2, 3], 'all 1 later')
})

test('a generation that has dropped out of the record counts as a sibling, unless it is the first', () => {
  const ensemble = afterChain(replacedMax + 1)

  assert.is(ensemble.actor(1).state.group?.replaced.length, replacedMax)

  merge(ensemble, [1, 3])
  merge(ensemble, [1, 2, 3])
  expectNodes(ensemble, { 1: 'all 1 later', 2: 'all 1 (siblings)', 3: 'all 1 later' })

  choose(ensemble, 1, 1)
  expectUnited(ensemble, [1, 2, 3], 'all 1 later')
})

test('more forced rounds on one side do not outrank the other', () => {
  const ensemble = forcedApart([1, 2, 2, 2])

  merge(ensemble, [1, 2])

  expectNodes(ensemble, { 1: 'all 1', 2: 'all 2 2 2' })
})

test('a forced group and a new one, as after a restore, keep their data and report each other', () => {
  const ensemble = forcedApart([1])

  ensemble.restartBlank(2)
  forceAlone(ensemble, 2)
  write(ensemble, 2, 'new')
  merge(ensemble, [1, 2])

  expectNodes(ensemble, { 1: 'all 1', 2: 'new' })
  for (const id of [1, 2]) {
    assert.equal(findConflict(ensemble.actor(id).state), {
      reason: 'strangers',
      nodeids: [3 - id],
      data: 'both',
    })
  }
})

test.run()
