// Lets `test:long` and `test:all` continue where an interrupted or failed run of the same commit has stopped.

import { spawnSync } from 'node:child_process'
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Tier } from './files.ts'

type Verdict = 'passed' | 'failed'

/** Returns a repository's commit; `null` if it has uncommitted changes, or `folder` is not a repository. */
function findCommit(folder: string): string | null {
  const git = (...args: string[]) => spawnSync('git', args, { cwd: folder, encoding: 'utf8' })
  const head = git('rev-parse', 'HEAD')
  const changes = git('--no-optional-locks', 'status', '--porcelain')

  const isClean = head.status === 0 && changes.status === 0 && changes.stdout === ''
  return isClean ? head.stdout.trim() : null
}

/**
 * The results of test files on one commit, with one version of Node.js. Each tier has its own, because their
 * seeds differ.
 */
export class Checkpoint {
  /** Where the results are stored. Each line has a verdict and the path of a test file. */
  readonly path: string

  /** The test files that passed or failed earlier. A file that failed and then passed is in both sets. */
  readonly earlier: Readonly<Record<Verdict, Set<string>>> = { passed: new Set(), failed: new Set() }

  readonly #folder: string
  readonly #commit: string

  /** Returns `null` if no commit describes the files in `folder`. */
  static open(folder: string, tier: Tier): Checkpoint | null {
    const commit = findCommit(folder)
    return commit === null ? null : new Checkpoint(folder, commit, tier)
  }

  private constructor(folder: string, commit: string, tier: Tier) {
    this.#folder = folder
    this.#commit = commit
    this.path = join(folder, `node_modules/.cache/test-${tier}`, `${commit}-${process.version}`)
    mkdirSync(dirname(this.path), { recursive: true })

    const text = existsSync(this.path) ? readFileSync(this.path, 'utf8') : ''
    for (const [, verdict, file = ''] of text.matchAll(/^(passed|failed) (.+)$/gm)) {
      this.earlier[verdict as Verdict].add(file)
    }
  }

  /** Does nothing if the working tree changed during the run, because the result may not be the commit's. */
  add(verdict: Verdict, files: readonly string[]): void {
    if (files.length === 0 || findCommit(this.#folder) !== this.#commit) return
    appendFileSync(this.path, files.map((file) => `${verdict} ${file}\n`).join(''))
  }

  /** Makes the next run start over. */
  delete(): void {
    rmSync(this.path, { force: true })
  }
}
