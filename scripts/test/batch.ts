// Runs a *batch* of test files in one worker process (worker.mjs), and splits the worker's output by file.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { root } from '@quorate/test-support/workspace'

const worker = fileURLToPath(new URL('worker.mjs', import.meta.url))

/** The worker prints this between two files. */
const separator = '<next-file/>'

/** `strict-uvu.js` prints this when a test or hook starts or ends. */
const progressMark = '<running>'

/** Time for a test file to stop what it has started, between SIGTERM and SIGKILL. */
const killGraceMs = 10_000

export interface FileResult {
  readonly path: string

  /** Files that ran before this one in the same process. */
  readonly predecessors: readonly string[]

  /** Its stdout and stderr. */
  readonly output: string

  readonly durationMs: number

  /** The worker's exit code or fatal signal, or 0 if it went on to the next file. */
  readonly end: number | NodeJS.Signals

  readonly hasTimedOut: boolean
}

export interface BatchOptions {
  /** Timeout of each test or hook. It also limits the time before a file's first test and after its last. */
  readonly timeoutMs: number

  /** Once it has fired, no further process starts. */
  readonly signal: AbortSignal

  readonly env: NodeJS.ProcessEnv
  onResult(result: FileResult): void
}

/** Runs `files` in order. If a file makes the worker exit, the remaining files get a new worker. */
export async function runBatch(files: readonly string[], options: BatchOptions): Promise<void> {
  let finished = 0
  while (finished < files.length && !options.signal.aborted) {
    finished += await runWorker(files.slice(finished), options)
  }
}

/** Returns the number of files that have a result, which is at least 1. */
async function runWorker(
  files: readonly string[],
  { timeoutMs, env, onResult }: BatchOptions,
): Promise<number> {
  // One pipe for both streams keeps them in order, so that each line is attributed to the right file.
  const command = [process.execPath, ...process.execArgv, worker, ...files]
  const child = spawn('sh', ['-c', 'exec "$@" 2>&1', 'sh', ...command], {
    cwd: root,
    env,
    stdio: ['pipe', 'pipe', 'inherit'],
  })

  let finished = 0
  let currentOutput = ''
  let startedMs = performance.now()
  let hasTimedOut = false

  function killAfterTimeout(signal: NodeJS.Signals): void {
    hasTimedOut = true
    currentOutput += `\nThis file has reached its timeout and gets ${signal}.\n`
    child.kill(signal)

    // A process that the file has left behind may keep the pipe open.
    if (signal === 'SIGKILL') child.stdout.destroy()
  }

  const timers = [
    setTimeout(killAfterTimeout, timeoutMs, 'SIGTERM'),
    setTimeout(killAfterTimeout, timeoutMs + killGraceMs, 'SIGKILL'),
  ]

  function restartTimers(): void {
    for (const timer of timers) timer.refresh()
  }

  function finishFile(output: string, end: FileResult['end']): void {
    const path = files[finished] as string
    const durationMs = performance.now() - startedMs
    onResult({ path, predecessors: files.slice(0, finished), output, durationMs, end, hasTimedOut })

    finished += 1
    startedMs = performance.now()
    hasTimedOut = false
    restartTimers()
  }

  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    if (!hasTimedOut && chunk.includes(progressMark)) restartTimers()

    const outputs = (currentOutput + chunk).split(separator)
    currentOutput = outputs.pop() as string
    for (const output of outputs) finishFile(output, 0)
  })

  const [code, signal] = await once(child, 'close')
  finishFile(currentOutput, signal ?? code)
  for (const timer of timers) clearTimeout(timer)
  return finished
}
