// `npm run bench -- NAME`: runs a benchmark, prints its results, and compares them with their goals.

import { createCli, main, Option, positiveNumber, UsageError } from '@quorate/server/internal/command-line'
import { clusterUnavailable } from '@quorate/testkit'
import {
  type Bench,
  type BenchContext,
  benchNames,
  type JudgedRow,
  loadBench,
  missedGoals,
  readGoals,
  withGoals,
} from './bench/bench.ts'
import { formatTable, formatVersions, hostVersions } from './bench/table.ts'
import { installCorosync } from './install-packages.ts'

const cli = createCli('npm run bench --', 'Measures Quorate. docs/guides/performance.md has the results.')
  .argument('[name]', 'the benchmark to run; --list shows all')
  .option('--list', 'lists the benchmarks, and what they measure')
  .option('--quick', 'measures briefly, with rougher results')
  .addOption(
    new Option('--smoke', 'only shows that the benchmark runs; its results mean nothing').conflicts([
      'quick',
      'check',
      'report',
    ]),
  )
  .addOption(
    new Option(
      '--only <parts...>',
      'measures only the parts whose names start like this; --list shows them',
    ).conflicts(['check', 'report']),
  )
  .option('--minutes <m>', 'how long to measure; only for the benchmark "memory"', positiveNumber)
  .option('--check', 'exits with 1 if a result misses its goal in bench/goals.json')
  .option('--report', 'writes the results into the documentation; only for "compare"')
  .option('--json', 'prints one JSON object and nothing else (use npm run --silent)')
  .action(async (name = '', options) => {
    if (options.list) return printBenchmarks()
    if (!benchNames().includes(name)) throw new UsageError(`Name one benchmark: ${benchNames().join(', ')}.`)

    await measure(name, options)
  })

interface Options {
  readonly quick?: boolean
  readonly smoke?: boolean
  readonly only?: readonly string[]
  readonly minutes?: number
  readonly check?: boolean
  readonly report?: boolean
  readonly json?: boolean
}

async function printBenchmarks(): Promise<void> {
  for (const name of benchNames()) {
    const { description, parts } = await loadBench(name)
    console.log(`${name}: ${description}${parts ? `\n  parts: ${parts.join(' ')}` : ''}`)
  }
}

function checkOptions(name: string, bench: Bench, { minutes, report, only }: Options): void {
  if (minutes !== undefined && !bench.takesMinutes) {
    throw new UsageError(`The benchmark "${name}" measures as long as it needs: omit --minutes.`)
  }
  if (report && !bench.report) {
    throw new UsageError(`The benchmark "${name}" writes no report: omit --report.`)
  }

  const unknown = only?.find((prefix) => !bench.parts?.some((part) => part.startsWith(prefix)))
  if (unknown !== undefined) {
    throw new UsageError(`"${name}" has no part "${unknown}". --list shows the parts.`)
  }
}

function chooseEffort({ smoke, quick }: Options): BenchContext['effort'] {
  if (smoke) return 'smoke'
  return quick ? 'quick' : 'thorough'
}

async function measure(name: string, options: Options): Promise<void> {
  const { only, minutes, check, report, json } = options
  const bench = await loadBench(name)
  checkOptions(name, bench, options)

  // With --json, nothing but the result may go to stdout.
  if (json) console.log = console.error
  if (bench.needsCluster) requireCluster(name)

  const result = await bench.run({
    effort: chooseEffort(options),
    minutes,
    selects: (part) => only === undefined || only.some((prefix) => part.startsWith(prefix)),
    progress: (line) => console.error(line),
  })

  const goals = readGoals(name)
  const rows = withGoals(result.rows, goals)
  const versions = { ...hostVersions(), ...result.versions }
  if (json) process.stdout.write(`${JSON.stringify({ bench: name, versions, rows })}\n`)
  else console.log(`${formatTable(rows)}\n\n${formatVersions(versions)}`)

  if (report) await bench.report?.(rows, versions)
  if (check) reportMissed(rows, goals)
}

function requireCluster(name: string): void {
  installCorosync()

  const reason = clusterUnavailable()
  if (reason !== null) throw new Error(`The benchmark "${name}" runs on a cluster of real daemons. ${reason}`)
}

function reportMissed(rows: readonly JudgedRow[], goals: Readonly<Record<string, number>>): void {
  const missed = missedGoals(rows, goals)
  for (const sentence of missed) console.error(sentence)
  if (missed.length > 0) process.exitCode = 1
}

await main(cli)
