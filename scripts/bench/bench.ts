// The interface of a benchmark, and the functions that find and load benchmarks.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { root } from '@quorate/test-support/workspace'

/** One measurement, which is a row in the table of results. */
export interface Row {
  /** Unique within the benchmark, because thresholds and reports refer to it. */
  readonly name: string

  readonly value: number

  /** Lowest and highest of several measurements, if `value` is their median. */
  readonly range?: readonly [number, number]

  /** The individual measurements behind a median, in the order in which they were taken. */
  readonly trials?: readonly number[]

  /** The dividend and the divisor, if `value` is a ratio. */
  readonly operands?: readonly [number, number]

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

  /** The commit with which the user wants to compare, if any. */
  readonly against: string | undefined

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

  /** Whether `--against` can name a commit to compare with. */
  readonly takesCommit?: boolean

  /** Names from which `--only` can choose. */
  readonly parts?: readonly string[]

  /**
   * Titles of the rows that docs/reference/performance.md lists, by the rows' names. The title of a ratio names
   * its two operands, and their unit.
   */
  readonly published: Readonly<Record<string, string>>

  run(context: BenchContext): Promise<BenchResult>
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
