// Defines what a bench is, where benches are found, and the goals that their figures should reach.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { root } from '@quorate/test-support/workspace'

/** One measured figure. */
export interface Row {
  /** Unique within the bench. Goals refer to it. */
  readonly name: string
  readonly value: number
  /** Lowest and highest of several measurements, if `value` is their median. */
  readonly range?: readonly [number, number]
  /** These measurements, in their order. */
  readonly trials?: readonly number[]
  /** For example `'MB/s'`, `'ms'` or `'×'`. */
  readonly unit: string
  readonly better: 'higher' | 'lower'
}

/**
 * How long a bench measures. `quick` gives rougher figures than `thorough`. `smoke` takes each step once, as
 * briefly as possible, and its figures mean nothing. Where it can, it keeps the sizes that could exceed a
 * limit of a service.
 */
type EffortName = 'thorough' | 'quick' | 'smoke'

/** The settings of a bench for each effort. */
export type Efforts<Settings> = Readonly<Record<EffortName, Settings>>

export interface BenchContext {
  readonly effort: EffortName
  /** How long the user wants to measure, or `undefined` for the bench's own choice. */
  readonly minutes: number | undefined
  /** Returns false if `--only` leaves out this item of `Bench.parts`. */
  selects(part: string): boolean
  /** Shows the user a line about the progress. */
  progress(line: string): void
}

export interface BenchResult {
  readonly rows: readonly Row[]
  /** Software versions and other conditions on which the figures depend. */
  readonly versions: Readonly<Record<string, string>>
}

/** The value that `bench/NAME.ts` exports as `bench`. */
export interface Bench {
  /** One line for `--list`. */
  readonly description: string
  /**
   * True if the bench needs real Corosync daemons. If root runs it on Debian, missing packages are installed
   * first.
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

/** Returns the names of all benches: the files directly in `bench/`. */
export function benchNames(): string[] {
  return readdirSync(join(root, 'bench'), { withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith('.ts') && !entry.name.endsWith('.test.ts'))
    .map((entry) => entry.name.slice(0, -'.ts'.length))
    .sort()
}

/** @throws {Error} `bench/NAME.ts` exports no `bench` */
export async function loadBench(name: string): Promise<Bench> {
  const loaded = (await import(pathToFileURL(join(root, 'bench', `${name}.ts`)).href)) as { bench?: Bench }
  if (loaded.bench === undefined) throw new Error(`bench/${name}.ts must export \`bench: Bench\`.`)
  return loaded.bench
}

/** Goals by row name: a minimum, or a maximum where lower is better. */
export type Goals = Readonly<Record<string, number>>

export interface JudgedRow extends Row {
  readonly goal?: number
}

/** Reads the goals of a bench from bench/goals.json. */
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

/** NaN reaches no goal. */
export function reaches({ value, better }: Row, goal: number): boolean {
  return better === 'higher' ? value >= goal : value <= goal
}

/**
 * Returns a sentence for each row that misses its goal or was measured twice, and for each goal without a
 * row.
 */
export function missedGoals(rows: readonly Row[], goals: Goals): string[] {
  const names = rows.map(({ name }) => name)
  const missed = withGoals(rows, goals).flatMap(({ goal, ...row }) => {
    if (goal === undefined || reaches(row, goal)) return []
    return [
      `${row.name} is ${row.value} ${row.unit}; the goal is ${row.better === 'higher' ? '≥' : '≤'} ${goal}.`,
    ]
  })
  return [
    ...missed,
    ...Object.keys(goals)
      .filter((name) => !names.includes(name))
      .map((name) => `${name} has a goal but was not measured.`),
    ...names
      .filter((name, index) => names.indexOf(name) !== index)
      .map((name) => `${name} was measured twice.`),
  ]
}
