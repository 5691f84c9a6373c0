// Notices that a replica is cut off from its group although nothing has told it so.
//
// A replica relies on Corosync to learn that it has lost its majority. If the daemon hangs, the other nodes
// exclude this one and carry on, and the replica looks like that of an idle group. After applying nothing for
// a while, we therefore send a probe, which is a read through the ring (R12.9) and writes nothing. If the
// silence still lasts too long, the replica counts as blocked.

import { type Availability, QuorateError, type Replica } from '@quorate/core'

/** Silence is counted in ticks instead of by the clock, so that a pause of this process does not count. */
const tickMs = 1_000

const probeAfterMs = 4_000

/**
 * The longest silence that is tolerated, as a multiple of the failure detection time and with a lower bound.
 * It covers the stalls that follow when two hosts die one after the other.
 */
const silenceMax = { failureDetections: 3, msMin: 15_000 }

interface SilenceOptions {
  /** Returns a further lower bound for the tolerated silence. */
  silenceMsMin?(): number

  /** Called when `isCutOff` has changed because of a silence, a probe or an applied entry. */
  onChange?(): void
}

export function isInMajority(availability: Availability): boolean {
  switch (availability) {
    case 'serving':
    case 'halted':
      return true
    case 'agreeing':
    case 'catching-up':
    case 'blocked':
    case 'down':
    case 'stopped':
      return false
  }
}

export class SilenceWatch {
  readonly #replica: Replica
  readonly #options: SilenceOptions
  readonly #ticker = setInterval(() => this.#tick(), tickMs).unref()
  readonly #unsubscribe: () => void

  #isCutOff = false
  #appliedAtLastTick = 0

  /** Time since the last applied entry or successful probe. */
  #silenceMs = 0

  #probeMs: number | null = null
  #probeInFlight: AbortController | null = null

  constructor(replica: Replica, options: SilenceOptions = {}) {
    this.#replica = replica
    this.#options = options
    this.#unsubscribe = replica.on('quorum', () => {
      this.#isCutOff = false
      this.#silenceMs = 0
    })
  }

  /** True if the replica still believes that it has a majority, but the silence has lasted too long. */
  get isCutOff(): boolean {
    return this.#isCutOff && this.#replica.hasQuorum
  }

  /** The replica's availability, or `blocked` if it is cut off. */
  get availability(): Availability {
    return this.isCutOff ? 'blocked' : this.#replica.availability
  }

  /** Duration of the last probe; `null` if the group was not idle then, or has applied an entry since. */
  get probeMs(): number | null {
    return this.#probeMs
  }

  close(): void {
    clearInterval(this.#ticker)
    this.#unsubscribe()
    this.#probeInFlight?.abort()
    this.#isCutOff = false
  }

  #tick(): void {
    const { primary, applied, failureDetectionMs } = this.#replica.status
    if (!primary) return

    if (applied === this.#appliedAtLastTick) {
      this.#silenceMs += tickMs
    } else {
      this.#recordSignOfLife(null)
    }
    this.#appliedAtLastTick = applied

    const { failureDetections, msMin } = silenceMax
    const limitMs = Math.max(
      failureDetections * failureDetectionMs,
      msMin,
      this.#options.silenceMsMin?.() ?? 0,
    )
    if (this.#silenceMs >= probeAfterMs && this.#probeInFlight === null) void this.#probe()
    if (this.#silenceMs < limitMs || this.#isCutOff) return

    this.#isCutOff = true
    this.#options.onChange?.()
  }

  async #probe(): Promise<void> {
    this.#probeInFlight = new AbortController()
    const startMs = performance.now()

    try {
      await this.#replica.admin.probe({ deadlineMs: silenceMax.msMin, signal: this.#probeInFlight.signal })

      // A probe does not wait for any disk, so its duration says nothing about a group that is only silent
      // because its disks are still writing.
      const { stored, applied } = this.#replica.status
      const isIdle = stored === null || stored.last + stored.waiting.entries <= applied
      this.#recordSignOfLife(isIdle ? performance.now() - startMs : null)
    } catch (error) {
      // If a probe fails, the silence continues and the next tick sends another one.
      if (!(error instanceof QuorateError)) throw error
    } finally {
      this.#probeInFlight = null
    }
  }

  #recordSignOfLife(probeMs: number | null): void {
    this.#probeMs = probeMs
    this.#silenceMs = 0
    if (!this.isCutOff) return

    this.#isCutOff = false
    this.#options.onChange?.()
  }
}
