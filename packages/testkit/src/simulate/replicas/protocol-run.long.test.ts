// Tests that simulated runs reach every kind of event, and that a failing run is shrunk.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { importFaulty } from '../../../../core/seeded-faults/faulty-copy.ts'
import { Statistics } from '../world/statistics.ts'
import { type ReplicaEventKind, replicaEventKinds } from './event-kinds.ts'
import { playProtocol, shrinkProtocol } from './protocol-run.ts'

const seeds = 500
const steps = 1500

/** Number of further runs with a hasty operator, because other operators rarely recover at a bad moment. */
const hastySeeds = 100

/**
 * Kinds that never occur. The obstacle `groups` occurs if a coordinator must choose between two groups
 * (R5.26). In simulated runs, only wrongly configured nodes (strangers) belong to a second group, which
 * coordinators ignore (R5.25, R5.26). Only a restore, which these runs lack, allows an epoch without a
 * majority of intact logs (R5.20).
 */
const unreachable: readonly ReplicaEventKind[] = [
  'obstacle: groups',
  'installed with fewer than a majority of intact logs',
]

/** Kinds that occur in only one of hundreds or thousands of seeds. */
const rare: readonly ReplicaEventKind[] = [
  'node left out: cannot run the agreed versions',
  'obstacle: version',
  'snapshot has overtaken PROPOSEs',
  'obstacle: ambiguous',
  'log ambiguous although all voters are present: waits for the operator',
  'all voters blank, but another replica knows the group: waits for the operator',
  'build too old for its storage',
  'state archived',
  'installed without fenced voters',
  'divergent tails of a joint epoch',
  'process restarted, because it lists none of the voters',
  'recovery interrupted before its write',
]

test(`${seeds + hastySeeds} runs reach every kind of event`, () => {
  const events = new Statistics<ReplicaEventKind>(replicaEventKinds)
  let tunedRuns = 0

  for (let seed = 1; seed <= seeds; seed++) {
    const played = playProtocol({ seed, steps })

    assert.is(played.violation, undefined, `npm run simulate -- --seed ${seed} --steps ${steps} --trace`)

    events.add(played.events)
    if (played.events.of('replica tuned') > 0) tunedRuns += 1
  }

  for (let seed = 1; seed <= hastySeeds; seed++) {
    const played = playProtocol({ seed, operator: 'hasty', changes: true })

    assert.is(
      played.violation,
      undefined,
      `npm run simulate -- --seed ${seed} --operator hasty --changes yes --trace`,
    )
    events.add(played.events)
  }

  const untried = events.listMissing().filter((kind) => !unreachable.includes(kind) && !rare.includes(kind))
  assert.equal(untried, [])
  assert.ok(tunedRuns > seeds / 3, `only ${tunedRuns} runs tuned a replica's limits or timeouts`)
})

test('a seeded fault is detected, and the failing run is shrunk', async () => {
  const { Loop } = await importFaulty('commit-on-own-delivery', 'replica/loop/loop.ts')
  const options = { nodes: 3, steps: 1500, Loop }

  const seed = Array.from({ length: 50 }, (_, index) => index + 1).find(
    (candidate) => playProtocol({ ...options, seed: candidate }).violation !== undefined,
  )
  assert.is.not(seed, undefined)

  const failing = { ...options, seed: seed as number }
  const { invariant } = playProtocol(failing)

  // Shrinking is limited to 100 runs, which shortens the plan but does not make it minimal.
  const { plan, isMinimal } = shrinkProtocol(failing, 100)
  assert.not(isMinimal)
  assert.ok(plan.steps.length < 1000)
  assert.is(playProtocol({ ...failing, plan }).invariant, invariant)

  // The same plan passes without the seeded fault.
  assert.is(playProtocol({ ...failing, Loop: undefined, plan }).violation, undefined)
})

test.run()
