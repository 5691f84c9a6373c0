// Tests the bystander rule, which says that a fault on one node must not interrupt work on the other nodes.
// A bystander is a long-running job that is started to check this, and a single fault is one that hits one
// node while no other fault is active.
//
// The rule counts the `faults` that it checked, the jobs on undisturbed nodes that got a verdict (`judged`),
// and how many of these jobs were interrupted (`ended`).

import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { type Bystander, BystanderRule } from './bystanders.ts'
import { connectedGroups, nodeCondition } from './faults.ts'
import { Journal } from './journal.ts'
import { Schedule } from './schedule.ts'
import { wasBusy } from './wait-budget.ts'

/** Returns a job for each of nodes 1 to 3. The jobs on the given nodes were lost. */
const jobsLostOn = (...lostNodes: number[]): Bystander[] =>
  [1, 2, 3].map((node) => ({ name: `job ${node}`, node, ended: lostNodes.includes(node) ? 'lost' : null }))

// The test host is busy if it is so short of CPU time that a job may be lost even without a fault.
const busyHost = true
const idleHost = false

/** Reports one kill of node 1 for each list of jobs, and returns the rule's findings over all of them. */
function checkRule(wasHostBusy: boolean, ...jobsPerFault: readonly Bystander[][]) {
  const journal = new Journal(() => {})
  const rule = new BystanderRule(journal)
  for (const work of jobsPerFault) {
    rule.check({ fault: { kind: 'kill-node', node: 1 }, node: 1, work, wasBusy: wasHostBusy })
  }

  const { verdict, violations, notJudged } = journal
  return { verdict, violations, notJudged, counts: rule.counts }
}

test('work on the faulty node may be lost, and is not counted', () => {
  const { verdict, counts } = checkRule(idleHost, jobsLostOn(1), jobsLostOn())

  // Only the jobs on nodes 2 and 3 are judged, once for each of the two faults.
  equal([verdict, counts], ['ok', { faults: 2, judged: 4, ended: 0 }])
})

test('losing work on an undisturbed node is a violation', () => {
  const { verdict, violations, counts } = checkRule(idleHost, jobsLostOn(1, 3))
  equal([verdict, counts], ['violation', { faults: 1, judged: 2, ended: 1 }])
  equal(violations, ["The single fault 'kill-node 1' has ended job 3 on the undisturbed node 3: lost"])
})

test('a fault without work on any undisturbed node is a violation, because it checks nothing', () => {
  is(checkRule(idleHost, []).verdict, 'violation')

  // The only job runs on node 1, which is the node that is killed.
  is(checkRule(idleHost, jobsLostOn().slice(0, 1)).verdict, 'violation')
})

test('on a busy host, lost work gets no verdict, but surviving work still counts', () => {
  const { verdict, notJudged, counts } = checkRule(busyHost, jobsLostOn(2))

  // Job 3 survived and is judged, whereas job 2 may have been lost for lack of CPU time.
  equal([verdict, counts], ['undecided', { faults: 1, judged: 1, ended: 0 }])
  match(notJudged.join(), 'job 2')

  // A busy host does not prevent a verdict if all jobs on undisturbed nodes survive.
  is(checkRule(busyHost, jobsLostOn(1)).verdict, 'ok')
})

test('a host is busy if one process waits for a CPU more than half of the time', () => {
  /** `waitedMs` has one number per process: the total time that it has waited for a CPU up to `atMs`. */
  const sampleAt = (atMs: number, ...waitedMs: number[]) => ({
    atMs,
    ringId: '1',
    waitedMs: new Map(waitedMs.entries()),
  })

  // In 10 s, each of two processes waits for another 4.9 s. Their waits are not added up.
  is(wasBusy(sampleAt(0, 5000, 0), sampleAt(10_000, 9900, 4900)), false)

  // In 10 s, the first process does not wait at all, but the second waits for 5.1 s.
  is(wasBusy(sampleAt(0, 5000, 0), sampleAt(10_000, 5000, 5100)), true)
})

test('single faults of every kind affect only their own node, and may be long or short', () => {
  const nodes = [1, 2, 3, 4]
  const seed = 1
  const longFaultMs = 20_000
  const schedule = new Schedule(seed, nodes.length, { durable: true })
  const drawn = Array.from({ length: 200 }, () => schedule.nextSingleFault(longFaultMs))

  // The other nodes are in the same condition as without the fault, and can still reach each other.
  for (const { node, fault } of drawn) {
    const others = nodes.filter((other) => other !== node)
    for (const other of others) equal(nodeCondition(other, [fault]), nodeCondition(other, []))
    ok(connectedGroups(nodes, [fault]).some((group) => others.every((other) => group.includes(other))))
  }

  // The sample covers every kind that schedule.ts does not list in `excludedFromSingle`.
  is(new Set(drawn.map(({ fault }) => fault.kind)).size, 10)

  // Some faults last for `longFaultMs`, and some do not.
  equal(new Set(drawn.map(({ lastsMs }) => lastsMs === longFaultMs)), new Set([true, false]))
})

test.run()
