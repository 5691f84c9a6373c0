// Prints the results of a test run: a line for each file as it ends, the output of failed files, and the counts.
//
// Node's test runner reports whether a file has failed. The number of its tests comes from the summary that uvu prints.

import { relative, resolve } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { root } from '../root.ts'

/** Numbers of tests. A file that fails although all of its tests passed adds one failed test. */
export interface Counts {
  readonly passed: number
  readonly failed: number
  readonly skipped: number
}

interface TestFile {
  readonly path: string
  output: string
  durationMs: number
  hasTimedOut: boolean
  counts: Counts
}

/** Error that Node's test runner reports for a file. */
interface FileError extends Error {
  readonly exitCode?: number | null
  readonly signal?: NodeJS.Signals | null
}

const uvuSummary = /^ {2}Total: +(\d+)\n {2}Passed: +(\d+)\n {2}Skipped: +(\d+)$/m
/** `strict-uvu.js` prints this with the name of each test or hook that starts, and without a name when it has finished. */
const announcement = /<running>(.*?)<\/running>/gs
const progressMs = 30_000
const slowestCount = 8

export class Report {
  readonly #files = new Map<string, TestFile>()
  readonly #failures: string[] = []
  readonly #progress: NodeJS.Timeout
  #ended = 0

  constructor(fileCount: number) {
    this.#progress = setInterval(() => {
      console.log(`...            ${this.#ended} of ${fileCount} files have finished`)
    }, progressMs)
  }

  /** Adds output of a file. */
  addOutput(name: string, text: string): void {
    this.#file(name).output += text
  }

  /** Records that a file has reached its timeout. */
  timeOut(name: string, signal: NodeJS.Signals): void {
    this.#file(name).hasTimedOut = true
    this.addOutput(name, `\nThis file has reached its timeout and gets ${signal}.\n`)
  }

  /** Records the end of a file. Some of its output may follow. */
  complete(name: string, passed: boolean, durationMs: number): void {
    const file = this.#file(name)
    file.durationMs = durationMs
    this.#ended += 1
    console.log(`${passed ? 'ok  ' : 'FAIL'} ${seconds(durationMs)}  ${file.path}`)
  }

  /** Decides whether a file has passed, by its complete output and the error that Node's test runner reports. */
  judge(name: string, error?: FileError): void {
    const file = this.#file(name)
    const running = [...file.output.matchAll(announcement)].at(-1)?.[1]
    file.output = file.output.replace(announcement, '')
    const [total = 0, passed = 0, skipped = 0] = (
      uvuSummary.exec(stripVTControlCharacters(file.output)) ?? []
    )
      .slice(1)
      .map(Number)
    let problem = total + skipped === 0 ? 'ran no tests' : null
    if (file.hasTimedOut) problem = describeHang(running)
    else if (error) problem = describe(error) + (running ? ` in ${running}` : '')
    file.counts = { passed, failed: problem === null ? 0 : Math.max(total - passed, 1), skipped }
    if (problem === null) return
    this.fail(`${file.path}: ${problem}`)
    console.log(`\n${file.path}: ${problem}\n${file.output.trimEnd().replace(/^/gm, '  | ')}\n`)
  }

  /** Adds a failure to the summary. */
  fail(problem: string): void {
    this.#failures.push(problem)
  }

  /** Prints the slowest files, why tests were skipped, all failures and, as the last line, the counts. */
  summarize(): Counts {
    clearInterval(this.#progress)
    const files = [...this.#files.values()]
    const slowest = files.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, slowestCount)
    const reasons = files.flatMap(({ output }) => output.match(/^.* (?:is|are) skipped\. .*$/gm) ?? [])
    const sum = (key: keyof Counts): number => files.reduce((total, { counts }) => total + counts[key], 0)
    const [passed, failed, skipped] = [
      sum('passed'),
      Math.max(sum('failed'), this.#failures.length),
      sum('skipped'),
    ]
    console.log()
    for (const { durationMs, path } of slowest) console.log(`slow ${seconds(durationMs)}  ${path}`)
    for (const reason of new Set(reasons)) console.log(reason)
    for (const problem of this.#failures) console.log(`FAIL ${problem}`)
    console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)
    return { passed, failed, skipped }
  }

  #file(name: string): TestFile {
    const path = relative(root, resolve(root, name))
    const file = this.#files.get(path) ?? {
      path,
      output: '',
      durationMs: 0,
      hasTimedOut: false,
      counts: { passed: 0, failed: 0, skipped: 0 },
    }
    this.#files.set(path, file)
    return file
  }
}

const describe = ({ message, exitCode, signal }: FileError): string =>
  (signal ?? exitCode) ? `ended with ${signal ?? exitCode}` : message

function describeHang(running: string | undefined): string {
  if (running === undefined) return 'hangs before its first test'
  return running === ''
    ? 'hangs after its last test. Close what the tests have opened'
    : `hangs in ${running}`
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`.padStart(8)
