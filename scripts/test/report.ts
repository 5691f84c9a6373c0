// Prints the results of a test run: a line for each file as it ends, the output of failed files, and the
// counts.
//
// The end of its process says whether a file has failed. The number of its tests comes from the summary that
// uvu prints.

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
    const { path, predecessors, durationMs, end, hasTimedOut } = result
    const running = [...result.output.matchAll(announcement)].at(-1)?.[1]
    const output = result.output.replace(announcement, '')
    const summary = uvuSummary.exec(stripVTControlCharacters(output)) ?? []
    const [total = 0, passed = 0, skipped = 0] = summary.slice(1).map(Number)
    let problem = total + skipped === 0 ? 'ran no tests' : null
    if (hasTimedOut) problem = describeHang(running)
    else if (end !== 0) problem = `ended with ${end}${running ? ` in ${running}` : ''}`
    const failed = problem === null ? 0 : Math.max(total - passed, 1)
    const counts = { passed, failed, skipped }
    this.#files.push({ path, output, durationMs, counts })
    console.log(`${problem === null ? 'ok  ' : 'FAIL'} ${seconds(durationMs)}  ${path}`)
    if (problem === null) return counts
    this.fail(`${path}: ${problem}`)
    console.log(`\n${path}: ${problem}\n${output.trimEnd().replace(/^/gm, '  | ')}\n`)
    if (predecessors.length > 0) {
      console.log(
        `If it passes alone, try it after the files that shared its process: npm test -- ${predecessors.join(' ')} ${path}\n`,
      )
    }
    return counts
  }

  /** Adds a failure to the summary. */
  fail(problem: string): void {
    this.#failures.push(problem)
  }

  /**
   * Prints the slowest files, what was skipped or omitted, all failures and, as the last line, the counts.
   */
  summarize(omitted?: string): Counts {
    clearInterval(this.#progress)
    const files = this.#files
    const slowest = files.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, slowestCount)
    const reasons = files.flatMap(({ output }) => output.match(/^.* (?:is|are) skipped\. .*$/gm) ?? [])
    const sum = (key: keyof Counts): number => files.reduce((total, { counts }) => total + counts[key], 0)
    const passed = sum('passed')
    const failed = Math.max(sum('failed'), this.#failures.length)
    const skipped = sum('skipped')
    console.log()
    for (const { durationMs, path } of slowest) console.log(`slow ${seconds(durationMs)}  ${path}`)
    for (const reason of new Set(reasons)) console.log(reason)
    if (omitted !== undefined) console.log(omitted)
    for (const problem of this.#failures) console.log(`FAIL ${problem}`)
    console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)
    return { passed, failed, skipped }
  }
}

function describeHang(running: string | undefined): string {
  if (running === undefined) return 'hangs before its first test'
  return running === ''
    ? 'hangs after its last test. Close what the tests have opened'
    : `hangs in ${running}`
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`.padStart(8)
