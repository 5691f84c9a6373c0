// Builds another commit of this repository, so that a benchmark or a test can run it beside the working tree.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { root } from './workspace.ts'

/** Git and our tools ignore `dist`. The compiler would treat a workspace in `node_modules` as a library. */
const buildsFolder = join(root, 'dist/commits')

/** How long to wait for another process that is building the same commit. */
const buildMsMax = 30 * 60_000

export interface CommitBuild {
  readonly folder: string

  /** The abbreviated hash. */
  readonly name: string
}

/** Returns a built copy of a commit, which is kept for later runs. `name` comes from `findCommit`. */
export function buildCommit(name: string, progress: (line: string) => void): CommitBuild {
  const folder = join(buildsFolder, name)
  const doneMarker = join(folder, '.built')

  // Test files run in parallel. Unlike a lock file, SQLite's lock is released if its process is killed.
  mkdirSync(buildsFolder, { recursive: true })
  using lock = new DatabaseSync(`${folder}.lock`, { timeout: buildMsMax })
  lock.exec('BEGIN EXCLUSIVE')

  if (existsSync(doneMarker)) return { folder, name }

  progress(`Building commit ${name} in ${folder} ...`)
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })

  const archive = join(folder, 'sources.tar')
  execFileSync('git', ['archive', '--output', archive, name], { cwd: root })
  execFileSync('tar', ['--extract', '--file', archive], { cwd: folder })
  rmSync(archive)

  // The build's output goes to stderr, because stdout may be reserved for --json.
  execFileSync(process.execPath, ['scripts/run.mjs', 'build'], { cwd: folder, stdio: ['ignore', 2, 2] })

  writeFileSync(doneMarker, '')
  return { folder, name }
}

/** Returns the abbreviated hash of a revision such as `HEAD~1`, or `null` if this clone has no such commit. */
export function findCommit(revision: string): string | null {
  const args = ['rev-parse', '--short=9', '--verify', '--quiet', '--end-of-options', `${revision}^{commit}`]
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : null
}
