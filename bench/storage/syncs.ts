// Measures the fastest possible durable write, as a baseline: overwriting 4 KiB of a file and calling
// fdatasync. Each line on stdin says how many milliseconds to measure for, and the response is the median
// latency in microseconds.
//
// Usage: syncs.ts FOLDER

import { fdatasyncSync, openSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { median } from '../support/results.ts'
import { sampleBytes } from '../support/sample-text.ts'

const blockBytes = 4096
const blockCount = 1024

// Write the whole file in advance, so that its length never changes during a measurement.
const fd = openSync(join(process.argv[2] ?? '', 'syncs'), 'w')
writeSync(fd, Buffer.alloc(blockCount * blockBytes))
fdatasyncSync(fd)

/** Writes and syncs one block at a time, and returns the latency of each. */
function measureSyncsUs(durationMs: number): number[] {
  const block = sampleBytes(blockBytes)
  const latenciesUs: number[] = []
  const endMs = performance.now() + durationMs

  for (let startMs = performance.now(); startMs < endMs; startMs = performance.now()) {
    const position = (latenciesUs.length % blockCount) * blockBytes
    writeSync(fd, block, 0, blockBytes, position)
    fdatasyncSync(fd)
    latenciesUs.push((performance.now() - startMs) * 1000)
  }

  return latenciesUs
}

for await (const line of createInterface(process.stdin)) {
  const latenciesUs = measureSyncsUs(Number(line))
  console.log(median(latenciesUs))
}
