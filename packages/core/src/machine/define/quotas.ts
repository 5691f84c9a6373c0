// Helpers for machines that give each client a storage quota. The group limits the estimated size of its
// whole state (R10.11), and these functions let a machine base its quotas on the same estimate and limit.

import { encodeAsString } from '../data/encode.ts'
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

/** Allowance for the name of a timer's function, and for the prefixes that a combined machine adds. */
const timerNameBytes = 32

/** Estimated size of a timer, excluding its key and input. */
const timerOverheadBytes = entryBytes + estimateBytes(emptyTimer) + timerNameBytes

/**
 * Smallest state limit from which quotas are derived. The only reason to configure a lower limit is to stop
 * all growth, and even then the quotas must leave room for the work that has to continue.
 */
const stateBytesMin = 2 * 1024 * 1024

/** Estimates how many bytes a timer without a cron expression adds to the state. */
export function estimateTimerBytes(key: string, input: unknown): number {
  return timerOverheadBytes + estimateBytes(key) + encodeAsString([input]).length
}

/**
 * Returns a fraction of the group's state limit, in bytes. Use it to cap a quota, so that one client leaves
 * room for others even on a small heap.
 *
 * @param stateBytesMax `ctx.stateBytesMax` or `replica.status.memory.bytesMax`; treated as at least 2 MiB
 * @param fraction a number between 0 and 1
 */
export function shareMemory(stateBytesMax: number, fraction: number): number {
  return Math.floor(fraction * Math.max(stateBytesMax, stateBytesMin))
}
