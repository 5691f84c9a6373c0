// The report's tables and plot for the comparison of our services with etcd.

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
import { findPeakRate } from './load.ts'
import {
  computeFactor,
  formatNumber,
  formatTable,
  formatWithFactor,
  notMeasured,
  roundAsPrinted,
} from './markdown.ts'
import { type Factor, type Point, plotFactors } from './plots.ts'
import type { RowsByName } from './raw-results.ts'

/** The README shows these results however they turn out, as well as the peak rate and our worst result. */
const readmeResults = [
  'write_1_ms',
  'read_64_per_s',
  'mixed_64_per_s',
  'lock_cycles_per_s',
  'counter_64_per_s',
  'fail_over_s',
]

/** @param loadRows the results of the benchmark `load`, which is the only one that saturates etcd */
export function formatReadmeComparison(rows: RowsByName, loadRows: RowsByName): string {
  const columns = ['client', 'etcd'] as const
  const results = new Set([...readmeResults, findWorstResult(rows)])

  const etcdPeak = findPeakRate(loadRows, 'etcd')
  const ourPeak = { value: findPeakRate(loadRows, 'client'), better: 'higher' } as const
  const peakLine = [
    'puts/s at the peak of a rising load',
    formatWithFactor(ourPeak, etcdPeak),
    formatNumber(etcdPeak),
  ]

  const lines = [...results].map((result) => formatLine(rows, result, columns))
  return formatTable(['', "Quorate's services", 'etcd'], [peakLine, ...lines])
}

/** Returns the result in which our own client is furthest behind etcd. */
function findWorstResult(rows: RowsByName): string {
  const factorOf = (result: string): number =>
    findFactor(rows, 'client', result)?.value ?? Number.POSITIVE_INFINITY

  return Object.keys(resultTitles).reduce((worst, next) => (factorOf(next) < factorOf(worst) ? next : worst))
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
  const range = (ratios.range ?? [ratios.value]).map(toFactor)
  return { value: computeFactor(ours, etcd.value), low: Math.min(...range), high: Math.max(...range) }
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

  const lines = results.map((result) => formatLine(rows, result, columns))
  return formatTable(['', ...columns.map((system) => systemTitles[system])], lines)
}

function formatLine(rows: RowsByName, result: string, columns: readonly SystemName[]): string[] {
  const title = resultTitles[result]
  if (title === undefined) throw new Error(`The comparison has no result named ${result}`)

  const etcd = columns.includes('etcd') ? rows.get(rowName('etcd', result)) : undefined

  const cells = columns.map((system) => {
    const row = rows.get(rowName(system, result))
    if (row === undefined) return ''

    const hasFactor = etcd !== undefined && findFactor(rows, system, result) !== null
    return hasFactor ? formatWithFactor(row, etcd.value) : formatNumber(row.value)
  })
  if (cells.join('') === '') cells[0] = notMeasured

  return [title, ...cells]
}

function formatNotes(rows: RowsByName): string {
  const backgroundRates = backgroundResults
    .flatMap((result) => systemNames.map((system) => rows.get(rowName(system, result))))
    .flatMap((row) => row?.value ?? [])
  const lowestRate = formatNumber(Math.min(...backgroundRates))
  const offeredRate = formatNumber(backgroundPutsPerSecond)

  const transfers = (['client', 'etcd'] as const).map(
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
