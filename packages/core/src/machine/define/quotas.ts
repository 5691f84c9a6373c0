// For machines that limit what each client stores. With these functions, a quota counts what the group counts
// (R10.11).

import { encode } from '../data/encode.ts'
import { estimateBytes } from '../data/size.ts'
import { entryBytes } from '../state/hashed-map.ts'
import type { Timer } from '../state/timers.ts'

const emptyTimer: Timer = {
  key: '',
  atMs: 0,
  isTimeOfDay: false,
  ttlMs: null,
  sequence: 0,
  command: new Uint8Array(0),
  cron: null,
  isByUser: false,
  postponedMs: null,
}

/** With room for the name of its function, and that of a part in front of both. */
const timerBytes = entryBytes + estimateBytes(emptyTimer) + 32

/** Returns about the bytes that a timer without a cron expression adds to the state's size. */
export const estimateTimerBytes = (key: string, input: unknown): number =>
  timerBytes + estimateBytes(key) + encode(input).length

/**
 * A lower limit is only of use to stop all growth. Quotas then stay usable for the work that must continue.
 */
const stateBytesMin = 2 * 1024 * 1024

/**
 * Returns a part of the group's limit, in bytes. Cap a quota with it, so that the quota leaves room on any
 * heap.
 *
 * @param stateBytesMax `ctx.stateBytesMax`, or `replica.status.memory.bytesMax`. It counts as at least 2 MiB
 * @param fraction from 0 to 1
 */
export const shareMemory = (stateBytesMax: number, fraction: number): number =>
  Math.floor(fraction * Math.max(stateBytesMax, stateBytesMin))
