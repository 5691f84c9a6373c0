// Memory of this process, with and without garbage.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** Sizes in bytes. */
export interface MemoryUse {
  readonly resident: number
  /** The JavaScript heap, and memory outside of it that its objects own. */
  readonly heap: number
}

export function memoryUse(): MemoryUse {
  const { rss, heapUsed, external } = process.memoryUsage()
  return { resident: rss, heap: heapUsed + external }
}

let collectGarbage: (() => void) | undefined

/**
 * Collects all garbage, and then measures the memory. This takes two collections, because the first frees no
 * memory outside of the heap.
 */
export function memoryUseAfterGc(): MemoryUse {
  collectGarbage ??= exposedCollection()
  collectGarbage()
  collectGarbage()
  return memoryUse()
}

/** Returns V8's `gc` function. Only contexts that are created after the flag is set have it. */
function exposedCollection(): () => void {
  setFlagsFromString('--expose-gc')
  return runInNewContext('gc') as () => void
}
