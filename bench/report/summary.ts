// The report's table of single results, and its line about the measured commits.

import { benchNames, loadBench, type Row } from '../../scripts/bench/bench.ts'
import { formatNumber, formatTable, notMeasured, roundAsPrinted } from './markdown.ts'
import { readRawResults, readRows } from './raw-results.ts'

/** Results that repeat another table, or that no user decides by. */
const omittedResults: Readonly<Record<string, readonly string[]>> = {
  compare: [
    'replica_cpu_9_vs_3',
    'embedded_write_1_vs_minimal_node',
    'client_restart_busy_vs_empty',
    'client_counter_64_vs_etcd',
    'client_transfer_256_vs_etcd',
  ],
  jobs: ['page_p99_ms'],
  replica: ['commits_per_s_256', 'commits_per_s_3x256', 'commit_p50_over_rtt', 'transfer_p99_over_idle'],
  settings: ['slowest_change_ms'],
  storage: [
    'durable_commits_per_s_256',
    'durable_p50_us',
    'amplification_10000',
    'amplification_10000_with_zeros',
    'restart_s',
    'restart_replayed_s',
  ],
  tables: ['first_snapshot_pause_ms'],
}

/** Formats a table of the benchmarks' published results. */
export async function formatSummary(): Promise<string> {
  const body: string[][] = []

  for (const bench of benchNames()) {
    const { published } = await loadBench(bench)
    const rows = readRows(bench)

    for (const [name, title] of Object.entries(published)) {
      if (omittedResults[bench]?.includes(name)) continue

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
