// Runs test files on all cores, and ends the processes that they leave behind.

import { availableParallelism } from 'node:os'
import { type BatchOptions, runBatch } from './batch.ts'
import type { Checkpoint } from './checkpoint.ts'
import { formBatches, startsDaemons } from './files.ts'
import { endProcesses, markProcesses, untilEnded } from './processes.ts'
import { type Counts, Report } from './report.ts'

export interface RunOptions {
  /** Time limit of one test, which only catches a hang. 15 minutes by default. */
  readonly timeoutMs?: number
  /** Time in ms for leftover processes to end by themselves after the tests. 30,000 by default. */
  readonly leftoversMs?: number
  /** True if the files without daemons are light enough to run beside those with daemons. */
  readonly areQuick?: boolean
  /** A line for the summary that says what this run leaves out. */
  readonly omitted?: string
  /** If given, the run leaves out the files that have passed there, and adds those that pass without a skipped test. */
  readonly checkpoint?: Checkpoint | null
}

/** Runs the test files at `paths` below the root, and reports on stdout. */
export async function runTests(paths: readonly string[], options: RunOptions = {}): Promise<Counts> {
  const { checkpoint } = options
  const files = paths.filter((path) => !checkpoint?.passed.has(path))
  const resumed =
    files.length < paths.length
      ? `${paths.length - files.length} of ${paths.length} files passed in an earlier run of this commit. To repeat them, delete ${checkpoint?.path}`
      : undefined
  if (resumed !== undefined) console.log(resumed)
  const mark = markProcesses()
  const interrupted = endOnSignal(mark)
  const report = new Report(files.length)
  const batchOptions: BatchOptions = {
    timeoutMs: options.timeoutMs ?? 900_000,
    signal: interrupted,
    onResult(result) {
      // An interruption kills the files that run. That says nothing about them.
      if (interrupted.aborted) return
      const { failed, skipped } = report.add(result)
      if (failed + skipped === 0) checkpoint?.add(result.path)
    },
  }
  const cores = availableParallelism()
  const onDaemons = files.filter(startsDaemons)
  const others = files.filter((file) => !onDaemons.includes(file))
  const daemonQueue = onDaemons.map((file) => [file])
  const queue = formBatches(others)
  // Corosync declares a node dead if it gets no CPU time, so there is at most one of these files for each core. Only quick
  // files may run beside them, one at a time.
  const daemons = runBatches(daemonQueue, cores, batchOptions)
  if (!options.areQuick) await daemons
  // One more than there are cores, since tests spend some of their time waiting.
  await Promise.all([
    runBatches(queue, 1, batchOptions),
    daemons.then(() => runBatches(queue, cores, batchOptions)),
  ])
  const leftovers = await untilEnded(mark, options.leftoversMs ?? 30_000)
  for (const { command } of leftovers) report.fail(`left running by a test: ${command}`)
  // Any file of this run may have started the process, so none of them counts as passed.
  if (leftovers.length > 0) checkpoint?.revert()
  await endProcesses(mark)
  if (interrupted.aborted) report.fail('interrupted before all tests had run')
  const counts = report.summarize(resumed ?? options.omitted)
  if (counts.failed + counts.skipped === 0) checkpoint?.delete()
  return counts
}

/** Takes batches from the front of `queue` until it is empty. */
async function runBatches(queue: string[][], concurrency: number, options: BatchOptions): Promise<void> {
  const work = async (): Promise<void> => {
    for (let batch = queue.shift(); batch !== undefined; batch = queue.shift()) await runBatch(batch, options)
  }
  await Promise.all(Array.from({ length: concurrency }, work))
}

/** Returns a signal that aborts when the run is interrupted. An interruption also ends the run's processes. */
function endOnSignal(mark: string): AbortSignal {
  const interruption = new AbortController()
  const end = (): void => {
    if (interruption.signal.aborted) return
    console.log('\nEnding the tests ...')
    interruption.abort()
    void endProcesses(mark)
  }
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, end)
  process.on('disconnect', end) // `scripts/run.mjs` has died.
  process.channel?.unref()
  return interruption.signal
}
