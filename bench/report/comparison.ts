// The report's tables and plot for the comparison with other systems. Next to each of Quorate's results is a
// factor, which says how many times better it is than etcd's. A factor is computed from the two numbers as
// they are printed, so that a reader can check it.

import { ratioRowName, rowName } from '../compare/rows.ts'
import {
  backgroundPutsPerSecond,
  backgroundResults,
  type ResultTable,
  resultTables,
  resultTitles,
  type SystemName,
  systemNames,
  systemTitles,
} from '../compare/workloads.ts'
import { formatNumber, formatTable, notMeasured, roundAsPrinted } from './markdown.ts'
import { type Factor, type Point, plotFactors } from './plots.ts'
import type { RowsByName } from './raw-results.ts'

/** The README shows these results, however they turn out. The plain operations come first. */
const readmeResults = [
  'write_1_ms',
  'write_64_per_s',
  'read_64_per_s',
  'mixed_64_per_s',
  'lock_cycles_per_s',
  'fail_over_s',
  'restart_busy_s',
  'transfer_64_per_s',
  'transfer_apart_per_s',
  'counter_64_per_s',
]

const factorFormat = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 })

export function formatReadmeComparison(rows: RowsByName): string {
  return formatResults(rows, readmeResults, ['client', 'embedded', 'etcd'])
}

export function formatComparison(rows: RowsByName): string {
  const sections = resultTables.flatMap(({ heading, titles, systems }) => [
    `### ${heading}`,
    formatResults(rows, Object.keys(titles), systems),
  ])
  return [...sections, '### Notes on these tables', formatNotes(rows)].join('\n\n')
}

export function plotComparison(rows: RowsByName): Promise<string> {
  const panels = resultTables
    .filter(({ systems }) => systems.includes('etcd'))
    .map((table) => ({ title: table.heading, points: listPoints(rows, table) }))
  return plotFactors(panels)
}

/** Returns `null` if this result of the system was not compared with etcd. */
function findFactor(rows: RowsByName, system: SystemName, result: string): Factor | null {
  const ours = rows.get(rowName(system, result))
  const etcd = rows.get(rowName('etcd', result))
  const ratios = rows.get(ratioRowName(system, result, 'etcd'))
  if (ours === undefined || etcd === undefined || ratios === undefined) return null

  const toFactor = (ratio: number): number => (ours.better === 'higher' ? ratio : 1 / ratio)
  const value = toFactor(roundAsPrinted(ours.value) / roundAsPrinted(etcd.value))
  const range = (ratios.range ?? [ratios.value]).map(toFactor)
  return { value, low: Math.min(...range), high: Math.max(...range) }
}

function listPoints(rows: RowsByName, { titles, systems }: ResultTable): Point[] {
  const points: Point[] = []

  for (const [result, title] of Object.entries(titles)) {
    // A factor has no unit.
    const workload = title.replace(/, (ms|µs|s|MB)$/, '')
    for (const system of systems) {
      const factor = findFactor(rows, system, result)
      if (factor !== null) points.push({ workload, system: systemTitles[system], ...factor })
    }
  }

  return points
}

/** Formats a table with a line per result and a column per system, leaving out empty columns. */
function formatResults(rows: RowsByName, results: readonly string[], systems: readonly SystemName[]): string {
  const columns = systems.filter((system) => results.some((result) => rows.has(rowName(system, result))))
  if (columns.length < 2) return `This comparison was ${notMeasured}.`

  const formatCell = (system: SystemName, result: string): string => {
    const row = rows.get(rowName(system, result))
    if (row === undefined) return ''

    const value = formatNumber(row.value)
    const factor = columns.includes('etcd') ? findFactor(rows, system, result) : null
    return factor === null ? value : `${value} (${factorFormat.format(factor.value)}×)`
  }

  const body = results.map((result) => {
    const cells = columns.map((system) => formatCell(system, result))
    if (cells.join('') === '') cells[0] = notMeasured
    return [resultTitles[result] as string, ...cells]
  })
  return formatTable(['', ...columns.map((system) => systemTitles[system])], body)
}

function formatNotes(rows: RowsByName): string {
  const backgroundRates = backgroundResults
    .flatMap((result) => systemNames.map((system) => rows.get(rowName(system, result))))
    .flatMap((row) => row?.value ?? [])
  const lowestRate = formatNumber(Math.min(...backgroundRates))
  const offeredRate = formatNumber(backgroundPutsPerSecond)

  const transfers = (['client', 'etcd', 'zookeeper'] as const).map(
    (system) => `${systemTitles[system]}: ${formatTransferTime(rows, system)}`,
  )

  return [
    `- During the reads with puts, each system achieved at least ${lowestRate} of the ${offeredRate} puts/s.`,
    `- The transfer of the 40 MB takes the difference between the two rows of a restarted node. ${transfers.join('; ')}.`,
  ].join('\n')
}

function formatTransferTime(rows: RowsByName, system: SystemName): string {
  const start = rows.get(rowName(system, 'rejoin_s'))
  const total = rows.get(rowName(system, 'catch_up_s'))
  if (start === undefined || total === undefined) return notMeasured

  return `${formatNumber(roundAsPrinted(total.value) - roundAsPrinted(start.value))} s`
}
