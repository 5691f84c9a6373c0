// The verdict on work that ran during a single fault, and the faults that are drawn for this rule.

import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { type Bystander, BystanderRule } from './bystanders.ts'
import { connectedGroups, nodeCondition } from './faults.ts'
import { Journal } from './journal.ts'
import { Schedule } from './schedule.ts'
import { wasBusy } from './wait-budget.ts'

/** Returns work on the nodes 1 to 3. It was ended on the given nodes. */
const endedOn = (...nodes: number[]): Bystander[] =>
  [1, 2, 3].map((node) => ({ name: `job ${node}`, node, ended: nodes.includes(node) ? 'lost' : null }))

/** Judges one death of node 1 for each list of work. */
function judge(wasBusy: boolean, ...lists: readonly Bystander[][]) {
  const journal = new Journal(() => {})
  const rule = new BystanderRule(journal)
  for (const work of lists) rule.check({ fault: { kind: 'kill-node', node: 1 }, node: 1, work, wasBusy })
  const { verdict, violations, notJudged } = journal
  return { verdict, violations, notJudged, counts: rule.counts }
}

test('work on the host of the fault may end, and is not counted', () => {
  const { verdict, counts } = judge(false, endedOn(1), endedOn())
  equal([verdict, counts], ['ok', { faults: 2, judged: 4, ended: 0 }])
})

test('it is a violation if work on another host ends', () => {
  const { verdict, violations, counts } = judge(false, endedOn(1, 3))
  equal([verdict, counts], ['violation', { faults: 1, judged: 2, ended: 1 }])
  equal(violations, ["The single fault 'kill-node 1' has ended job 3 on the undisturbed node 3: lost"])
})

test('a fault without any work on other hosts does not pass', () => {
  is(judge(false, []).verdict, 'violation')
  is(judge(false, endedOn().slice(0, 1)).verdict, 'violation')
})

test('on a busy host, ended work gets no verdict, and work that survives still counts', () => {
  const { verdict, notJudged, counts } = judge(true, endedOn(2))

  equal([verdict, counts], ['undecided', { faults: 1, judged: 1, ended: 0 }])
  match(notJudged.join(), 'job 2')
  is(judge(true, endedOn(1)).verdict, 'ok')
})

test('a host is busy if one process waits for a processor for more than half of the time', () => {
  const at = (atMs: number, ...waitedMs: number[]) => ({
    atMs,
    ringId: '1',
    waitedMs: new Map(waitedMs.entries()),
  })

  is(wasBusy(at(0, 5000, 0), at(10_000, 9900, 4900)), false)
  is(wasBusy(at(0, 5000, 0), at(10_000, 5000, 5100)), true)
})

test('a single fault touches only its own node, and often outlasts the leases', () => {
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
