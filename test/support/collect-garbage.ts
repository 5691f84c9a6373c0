// Lets a test measure memory, or see that an object is no longer referenced.
// Needs its own process: the leftovers of other files would disturb a measurement of the heap.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')

/** Runs one full garbage collection. The process needs no option for it. */
export const collectGarbage: () => void = runInNewContext('gc')
