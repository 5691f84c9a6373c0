// The report's lists of single results, with their goals and regression limits, and of the measured commits.

import { benchNames, loadBench, type Row } from '../../scripts/bench/bench.ts'
import { formatVersions } from '../../scripts/bench/table.ts'
import { formatThreshold, meets, readThresholds, type Threshold } from '../../scripts/bench/thresholds.ts'
import { formatNumber, formatTable, notMeasured, roundAsPrinted } from './markdown.ts'
import { readRawResults, readRows } from './raw-results.ts'

/**
 * Formats a table of the benchmarks' published results. It also lists every other result that has missed its
 * threshold, so that choosing what to publish cannot hide a miss.
 */
export async function formatSummary(benches: readonly string[]): Promise<string> {
  const body: string[][] = []

  for (const bench of benches) {
    const { published } = await loadBench(bench)
    const rows = readRows(bench)
    const thresholds = readThresholds(bench)

    for (const [name, title] of Object.entries(published)) {
      body.push([`\`${bench}\``, title, ...formatResult(rows.get(name), thresholds[name])])
    }

    for (const [name, row] of rows) {
      const threshold = thresholds[name]
      const isUnlistedMiss = !(name in published) && threshold !== undefined && !meets(row, threshold)
      if (isUnlistedMiss) body.push([`\`${bench}\``, `\`${name}\``, ...formatResult(row, threshold)])
    }
  }

  return formatTable(['benchmark', 'measurement', 'result', 'range of the trials', 'threshold'], body)
}

/** Returns the cells for the result, its range and its threshold. */
function formatResult(row: Row | undefined, threshold: Threshold | undefined): [string, string, string] {
  if (row === undefined) return [notMeasured, '', '']

  const result = formatMeasurement(row)
  const range = row.range?.map((value) => formatNumber(value)).join(' to ') ?? ''
  if (threshold === undefined) return [result, range, '']

  const verdict = meets(row, threshold) ? 'met' : '**missed**'
  return [result, range, `${formatThreshold(row, threshold)}: ${verdict}`]
}

function formatMeasurement({ value, unit, operands }: Row): string {
  if (operands === undefined) return `${formatNumber(value)} ${unit}`.replace(' ×', '×')

  const [dividend, divisor] = operands
  const ratio = roundAsPrinted(dividend) / roundAsPrinted(divisor)
  return `${formatNumber(dividend)} / ${formatNumber(divisor)} = ${formatNumber(ratio)}×`
}

/** Links to the raw results. Benchmarks that ran on the same commit and the same software share a line. */
export function formatSources(): string {
  const linksBySetup = new Map<string, string[]>()

  for (const bench of benchNames()) {
    const results = readRawResults(bench)
    if (results === null) continue

    const setup = `commit ${results.commit}, ${formatVersions(results.versions)}`
    const links = linksBySetup.get(setup) ?? []
    linksBySetup.set(setup, [...links, `[${bench}](../performance/${bench}.json)`])
  }

  return [...linksBySetup].map(([setup, links]) => `- ${links.join(', ')}: ${setup}`).join('\n')
}
