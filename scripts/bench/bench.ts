// The interface of a benchmark, and the functions that load benchmarks and compare their results with goals.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { root } from '@quorate/test-support/workspace'

/** One measurement, which is a row in the table of results. */
export interface Row {
  /** Unique within the benchmark, because goals refer to it. */
  readonly name: string

  readonly value: number

  /** Lowest and highest of several measurements, if `value` is their median. */
  readonly range?: readonly [number, number]

  /** The individual measurements behind a median, in the order in which they were taken. */
  readonly trials?: readonly number[]

  /** For example `'MB/s'`, `'ms'` or `'×'`. */
  readonly unit: string

  readonly better: 'higher' | 'lower'
}

/**
 * How long a benchmark runs. `quick` gives rougher results than `thorough`. `smoke` runs each step once and
 * as briefly as possible, so its results are meaningless, but it keeps any sizes that could exceed a
 * service's limits.
 */
type EffortName = 'thorough' | 'quick' | 'smoke'

/** A benchmark's settings for each level of effort. */
export type Efforts<Settings> = Readonly<Record<EffortName, Settings>>

export interface BenchContext {
  readonly effort: EffortName

  /** How long the user wants to measure, or `undefined` for the benchmark's default. */
  readonly minutes: number | undefined

  /** Returns false if `--only` leaves out this item of `Bench.parts`. */
  selects(part: string): boolean

  /** Prints a progress message. */
  progress(line: string): void
}

export interface BenchResult {
  readonly rows: readonly Row[]

  /** Software versions and other conditions on which the results depend. */
  readonly versions: Readonly<Record<string, string>>
}

/** The value that `bench/NAME.ts` exports as `bench`. */
export interface Bench {
  /** One line for `--list`. */
  readonly description: string

  /**
   * True if the benchmark needs real Corosync daemons. If root runs it on Debian, missing packages are
   * installed first.
   */
  readonly needsCluster?: boolean

  /** Whether `--minutes` determines how long it measures. */
  readonly takesMinutes?: boolean

  /** Names from which `--only` can choose. */
  readonly parts?: readonly string[]

  run(context: BenchContext): Promise<BenchResult>

  /** Writes the results into docs/guides/performance.md and README.md, for `--report`. */
  report?(rows: readonly JudgedRow[], versions: BenchResult['versions']): Promise<void>
}

/** Returns the names of all benchmarks, which are the files directly in `bench/`. */
export function benchNames(): string[] {
  return readdirSync(join(root, 'bench'), { withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith('.ts') && !entry.name.endsWith('.test.ts'))
    .map((entry) => entry.name.slice(0, -'.ts'.length))
    .sort()
}

/** @throws {Error} `bench/NAME.ts` exports no `bench` */
export async function loadBench(name: string): Promise<Bench> {
  const url = pathToFileURL(join(root, 'bench', `${name}.ts`))
  const loaded = (await import(url.href)) as { bench?: Bench }
  if (loaded.bench === undefined) throw new Error(`bench/${name}.ts must export \`bench: Bench\`.`)

  return loaded.bench
}

/** Goals by row name: a minimum, or a maximum where lower is better. */
export type Goals = Readonly<Record<string, number>>

export interface JudgedRow extends Row {
  readonly goal?: number
}

/** Reads a benchmark's goals from bench/goals.json. */
export function readGoals(bench: string): Goals {
  const text = readFileSync(join(root, 'bench/goals.json'), 'utf8')
  return (JSON.parse(text) as Record<string, Goals>)[bench] ?? {}
}

export function withGoals(rows: readonly Row[], goals: Goals): JudgedRow[] {
  return rows.map((row) => {
    const goal = goals[row.name]
    return goal === undefined ? row : { ...row, goal }
  })
}

/** Returns whether a result meets its goal, which NaN never does. */
export function reaches({ value, better }: Row, goal: number): boolean {
  return better === 'higher' ? value >= goal : value <= goal
}

export function formatGoal({ better }: Row, goal: number): string {
  return `${better === 'higher' ? '≥' : '≤'} ${goal}`
}

/**
 * Returns a sentence for each row that misses its goal or was measured twice, and for each goal without a
 * row.
 */
export function missedGoals(rows: readonly Row[], goals: Goals): string[] {
  const problems: string[] = []

  for (const row of rows) {
    const goal = goals[row.name]
    if (goal !== undefined && !reaches(row, goal)) {
      problems.push(`${row.name} is ${row.value} ${row.unit}; the goal is ${formatGoal(row, goal)}.`)
    }
  }

  const names = rows.map(({ name }) => name)
  for (const name of Object.keys(goals)) {
    if (!names.includes(name)) problems.push(`${name} has a goal but was not measured.`)
  }
  for (const [index, name] of names.entries()) {
    if (names.indexOf(name) !== index) problems.push(`${name} was measured twice.`)
  }

  return problems
}
