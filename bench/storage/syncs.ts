// Measures the fastest possible durable write: 4 KiB into a file of constant length, and fdatasync. Argument:
// a folder. Each line of input is a time in ms. The program measures for this time, and prints the median in
// µs.

import { fdatasyncSync, openSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { median } from '../support/figures.ts'

const blockBytes = 4096
const blocks = 1024

const file = openSync(join(process.argv[2] ?? '', 'syncs'), 'w')
writeSync(file, Buffer.alloc(blocks * blockBytes))
fdatasyncSync(file)

/** Writes and syncs one block after the other for the given time. Returns the duration of each write. */
function syncsUs(milliseconds: number): number[] {
  const block = Buffer.alloc(blockBytes, 1)
  const each: number[] = []
  const endMs = performance.now() + milliseconds
  for (let beginMs = performance.now(); beginMs < endMs; beginMs = performance.now()) {
    writeSync(file, block, 0, blockBytes, (each.length % blocks) * blockBytes)
    fdatasyncSync(file)
    each.push((performance.now() - beginMs) * 1000)
  }
  return each
}

for await (const line of createInterface(process.stdin)) console.log(median(syncsUs(Number(line))))
