// Runs scripts that mount real file systems. Each has its own mount namespace, so that its mounts disappear
// with it.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import * as assert from 'uvu/assert'

const isRoot = process.getuid?.() === 0
const mountNamespace = [...(isRoot ? [] : ['--user', '--map-root-user']), '--mount']

export function canMount(kind: 'tmpfs' | 'ext4'): boolean {
  if (kind === 'ext4' && !isRoot) return false
  const needed = kind === 'ext4' ? 'command -v mkfs.ext4 && losetup -f' : 'command -v mount'
  return spawnSync('unshare', [...mountNamespace, 'sh', '-c', needed], { stdio: 'ignore' }).status === 0
}

/** Passes an empty folder and `args` to a script, and returns the JSON that it prints. */
export function runInMountNamespace<Result>(script: URL, ...args: string[]): Result {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-storage-mounts-'))
  const command = [process.execPath, ...process.execArgv, fileURLToPath(script), folder, ...args]

  try {
    const unshareArgs = [...mountNamespace, '--propagation', 'private', ...command]
    const { stdout, stderr, status, signal } = spawnSync('unshare', unshareArgs, { encoding: 'utf8' })
    assert.is(status, 0, `The script exited with ${signal ?? status}: ${stderr}`)
    return JSON.parse(stdout)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

export function exec(command: string, ...args: string[]): void {
  execFileSync(command, args, { stdio: ['ignore', 'ignore', 'inherit'] })
}
