// Tests the problems that services report, and the timeline that records them.

import type { NodeReport, Problem } from '@quorate/client'
import { QuorateError, type ReplicaStatus } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { checkQuota, type FindProblems, type FoundProblem } from '../../service/reports.ts'
import { findExpiring } from '../tokens/expiry.ts'
import { Problems } from './problems.ts'
import { Timeline } from './timeline.ts'

const failing = (name: string): FoundProblem => ({
  code: 'failing',
  message: `${name} fails`,
  hint: 'Fix it',
  subject: { kind: 'jobs', name },
})

function trackProblems(...finders: readonly FindProblems[]) {
  const timeline = new Timeline(null)
  const problems = new Problems(timeline)
  for (const find of finders) problems.add(find, {})

  const check = (primary = true): string[] => {
    problems.check({ primary, self: { nodeid: 1 } } as ReplicaStatus)
    problems.recordChanges({ problems: problems.listForGroup(null), nodes: [] })
    return problems.listForGroup(null).map(({ message }) => message)
  }

  return { problems, check, events: () => timeline.since(0).map(({ message }) => message) }
}

test('a lasting problem is recorded once when it starts, and once when it is resolved', () => {
  let names = ['a', 'brief']
  const { check, events } = trackProblems(() => names.map(failing))

  // A problem is recorded only if two checks find it, so 'brief' causes no event.
  check()
  names = ['a']
  for (const _ of [1, 2, 3]) check()
  names = []

  equal(check(false), ['a fails'], 'A node without a majority has no newer state')
  equal(check(), [])
  equal(events(), ['a fails. Fix it', 'Resolved: a fails'])
})

test('an identity with prefixes sees only the problems of its own names', () => {
  const { problems, check } = trackProblems(() => [
    failing('shop/a'),
    failing('bank/a'),
    ...checkQuota('store', 'It', 9, 10, ''),
  ])

  is(check().length, 3)

  const listVisible = (prefixes: Record<string, string[]>) =>
    problems.listForGroup(prefixes).map(({ message }) => message)
  equal([listVisible({ jobs: ['shop/'] }), listVisible({ keys: ['shop/'] })], [['shop/a fails'], []])
})

test('many problems are counted, and a check that throws hides no others', () => {
  const fail = (error: Error) => (): never => {
    throw error
  }
  const many = () => Array.from({ length: 25 }, (_, index) => failing(`${index}`))

  const found = trackProblems(
    fail(new Error('a bug')),
    fail(new QuorateError('Rejected', 'Other version')),
    many,
  ).check()

  // The list has the bug, the first 10 of the 25 problems, and a line that counts the rest.
  is(found.length, 12)
  match(`${found[0]} ${found.at(-1)}`, /a bug 15 more problems/)
})

test('a flood of one event kind is bounded, and evicts no other kind', () => {
  const timeline = new Timeline(null)

  timeline.record({ kind: 'ring', level: 'info', message: 'first' })
  for (let count = 0; count < 10_000; count++) {
    timeline.record({ kind: 'run', level: 'warn', message: 'x'.repeat(5_000) })
  }

  const [first, ...runs] = timeline.since(0)

  // A kind is limited to 100 events, and a message to 1,000 characters plus an ellipsis.
  equal([first?.message, runs.length, runs.at(-1)?.id, runs[0]?.message.length], ['first', 100, 101, 1_001])
})

