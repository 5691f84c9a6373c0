// Runs test files with Node's test runner, each in a process of its own, and ends the processes that they leave behind.

import { once, setMaxListeners } from 'node:events'
import { availableParallelism } from 'node:os'
import { run, type TestsStream } from 'node:test'
import { startsDaemons } from './files.ts'
import { endProcesses, markedProcesses, markProcesses, untilEnded } from './processes.ts'
import { type Counts, Report } from './report.ts'

/** Time for a test file to stop what it has started, between SIGTERM and SIGKILL. */
const killGraceMs = 10_000

export interface RunOptions {
  /** Time limit of one test file, which only catches a hang. 15 minutes by default. */
  readonly timeoutMs?: number
  /** Time in ms for leftover processes to end by themselves after the tests. 30,000 by default. */
  readonly leftoversMs?: number
}

/** Runs `files`, paths below the root, and reports on stdout. */
export async function runTests(files: readonly string[], options: RunOptions = {}): Promise<Counts> {
  const mark = markProcesses()
  const interrupted = endOnSignal(mark)
  const report = new Report(files.length)
  const setup = (stream: TestsStream): void => {
    stream
      .on('test:dequeue', ({ name }) => limitTime(name, mark, options, report))
      .on('test:stdout', ({ file, message }) => report.addOutput(file, message))
      .on('test:stderr', ({ file, message }) => report.addOutput(file, message))
      .on('test:complete', ({ name, details }) => {
        // After an interruption, Node reports all unfinished files as failed. Do not print them.
        if (!interrupted.aborted) report.complete(name, details.passed, details.duration_ms)
      })
      .on('test:pass', ({ name }) => report.judge(name))
      .on('test:fail', ({ name, details }) => {
        if (!interrupted.aborted) report.judge(name, details.error)
      })
  }
  const cores = availableParallelism()
  const onDaemons = files.filter(startsDaemons)
  const phases = [
    // Corosync takes a node that gets no CPU time for dead. So each of these files has a core, and no other test runs.
    { files: onDaemons, concurrency: cores },
    // One more than there are cores, since tests spend some of their time waiting.
    { files: files.filter((file) => !onDaemons.includes(file)), concurrency: cores + 1 },
  ]
  for (const phase of phases)
    if (phase.files.length > 0 && !interrupted.aborted)
      await once(run({ ...phase, signal: interrupted, setup }).resume(), 'end')
  for (const { command } of await untilEnded(mark, options.leftoversMs ?? 30_000))
    report.fail(`left running by a test: ${command}`)
  await endProcesses(mark)
  if (interrupted.aborted) report.fail('interrupted before all tests had run')
  return report.summarize()
}

/** Ends a file after its time limit. Node 24's own limit does not work for files that use uvu. */
function limitTime(file: string, mark: string, { timeoutMs = 900_000 }: RunOptions, report: Report): void {
  const end = (signal: NodeJS.Signals): void => {
    for (const { pid, command } of markedProcesses(mark)) {
      if (!command.endsWith(file)) continue
      report.timeOut(file, signal)
      process.kill(pid, signal)
    }
  }
  setTimeout(end, timeoutMs, 'SIGTERM').unref()
  setTimeout(end, timeoutMs + killGraceMs, 'SIGKILL').unref()
}

/** Returns a signal that aborts when the run is interrupted. An interruption also ends the run's processes. */
function endOnSignal(mark: string): AbortSignal {
  const interruption = new AbortController()
  setMaxListeners(0, interruption.signal) // Node adds a listener for each file.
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
