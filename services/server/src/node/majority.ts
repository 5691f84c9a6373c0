// Decides whether this node has a majority, as far as its clients are concerned. This differs from the
// replica's own view in two ways.
//
// First, the majority disappears briefly whenever a node joins or leaves, so requests are rejected only after
// a grace period.
//
// Second, a node whose Corosync hangs counts as cut off, which `SilenceWatch` detects. Its watches would
// otherwise look like those of an idle group.
//
// A node whose replica is halted, because the states differ (R13.9), still has its majority, which an operator
// needs for the repair. Only its long polls and streams are told, as the replica rejects all other calls itself.

import { type Availability, QuorateError, type Replica } from '@quorate/core'
import { isInMajority, SilenceWatch } from '@quorate/monitor/internal'
import { describeObstacle } from '../admin/status/advice.ts'

export class Majority {
  readonly #replica: Replica
  readonly #graceMs: () => number
  readonly #onLost: (error: QuorateError) => void
  readonly #silence: SilenceWatch
  readonly #cleanups: readonly (() => void)[]
  readonly #listeners = new Set<() => void>()

  #graceTimer: NodeJS.Timeout | null = null

  /** True from the moment that requests start to be rejected until the majority is back. */
  #isLost = false

  /** @param onLost called when `check` starts to throw or a halt starts, so that waiting requests fail too */
  constructor(replica: Replica, graceMs: () => number, onLost: (error: QuorateError) => void) {
    this.#replica = replica
    this.#graceMs = graceMs
    this.#onLost = onLost

    this.#silence = new SilenceWatch(replica, { silenceMsMin: graceMs, onChange: this.#handleSilence })
    this.#cleanups = [
      () => this.#silence.close(),
      replica.on('no-quorum', this.#startGracePeriod),
      replica.on('down', this.#startGracePeriod),
      replica.on('quorum', this.#reset),
      replica.on('stopped', this.#declareLost),
      replica.on('halt', this.#handleHalt),
    ]

    if (!replica.hasQuorum) this.#startGracePeriod()
  }

  get availability(): Availability {
    return this.#silence.availability
  }

  /** True while this node has a majority. Unlike `check`, this ignores the grace period. */
  get isPresent(): boolean {
    return isInMajority(this.availability)
  }

  get isHalted(): boolean {
    return this.#replica.internals.isHalted
  }

  /** How long the group recently took to commit an entry or, if it is idle, to confirm a probe (C2.7). */
  get latencyMs(): number {
    // Use the newer measurement. In an idle group, one slow commit would otherwise extend deadlines forever.
    return this.#silence.probeMs ?? this.#replica.internals.commitMs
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
    this.#reset()
  }

  readonly #handleSilence = (): void => {
    if (!this.#silence.isCutOff) {
      this.#reset()
      return
    }

    this.#declareLost()
    this.#notify()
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
