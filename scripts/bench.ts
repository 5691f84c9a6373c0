// `npm run bench -- NAME`: runs a benchmark, prints its results, and compares them with their thresholds.

import { createCli, main, Option, positiveNumber, UsageError } from '@quorate/server/internal/command-line'
import { clusterUnavailable } from '@quorate/testkit'
import { writePages } from '../bench/report/pages.ts'
import { findCleanCommit, saveRawResults } from '../bench/report/raw-results.ts'
import { type Bench, type BenchContext, benchNames, loadBench, type Row } from './bench/bench.ts'
import { formatTable, formatVersions, hostVersions } from './bench/table.ts'
import { findProblems, readThresholds, type Thresholds } from './bench/thresholds.ts'
import { installCorosync } from './install-packages.ts'

const cli = createCli('npm run bench --', 'Measures Quorate. docs/reference/performance.md has the results.')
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
  .option('--against <commit>', 'the commit to compare with; only for the benchmark "cost"')
  .option('--check', 'exits with 1 if a result misses its goal or its regression limit')
  .addOption(
    new Option(
      '--report',
      'saves the results, and updates the documentation. Without a name, it uses the saved results',
    ).conflicts('quick'),
  )
  .option('--json', 'prints one JSON object and nothing else (use npm run --silent)')
  .action(async (name = '', options) => {
    if (options.list) return printBenchmarks()
    if (options.report && name === '') return writePages()
    if (!benchNames().includes(name)) throw new UsageError(`Name one benchmark: ${benchNames().join(', ')}.`)

    await measure(name, options)
  })

interface Options {
  readonly quick?: boolean
  readonly smoke?: boolean
  readonly only?: readonly string[]
  readonly minutes?: number
  readonly against?: string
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

function checkOptions(name: string, bench: Bench, { minutes, against, only }: Options): void {
  if (minutes !== undefined && !bench.takesMinutes) {
    throw new UsageError(`The benchmark "${name}" measures as long as it needs: omit --minutes.`)
  }

  if (against !== undefined && !bench.takesCommit) {
    throw new UsageError(`The benchmark "${name}" cannot compare commits: omit --against.`)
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
  const { only, minutes, against, check, report, json } = options
  const bench = await loadBench(name)
  checkOptions(name, bench, options)

  // Fail now rather than after an hour of measuring.
  const commit = report ? findCleanCommit() : null

  // With --json, nothing but the result may go to stdout.
  if (json) console.log = console.error
  if (bench.needsCluster) requireCluster(name)

  const result = await bench.run({
    effort: chooseEffort(options),
    minutes,
    against,
    selects: (part) => only === undefined || only.some((prefix) => part.startsWith(prefix)),
    progress: (line) => console.error(line),
  })

  const { rows } = result
  const thresholds = readThresholds(name)
  const versions = { ...hostVersions(), ...result.versions }
  if (json) process.stdout.write(`${JSON.stringify({ bench: name, versions, rows, thresholds })}\n`)
  else console.log(`${formatTable(rows, thresholds)}\n\n${formatVersions(versions)}`)

  if (commit !== null) {
    saveRawResults(name, { commit, versions, rows })
    await writePages()
  }
  if (check) reportProblems(rows, thresholds)
}

function requireCluster(name: string): void {
  installCorosync()

  const reason = clusterUnavailable()
  if (reason !== null) throw new Error(`The benchmark "${name}" runs on a cluster of real daemons. ${reason}`)
}

function reportProblems(rows: readonly Row[], thresholds: Thresholds): void {
  const problems = findProblems(rows, thresholds)
  for (const sentence of problems) console.error(sentence)
  if (problems.length > 0) process.exitCode = 1
}

await main(cli)
