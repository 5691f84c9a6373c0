// Tests the bystander rule, which says that a fault on one host must not interrupt work on other hosts, and
// the faults that are drawn for it.

import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { type Bystander, BystanderRule } from './bystanders.ts'
import { connectedGroups, nodeCondition } from './faults.ts'
import { Journal } from './journal.ts'
import { Schedule } from './schedule.ts'
import { wasBusy } from './wait-budget.ts'

/** Returns a job for each of nodes 1 to 3. The jobs on the given nodes were lost. */
const lostOn = (...nodes: number[]): Bystander[] =>
  [1, 2, 3].map((node) => ({ name: `job ${node}`, node, ended: nodes.includes(node) ? 'lost' : null }))

/** Checks each list of work against a fault that kills node 1. */
function checkRule(wasBusy: boolean, ...lists: readonly Bystander[][]) {
  const journal = new Journal(() => {})
  const rule = new BystanderRule(journal)
  for (const work of lists) rule.check({ fault: { kind: 'kill-node', node: 1 }, node: 1, work, wasBusy })

  const { verdict, violations, notJudged } = journal
  return { verdict, violations, notJudged, counts: rule.counts }
}

test('work on the faulty host may be lost, and is not counted', () => {
  const { verdict, counts } = checkRule(false, lostOn(1), lostOn())
  equal([verdict, counts], ['ok', { faults: 2, judged: 4, ended: 0 }])
})

test('losing work on another host is a violation', () => {
  const { verdict, violations, counts } = checkRule(false, lostOn(1, 3))
  equal([verdict, counts], ['violation', { faults: 1, judged: 2, ended: 1 }])
  equal(violations, ["The single fault 'kill-node 1' has ended job 3 on the undisturbed node 3: lost"])
})

test('a fault without any work on other hosts does not pass', () => {
  is(checkRule(false, []).verdict, 'violation')
  is(checkRule(false, lostOn().slice(0, 1)).verdict, 'violation')
})

test('on a busy host, lost work gets no verdict, but surviving work still counts', () => {
  const { verdict, notJudged, counts } = checkRule(true, lostOn(2))

  equal([verdict, counts], ['undecided', { faults: 1, judged: 1, ended: 0 }])
  match(notJudged.join(), 'job 2')
  is(checkRule(true, lostOn(1)).verdict, 'ok')
})

test('a host is busy if one process waits for a CPU more than half of the time', () => {
  const sample = (atMs: number, ...waitedMs: number[]) => ({
    atMs,
    ringId: '1',
    waitedMs: new Map(waitedMs.entries()),
  })

  is(wasBusy(sample(0, 5000, 0), sample(10_000, 9900, 4900)), false)
  is(wasBusy(sample(0, 5000, 0), sample(10_000, 5000, 5100)), true)
})

test('a single fault affects only its own node, and often lasts longer than the leases', () => {
  const nodes = [1, 2, 3, 4]
  const schedule = new Schedule(1, nodes.length, { durable: true })
  const drawn = Array.from({ length: 200 }, () => schedule.nextSingleFault(20_000))

  for (const { node, fault } of drawn) {
    const others = nodes.filter((other) => other !== node)
    for (const other of others) equal(nodeCondition(other, [fault]), nodeCondition(other, []))
    ok(connectedGroups(nodes, [fault]).some((group) => others.every((other) => group.includes(other))))
  }

  is(new Set(drawn.map(({ fault }) => fault.kind)).size, 9)
  equal(new Set(drawn.map(({ lastsMs }) => lastsMs === 20_000)), new Set([true, false]))
})

test.run()
