// Temporary folders outside of the repository. Each is removed when its process exits, even if it is killed.

import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Runs a shell script with these arguments after this process exits, even if it is killed with SIGKILL. */
export function afterDeath(script: string, ...args: readonly string[]): void {
  // `read` returns when its stdin closes, and that happens when this process exits.
  const watcher = spawn('sh', ['-c', `read -r _; ${script}`, 'sh', ...args], {
    detached: true, // Otherwise a signal to this process's group would kill the watcher as well.
    stdio: ['pipe', 'ignore', 'ignore'],
    // The watcher must not inherit QUORATE_TEST_RUN, because the test runner kills all processes with it.
    env: { PATH: process.env['PATH'] },
  })

  // Neither the watcher nor the pipe to it may keep this process alive.
  watcher.unref()
  const stdin = watcher.stdin as unknown as Socket
  stdin.unref()
}

const folders: string[] = []

function removeFolders(): void {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true })
}

/** Creates an empty folder that is removed when this process exits. */
export function temporaryFolder(name: string): string {
  const folder = mkdtempSync(join(tmpdir(), `quorate-${name}-`))
  afterDeath('rm -rf "$1"', folder)

  if (folders.length === 0) process.on('exit', removeFolders)
  folders.push(folder)
  return folder
}
