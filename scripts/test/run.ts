// Runs test files on all cores, and kills the processes that they leave behind.

import { availableParallelism } from 'node:os'
import { type FileResult, runBatch } from './batch.ts'
import type { Checkpoint } from './checkpoint.ts'
import { formBatches, startsDaemons } from './files.ts'
import { killProcesses, markPart, markProcesses, waitForExit } from './processes.ts'
import { type Counts, Report } from './report.ts'

export interface RunOptions {
  /** Timeout of one test, which only catches a hang. 15 minutes by default. */
  readonly timeoutMs?: number

  /** Time in ms for leftover processes to exit after the tests. 30,000 by default. */
  readonly leftoversMs?: number

  /** True if the files without daemons are light enough to run beside those with daemons. */
  readonly areQuick?: boolean

  /** A line for the summary that says what this run leaves out. */
  readonly omitted?: string

  /** If given, the run leaves out the files that have passed there, and adds its own results. */
  readonly checkpoint?: Checkpoint | null
}

/** Runs the test files at `paths` below the root, and reports on stdout. */
export async function runTests(paths: readonly string[], options: RunOptions = {}): Promise<Counts> {
  const { checkpoint, timeoutMs = 900_000, leftoversMs = 30_000 } = options
  const files = paths.filter((path) => !checkpoint?.earlier.passed.has(path))
  const resumed = checkpoint ? describeEarlierRuns(checkpoint) : undefined
  if (resumed !== undefined) console.log(resumed)

  const mark = markProcesses()
  const interrupted = handleInterruption(mark)
  const report = new Report(files.length)
  const recordings: Promise<void>[] = []

  /** Files count as passed only once their processes have exited, or a resumed run would hide a leak. */
  async function record(passed: readonly string[], batchMark: string): Promise<void> {
    const leftovers = await waitForExit(batchMark, leftoversMs)
    if (leftovers.length === 0 && !interrupted.aborted) checkpoint?.add('passed', passed)
  }

  async function run(batch: readonly string[]): Promise<void> {
    const { mark: batchMark, env } = markPart(mark)
    const passed: string[] = []
    const onResult = (result: FileResult): void => {
      // An interruption kills the running files, which does not mean that they failed.
      if (interrupted.aborted) return

      const { failed, skipped } = report.add(result)
      if (failed > 0) checkpoint?.add('failed', [result.path])
      else if (skipped === 0) passed.push(result.path)
    }

    await runBatch(batch, { timeoutMs, signal: interrupted, env, onResult })
    if (checkpoint) recordings.push(record(passed, batchMark))
  }

  await schedule(files, options, run)

  for (const { command } of await waitForExit(mark, leftoversMs)) {
    report.fail(`left running by a test: ${command}`)
  }
  await Promise.all(recordings)
  await killProcesses(mark)

  if (interrupted.aborted) report.fail('interrupted before all tests had run')
  const counts = report.summarize(resumed ?? options.omitted)
  if (counts.failed + counts.skipped === 0) checkpoint?.delete()
  return counts
}

/** Runs the files with real daemons first, and then all other files in batches. */
async function schedule(
  files: readonly string[],
  { areQuick }: RunOptions,
  run: (batch: string[]) => Promise<void>,
): Promise<void> {
  const cores = availableParallelism()
  const onDaemons = files.filter(startsDaemons)
  const daemonQueue = onDaemons.map((file) => [file])
  const queue = formBatches(files.filter((file) => !onDaemons.includes(file)))

  // Corosync declares a node dead if it gets no CPU time, so we run at most one of these files per core. Only
  // quick files may run beside them, one at a time.
  const daemons = runBatches(daemonQueue, cores, run)
  if (!areQuick) await daemons

  // After that, there is one more worker than there are cores, because tests spend some time waiting.
  await Promise.all([runBatches(queue, 1, run), daemons.then(() => runBatches(queue, cores, run))])
}

/** Also names earlier failures, because a test that passes only at its second try still found something. */
function describeEarlierRuns({ earlier: { passed, failed }, path }: Checkpoint): string | undefined {
  if (passed.size + failed.size === 0) return undefined

  return [
    `Left out: ${passed.size} files that passed in earlier runs of this commit. To repeat them, delete ${path}`,
    ...[...failed].map((file) => `Failed in an earlier run: ${file}`),
  ].join('\n')
}

/** Takes batches from the front of `queue` until it is empty. */
async function runBatches(
  queue: string[][],
  concurrency: number,
  run: (batch: string[]) => Promise<void>,
): Promise<void> {
  const work = async (): Promise<void> => {
    for (let batch = queue.shift(); batch !== undefined; batch = queue.shift()) await run(batch)
  }
  await Promise.all(Array.from({ length: concurrency }, work))
}

/** Returns a signal that aborts when the run is interrupted. That also kills the run's processes. */
function handleInterruption(mark: string): AbortSignal {
  const interruption = new AbortController()
  const interrupt = (): void => {
    if (interruption.signal.aborted) return

    console.log('\nEnding the tests ...')
    interruption.abort()
    void killProcesses(mark)
  }

  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, interrupt)
  process.on('disconnect', interrupt) // `scripts/run.mjs` has died.
  process.channel?.unref()

  return interruption.signal
}
