// A child process of garbage.slow.test.ts. It allocates 1 GB of buffers that nothing keeps, as requests with
// large values do, and prints the number of minor collections.

import { constants, PerformanceObserver } from 'node:perf_hooks'
import { setImmediate } from 'node:timers/promises'
import { limitGarbage } from './garbage.ts'

let minorCount = 0
const observer = new PerformanceObserver((list) => {
  for (const entry of list.getEntries()) {
    const { kind } = entry.toJSON().detail
    if (kind === constants.NODE_PERFORMANCE_GC_MINOR) minorCount += 1
  }
})
observer.observe({ type: 'gc' })

limitGarbage()

for (let index = 0; index < 10_000; index++) {
  Buffer.allocUnsafe(100_000)
  await setImmediate()
}
console.log(minorCount)
