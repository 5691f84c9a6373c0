import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { missedGoals, type Row, readGoals, withGoals } from './bench.ts'
import { formatTable, formatValue } from './table.ts'

const throughput: Row = { name: 'throughput', value: 0.95, unit: '×', better: 'higher' }
const latency: Row = { name: 'latency', value: 1.15, unit: '×', better: 'lower' }

test('a result that equals its goal meets it', () => {
  equal(missedGoals([throughput, latency], { throughput: 0.95, latency: 1.15 }), [])
})

test('a result misses its goal if it is too low or too high', () => {
  equal(missedGoals([throughput], { throughput: 0.96 }), ['throughput is 0.95 ×; the goal is ≥ 0.96.'])
  equal(missedGoals([latency], { latency: 1.1 }), ['latency is 1.15 ×; the goal is ≤ 1.1.'])
})

test('NaN misses every goal', () => {
  for (const row of [throughput, latency]) {
    is(missedGoals([{ ...row, value: Number.NaN }], { [row.name]: 1 }).length, 1)
  }
})

test('missing and duplicate results are reported', () => {
  match(missedGoals([latency], { throughput: 1 }).join(), 'throughput has a goal but was not measured')
  match(missedGoals([latency, latency], {}).join(), 'measured twice')
})

test('rows without a goal stay unchanged', () => {
  equal(withGoals([throughput, latency], { latency: 2 }), [throughput, { ...latency, goal: 2 }])
})

test('bench/goals.json need not have goals for every benchmark', () => {
  equal(readGoals('no such bench'), {})
  ok(Object.keys(readGoals('transport')).length > 0)
})

test('the table is aligned and shows which rows reach their goal', () => {
  const table = formatTable([
    { name: 'throughput', value: 1234.5, unit: 'msg/s', better: 'higher' },
    { name: 'ratio', value: 0.5, unit: '×', better: 'higher', goal: 0.95 },
    { name: 'p50', value: 1.1, unit: 'ms', better: 'lower', goal: 1.15 },
  ])

  equal(table.split('\n'), [
    '             value  unit   goal',
    'throughput    1235  msg/s',
    'ratio       0.5000  ×      ≥ 0.95  MISSED',
    'p50          1.100  ms     ≤ 1.15  ok',
  ])
})

test('the table shows the range of repeated measurements', () => {
  const table = formatTable([{ ...latency, range: [1.1, 30] }, latency])

  equal(table.split('\n'), [
    '         value  unit  from … to      goal',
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
