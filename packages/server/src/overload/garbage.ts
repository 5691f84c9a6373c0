// Limits the garbage in the heap of this process.

import { setFlagsFromString } from 'node:v8'

/**
 * Lets V8 collect garbage whenever the heap has grown by half. By default, V8 waits until the heap of a busy
 * process is up to four times as large as its contents. A flood of requests would then take hundreds of
 * megabytes.
 *
 * This affects the whole process. So `serve` calls it, but `startNode` and `openNode` do not.
 */
export function limitGarbage(): void {
  setFlagsFromString('--heap-growing-percent=50')
}
