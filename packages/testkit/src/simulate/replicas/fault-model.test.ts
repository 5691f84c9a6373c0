// The fault model must never let a run destroy every copy of the group's data.

import { noBallot } from '@quorate/core/internal/simulation'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { FaultModel } from './fault-model.ts'

const voters = [1, 2, 3]
const standby = 4
const forcedGeneration = { ...noBallot, number: 1 }

/** All voters have the first generation, and only the standby has stored a forced one. */
function withForcedStandby(): FaultModel {
  const model = new FaultModel({ nodeids: voters, policy: 'majority' })
  for (const nodeid of voters) model.onEpochStored(nodeid, noBallot)

  model.onEpochStored(standby, forcedGeneration)
  return model
}

function listExpendableNodes(model: FaultModel): number[] {
  return [...voters, standby].filter((nodeid) => model.mayLose(nodeid, 'all-but-one'))
}

test('no store may be lost while only a standby has the forced generation', () => {
  equal(listExpendableNodes(withForcedStandby()), [])
})

test('the other stores may be lost once a voter has the forced generation', () => {
  const model = withForcedStandby()

  model.onEpochStored(1, forcedGeneration)

  equal(listExpendableNodes(model), [2, 3, standby])
})

test.run()
