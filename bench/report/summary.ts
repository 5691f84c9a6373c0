// The report's table of single results, and its line about the measured commits.

import { benchNames, loadBench, type Row } from '../../scripts/bench/bench.ts'
import { formatNumber, formatTable, notMeasured, roundAsPrinted } from './markdown.ts'
import { readRawResults, readRows } from './raw-results.ts'

/** Formats a table of the benchmarks' published results. */
export async function formatSummary(): Promise<string> {
  const body: string[][] = []

  for (const bench of benchNames()) {
    const { published } = await loadBench(bench)
    const rows = readRows(bench)

    for (const [name, title] of Object.entries(published)) {
      body.push([`\`${bench}\``, title, ...formatResult(rows.get(name))])
    }
  }

  return formatTable(['benchmark', 'measurement', 'result', 'range of the trials'], body)
}

/** Returns the cells for the result and its range. */
function formatResult(row: Row | undefined): [string, string] {
  if (row === undefined) return [notMeasured, '']

  const range = row.range?.map((value) => formatNumber(value)).join(' to ') ?? ''
  return [formatMeasurement(row), range]
}

function formatMeasurement({ value, unit, operands }: Row): string {
  if (operands === undefined) return `${formatNumber(value)} ${unit}`.replace(' ×', '×')

  const [dividend, divisor] = operands
  const ratio = roundAsPrinted(dividend) / roundAsPrinted(divisor)
  return `${formatNumber(dividend)} / ${formatNumber(divisor)} = ${formatNumber(ratio)}×`
}

/** Dates the results in one line, and links to the raw files, which list all other versions. */
export function formatSources(): string {
  const linksBySetup = new Map<string, string[]>()

  for (const bench of benchNames()) {
    const results = readRawResults(bench)
    if (results === null) continue

    const { quorate, node, cpu } = results.versions
    const setup = `Quorate ${quorate} at commit ${results.commit}, Node.js ${node}, ${cpu}`
    const links = linksBySetup.get(setup) ?? []
    linksBySetup.set(setup, [...links, `[${bench}](../performance/${bench}.json)`])
  }

  const sources = [...linksBySetup].map(([setup, links]) => `${links.join(', ')} (${setup})`)
  return `The raw results are ${sources.join('; ')}.`
}
