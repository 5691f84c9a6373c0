// The raw results in docs/performance, from which all published tables and plots are generated. Each
// benchmark has one JSON file there, which names the commit that was measured.

import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import type { BenchResult, Row } from '../../scripts/bench/bench.ts'

export interface RawResults extends BenchResult {
  readonly commit: string
}

export type RowsByName = ReadonlyMap<string, Row>

export const resultsFolder = 'docs/performance'
export const guidePath = 'docs/reference/performance.md'

/** A report may change these, so that several benchmarks in a row can measure the same commit. */
const reportPaths = [resultsFolder, guidePath, 'README.md']

/** @throws {Error} if the working tree has other changes than those of earlier reports */
export function findCleanCommit(): string {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trimEnd()

  const exclusions = reportPaths.map((path) => `:!${path}`)
  const changes = git('status', '--porcelain', '--', '.', ...exclusions)
  if (changes !== '') {
    throw new Error(`A report names the commit that it measured, so commit these changes first:\n${changes}`)
  }

  return git('rev-parse', '--short', 'HEAD')
}

const pathOf = (bench: string): string => join(root, resultsFolder, `${bench}.json`)

export function saveRawResults(bench: string, results: RawResults): void {
  writeFileSync(pathOf(bench), `${JSON.stringify(results, null, 2)}\n`)
}

/** Returns `null` if the benchmark has not been run with `--report` yet. */
export function readRawResults(bench: string): RawResults | null {
  const path = pathOf(bench)
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : null
}

export function readRows(bench: string): RowsByName {
  const rows = readRawResults(bench)?.rows ?? []
  return new Map(rows.map((row) => [row.name, row]))
}
