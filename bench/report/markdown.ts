// Formats the numbers and tables of the report. Next to each of Quorate's results is a factor, which says how
// many times better it is than the peer's.

import type { Row } from '../../scripts/bench/bench.ts'

type Result = Pick<Row, 'value' | 'better'>

/** Stands in for results that the saved run of a benchmark does not have. */
export const notMeasured = 'not measured yet'

const valueFormat = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const factorFormat = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 })

/** Formats a number with three significant digits, as in `4,630`. */
export function formatNumber(value: number): string {
  return valueFormat.format(value)
}

/** Returns the value that a reader sees when `formatNumber` has printed it. */
export function roundAsPrinted(value: number): number {
  return Number(formatNumber(value).replaceAll(',', ''))
}

/** Computes a factor from the two numbers as they are printed, so that a reader can check it. */
export function computeFactor(ours: Result, peerValue: number): number {
  const ratio = roundAsPrinted(ours.value) / roundAsPrinted(peerValue)
  return ours.better === 'higher' ? ratio : 1 / ratio
}

/** Formats one of Quorate's results with its factor, as in `4,630 (3.4×)`. */
export function formatWithFactor(ours: Result, peerValue: number): string {
  return `${formatNumber(ours.value)} (${factorFormat.format(computeFactor(ours, peerValue))}×)`
}

export function formatTable(header: readonly string[], body: readonly (readonly string[])[]): string {
  const separator = header.map(() => '---')
  return [header, separator, ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}
