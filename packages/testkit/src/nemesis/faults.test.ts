// Tests the schedule of faults, and the effect of concurrent faults on each node.

import { test } from 'uvu'
import { equal, is, not, ok } from 'uvu/assert'
import {
  brokenPairs,
  connectedGroups,
  type Fault,
  KillBudget,
  type LinkFault,
  nodeCondition,
} from './faults.ts'
import { type Episode, Schedule, type ScheduledFault, type Shift } from './schedule.ts'

function draw(seed: number, nodeCount: number, durable = false, count = 300): Episode[] {
  const schedule = new Schedule(seed, nodeCount, { durable })
  return Array.from({ length: count }, () => schedule.next())
}

const faultsOf = (episodes: readonly Episode[]): Fault[] =>
  episodes.flatMap(({ faults }) => faults.map(({ fault }) => fault))

test('equal seeds give equal episodes, and different seeds different ones', () => {
  equal(draw(7, 3), draw(7, 3))
  not.equal(draw(7, 3), draw(8, 3))
})

test('every kind of fault except `kill-all` occurs, and faults hit every node', () => {
  for (const nodeCount of [3, 5]) {
    const faults = faultsOf(draw(1, nodeCount))
    equal(new Set(faults.map(({ kind }) => kind)).size, 14)

    const hit = new Set(faults.flatMap((fault) => ('node' in fault ? [fault.node] : [])))
    equal(
      [...hit].sort(),
      Array.from({ length: nodeCount }, (_, index) => index + 1),
    )
  }
})

test('`kill-all` is drawn only if replicas are durable', () => {
  const drawKinds = (durable: boolean) => new Set(faultsOf(draw(1, 3, durable)).map(({ kind }) => kind))
  ok(drawKinds(true).has('kill-all'))
  not.ok(drawKinds(false).has('kill-all'))
})

test('faults are sorted by start time, may overlap, and have a duration', () => {
  const episodes = draw(2, 3)

  // In some episode, the first fault is still active when the second starts.
  ok(episodes.some(({ faults: [first, second] }) => first && second && first.lastsMs > second.beginMs))

  for (const { faults } of episodes) {
    const startTimes = faults.map(({ beginMs }) => beginMs)
    equal(
      startTimes,
      startTimes.toSorted((a, b) => a - b),
    )
    ok(faults.every(({ lastsMs }) => lastsMs > 0))
  }
})

test("an episode with `shifts` pauses one daemon, and runs the other nodes' clients before that node's", () => {
  const episodes = draw(4, 3).filter(({ shifts }) => shifts.length > 0)
  ok(episodes.length > 50)

  for (const { shifts, faults } of episodes) {
    const [{ fault, lastsMs }, ...otherFaults] = faults as [ScheduledFault]
    equal(otherFaults, [])

    const node = 'node' in fault ? fault.node : 0
    equal(
      shifts.map(({ working }) => working.includes(node)),
      [false, true],
    )

    const [others, own] = shifts as [Shift, Shift]
    ok(others.beginMs < own.beginMs && own.beginMs < lastsMs)
  }
})

test('with `longMs`, some episodes are a single fault of this duration', () => {
  const schedule = new Schedule(5, 3, { durable: true, longMs: 14_000 })
  const episodes = Array.from({ length: 300 }, () => schedule.next())

  const long = episodes.filter(({ faults }) => faults[0]?.lastsMs === 14_000)

  ok(long.length > 50)
  ok(long.every(({ faults }) => faults.length === 1))
  ok(new Set(faultsOf(long).map(({ kind }) => kind)).size > 5)
  ok(episodes.every(({ shifts }) => shifts.length === 0))
})

test('a partition contains each node once, and separates one node (`isolate`) or the smaller half (`split`)', () => {
  const sizes = { isolate: 1, split: 2 }
  for (const fault of faultsOf(draw(3, 5))) {
    if (!('groups' in fault)) continue
    equal(fault.groups.flat().toSorted(), [1, 2, 3, 4, 5])
    equal(fault.groups[0]?.length, sizes[fault.kind])
  }
})

test('each pair of nodes gets broken, and no partition separates it', () => {
  const faults = faultsOf(draw(3, 3)).filter(({ kind }) => kind === 'break-pair')
  equal(new Set(brokenPairs(faults).map((pair) => `${pair.toSorted()}`)), new Set(['1,2', '1,3', '2,3']))
  equal(connectedGroups([1, 2, 3], faults), [[1, 2, 3]])
})

