// Tests that `tune` changes every tunable limit, on one node at a time, and only to valid values.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Random } from '../world/random.ts'
import { drawInitialBounds } from './bounds.ts'
import { Group } from './group.ts'
import { createIdleContext, startIdleReplica } from './idle-replica.test-support.ts'
import { tune } from './operators.ts'
import { TestWorkload } from './protocol-run.ts'
import { Replica } from './replica.ts'
import { drawSetting, replicaCount } from './setting.ts'
import { testMachine } from './test-machine.ts'

const attempts = 100

function startGroup(seed: number): { readonly group: Group; readonly replicas: readonly [Replica, Replica] } {
  const setting = drawSetting(seed, { nodes: 3, standbys: 0, learners: 0, strangers: 0 })
  const group = new Group(testMachine, setting, (owner) => new TestWorkload(owner, seed))
  return { group, replicas: [startIdleReplica(1, group), startIdleReplica(2, group)] }
}

const boundsOf = ({ state }: Replica) => ({ ...state.limits, ...state.timeouts })

test('tuning changes the limits of only one replica', () => {
  const { group, replicas } = startGroup(1)
  const [tuned, other] = replicas
  const before = replicas.map(boundsOf)

  for (let attempt = 0; attempt < 10; attempt++) tune(group, tuned, new Random(attempt))

  assert.not.equal(boundsOf(tuned), before[0])
  assert.equal(boundsOf(other), before[1])
  assert.is(group.census.statistics.of('replica tuned'), 10)
})

test('`tune` changes every limit and timeout that the protocol uses and `replica.admin.tune` accepts', () => {
  const { group, replicas } = startGroup(1)
  const [tuned] = replicas
  const seen = new Map(Object.entries(boundsOf(tuned)).map(([name, value]) => [name, new Set([value])]))

  for (let attempt = 0; attempt < attempts; attempt++) {
    tune(group, tuned, new Random(attempt))
    for (const [name, value] of Object.entries(boundsOf(tuned))) seen.get(name)?.add(value)
  }

  const constant = [...seen].filter(([, values]) => values.size === 1).map(([name]) => name)
  const fixed = ['chunkBytesMax', 'chunksInFlightMax']
  const unusedByProtocol = [
    'openCommandsMax',
    'openBytesMax',
    'unreadEventsMax',
    'stateBytesMax',
    'noQuorumMs',
  ]

  assert.equal(constant, [...fixed, ...unusedByProtocol])
})

test('a tuned backlog has room for the uncommitted entries of all replicas, and every value is above 0', () => {
  for (let seed = 0; seed < attempts; seed++) {
    const { group, replicas } = startGroup(seed)
    const [tuned] = replicas

    for (let attempt = 0; attempt < 10; attempt++) {
      tune(group, tuned, new Random(seed + attempt))

      const { uncommittedEntriesMax } = group.setting.limits
      assert.ok(tuned.state.limits.uncommittedEntriesMax <= uncommittedEntriesMax)
      assert.ok(tuned.state.limits.backlogEntriesMax >= replicaCount(group.setting) * uncommittedEntriesMax)
      for (const [name, value] of Object.entries(boundsOf(tuned))) {
        assert.ok(Number.isSafeInteger(value) && value > 0, `${name} is ${value}`)
      }
    }
  }
})

test('a replica is not tuned before it has received its first event', () => {
  const { group } = startGroup(1)

  tune(group, undefined, new Random(1))
  tune(group, Replica.start(createIdleContext(3), group), new Random(1))

  assert.is(group.census.statistics.of('replica tuned'), 0)
})

test('each process draws its own chunk sizes', () => {
  const { setting } = startGroup(1).group

  const drawn = Array.from(
    { length: attempts },
    (_, seed) => drawInitialBounds(setting, new Random(seed)).limits,
  )

  assert.is.not(new Set(drawn.map(({ chunkBytesMax }) => chunkBytesMax)).size, 1)
  assert.is.not(new Set(drawn.map(({ chunksInFlightMax }) => chunksInFlightMax)).size, 1)
})

test.run()
