// Helpers for testing the test runner itself, by running it as a child process on the files in `fixtures`.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { root } from '@quorate/test-support/workspace'

/** A timeout that only a hanging test file reaches. */
export const limitMs = 120_000

export function startRun(timeoutMs: number, ...names: readonly string[]): ChildProcess {
  // Make the test files print colours, as they do in a terminal.
  const env = { ...process.env, FORCE_COLOR: '1' }
  const args = [...process.execArgv, 'scripts/test/fixtures/runner.ts', String(timeoutMs), ...names]
  return spawn(process.execPath, args, { cwd: root, env, stdio: ['ignore', 'pipe', 'inherit'] })
}

/** Waits for a run to exit, and returns its stdout. */
export async function outputOf(run: ChildProcess): Promise<string> {
  const [output] = await Promise.all([text(run.stdout as NodeJS.ReadableStream), once(run, 'exit')])
  return output
}