const healthy = { daemon: 'running', replica: 'running', link: null, direct: null, mtuBytes: 1500 }
const slow: LinkFault = { kind: 'slow', nodes: [1, 2], delayMs: 5, jitterMs: 0, lossRatio: 0 }
const lossy: LinkFault = { kind: 'lossy', nodes: [1], delayMs: 0, jitterMs: 0, lossRatio: 0.1 }
const split = (...groups: number[][]): Fault => ({ kind: 'split', groups })

test('without faults, everything runs and all nodes reach each other', () => {
  equal(nodeCondition(1, []), healthy)
  equal(connectedGroups([1, 2, 3], []), [[1, 2, 3]])
})

test('a fault affects only its node, and `kill-node` kills both the daemon and the replica', () => {
  const faults: Fault[] = [
    { kind: 'pause-replica', node: 1 },
    { kind: 'kill-node', node: 2 },
  ]

  equal(nodeCondition(1, faults), { ...healthy, replica: 'paused' })
  equal(nodeCondition(2, faults), { ...healthy, daemon: 'dead', replica: 'dead' })
  equal(nodeCondition(3, faults), healthy)
})

test("`small-mtu` changes only its node's MTU, and the smallest MTU wins", () => {
  const faults: Fault[] = [
    { kind: 'small-mtu', node: 3, mtuBytes: 1000 },
    { kind: 'small-mtu', node: 3, mtuBytes: 1400 },
  ]
  equal([nodeCondition(1, faults), nodeCondition(3, faults)], [healthy, { ...healthy, mtuBytes: 1000 }])
})

test('episodes use both MTUs, and bystanders must survive 1,400 bytes', () => {
  const collectMtus = (faults: readonly Fault[]): Set<number> =>
    new Set(faults.flatMap((fault) => (fault.kind === 'small-mtu' ? [fault.mtuBytes] : [])))
  const schedule = new Schedule(1, 3, { durable: true })
  const singleFaults = Array.from({ length: 300 }, () => schedule.nextSingleFault(1).fault)

  equal(collectMtus(faultsOf(draw(1, 3))), new Set([1000, 1400]))
  equal(collectMtus(singleFaults), new Set([1400]))
})

test('a process that is both paused and killed is dead, and is paused again once the kill is lifted', () => {
  const pause: Fault = { kind: 'pause-daemon', node: 1 }

  equal(nodeCondition(1, [pause, { kind: 'kill-daemon', node: 1 }]).daemon, 'dead')
  equal(nodeCondition(1, [{ kind: 'kill-daemon', node: 1 }, pause]).daemon, 'dead')
  equal(nodeCondition(1, [pause]).daemon, 'paused')
})

test('kill-all kills the daemon and the replica of every node, whatever other faults there are', () => {
  const faults: Fault[] = [{ kind: 'kill-all' }, { kind: 'pause-node', node: 1 }]
  for (const node of [1, 2, 3]) {
    equal(nodeCondition(node, faults), { ...healthy, daemon: 'dead', replica: 'dead' })
  }
})

test('with two concurrent partitions, nodes reach each other only if neither partition separates them', () => {
  equal(connectedGroups([1, 2, 3, 4], [split([1, 2], [3, 4]), split([2], [1, 3, 4])]), [[1], [2], [3, 4]])
  equal(connectedGroups([1, 2, 3, 4], [split([2], [1, 3, 4])]), [[1, 3, 4], [2]])
})

test('if a node has two link faults, the later one applies', () => {
  equal(nodeCondition(1, [slow, lossy]).link, lossy)
  equal(nodeCondition(1, [lossy, slow]).link, slow)
  equal(nodeCondition(2, [slow, lossy]).link, slow)

  // A fault of the direct channel is tracked separately, so it does not replace a fault of Corosync's link.
  const cut: LinkFault = { ...lossy, kind: 'cut-direct', lossRatio: 1 }
  equal(nodeCondition(1, [slow, cut]), { ...healthy, link: slow, direct: cut })
})

test('at most a minority of the replicas may be blank at one time', () => {
  for (const [voters, blankMax] of [
    [3, 1],
    [4, 1],
    [5, 2],
  ] as const) {
    const budget = new KillBudget(voters)
    const granted = Array.from({ length: voters }, (_, index) => budget.spend(index + 1))
    is(granted.filter(Boolean).length, blankMax)
  }
})

test('with three voters, only the killed replica may be killed again until it has caught up', () => {
  const budget = new KillBudget(3)

  is(budget.spend(2), true)
  is(budget.spend(2), true)
  is(budget.spend(1), false)
  equal(budget.blank, [2])

  budget.restored(2)
  is(budget.spend(1), true)
})

test.run()
