// Builds another commit of this repository, so that a benchmark can compare with it.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '@quorate/server/internal/command-line'
import { root } from '@quorate/test-support/workspace'

/** Git and our tools ignore `dist`. The compiler would treat a workspace in `node_modules` as a library. */
const buildsFolder = join(root, 'dist/commits')

export interface CommitBuild {
  readonly folder: string

  /** The abbreviated hash. */
  readonly name: string
}

/** Returns a built copy of a commit, which is kept for later runs. */
export function buildCommit(revision: string, progress: (line: string) => void): CommitBuild {
  const name = resolveCommit(revision)
  const folder = join(buildsFolder, name)
  const doneMarker = join(folder, '.built')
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

function resolveCommit(revision: string): string {
  const args = ['rev-parse', '--short=9', '--verify', '--quiet', '--end-of-options', `${revision}^{commit}`]
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' })
  if (status !== 0) throw new UsageError(`--against must name a commit, such as HEAD~1 (got "${revision}").`)

  return stdout.trim()
}
