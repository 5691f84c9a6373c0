// Replays the metrics of real nodes against our alert rules, using Prometheus' promtool.

import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from './workspace.ts'

export const rulesPath: string = join(root, 'packages/monitor/alerts.yml')

/** Path of Prometheus' tool for rules and metrics, which `npm run test:long` installs. */
export const promtoolPath = '/opt/quorate-peers/promtool'

/** Why tests that need promtool must be skipped; `undefined` if they can run. */
export const promtoolProblem: string | undefined = existsSync(promtoolPath)
  ? undefined
  : `It needs ${promtoolPath}, which "npm run test:long" installs as root on Debian.`

/** Each node's response to /metrics, or `null` for a node that cannot be scraped. */
export type Scrapes = readonly (string | null)[]

/** A period during which every scrape returns the same result. */
export interface Phase {
  readonly scrapes: Scrapes
  readonly minutes: number
}

/**
 * Replays `before` for 10 minutes and then `during` for 30. Returns the sorted names of the alerts that
 * fired at any time.
 *
 * @throws {Error} if promtool fails, for example because a rule is malformed
 */
export const listFiringAlerts = (before: Scrapes, during: Scrapes): Promise<string[]> =>
  playPhases([
    { scrapes: before, minutes: 10 },
    { scrapes: during, minutes: 30 },
  ])

/** Like `listFiringAlerts`, for any sequence of phases. Prometheus scrapes and evaluates once a minute. */
export async function playPhases(phases: readonly Phase[]): Promise<string[]> {
  const samplesByMinute = phases.flatMap(({ scrapes, minutes }) =>
    Array<Samples>(minutes).fill(readScrapes(scrapes)),
  )
  const totalMinutes = samplesByMinute.length

  const seriesNames = new Set(samplesByMinute.flatMap((samples) => [...samples.keys()]))
  const series = [...seriesNames].map((name) => ({
    series: name,
    // Prometheus marks a series as stale as soon as a scrape lacks it.
    values: samplesByMinute.map((samples) => samples.get(name) ?? 'stale').join(' '),
  }))

  // promtool cannot print a query's result, so we assert that no alert fired and parse its error message.
  const query = {
    expr: `count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[${totalMinutes}m]))`,
    eval_time: `${totalMinutes - 1}m`,
    exp_samples: [],
  }
  const { isOk, output } = await testRules({ input_series: series, promql_expr_test: [query] })

  const fired = [...output.matchAll(/\{alertname="(\w+)"\}/g)].map(([, name]) => name as string)
  if (!isOk && fired.length === 0) throw new Error(`promtool failed: ${output}`)
  return fired.sort()
}

/** Maps a series, such as `quorate_primary{job="quorate",instance="1"}`, to its value. */
type Samples = ReadonlyMap<string, string>

/** Captures the name, the labels (if any) and the value of a sample in the text exposition format. */
const sampleLine = /^(\w+)(?:\{(.*)\})? (\S+)$/gm

/** Returns the samples that Prometheus would store after scraping each node once. */
export function readScrapes(scrapes: Scrapes): Samples {
  const samples = new Map<string, string>()

  for (const [index, scrape] of scrapes.entries()) {
    const targetLabels = `job="quorate",instance="${index + 1}"`
    samples.set(`up{${targetLabels}}`, scrape === null ? '0' : '1')

    for (const [, name, labelList = '', value] of scrape?.matchAll(sampleLine) ?? []) {
      const labels = [targetLabels, ...splitLabels(labelList)]
      samples.set(`${name}{${labels.join(',')}}`, value as string)
    }
  }
  return samples
}

/** Splits `a="1",b="2"` into its labels. Omits empty labels, which Prometheus treats as absent. */
function splitLabels(labelList: string): string[] {
  const labels = labelList.match(/\w+="(?:[^"\\]|\\.)*"/g) ?? []
  return labels.filter((label) => !/^\w+=""$/.test(label))
}

export interface PromtoolResult {
  readonly isOk: boolean
  readonly output: string
}

/** Runs `promtool test rules` on a single test group. */
async function testRules(group: object): Promise<PromtoolResult> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-alerts-'))
  try {
    const path = join(folder, 'test.yml')
    await writeFile(path, JSON.stringify({ rule_files: [rulesPath], tests: [{ interval: '1m', ...group }] }))
    return await runPromtool(['test', 'rules', path])
  } finally {
    await rm(folder, { recursive: true })
  }
}

/** Runs promtool with `input` on its stdin. A nonzero exit code is reported in the result, not thrown. */
export function runPromtool(args: readonly string[], input = ''): Promise<PromtoolResult> {
  return new Promise((resolve, reject) => {
    const { stdin } = execFile(promtoolPath, args, (error, stdout, stderr) => {
      if (error !== null && typeof error.code !== 'number') reject(error)
      else resolve({ isOk: error === null, output: `${stdout}${stderr}` })
    })

    if (input !== '') stdin?.on('error', reject).end(input)
  })
}
