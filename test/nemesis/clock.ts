// Skews the wall clock of a process that preloads this module, by replacing `Date.now`.
//
// An environment variable names a file with two numbers of milliseconds: how far the clock is ahead, and the
// *swing*, an additional error that periodically flips its sign. The file is read on every call, so that
// clocks.ts can change the clock of a running process.

import { readFileSync } from 'node:fs'

export const clockVariable = 'NEMESIS_CLOCK'

/** How long the swing keeps its sign. This is long enough for the voter to report each change (R11.4). */
const swingIntervalMs = 23_000

const readRealClock = Date.now

function readSkewedClock(path: string): number {
  const [aheadMs, swingMs] = JSON.parse(readFileSync(path, 'utf8')) as [number, number]
  const realMs = readRealClock()
  const swingSign = Math.floor(realMs / swingIntervalMs) % 2 === 0 ? 1 : -1

  return realMs + aheadMs + swingSign * swingMs
}

const clockFile = process.env[clockVariable]
if (clockFile !== undefined) {
  Date.now = () => readSkewedClock(clockFile)
}
