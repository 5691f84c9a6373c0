// Publishes the results of the comparison: the tables in README.md and docs/guides/performance.md, the plot,
// and the raw data. Next to each of Quorate's results is a factor, which says how many times better it is
// than etcd's.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import type { BenchResult, Row } from '../../scripts/bench/bench.ts'
import { formatVersions } from '../../scripts/bench/table.ts'
import { type Factor, type Point, plot } from './plot.ts'
import { ratioRowName, rowName } from './rows.ts'
import {
  backgroundPutsPerSecond,
  backgroundResults,
  resultGroups,
  resultTitles,
  type SystemName,
  systemNames,
  systemTitles,
  type Titles,
} from './workloads.ts'

type RowsByName = ReadonlyMap<string, Row>

const generatedSection = /(?<=<!-- measured: written by the benchmark -->).*(?=<!-- measured: end -->)/s

/** The README shows these results, however they turn out. The plain operations come first. */
const readmeResults = [
  'write_1_ms',
  'write_1_p99_ms',
  'untuned_1_ms',
  'write_64_per_s',
  'read_64_per_s',
  'lock_cycles_per_s',
  'fail_over_s',
  'restart_busy_s',
  'transfer_64_per_s',
  'counter_64_per_s',
]

const valueFormat = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const factorFormat = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 })

export async function report(rows: readonly Row[], versions: BenchResult['versions']): Promise<void> {
  const rowsByName: RowsByName = new Map(rows.map((row) => [row.name, row]))

  writeFileSync(join(root, 'docs/performance/ratios.svg'), await plotFactors(rowsByName))
  writeFileSync(
    join(root, 'docs/performance/results.json'),
    `${JSON.stringify({ versions, rows }, null, 2)}\n`,
  )

  replaceGeneratedSection(
    'README.md',
    formatResults(rowsByName, readmeResults, ['client', 'embedded', 'etcd']),
  )
  replaceGeneratedSection('docs/guides/performance.md', formatGuide(rowsByName, versions))
}

function replaceGeneratedSection(file: string, markdown: string): void {
  const path = join(root, file)
  const page = readFileSync(path, 'utf8')
  writeFileSync(path, page.replace(generatedSection, `\n\n${markdown}\n\n`))
}

/** Returns `null` if this result of the system was not compared with etcd. */
function findFactor(rows: RowsByName, system: SystemName, result: string): Factor | null {
  const row = rows.get(ratioRowName(system, result, 'etcd'))
  if (row === undefined) return null

  const toFactor = (ratio: number): number => (row.better === 'higher' ? ratio : 1 / ratio)
  const range = (row.range ?? [row.value]).map(toFactor)
  return { median: toFactor(row.value), low: Math.min(...range), high: Math.max(...range) }
}

function plotFactors(rows: RowsByName): Promise<string> {
  const panels = Object.entries(resultGroups)
    .map(([heading, titles]) => ({ title: heading, points: listPoints(rows, titles) }))
    .filter(({ points }) => points.length > 0)
  return plot(panels)
}

function listPoints(rows: RowsByName, titles: Titles): Point[] {
  const points: Point[] = []

  for (const [result, title] of Object.entries(titles)) {
    // A factor has no unit.
    const workload = title.replace(/, (ms|µs|s|MB)$/, '')
    for (const system of systemNames) {
      const factor = findFactor(rows, system, result)
      if (factor !== null) points.push({ workload, system: systemTitles[system], ...factor })
    }
  }

  return points
}

function formatGuide(rows: RowsByName, versions: BenchResult['versions']): string {
  const sections = Object.entries(resultGroups).flatMap(([heading, titles]) => [
    `### ${heading}`,
    formatResults(rows, Object.keys(titles), systemNames),
  ])

  return [
    '![The factors of all tables below, on a logarithmic axis](../performance/ratios.svg)',
    ...sections,
    '### Further results',
    formatFurtherResults(rows),
    `${formatVersions(versions)}. [The raw results](../performance/results.json) have each trial.`,
  ].join('\n\n')
}

/** Formats a Markdown table with a line per result and a column per system, leaving out empty columns. */
function formatResults(rows: RowsByName, results: readonly string[], systems: readonly SystemName[]): string {
  const columns = systems.filter((system) => results.some((result) => rows.has(rowName(system, result))))

  const header = ['', ...columns.map((system) => systemTitles[system])]
  const separator = header.map(() => '---')
  const body = results.map((result) => [
    resultTitles[result],
    ...columns.map((system) => formatCell(rows, system, result)),
  ])

  return [header, separator, ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

function formatCell(rows: RowsByName, system: SystemName, result: string): string {
  const row = rows.get(rowName(system, result))
  if (row === undefined) return ''

  const value = valueFormat.format(row.value)
  const factor = findFactor(rows, system, result)
  return factor === null ? value : `${value} (${factorFormat.format(factor.median)}×)`
}

function formatFurtherResults(rows: RowsByName): string {
  const getValue = (name: string): number => (rows.get(name) as Row).value
  const backgroundRates = backgroundResults
    .flatMap((result) => systemNames.map((system) => rowName(system, result)))
    .filter((name) => rows.has(name))
    .map(getValue)

  const lowestRate = valueFormat.format(Math.min(...backgroundRates))
  const offeredRate = valueFormat.format(backgroundPutsPerSecond)
  const ringCatchUpS = valueFormat.format(getValue('ring_catch_up_s'))
  const cpuPercent = Math.round(100 * getValue('replica_cpu_9_vs_3'))

  return [
    `- During the reads with puts, each system achieved at least ${lowestRate} of the ${offeredRate} puts/s.`,
    `- Through the ring alone, the node that has missed 40 MB needs ${ringCatchUpS} s.`,
    `- One of nine replicas needs ${cpuPercent} % of the CPU time that one of three needs for a put.`,
  ].join('\n')
}
