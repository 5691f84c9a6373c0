// Looks at the processes that the tests start.

import { readFileSync } from 'node:fs'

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
