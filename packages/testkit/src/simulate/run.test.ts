// Tests how runs end, what they report, and how they are shrunk.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { playNumbered } from './numbered.test-support.ts'
import { type RunOptions, runPlan, shrink, wholePlan } from './run.ts'

const startIdle: RunOptions['start'] = () => ({ event() {}, settle() {} })

test('a run without a violation plays all its steps, and then the calm phase', () => {
  const { result } = playNumbered(1, 300)

  assert.is(result.violation, undefined)
  assert.is(result.phase, 'calm')
  assert.is(result.plan.steps.length, 300)
  assert.ok(result.steps > 300)
  assert.ok(result.nowMs > 0)
})

test('the first violation stops the run, and the steps after it are removed from the plan', () => {
  let steps = 0
  const afterStep = () => {
    if (++steps === 40) throw new Error('forty')
  }

  const { violation, phase, plan } = runPlan({
    plan: wholePlan(1, 300),
    nodes: 3,
    start: startIdle,
    afterStep,
  })

  assert.is(violation, 'forty')
  assert.is(phase, 'faults')
  assert.equal(plan, wholePlan(1, 40))
})

test('an error that a process throws is a violation', () => {
  const start: RunOptions['start'] = () => ({
    event() {
      throw new Error('broken')
    },
    settle() {},
  })

  const { violation, error } = runPlan({ plan: wholePlan(1, 300), nodes: 3, start })

  assert.is(violation, 'broken')
  assert.instance(error, Error)
})

test('a run that does not recover in the calm phase fails', () => {
  const calm = { advance: () => false, stepsMax: 100, goal: 'an end' }

  const { violation, phase } = runPlan({ plan: wholePlan(1, 10), nodes: 2, start: startIdle, calm })

  assert.is(violation, 'The run did not reach an end within 100 steps.')
  assert.is(phase, 'calm')
})

test('a failing run is shrunk to the steps that it needs', () => {
  const play = (plan: RunOptions['plan']) => {
    const afterStep: RunOptions['afterStep'] = ({ environment: { statistics } }) => {
      if (statistics.of('daemon died') > 1 && statistics.of('message lost at a merge') > 0) {
        throw new Error('both')
      }
    }
    return playNumbered(0, 0, { nodes: 3, plan, afterStep })
  }

  const seed = Array.from({ length: 100 }, (_, index) => index).find(
    (candidate) => play(wholePlan(candidate, 1500)).result.violation === 'both',
  )
  assert.is.not(seed, undefined)

  const isFailing = (plan: RunOptions['plan']) => {
    const { violation, phase } = play(plan).result
    return violation === 'both' && phase === 'faults'
  }
  const { plan, isMinimal } = shrink(play(wholePlan(seed ?? 0, 1500)).result.plan, isFailing)

  assert.ok(isFailing(plan))
  assert.ok(isMinimal)
  assert.ok(plan.steps.length < 60, `${plan.steps.length} steps are left`)
})

test('shrinking leaves an empty plan if no step is needed, and stops after `runsMax` runs', () => {
  assert.equal(shrink(wholePlan(1, 100), () => true).plan.steps, [])

  const { runs, isMinimal, plan } = shrink(wholePlan(1, 100), () => false, 20)
  assert.is(runs, 20)
  assert.not(isMinimal)
  assert.is(plan.steps.length, 100)
})

test.run()
