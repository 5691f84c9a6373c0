// Temporary folders outside of the repository. Each is removed when its process ends, even by SIGKILL.

import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Runs a shell script with these arguments after this process has ended, even by SIGKILL. */
export function afterDeath(script: string, ...args: readonly string[]): void {
  // `read` returns when its stdin closes, and that happens when this process exits.
  const keeper = spawn('sh', ['-c', `read -r _; ${script}`, 'sh', ...args], {
    detached: true, // Otherwise a signal to this process's group would end the keeper as well.
    stdio: ['pipe', 'ignore', 'ignore'],
    // The keeper does not inherit QUORATE_TEST_RUN. A test run ends all processes that have this variable.
    env: { PATH: process.env['PATH'] },
  })
  keeper.unref()
  const stdin = keeper.stdin as unknown as Socket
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
  if (folders.push(folder) === 1) process.on('exit', removeFolders)
  return folder
}
