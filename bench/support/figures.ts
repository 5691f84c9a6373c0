// Makes the rows of a benchmark's results. A figure that was measured several times gets its median and
// range.

import type { Row } from '../../scripts/bench/bench.ts'

/** A row with one value. Lower is better by default. */
export function row(name: string, value: number, unit: string, better: Row['better'] = 'lower'): Row {
  return { name, value, unit, better }
}

/** A row with the median and the range of the values. Lower is better by default. */
export function figure(
  name: string,
  values: readonly number[],
  unit: string,
  better: Row['better'] = 'lower',
): Row {
  const middle = row(name, median(values), unit, better)
  return values.length < 2
    ? middle
    : { ...middle, range: [Math.min(...values), Math.max(...values)], trials: values }
}

/**
 * A row with the ratio of two figures. Each of `values` is divided by the value at the same place in
 * `others`. If the host was slow while both were measured, their ratio hardly changes.
 */
export function ratio(
  name: string,
  values: readonly number[],
  others: readonly number[],
  better: Row['better'] = 'lower',
): Row {
  return figure(
    name,
    values.map((value, trial) => value / (others[trial] as number)),
    '×',
    better,
  )
}

/** Returns the value below which `part` (0 to 1) of the values lie. */
export function quantile(values: readonly number[], part: number): number {
  if (values.length === 0) throw new RangeError('A quantile needs at least one value.')
  const sorted = Float64Array.from(values).sort()
  return sorted[Math.min(Math.floor(part * sorted.length), sorted.length - 1)] as number
}

/** If the number of values is even, returns the upper of the two in the middle. */
export function median(values: readonly number[]): number {
  return quantile(values, 0.5)
}