test('only the last credential of an identity is reported, shortly before it expires', () => {
  const dayMs = 86_400_000

  const countExpiring = (
    ...validities: readonly (readonly [ageDays: number, leftDays: number | null])[]
  ): number => {
    const credentials = validities.map(([age, left]) => ({
      id: '',
      kind: 'token' as const,
      createdBy: '',
      createdAtMs: Date.now() - age * dayMs,
      expiresAtMs: left === null ? null : Date.now() + left * dayMs,
    }))
    return findExpiring({ name: 'shop', role: 'client', prefixes: null, credentials }).length
  }

  // The warning covers the last quarter of the validity period, but at most 14 days.
  equal([countExpiring([80, 10]), countExpiring([6, 1])], [1, 1])
  equal(
    [
      countExpiring([70, 20]), // More than 14 days are left.
      countExpiring([1, 6]), // More than a quarter is left.
      countExpiring([0.9, 0.01]), // A credential for a day or less is meant to expire.
      countExpiring([90, -1]), // It has already expired.
      countExpiring(),
    ],
    [0, 0, 0, 0, 0],
  )

  // Another credential of the identity lasts longer, or never expires.
  equal([countExpiring([80, 10], [1, 89]), countExpiring([1, null], [80, 10])], [0, 0])
})

test('a check is cheap, no matter how many problems there are', () => {
  let count = 0
  const { check } = trackProblems(function* () {
    while (count < 20_000) yield failing(`${count++}`)
  })

  match(`${check().at(-1)}`, /^At least 100 more problems/)

  // The check lists 10 problems, counts another 100, and then stops.
  is(count, 110)
})

test('a problem without a hint does not crash the node', () => {
  match(
    `${trackProblems(() => [{ code: 'odd', message: 'It is odd' } as FoundProblem]).check()}`,
    /check .* failed/,
  )
})

const onNode = (code: string, node: number | null): Problem => ({
  code,
  node,
  message: code,
  hint: 'Fix it',
  isCritical: true,
})

/** Returns a function that shows a status twice, and returns the new events. */
function trackStatus() {
  const { problems, events } = trackProblems()

  return (shown: readonly Problem[], node2: Partial<NodeReport>): string[] => {
    const eventCount = events().length
    const nodes = [
      { node: 1, state: 'ready', problems: [], nodeList: [1, 2] },
      { node: 2, problems: [], nodeList: [1, 2], ...node2 },
    ] as NodeReport[]

    for (const _ of [1, 2]) problems.recordChanges({ problems: shown, nodes })
    return events().slice(eventCount)
  }
}

test('a dead node is resolved when it reports, and not when a worse problem hides it', () => {
  const show = trackStatus()

  equal(show([onNode('silent', 2)], { state: 'silent' }), ['silent. Fix it'])
  equal(show([], { state: 'silent' }), [])
  equal(show([onNode('silent', 2)], { state: 'silent' }), [])
  equal(show([], { state: 'ready' }), ['Resolved: silent'])
})

test("a node's problem is resolved only when its report shows that", () => {
  const show = trackStatus()
  const diskFull = onNode('disk-full', 2)
  show([diskFull, onNode('lagging', 2)], { state: 'ready', problems: [diskFull] })

  equal(show([], { state: 'silent' }), [])
  equal(show([], { state: 'no-quorum', problems: [diskFull] }), [])
  equal(show([], { state: 'ready' }), ['Resolved: disk-full', 'Resolved: lagging'])
})

test('different node lists are not resolved by the death of the node that differs', () => {
  const show = trackStatus()
  show([onNode('node-lists', null)], { state: 'ready', nodeList: [1, 2, 3] })

  equal(show([], { state: 'silent', nodeList: [1, 2, 3] }), [])
  equal(show([], { state: 'ready' }), ['Resolved: node-lists'])
})

test('a problem is not resolved because its check fails, or because others crowd it out', () => {
  const others = Array.from({ length: 10 }, (_, index) => failing(`${index}`))
  const throwDuringUpgrade = (): never => {
    throw new QuorateError('Rejected', 'Other version')
  }

  for (const findLater of [throwDuringUpgrade, () => [...others, failing('a')]]) {
    let find: FindProblems = () => [failing('a')]
    const { check, events } = trackProblems(() => find())
    for (const _ of [1, 2]) check()

    find = findLater
    for (const _ of [1, 2]) check()

    not(events().includes('Resolved: a fails'))
  }
})

test.run()
