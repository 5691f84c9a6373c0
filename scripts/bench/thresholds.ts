// Compares results with their thresholds, of which there are two kinds. A *goal* is what we set out to reach,
// and it stays as it is when we miss it. A *regression limit* was chosen afterwards, close to an earlier
// result, so meeting it only shows that nothing has become much slower.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import type { Row } from './bench.ts'

export interface Threshold {
  readonly kind: 'goal' | 'regression limit'

  /** A minimum, or a maximum where lower is better. */
  readonly value: number
}

/** Thresholds by row name. */
export type Thresholds = Readonly<Record<string, Threshold>>

/** Each file maps the names of benchmarks to their values by row name. */
const thresholdFiles = [
  { kind: 'goal', path: 'bench/goals.json' },
  { kind: 'regression limit', path: 'bench/regression-limits.json' },
] as const

export function readThresholds(bench: string): Thresholds {
  const thresholds: Record<string, Threshold> = {}

  for (const { kind, path } of thresholdFiles) {
    const byBench: Record<string, Record<string, number>> = JSON.parse(readFileSync(join(root, path), 'utf8'))
    for (const [name, value] of Object.entries(byBench[bench] ?? {})) thresholds[name] = { kind, value }
  }

  return thresholds
}

/** Returns whether a result meets its threshold, which NaN never does. */
export function meets({ value, better }: Row, threshold: Threshold): boolean {
  return better === 'higher' ? value >= threshold.value : value <= threshold.value
}

/** Returns a string such as `goal ≥ 0.95`. */
export function formatThreshold({ better }: Row, { kind, value }: Threshold): string {
  return `${kind} ${better === 'higher' ? '≥' : '≤'} ${value}`
}

/**
 * Returns a sentence for each row that misses its threshold or was measured twice, and for each threshold
 * without a row.
 */
export function findProblems(rows: readonly Row[], thresholds: Thresholds): string[] {
  const problems: string[] = []

  for (const row of rows) {
    const threshold = thresholds[row.name]
    if (threshold !== undefined && !meets(row, threshold)) {
      problems.push(
        `${row.name} is ${row.value} ${row.unit}, and misses its ${formatThreshold(row, threshold)}.`,
      )
    }
  }

  const names = rows.map(({ name }) => name)
  for (const [name, { kind }] of Object.entries(thresholds)) {
    if (!names.includes(name)) problems.push(`${name} has a ${kind} but was not measured.`)
  }
  for (const [index, name] of names.entries()) {
    if (names.indexOf(name) !== index) problems.push(`${name} was measured twice.`)
  }

  return problems
}
