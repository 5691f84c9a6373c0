// Lets `npm run test:all` continue where an interrupted or failed run of the same commit has stopped.

import { spawnSync } from 'node:child_process'
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** The test files that have passed on one commit, with one version of Node.js. */
export class Checkpoint {
  /** Where the list is stored, with one test file on each line. */
  readonly path: string
  /** The files that passed in earlier runs. */
  readonly passed: ReadonlySet<string>
  readonly #earlier: string

  /** Returns `null` if `folder` has uncommitted changes or is no repository, because no commit describes its files. */
  static open(folder: string): Checkpoint | null {
    const git = (...args: string[]) => spawnSync('git', args, { cwd: folder, encoding: 'utf8' })
    const head = git('rev-parse', 'HEAD')
    const changes = git('status', '--porcelain')
    if (head.status !== 0 || changes.status !== 0 || changes.stdout !== '') return null
    return new Checkpoint(join(folder, 'node_modules/.cache/test-all', `${head.stdout.trim()}-${process.version}`))
  }

  private constructor(path: string) {
    mkdirSync(dirname(path), { recursive: true })
    this.path = path
    this.#earlier = existsSync(path) ? readFileSync(path, 'utf8') : ''
    this.passed = new Set(this.#earlier.split('\n').filter(Boolean))
  }

  add(file: string): void {
    appendFileSync(this.path, `${file}\n`)
  }

  /** Forgets the files that this run has added. */
  revert(): void {
    writeFileSync(this.path, this.#earlier)
  }

  /** Makes the next run start over. */
  delete(): void {
    rmSync(this.path, { force: true })
  }
}
