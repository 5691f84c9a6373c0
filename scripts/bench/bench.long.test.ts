import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import type { Row } from './bench.ts'
import { formatTable, formatValue } from './table.ts'
import { findProblems, readThresholds, type Threshold } from './thresholds.ts'

const throughput: Row = { name: 'throughput', value: 0.95, unit: '×', better: 'higher' }
const latency: Row = { name: 'latency', value: 1.15, unit: '×', better: 'lower' }

const goal = (value: number): Threshold => ({ kind: 'goal', value })
const limit = (value: number): Threshold => ({ kind: 'regression limit', value })

test('a result that equals its threshold meets it', () => {
  equal(findProblems([throughput, latency], { throughput: goal(0.95), latency: limit(1.15) }), [])
})

test('a result misses its threshold if it is too low or too high', () => {
  equal(findProblems([throughput, latency], { throughput: goal(0.96), latency: limit(1.1) }), [
    'throughput is 0.95 ×, and misses its goal ≥ 0.96.',
    'latency is 1.15 ×, and misses its regression limit ≤ 1.1.',
  ])
})

test('NaN misses every threshold', () => {
  for (const row of [throughput, latency]) {
    is(findProblems([{ ...row, value: Number.NaN }], { [row.name]: goal(1) }).length, 1)
  }
})

test('missing and duplicate results are reported', () => {
  match(findProblems([latency], { throughput: goal(1) }).join(), 'throughput has a goal but was not measured')
  match(findProblems([latency, latency], {}).join(), 'measured twice')
})

test('a benchmark may have both kinds of thresholds, or none', () => {
  const kinds = Object.values(readThresholds('compare')).map(({ kind }) => kind)

  equal([...new Set(kinds)], ['goal', 'regression limit'])
  equal(readThresholds('no such bench'), {})
})

test('the table is aligned and shows which rows meet their threshold', () => {
  const rows: Row[] = [
    { name: 'throughput', value: 1234.5, unit: 'msg/s', better: 'higher' },
    { name: 'ratio', value: 0.5, unit: '×', better: 'higher' },
    { name: 'p50', value: 1.1, unit: 'ms', better: 'lower' },
  ]

  const table = formatTable(rows, { ratio: goal(0.95), p50: limit(1.15) })

  equal(table.split('\n'), [
    '             value  unit   threshold',
    'throughput    1235  msg/s',
    'ratio       0.5000  ×      goal ≥ 0.95              MISSED',
    'p50          1.100  ms     regression limit ≤ 1.15  ok',
  ])
})

test('the table shows the range of repeated measurements', () => {
  const table = formatTable([{ ...latency, range: [1.1, 30] }, latency], {})

  equal(table.split('\n'), [
    '         value  unit  from … to      threshold',
    'latency  1.150  ×     1.100 … 30.00',
    'latency  1.150  ×',
  ])
})

for (const [value, text] of [
  [0, '0.000'],
  [1234567, '1234567'],
  [12.3456, '12.35'],
  [0.00012345, '0.000123'],
  [-2.34567, '-2.346'],
] as const) {
  test(`${value} is printed as ${text}`, () => is(formatValue(value), text))
}

test.run()
