// Prints the results of a test run: a line for each finished file, the output of failed files, and the
// totals. A file passes if it exits with 0, and uvu's summary shows that each of its tests has passed.

import { stripVTControlCharacters } from 'node:util'
import type { FileResult } from './batch.ts'

/** Numbers of tests. A file that fails although all of its tests passed adds one failed test. */
export interface Counts {
  readonly passed: number
  readonly failed: number
  readonly skipped: number
}

interface TestFile extends Pick<FileResult, 'path' | 'output' | 'durationMs'> {
  readonly counts: Counts
}

const uvuSummary = /^ {2}Total: +(\d+)\n {2}Passed: +(\d+)\n {2}Skipped: +(\d+)$/m

/**
 * `strict-uvu.js` prints this with the name of each test or hook that starts, and without a name when it has
 * finished.
 */
const announcement = /<running>(.*?)<\/running>/gs

const progressMs = 30_000
const slowestCount = 8

export class Report {
  readonly #files: TestFile[] = []
  readonly #failures: string[] = []
  readonly #progress: NodeJS.Timeout

  constructor(fileCount: number) {
    this.#progress = setInterval(() => {
      console.log(`...            ${this.#files.length} of ${fileCount} files have finished`)
    }, progressMs)
  }

  /** Decides whether a file has passed, and prints that. Returns the file's counts. */
  add(result: FileResult): Counts {
    const { path, durationMs } = result
    const output = result.output.replace(announcement, '')
    const summary = uvuSummary.exec(stripVTControlCharacters(output)) ?? []
    const [total = 0, passed = 0, skipped = 0] = summary.slice(1).map(Number)

    const problem = findProblem(result, { passed, failed: total - passed, skipped })
    const failed = problem === null ? 0 : Math.max(total - passed, 1)
    const counts = { passed, failed, skipped }
    this.#files.push({ path, output, durationMs, counts })

    console.log(`${problem === null ? 'ok  ' : 'FAIL'} ${formatSeconds(durationMs)}  ${path}`)
    if (problem !== null) {
      this.fail(`${path}: ${problem}`)
      printFailure({ ...result, output }, problem)
    }

    return counts
  }

  /** Adds a failure to the summary. */
  fail(problem: string): void {
    this.#failures.push(problem)
  }

  /** Prints the slowest files, what was skipped or omitted, all failures and finally the counts. */
  summarize(omitted?: string): Counts {
    clearInterval(this.#progress)

    const files = this.#files
    const slowest = files.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, slowestCount)
    const skipReasons = files.flatMap(({ output }) => output.match(/^.* (?:is|are) skipped\. .*$/gm) ?? [])

    const sum = (key: keyof Counts): number => files.reduce((total, { counts }) => total + counts[key], 0)
    const passed = sum('passed')
    const failed = Math.max(sum('failed'), this.#failures.length)
    const skipped = sum('skipped')

    console.log()
    for (const { durationMs, path } of slowest) console.log(`slow ${formatSeconds(durationMs)}  ${path}`)
    for (const reason of new Set(skipReasons)) console.log(reason)
    if (omitted !== undefined) console.log(omitted)
    for (const problem of this.#failures) console.log(`FAIL ${problem}`)
    console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)

    return { passed, failed, skipped }
  }
}

/** Returns why a file failed, or `null` if it passed. */
function findProblem({ output, end, hasTimedOut }: FileResult, counts: Counts): string | null {
  const running = [...output.matchAll(announcement)].at(-1)?.[1]

  if (hasTimedOut) return describeHang(running)
  if (end !== 0) return running ? `ended with ${end} in ${running}` : `ended with ${end}`
  if (counts.failed > 0) return 'has tests that did not pass'
  return counts.passed + counts.skipped === 0 ? 'ran no tests' : null
}

function printFailure({ path, output, predecessors }: FileResult, problem: string): void {
  const quotedOutput = output.trimEnd().replace(/^/gm, '  | ')
  console.log(`\n${path}: ${problem}\n${quotedOutput}\n`)

  if (predecessors.length > 0) {
    const command = `npm test -- ${predecessors.join(' ')} ${path}`
    console.log(`If it passes alone, try it after the files that shared its process: ${command}\n`)
  }
}

function describeHang(running: string | undefined): string {
  if (running === undefined) return 'hangs before its first test'
  return running === ''
    ? 'hangs after its last test. Close what the tests have opened'
    : `hangs in ${running}`
}

const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`.padStart(8)
