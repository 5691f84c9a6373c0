// Writes the results into docs/performance.md and README.md, between two marks, and draws their plot.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type BenchResult, type JudgedRow, reaches } from '../../scripts/bench/bench.ts'
import { formatVersions } from '../../scripts/bench/table.ts'
import { root } from '../../scripts/root.ts'
import { type Advantage, plot } from './plot.ts'
import { comparisons, nameRatio } from './rows.ts'
import { allResults, mainResults, systems } from './workloads.ts'

type Find = (name: string) => JudgedRow | undefined

const marked = /(?<=<!-- measured: written by the benchmark -->).*(?=<!-- measured: end -->)/s
/** The summary has this many wins, and as many losses. */
const summaryLines = 4

export async function report(rows: readonly JudgedRow[], versions: BenchResult['versions']): Promise<void> {
  const find: Find = (name) => rows.find((row) => row.name === name)
  const folder = join(root, 'docs/performance')
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder)
  writeFileSync(join(folder, 'ratios.svg'), await plot(advantages(find, comparisons)))
  const summary = formatSummary(find)
  const image = (path: string): string => `![Wins and losses against etcd and Restate](${path}/ratios.svg)`
  replace('README.md', summary, image('docs/performance'))
  replace('docs/performance.md', summary, image('performance'), formatResults(find), formatVersions(versions))
}

function replace(file: string, ...paragraphs: readonly string[]): void {
  const path = join(root, file)
  writeFileSync(path, readFileSync(path, 'utf8').replace(marked, `\n\n${paragraphs.join('\n\n')}\n\n`))
}

function advantages(find: Find, pairs: readonly (typeof comparisons)[number][]): Advantage[] {
  return Object.entries(mainResults).flatMap(([name, title]) =>
    pairs.flatMap(([own, peer]) => {
      const row = find(nameRatio(own, name, peer))
      if (row === undefined) return []
      const favor = (ratio: number): number => (row.better === 'higher' ? ratio : 1 / ratio)
      const range = (row.range ?? [row.value]).map(favor)
      const factor = favor(row.value)
      const low = Math.min(...range)
      const high = Math.max(...range)
      const workload = title.replace(/, (ms|s|MB)$/, '')
      return [{ workload, comparison: `${systems[own]}, against ${systems[peer]}`, factor, low, high }]
    }),
  )
}

const digits = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const ratioDigits = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 })

const formatTable = ([head = [], ...body]: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n')

/** Lists the largest wins over etcd beside the largest losses. A workload counts once, with our own client if possible. */
function formatSummary(find: Find): string {
  const all = advantages(
    find,
    comparisons.filter(([own, peer]) => own !== 'embedded' && peer === 'etcd'),
  )
    .filter(({ workload }, place, list) => workload !== list[place - 1]?.workload)
    .sort((a, b) => b.factor - a.factor)
  const cell = (place: number, sign: 1 | -1): string => {
    const { workload, factor = 1 } = all.at(place) ?? {}
    const [better, worse] = workload?.startsWith('memory') ? ['smaller', 'larger'] : ['faster', 'slower']
    return factor ** sign > 1
      ? `**${ratioDigits.format(factor ** sign)} × ${sign > 0 ? better : worse}:** ${workload}`
      : ''
  }
  return formatTable([
    ['largest wins over etcd', 'largest losses to etcd'],
    ...Array.from({ length: summaryLines }, (_, place) => [cell(place, 1), cell(-1 - place, -1)]),
  ])
}

function formatResults(find: Find): string {
  /** @param ratios name of each ratio's row, with the name of its baseline */
  const cell = (name: string, ratios: readonly (readonly [string, string])[]): string => {
    const row = find(name)
    if (row === undefined) return ''
    const remarks = ratios.flatMap(([ratioName, baseline]) => {
      const ratio = find(ratioName)
      return ratio === undefined ? [] : [`${ratioDigits.format(ratio.value)} × ${baseline}${judge(ratio)}`]
    })
    return `${digits.format(row.value)}${remarks.length > 0 ? ` (${remarks.join('; ')})` : ''}`
  }
  const ratiosOf = (system: string, name: string): [string, string][] =>
    Object.entries({ ...systems, ring: 'the ring alone' }).map(([peer, title]) => [
      nameRatio(system, name, peer),
      title,
    ])
  const columns = Object.keys(systems)
  return formatTable([
    ['', ...Object.values(systems)],
    ...Object.entries(allResults).map(([name, title]) => [
      title,
      ...columns.map((system) => cell(`${system}_${name}`, ratiosOf(system, name))),
    ]),
    [
      'CPU time of one of nine replicas for a put, µs',
      cell('replica_cpu_9_us', [['replica_cpu_9_vs_3', 'one of three']]),
      ...columns.slice(1).map(() => ''),
    ],
  ])
}

function judge(row: JudgedRow): string {
  if (row.goal === undefined) return ''
  const goal = `goal ${row.better === 'higher' ? '≥' : '≤'} ${row.goal}`
  return reaches(row, row.goal) ? `, ${goal}` : `, **misses the ${goal}**`
}
