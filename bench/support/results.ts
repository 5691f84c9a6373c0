// Turns measurements into the rows of a benchmark's results. Most measurements are repeated, and each
// repetition is called a trial.

import type { Row } from '../../scripts/bench/bench.ts'

/** Creates a row for a single value. */
export function row(name: string, value: number, unit: string, better: Row['better'] = 'lower'): Row {
  return { name, value, unit, better }
}

/** Creates a row with the median of the trials and, if there are several, their range. */
export function medianRow(
  name: string,
  trials: readonly number[],
  unit: string,
  better: Row['better'] = 'lower',
): Row {
  const result = row(name, median(trials), unit, better)
  if (trials.length < 2) return result

  return { ...result, range: [Math.min(...trials), Math.max(...trials)], trials }
}

/**
 * Creates a row that compares a measurement with a baseline. Its value is the ratio of their medians, so that
 * a reader can recompute it, and its range spans the ratios within the single trials.
 */
export function ratioRow(
  name: string,
  trials: readonly number[],
  baseline: readonly number[],
  better: Row['better'] = 'lower',
): Row {
  const operands = [median(trials), median(baseline)] as const
  const ratios = medianRow(name, divideTrials(trials, baseline), '×', better)

  return { ...ratios, value: operands[0] / operands[1], operands }
}

/** Divides each trial's value by the baseline's value from the same trial. */
export function divideTrials(trials: readonly number[], baseline: readonly number[]): number[] {
  return trials.map((value, trial) => value / (baseline[trial] as number))
}

/** Subtracts the baseline's value from the same trial from each trial's value. */
export function subtractTrials(trials: readonly number[], baseline: readonly number[]): number[] {
  return trials.map((value, trial) => value - (baseline[trial] as number))
}

/** Returns one field of every trial. */
export function pluck<T, K extends keyof T>(trials: readonly T[], field: K): T[K][] {
  return trials.map((trial) => trial[field])
}

/** Returns the value below which the given fraction (0 to 1) of the values lie. */
export function quantile(values: readonly number[], fraction: number): number {
  if (values.length === 0) throw new RangeError('A quantile needs at least one value.')

  const sorted = Float64Array.from(values).sort()
  const index = Math.min(Math.floor(fraction * sorted.length), sorted.length - 1)
  return sorted[index] as number
}

/** For an even number of values, returns the higher of the two in the middle. */
export function median(values: readonly number[]): number {
  return quantile(values, 0.5)
}
