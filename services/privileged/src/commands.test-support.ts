// Launches shell commands for tests, and looks at their processes.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Exit, Launcher, LaunchOptions } from './index.ts'

export interface Launched {
  readonly ended: Promise<Exit>
  output(): string
  /** Waits for the first line of the output, and returns its number. */
  pid(): Promise<number>
  lose(): void
}

export const fromNow = (ms: number): bigint => process.hrtime.bigint() + BigInt(ms) * 1_000_000n

/** Launches a shell command, by default with a lease that never expires. */
export function launch(launcher: Launcher, command: string, options: Partial<LaunchOptions> = {}): Launched {
  const controller = new AbortController()
  let output = ''
  const ended = launcher.launch(['sh', '-c', command], {
    lease: { signal: controller.signal, expiresAtNs: () => fromNow(3_600_000) },
    killAfterMs: 3_600_000,
    env: { PATH: '/usr/bin:/bin' },
    directory: '/',
    output: (data) => {
      output += data
    },
    ...options,
  })
  const pid = async (): Promise<number> => {
    await until(() => output.includes('\n'))
    return Number.parseInt(output, 10)
  }
  return { ended, output: () => output, pid, lose: () => controller.abort(new Error('lost')) }
}

export async function run(...args: Parameters<typeof launch>): Promise<[Exit, string]> {
  const { ended, output } = launch(...args)
  return [await ended, output()]
}

/** Returns whether a process has ended, even if its parent has not collected its exit code. */
export function hasEnded(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') Z ')
  } catch {
    return true
  }
}

export async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await sleep(10)
}
