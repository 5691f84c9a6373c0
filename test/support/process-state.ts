// Looks at the processes that the tests start.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

/** Returns the content of a file of `/proc`; empty if its process has ended. */
export function read(path: string): string {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}

/** Returns whether a process has ended, even if its parent has not collected its exit code. */
export const hasEnded = (pid: number): boolean => /^$|\) Z /.test(read(`/proc/${pid}/stat`))

/** @throws {Error} the condition is still false after a minute */
export async function until(holds: () => boolean): Promise<void> {
  const endMs = performance.now() + 60_000
  while (!holds()) {
    if (performance.now() > endMs) throw new Error(`Still false: ${holds}`)
    await sleep(10)
  }
}
