// Warns when the disk stops responding, which would otherwise go unnoticed because a write that hangs causes
// no error. While the replica is idle, the watch also probes the storage with empty writes, which give it a
// chance to check that its disk still works.

import { formatRoughDuration } from '@quorate/util'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import type { LoopStorage } from '../loop/loop-storage.ts'
import type { SilentDisk } from './warnings.ts'

/** The disk counts as silent if no write finishes for this long. This is also the interval between probes. */
export const silentMs = 10_000

/** Delay between the check that first finds the disk silent and the check that confirms it. */
const confirmationDelayMs = 100

export class DiskWatch {
  readonly #clock: Clock
  readonly #warn: (warning: SilentDisk) => void
  readonly #onProbeError: (error: Error) => void

  #storage: LoopStorage | null = null
  #health: 'responsive' | 'suspected' | 'silent' = 'responsive'
  #writesInFlight = 0

  /** When the last write finished, or when a write started on an idle disk, whichever is later. */
  #lastProgressMs = 0

  /** `null` if no check is scheduled, in which case the next write schedules one. */
  #cancelCheck: CancelTimer | null = null

  constructor(clock: Clock, warn: (warning: SilentDisk) => void, onProbeError: (error: Error) => void) {
    this.#clock = clock
    this.#warn = warn
    this.#onProbeError = onProbeError
  }

  /** Replaces `storage.write` with a wrapper that tracks every write. */
  instrument(storage: LoopStorage): void {
    this.#storage = storage

    const originalWrite = storage.write
    storage.write = (write, done) => {
      this.#recordWriteStart()
      originalWrite(write, (error) => {
        this.#recordWriteEnd()
        done(error)
      })
    }
  }

  /** Starts the periodic checks. */
  start(): void {
    if (this.#storage !== null) this.#scheduleCheck(silentMs)
  }

  close(): void {
    // `#cancelCheck` stays set, so that a late write does not schedule another check.
    this.#cancelCheck?.()
    this.#writesInFlight = 0
  }

  #recordWriteStart(): void {
    if (this.#writesInFlight === 0) this.#lastProgressMs = this.#clock.monotonicMs()
    this.#writesInFlight += 1

    if (this.#cancelCheck === null) this.#scheduleCheck(silentMs)
  }

  #recordWriteEnd(): void {
    this.#writesInFlight -= 1
    this.#lastProgressMs = this.#clock.monotonicMs()
    this.#health = 'responsive'
  }

  #scheduleCheck(delayMs: number): void {
    this.#cancelCheck = this.#clock.setTimer(delayMs, () => this.#check())
  }

  #check(): void {
    this.#cancelCheck = null
    const stalledMs = this.#clock.monotonicMs() - this.#lastProgressMs

    if (this.#writesInFlight === 0) {
      this.#probe()
    } else if (stalledMs < silentMs) {
      this.#scheduleCheck(silentMs - stalledMs)
    } else {
      this.#handleStall(stalledMs)
    }
  }

  /** Makes an empty write, which also schedules the next check. */
  #probe(): void {
    this.#storage?.write({}, (error) => {
      if (error !== undefined) this.#onProbeError(error)
    })
  }

  #handleStall(stalledMs: number): void {
    // A single check can be wrong: if this process was paused, the timer may run ahead of the callbacks for
    // writes that finished long ago.
    if (this.#health === 'responsive') {
      this.#health = 'suspected'
      this.#scheduleCheck(confirmationDelayMs)
      return
    }

    if (this.#health === 'suspected') {
      this.#health = 'silent'
      this.#warn(silentDiskWarning(stalledMs))
    }
    this.#scheduleCheck(silentMs)
  }
}

function silentDiskWarning(forMs: number): SilentDisk {
  const text =
    `This replica's disk has not completed a write for ${formatRoughDuration(forMs)}. ` +
    'Entries wait in RAM, and this replica does not count towards a majority. ' +
    'Check the disk, its controller, its connection and the kernel log'

  return { notice: 'silent-disk', forMs, text }
}
