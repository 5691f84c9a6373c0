// Writes the results into docs/guides/performance.md and README.md, between two marks, and draws their plot.
// Each factor is relative to etcd, and is above 1 if Quorate is better.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import type { BenchResult, Row } from '../../scripts/bench/bench.ts'
import { formatVersions } from '../../scripts/bench/table.ts'
import { type Factor, plot } from './plot.ts'
import { nameRatio } from './rows.ts'
import {
  backgroundPutsPerSecond,
  backgroundResults,
  resultGroups,
  type SystemName,
  systems,
  type Titles,
  titles,
} from './workloads.ts'

type Rows = ReadonlyMap<string, Row>

const marked = /(?<=<!-- measured: written by the benchmark -->).*(?=<!-- measured: end -->)/s

/** The README shows these results, however they turn out. The plain operations come first. */
const summary = [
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

const allSystems = Object.keys(systems) as SystemName[]

export async function report(list: readonly Row[], versions: BenchResult['versions']): Promise<void> {
  const rows: Rows = new Map(list.map((row) => [row.name, row]))
  const groups = Object.entries(resultGroups)
  const panels = groups
    .map(([title, results]) => ({ title, points: listPoints(rows, results) }))
    .filter(({ points }) => points.length > 0)
  writeFileSync(join(root, 'docs/performance/ratios.svg'), await plot(panels))
  writeFileSync(
    join(root, 'docs/performance/results.json'),
    `${JSON.stringify({ versions, rows: list }, null, 2)}\n`,
  )
  replace('README.md', formatResults(rows, summary, ['client', 'embedded', 'etcd']))
  replace(
    'docs/guides/performance.md',
    '![The factors of all tables below, on a logarithmic axis](../performance/ratios.svg)',
    ...groups.flatMap(([title, results]) => [
      `### ${title}`,
      formatResults(rows, Object.keys(results), allSystems),
    ]),
    '### Further results',
    formatFurtherResults(rows),
    `${formatVersions(versions)}. [The raw results](../performance/results.json) have each trial.`,
  )
}

function replace(file: string, ...paragraphs: readonly string[]): void {
  const path = join(root, file)
  writeFileSync(path, readFileSync(path, 'utf8').replace(marked, `\n\n${paragraphs.join('\n\n')}\n\n`))
}

function findFactor(rows: Rows, system: SystemName, name: string): Factor | null {
  const row = rows.get(nameRatio(system, name, 'etcd'))
  if (row === undefined) return null
  const orient = (ratio: number): number => (row.better === 'higher' ? ratio : 1 / ratio)
  const range = (row.range ?? [row.value]).map(orient)
  return { median: orient(row.value), low: Math.min(...range), high: Math.max(...range) }
}

const listPoints = (rows: Rows, results: Titles) =>
  Object.entries(results).flatMap(([name, title]) =>
    allSystems.flatMap((system) => {
      const factor = findFactor(rows, system, name)
      const workload = title.replace(/, (ms|µs|s|MB)$/, '')
      return factor === null ? [] : [{ workload, system: systems[system], ...factor }]
    }),
  )

const digits = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const factorDigits = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 })

const formatTable = ([head = [], ...body]: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n')

/** Returns a table with a column for each of the `candidates` that has one of these results. */
function formatResults(rows: Rows, names: readonly string[], candidates: readonly SystemName[]): string {
  const columns = candidates.filter((system) => names.some((name) => rows.has(`${system}_${name}`)))
  const formatCell = (system: SystemName, name: string): string => {
    const row = rows.get(`${system}_${name}`)
    if (row === undefined) return ''
    const factor = findFactor(rows, system, name)
    return digits.format(row.value) + (factor === null ? '' : ` (${factorDigits.format(factor.median)}×)`)
  }
  return formatTable([
    ['', ...columns.map((system) => systems[system])],
    ...names.map((name) => [titles[name] as string, ...columns.map((system) => formatCell(system, name))]),
  ])
}

function formatFurtherResults(rows: Rows): string {
  const getValue = (name: string): number => (rows.get(name) as Row).value
  const backgroundRates = backgroundResults.flatMap((name) =>
    allSystems.flatMap((system) => rows.get(`${system}_${name}`)?.value ?? []),
  )
  return [
    `- During the reads with puts, each system achieved at least ${digits.format(Math.min(...backgroundRates))} of the ${digits.format(backgroundPutsPerSecond)} puts/s.`,
    `- Through the ring alone, the node that has missed 40 MB needs ${digits.format(getValue('ring_catch_up_s'))} s.`,
    `- One of nine replicas needs ${Math.round(100 * getValue('replica_cpu_9_vs_3'))} % of the CPU time that one of three needs for a put.`,
  ].join('\n')
}
