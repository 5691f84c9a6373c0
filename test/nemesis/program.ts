// Runs `npm run nemesis` as a process.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { RunResult } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'

/** A process of `npm run nemesis`, with its output so far. */
export interface NemesisProcess {
  readonly child: ChildProcess
  stdout: string
  stderr: string
}

export function start(...args: string[]): NemesisProcess {
  const child = spawn(process.execPath, [...process.execArgv, 'scripts/nemesis.ts', ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const ran = { child, stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (text: string) => {
      ran[name] += text
    })
  }
  return ran
}

export async function exitCode({ child }: NemesisProcess): Promise<number> {
  const [code] = (await once(child, 'close')) as [number]
  return code
}

/**
 * Runs the nemesis to its end, and checks that it has found no violation. Calls `check` with the result,
 * unless the host was too busy to judge the run.
 */
export async function runAndJudge<Stats>(
  args: readonly string[],
  check: (result: RunResult & Stats, stderr: string) => void,
): Promise<void> {
  const ran = start('--json', ...args)
  const code = await exitCode(ran)
  ok(ran.stdout !== '', `The nemesis has no result:\n${ran.stderr}`)
  const result = JSON.parse(ran.stdout) as RunResult & Stats
  equal(result.violations, [], ran.stderr)
  is(code, result.verdict === 'ok' ? 0 : 1, ran.stderr)
  if (result.notJudged.length > 0) {
    console.log(result.notJudged.join('\n'))
    return
  }
  is(result.verdict, 'ok', ran.stderr)
  check(result, ran.stderr)
}
