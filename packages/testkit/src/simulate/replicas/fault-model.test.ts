// The fault model must never let a run destroy every copy of the group's data.

import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { FaultModel } from './fault-model.ts'

const voters = [1, 2, 3]
const first = { random: 1, origin: 1, startedMs: 0 }
const recovered = { random: 2, origin: 1, startedMs: 5000 }

/** All voters had the first group's data, and then node 3 was recovered. */
function afterRecovery(): FaultModel {
  const model = new FaultModel({ nodeids: voters, policy: 'majority' })
  for (const nodeid of voters) model.onEpochStored(nodeid, first)

  model.onRecovered(3, recovered, { nodeids: [3], policy: 'majority' })
  return model
}

function listExpendableNodes(model: FaultModel): number[] {
  return voters.filter((nodeid) => model.mayLose(nodeid, 'all-but-one'))
}

test('after a recovery, only the stores of the old group may be lost', () => {
  equal(listExpendableNodes(afterRecovery()), [1, 2])
})

test('a recovery that ranks before the latest one changes nothing', () => {
  const model = afterRecovery()

  is(
    model.onRecovered(1, { ...recovered, random: 3, startedMs: 1000 }, { nodeids: [1], policy: 'majority' }),
    false,
  )

  equal(listExpendableNodes(model), [1, 2])
})

test.run()
