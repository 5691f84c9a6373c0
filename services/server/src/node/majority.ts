// Decides whether this node has a majority, as far as its clients are concerned. This differs from the
// replica's own view in two ways.
//
// First, the majority disappears briefly whenever a node joins or leaves, so requests are rejected only after
// a grace period.
//
// Second, the replica relies on Corosync to learn that it has lost its majority. If the daemon hangs, the
// other nodes exclude this one and carry on, but the replica is never told, and its watches would look like
// those of an idle group. A node that has applied nothing for a while therefore sends a probe, which is a
// read through the ring (R12.9) and writes nothing. If the silence still lasts too long, the node considers
// itself cut off.
//
// A node whose replica is halted, because the states differ (R13.9), still has its majority, which an operator
// needs for the repair. Only its long polls and streams are told, as the replica rejects all other calls itself.

import { QuorateError, type Replica } from '@quorate/core'
import { describeObstacle } from '../admin/status/operator-messages.ts'

/** Silence is counted in ticks instead of by the clock, so that a pause of this process does not count. */
const tickMs = 1_000

const probeAfterMs = 4_000

/**
 * The longest silence that is tolerated, as a multiple of the failure detection time and with a lower bound.
 * It covers the stalls that follow when two hosts die one after the other.
 */
const silenceMax = { failureDetections: 3, msMin: 15_000 }

export class Majority {
  readonly #replica: Replica
  readonly #graceMs: () => number
  readonly #onLost: (error: QuorateError) => void
  readonly #cleanups: readonly (() => void)[]
  readonly #listeners = new Set<() => void>()

  #graceTimer: NodeJS.Timeout | null = null

  /** True from the moment that requests start to be rejected until the majority is back. */
  #isLost = false

  /** True if the replica still believes that it has a majority, but the silence has lasted too long. */
  #isCutOff = false

  #appliedAtLastTick = 0

  /** Time since the last applied entry or successful probe. */
  #silenceMs = 0

  /** Duration of the last probe; `null` if the group was not idle then, or has applied an entry since. */
  #probeMs: number | null = null

  #probeInFlight: AbortController | null = null

  /** @param onLost called when `check` starts to throw or a halt starts, so that waiting requests fail too */
  constructor(replica: Replica, graceMs: () => number, onLost: (error: QuorateError) => void) {
    this.#replica = replica
    this.#graceMs = graceMs
    this.#onLost = onLost

    const ticker = setInterval(this.#tick, tickMs)
    this.#cleanups = [
      () => clearInterval(ticker),
      replica.on('no-quorum', this.#startGracePeriod),
      replica.on('down', this.#startGracePeriod),
      replica.on('quorum', this.#reset),
      replica.on('stopped', this.#declareLost),
      replica.on('halt', this.#handleHalt),
    ]

    if (!replica.hasQuorum) this.#startGracePeriod()
  }

  /** True while this node has a majority. Unlike `check`, this ignores the grace period. */
  get isPresent(): boolean {
    return !this.#isCutOff && this.#replica.hasQuorum
  }

  get isHalted(): boolean {
    return this.#replica.internals.isHalted
  }

  /** How long the group recently took to commit an entry or, if it is idle, to confirm a probe (C2.7). */
  get latencyMs(): number {
    // Use the newer measurement. In an idle group, one slow commit would otherwise extend deadlines forever.
    return this.#probeMs ?? this.#replica.internals.commitMs
  }

  /** Calls `listener` whenever `isPresent` or `isHalted` may have changed, until the result is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** @throws {QuorateError} `NoQuorum` after the grace period, or the reason why the replica stopped */
  check(): void {
    if (!this.#isLost) return
    if (this.#replica.status.ended !== null || !this.isPresent) throw this.#createError()
  }

  close(): void {
    for (const cleanup of this.#cleanups) cleanup()
    this.#probeInFlight?.abort()
    this.#reset()
  }

  readonly #tick = (): void => {
    const { primary, applied, failureDetectionMs } = this.#replica.status
    if (!primary) return

    if (applied === this.#appliedAtLastTick) {
      this.#silenceMs += tickMs
    } else {
      this.#recordSignOfLife(null)
    }
    this.#appliedAtLastTick = applied

    const { failureDetections, msMin } = silenceMax
    const limitMs = Math.max(failureDetections * failureDetectionMs, msMin, this.#graceMs())
    if (this.#silenceMs >= probeAfterMs && this.#probeInFlight === null) void this.#probe()
    if (this.#silenceMs < limitMs || this.#isCutOff) return

    this.#isCutOff = true
    this.#declareLost()
    this.#notify()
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
    if (this.#isCutOff && this.#replica.hasQuorum) this.#reset()
  }

  readonly #startGracePeriod = (): void => {
    this.#graceTimer ??= setTimeout(this.#declareLost, this.#graceMs())
    this.#notify()
  }

  readonly #declareLost = (): void => {
    this.#isLost = true
    this.#onLost(this.#createError())
  }

  readonly #handleHalt = (): void => {
    if (this.isHalted) this.#onLost(this.#replica.internals.createHaltError())
    this.#notify()
  }

  readonly #reset = (): void => {
    if (this.#graceTimer !== null) clearTimeout(this.#graceTimer)
    this.#graceTimer = null

    this.#isLost = false
    this.#isCutOff = false
    this.#silenceMs = 0
    this.#notify()
  }

  #notify(): void {
    for (const listener of this.#listeners) listener()
  }

  #createError(): QuorateError {
    const { ended, obstacle } = this.#replica.status
    if (ended !== null) return new QuorateError(ended.code, ended.message, { outcome: 'unapplied' })

    const message = obstacle === null ? 'This node has no majority' : describeObstacle(obstacle)
    return new QuorateError('NoQuorum', message, { outcome: 'unapplied' })
  }
}
