// Limits the garbage in the heap of this process.

import { setFlagsFromString } from 'node:v8'

/**
 * Makes V8 collect garbage whenever the heap has grown by half. By default, V8 lets the heap of a busy
 * process grow to up to four times its live size, so a flood of requests would take hundreds of megabytes.
 *
 * Because this affects the whole process, `serve` calls it but `startNode` and `openNode` do not.
 */
export function limitGarbage(): void {
  setFlagsFromString('--heap-growing-percent=50')
}
