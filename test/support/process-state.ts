// Inspects the processes that tests start, through /proc.

import { readFileSync } from 'node:fs'

/** Returns the contents of a file in /proc, or an empty string if its process is gone. */
export function read(path: string): string {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}

/** Returns whether a process has exited, even if its parent has not reaped it yet. */
export function hasEnded(pid: number): boolean {
  const stat = read(`/proc/${pid}/stat`)
  const isZombie = stat.includes(') Z ')
  return stat === '' || isZombie
}
