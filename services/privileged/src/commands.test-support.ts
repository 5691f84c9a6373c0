// Launches shell commands for tests.

import { waitUntil } from '@quorate/test-support/wait-until'
import type { Exit, Launcher, LaunchOptions } from './index.ts'

const hourMs = 3_600_000

export interface Launched {
  readonly ended: Promise<Exit>

  /** Returns the output so far. */
  output(): string

  /** Waits for the first line of output and parses it as a process id. */
  pid(): Promise<number>

  /** Simulates the loss of the command's lease. */
  lose(): void
}

/** Returns the time on the monotonic clock, in nanoseconds, that is `ms` from now. */
export const fromNow = (ms: number): bigint => process.hrtime.bigint() + BigInt(ms) * 1_000_000n

/** Launches a shell command, by default with a lease that never expires. */
export function launch(launcher: Launcher, command: string, options: Partial<LaunchOptions> = {}): Launched {
  const controller = new AbortController()
  let output = ''

  const ended = launcher.launch(['sh', '-c', command], {
    lease: { signal: controller.signal, expiresAtNs: () => fromNow(hourMs) },
    killAfterMs: hourMs,
    env: { PATH: '/usr/bin:/bin' },
    directory: '/',
    output: (data) => {
      output += data
    },
    ...options,
  })

  const pid = async (): Promise<number> => {
    await waitUntil(() => output.includes('\n'))
    return Number.parseInt(output, 10)
  }

  return { ended, output: () => output, pid, lose: () => controller.abort(new Error('lost')) }
}

/** Runs a shell command to completion, and returns how it exited and its output. */
export async function run(...args: Parameters<typeof launch>): Promise<[Exit, string]> {
  const { ended, output } = launch(...args)
  return [await ended, output()]
}
