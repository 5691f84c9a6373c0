// Lets tests run the CLI behind `npm run nemesis` as a child process.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { RunResult } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'

/** A nemesis process, with its output so far. */
export interface NemesisProcess {
  readonly child: ChildProcess
  stdout: string
  stderr: string
}

export function spawnNemesis(...args: string[]): NemesisProcess {
  const child = spawn(process.execPath, [...process.execArgv, 'scripts/nemesis.ts', ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })

  const nemesis = { child, stdout: '', stderr: '' }
  for (const stream of ['stdout', 'stderr'] as const) {
    child[stream].setEncoding('utf8').on('data', (chunk: string) => {
      nemesis[stream] += chunk
    })
  }
  return nemesis
}

/** Resolves with the exit code, once the process has exited and its output is complete. */
export async function waitForExit({ child }: NemesisProcess): Promise<number> {
  const [code] = (await once(child, 'close')) as [number]
  return code
}

/**
 * Runs the nemesis to completion, and asserts that it found no violation.
 *
 * @param check makes further assertions. It is skipped if the host was too busy for a verdict
 */
export async function runAndCheck<Stats>(
  args: readonly string[],
  check: (result: RunResult & Stats, stderr: string) => void,
): Promise<void> {
  const nemesis = spawnNemesis('--json', ...args)
  const exitCode = await waitForExit(nemesis)
  const { stdout, stderr } = nemesis
  ok(stdout !== '', `The nemesis printed no result:\n${stderr}`)

  const result = JSON.parse(stdout) as RunResult & Stats
  equal(result.violations, [], stderr)
  is(exitCode, result.verdict === 'ok' ? 0 : 1, stderr)

  if (result.notJudged.length > 0) {
    console.log(result.notJudged.join('\n'))
    return
  }

  is(result.verdict, 'ok', stderr)
  check(result, stderr)
}
