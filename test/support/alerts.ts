// Plays the metrics of real nodes to the alert rules of the Debian package, with Prometheus' own promtool.

import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from './workspace.ts'

export const rulesPath: string = join(root, 'debian/prometheus/alerts.yml')

/** Path of Prometheus' tool for rules and metrics, which `npm run test:long` installs. */
export const promtoolPath = '/opt/quorate-peers/promtool'

/** Why tests that need promtool must be skipped; `undefined` if they can run. */
export const promtoolProblem: string | undefined = existsSync(promtoolPath)
  ? undefined
  : `It needs ${promtoolPath}, which "npm run test:long" installs as root on Debian.`

/** One answer of /metrics for each node; `null` for a node that cannot be scraped. */
export type Scrapes = readonly (string | null)[]

/** A time in which each scrape has the same result. */
export interface Phase {
  readonly scrapes: Scrapes
  readonly minutes: number
}

/**
 * Holds `before` for ten minutes, and then `during` for 30. Returns the sorted names of the alerts that have
 * fired at any time.
 *
 * @throws {Error} promtool has failed, for example because a rule is malformed
 */
export const listFiringAlerts = (before: Scrapes, during: Scrapes): Promise<string[]> =>
  playPhases([
    { scrapes: before, minutes: 10 },
    { scrapes: during, minutes: 30 },
  ])

/** Like `listFiringAlerts`, for any sequence of phases. Prometheus scrapes and evaluates once a minute. */
export async function playPhases(phases: readonly Phase[]): Promise<string[]> {
  const minutes = phases.flatMap(
    ({ scrapes, minutes }) => Array(minutes).fill(readScrapes(scrapes)) as Samples[],
  )
  const names = new Set(minutes.flatMap((samples) => [...samples.keys()]))
  const series = [...names].map((name) => ({
    series: name,
    // Prometheus marks a series as stale as soon as a scrape lacks it.
    values: minutes.map((samples) => samples.get(name) ?? 'stale').join(' '),
  }))
  // promtool cannot print the result of a query. So expect no alerts, and read the others from its complaint.
  const query = {
    expr: `count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[${minutes.length}m]))`,
    eval_time: `${minutes.length - 1}m`,
    exp_samples: [],
  }
  const { isOk, output } = await testRules({ input_series: series, promql_expr_test: [query] })
  const fired = [...output.matchAll(/\{alertname="(\w+)"\}/g)].map(([, name]) => name as string)
  if (!isOk && fired.length === 0) throw new Error(`promtool has failed: ${output}`)
  return fired.sort()
}

/** Values by series, such as `quorate_primary{job="quorate",instance="1"}`. */
type Samples = ReadonlyMap<string, string>

/** Returns what Prometheus stores of one scrape of each node. */
export function readScrapes(scrapes: Scrapes): Samples {
  const samples = new Map<string, string>()
  for (const [at, text] of scrapes.entries()) {
    const target = `job="quorate",instance="${at + 1}"`
    samples.set(`up{${target}}`, text === null ? '0' : '1')
    for (const [, name, labels = '', value] of text?.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm) ?? []) {
      // An empty label is the same as none.
      const own = labels.match(/\w+="(?:[^"\\]|\\.)*"/g)?.filter((label) => !/^\w+=""$/.test(label)) ?? []
      samples.set(`${name}{${[target, ...own].join(',')}}`, value as string)
    }
  }
  return samples
}

export interface PromtoolResult {
  readonly isOk: boolean
  readonly output: string
}

/** Runs `promtool test rules` with one of its test groups. */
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

export function runPromtool(args: readonly string[], input = ''): Promise<PromtoolResult> {
  return new Promise((resolve, reject) => {
    const { stdin } = execFile(promtoolPath, args, (error, stdout, stderr) => {
      if (error !== null && typeof error.code !== 'number') reject(error)
      else resolve({ isOk: error === null, output: `${stdout}${stderr}` })
    })
    if (input !== '') stdin?.on('error', reject).end(input)
  })
}
