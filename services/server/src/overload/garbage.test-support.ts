// The child process of garbage.slow.test.ts. It fills its heap with as many MiB as its argument says, collects
// all garbage, and prints how many more MiB it can allocate before the next major collection.

import { constants, PerformanceObserver } from 'node:perf_hooks'
import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { limitGarbage } from './garbage.ts'

/** Allocation must be slow, or it would outrun a collection that has already started. */
const pauseMs = 10

const growthMibMax = 1_000

const data: number[][] = []

function allocateMib(): void {
  for (let index = 0; index < 128; index++) data.push(new Array(1_024).fill(0))
}

limitGarbage()

for (let mib = 0; mib < Number(process.argv[2]); mib++) {
  allocateMib()
  await setImmediate()
}
collectGarbage()

// The observer can also receive entries for earlier collections.
const startMs = performance.now()
let hasCollected = false
const observer = new PerformanceObserver((list) => {
  for (const entry of list.getEntries()) {
    const { kind } = entry.toJSON().detail
    if (kind === constants.NODE_PERFORMANCE_GC_MAJOR && entry.startTime > startMs) hasCollected = true
  }
})
observer.observe({ type: 'gc' })

let growthMib = 0
for (; growthMib < growthMibMax && !hasCollected; growthMib++) {
  allocateMib()
  await sleep(pauseMs)
}
console.log(growthMib)
