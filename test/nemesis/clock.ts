// Changes the wall clock of a process that loads this module first. An environment variable names a file with
// two numbers: the milliseconds by which the clock is ahead, and a further error that changes its sign from
// time to time.

import { readFileSync } from 'node:fs'

export const clockVariable = 'NEMESIS_CLOCK'

/** Time for which the error keeps its sign. It is long enough for the voter to report each change (R11.4). */
const swingEveryMs = 23_000

const rightMs = Date.now

function readClock(path: string): number {
  const [aheadMs, swingMs] = JSON.parse(readFileSync(path, 'utf8')) as [number, number]
  const nowMs = rightMs()
  return nowMs + aheadMs + (Math.floor(nowMs / swingEveryMs) % 2 === 0 ? swingMs : -swingMs)
}

const path = process.env[clockVariable]
if (path !== undefined) Date.now = () => readClock(path)
