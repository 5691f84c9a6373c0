// Starts test runs of the files in `fixtures`.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { root } from '@quorate/test-support/workspace'

export const limitMs = 120_000

export function startRun(timeoutMs: number, ...names: readonly string[]): ChildProcess {
  const env = { ...process.env, FORCE_COLOR: '1' } // Test files then print colours, as in a terminal.
  const args = [...process.execArgv, 'scripts/test/fixtures/runner.ts', String(timeoutMs), ...names]
  return spawn(process.execPath, args, { cwd: root, env, stdio: ['ignore', 'pipe', 'inherit'] })
}

export async function outputOf(run: ChildProcess): Promise<string> {
  const [output] = await Promise.all([text(run.stdout as NodeJS.ReadableStream), once(run, 'exit')])
  return output
}
