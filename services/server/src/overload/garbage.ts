// Limits the garbage in the heap of this process.

import { PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

const growthPercentMin = 50

/**
 * A small heap may grow by this much. Half of a new node's heap is only 14 MB, and buffers count as growth,
 * so a node that catches up would run a major collection for every few megabytes that it receives.
 */
const allowanceBytesMax = 64 * 2 ** 20

/** The allowance is at most this part of the heap limit. */
const allowanceRatioMax = 1 / 8

/**
 * Makes V8 collect garbage whenever the heap has grown by half, or by up to 64 MiB while the heap is small. By
 * default, V8 lets the heap of a busy process grow to up to four times its live size, so a flood of requests
 * would take hundreds of megabytes.
 *
 * Because this affects the whole process, `serve` calls it but `startNode` and `openNode` do not.
 */
export function limitGarbage(): void {
  freeBuffersEarly()
  adjustGrowth()

  // V8 accepts only a percentage, because it ignores `--initial-old-space-size` after startup. A heap cannot
  // grow much without minor collections, so these keep the percentage current at no cost to an idle process.
  // The observer runs between turns, so after a single turn that allocates a lot, such as a migration, the
  // percentage is too high until the following major collection.
  new PerformanceObserver(adjustGrowth).observe({ type: 'gc' })
}

/**
 * By default, V8 runs a major collection for every 64 MiB of new buffers, so each few dozen large values would cost
 * as much as marking the whole state. With this option, buffers count as growth of the heap instead, and minor
 * collections free most of them first. V8 prints an error for an option that it does not know.
 */
function freeBuffersEarly(): void {
  if (process.versions.node.startsWith('26.')) {
    setFlagsFromString('--external-memory-accounted-in-global-limit')
  }
}

/** V8 applies the percentage to the data that survives its next major collection. */
function adjustGrowth(): void {
  const heap = getHeapStatistics()
  const percent = chooseGrowthPercent(heap.used_heap_size, heap.heap_size_limit)
  setFlagsFromString(`--heap-growing-percent=${percent}`)
}

/** Because `usedBytes` includes garbage, the growth that results can be less than the allowance. */
export function chooseGrowthPercent(usedBytes: number, limitBytes: number): number {
  const allowanceBytes = Math.min(allowanceBytesMax, allowanceRatioMax * limitBytes)
  return Math.max(growthPercentMin, Math.round((100 * allowanceBytes) / usedBytes))
}
