// Tests that the worst problem is reported if a node or a group has several.

import type { NodeReport } from '@quorate/client'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { DirectChannelMonitor } from './direct-channel.ts'
import { placeholderReport } from './reports.ts'
import { findGroupProblems, summarize } from './standing.ts'

const createReport = (node: number, changes: Partial<NodeReport> = {}): NodeReport => ({
  node,
  ...placeholderReport,
  availability: 'serving',
  state: 'ready',
  applied: 100,
  heardMs: 500,
  drain: null,
  urls: [],
  ...changes,
})
const divergence = {
  code: 'diverged',
  message: 'It differs',
  hint: 'Look for a bug',
  node: 2,
  isCritical: true,
}

/** Returns the standing of a group of three, as node 1 sees it. Node 3 is not in the Corosync ring. */
function summarizeGroup(changes: readonly Partial<NodeReport>[], quietMs: number = 0, ring: object = {}) {
  const nodes = [1, 2, 3].map((node, index) => createReport(node, changes[index]))
  const timing = {
    // A node that has applied fewer entries than this is lagging.
    appliedBefore: 90,
    quietMs,
    failureDetectionMs: 8_030,
    unreachable: [],
    instability: null,
    unreadable: [],
    ...ring,
  }

  return summarize(findGroupProblems({ node: 1, nodes, ring: { id: '1.1', nodeids: [1, 2] } }, timing), nodes)
}

test('a non-critical problem is counted, and does not hide a critical problem', () => {
  const minor = { problems: [{ ...divergence, isCritical: false }] }

  equal(summarizeGroup([{}, minor]), {
    ok: true,
    code: 'ok',
    message: 'All nodes are ready, but 1 problem needs attention',
  })
  is(summarizeGroup([{}, minor, { applied: 89 }]).code, 'lagging')
})

test('while Corosync delivers nothing, no node is blamed', () => {
  const { code, message } = summarizeGroup([{}, { state: 'silent' }, { state: 'silent' }], 4_000)
  is(code, 'ring-stalled')
  match(message, /nothing for 4s.* up to 8s/)
})

test('a stall names the unreachable ring members', () => {
  match(summarizeGroup([], 4_000, { unreachable: [2, 3] }).message, /no link to node 2\. /)
})

test('an unstable ring takes precedence over the lost majority that it causes', () => {
  const alone: Partial<NodeReport> = { state: 'no-quorum', problems: [{ ...divergence, code: 'no-quorum' }] }
  const instability = { code: 'ring-unstable', message: '', hint: '' }

  is(summarizeGroup([alone], 4_000, { instability }).code, 'ring-unstable')
})

test('a round that may still end in time is no problem, and hides none', () => {
  const agreeing: Partial<NodeReport> = { state: 'no-quorum', availability: 'agreeing' }

  equal(summarizeGroup([agreeing]), {
    ok: true,
    code: 'ok',
    message: 'The nodes are agreeing on how to continue',
  })
  is(summarizeGroup([agreeing, {}, { state: 'silent' }]).code, 'silent')
})

test('a drained node is not a problem, unless all nodes are drained', () => {
  const drained = { drain: { until: 'resume' as const, effects: [], isLeading: false } }

  equal(summarizeGroup([{}, drained]), {
    ok: true,
    code: 'ok',
    message: 'All nodes are ready. No new work goes to node 2',
  })
  is(summarizeGroup([drained, drained, drained]).code, 'drained')
})

test('a group reports its worst problem, and where it is', () => {
  equal(summarizeGroup([]), { ok: true, code: 'ok', message: 'All nodes are ready' })

  const lags = { applied: 89 }
  const differs = { problems: [divergence] }
  const joins: Partial<NodeReport> = {
    state: 'catching-up',
    problems: [{ ...divergence, code: 'catching-up' }],
  }
  const silent: Partial<NodeReport> = { state: 'silent', heardMs: 12_000 }
  const alone: Partial<NodeReport> = { state: 'no-quorum', problems: [{ ...divergence, code: 'no-quorum' }] }

  const problems: Partial<NodeReport>[] = []
  for (const [problem, code] of [
    [lags, 'lagging'],
    [differs, 'diverged'],
    [joins, 'catching-up'],
    [silent, 'silent'],
  ] as const) {
    // Node 2 gets this problem and node 3 the previous one, which is less severe.
    problems.unshift(problem)
    is(summarizeGroup([{}, problem, problems[1] ?? {}]).code, code)
  }

  is(summarizeGroup([alone, silent]).code, 'no-quorum')
  equal(summarizeGroup([{}, differs]).message, 'Node 2: It differs. Look for a bug')
})

test('the fix for a silent voter depends on whether Corosync runs on its node', () => {
  const silent: Partial<NodeReport> = { state: 'silent', heardMs: 12_000 }

  match(summarizeGroup([{}, silent]).message, /^Node 2 has not reported for 12s\. Corosync runs there/)
  match(summarizeGroup([{}, {}, silent]).message, /^Node 3 has not reported for 12s\. Start the node/)
  match(summarizeGroup([{}, {}, { ...silent, heardMs: null }]).message, /^Node 3 has not reported yet/)
  equal(summarizeGroup([{}, {}, { ...silent, role: 'learner' }]), {
    ok: true,
    code: 'ok',
    message: 'All voters are ready',
  })
})

test('a missing direct connection is a problem only if it lasts, and the node is not silent', () => {
  const monitor = new DirectChannelMonitor()
  const nodes = [createReport(1), createReport(2), createReport(3, { state: 'silent' })]

  const check = (sampleCount: number, unconnectedIds: number[]): string => {
    for (let i = 0; i < sampleCount; i++) {
      monitor.sample({ unconnected: unconnectedIds.map((nodeid) => ({ nodeid, pid: 1 })) }, nodes)
    }
    return monitor.problems.map(({ message }) => message).join()
  }

  // A connection may be missing for 15 samples in a row. The count starts over once it is back.
  is(check(15, [2, 3]), '')
  match(check(1, [2, 3]), /node 2,/)
  is(check(1, [3]), '')
  is(check(15, [2]), '')
})

test.run()
