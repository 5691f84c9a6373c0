// Measures a process's memory use. The current process can also be measured after a forced GC.

import { readFileSync } from 'node:fs'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** Sizes in bytes. */
export interface MemoryUse {
  readonly resident: number

  /** The JavaScript heap, plus the external memory that its objects own. */
  readonly heap: number
}

/** @throws {Error} if the process has exited */
export function readResidentBytes(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const kibibytes = /^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]
  return Number(kibibytes) * 1024
}

export function memoryUse(): MemoryUse {
  const { rss, heapUsed, external } = process.memoryUsage()
  return { resident: rss, heap: heapUsed + external }
}

let collectGarbage: (() => void) | undefined

export function memoryUseAfterGc(): MemoryUse {
  collectGarbage ??= exposeGc()

  // Collect twice, because the first collection does not free external memory.
  collectGarbage()
  collectGarbage()

  return memoryUse()
}

/** Returns V8's `gc` function, which only exists in contexts that are created after the flag is set. */
function exposeGc(): () => void {
  setFlagsFromString('--expose-gc')
  return runInNewContext('gc') as () => void
}
