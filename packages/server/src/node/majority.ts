// Decides whether this node has a majority, as far as its clients are concerned.
//
// The replica learns from Corosync that it has lost its majority. If the daemon hangs, the others exclude
// this node and continue, but the replica is never told. Its watches would stay quiet, and look like those of
// an idle group. So a node that applies nothing confirms its majority with a read through the ring (R12.9),
// which writes nothing.

import type { Replica } from '@quorate/core'
import { QuorateError } from '@quorate/core'
import { describeObstacle } from '../admin/status/operator-messages.ts'

/** Silence is counted in ticks, so that a pause of this process does not count. In milliseconds. */
const tickMs = 1_000

/** A node sends a read after this much silence, in milliseconds. */
const probeAfterMs = 4_000

/** The longest silence with a majority. It covers the stalls after two hosts that die one after the other. */
const silenceMax = { failureDetections: 3, msMin: 15_000 }

/**
 * Rejects requests while this node has no majority. Whenever a node joins or leaves, the majority is missing
 * for a moment. So requests are rejected only after `graceMs`.
 */
export class Majority {
  readonly #replica: Replica
  readonly #graceMs: () => number
  readonly #lost: (error: QuorateError) => void
  readonly #ends: readonly (() => void)[]
  readonly #listeners = new Set<() => void>()
  #timer: NodeJS.Timeout | null = null
  #isLost = false
  /** Index of the last applied entry at the last tick. */
  #applied = 0
  /** Time since the last applied entry or confirmed read. */
  #silenceMs = 0
  /** True if the replica believes in its majority, but the silence has lasted too long. */
  #isDeaf = false
  /** How long the last read took; `null` if the group was not idle then, or has applied an entry since. */
  #probeMs: number | null = null
  /** Aborts the open read; `null` if there is none. */
  #probing: AbortController | null = null

  /** @param lost called when `check` starts to throw, so that waiting requests can fail with the error */
  constructor(replica: Replica, graceMs: () => number, lost: (error: QuorateError) => void) {
    this.#replica = replica
    this.#graceMs = graceMs
    this.#lost = lost
    const begin = (): void => {
      this.#timer ??= setTimeout(this.#lose, graceMs())
      this.#notify()
    }
    const ticks = setInterval(this.#tick, tickMs)
    this.#ends = [
      () => clearInterval(ticks),
      replica.on('no-quorum', begin),
      replica.on('down', begin),
      replica.on('quorum', this.#regain),
      replica.on('stopped', this.#lose),
    ]
    if (!replica.hasQuorum) begin()
  }

  /** True while this node has a majority. Unlike `check`, this has no grace. */
  get isPresent(): boolean {
    return !this.#isDeaf && this.#replica.hasQuorum
  }

  /**
   * How long the group has recently needed to commit an entry, or to confirm a read if it is idle, in
   * milliseconds (C2.7).
   */
  get latencyMs(): number {
    // The newer measurement counts. In an idle group, one slow commit would otherwise extend the deadlines
    // for ever.
    return this.#probeMs ?? this.#replica.internals.commitMs
  }

  /** Calls `listener` whenever `isPresent` may have changed, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** @throws {QuorateError} `NoQuorum`, or the reason why the replica has ended */
  check(): void {
    if (this.#isLost && (this.#replica.status.ended !== null || !this.isPresent)) throw this.#error()
  }

  close(): void {
    for (const end of this.#ends) end()
    this.#probing?.abort()
    this.#regain()
  }

  readonly #tick = (): void => {
    const { primary, applied, failureDetectionMs } = this.#replica.status
    if (!primary) return
    if (applied === this.#applied) this.#silenceMs += tickMs
    else this.#hear(null)
    this.#applied = applied
    const { failureDetections, msMin } = silenceMax
    const limitMs = Math.max(failureDetections * failureDetectionMs, msMin, this.#graceMs())
    if (this.#silenceMs >= probeAfterMs && this.#probing === null) void this.#probe()
    if (this.#silenceMs < limitMs || this.#isDeaf) return
    this.#isDeaf = true
    this.#lose()
    this.#notify()
  }

  async #probe(): Promise<void> {
    this.#probing = new AbortController()
    const startMs = performance.now()
    try {
      await this.#replica.admin.probe({ deadlineMs: silenceMax.msMin, signal: this.#probing.signal })
      // A read waits for no disk, so it says nothing about a group that is silent because its disks are still
      // writing.
      const { stored, applied } = this.#replica.status
      const isIdle = stored === null || stored.last + stored.waiting.entries <= applied
      this.#hear(isIdle ? performance.now() - startMs : null)
    } catch (error) {
      // After a read that has failed, the silence continues, and the next tick sends another.
      if (!(error instanceof QuorateError)) throw error
    } finally {
      this.#probing = null
    }
  }

  #hear(probeMs: number | null): void {
    this.#probeMs = probeMs
    this.#silenceMs = 0
    if (this.#isDeaf && this.#replica.hasQuorum) this.#regain()
  }

  readonly #lose = (): void => {
    this.#isLost = true
    this.#lost(this.#error())
  }

  readonly #regain = (): void => {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    this.#isLost = false
    this.#isDeaf = false
    this.#silenceMs = 0
    this.#notify()
  }

  #notify(): void {
    for (const listener of this.#listeners) listener()
  }

  #error(): QuorateError {
    const { ended, obstacle } = this.#replica.status
    if (ended !== null) return new QuorateError(ended.code, ended.message, { outcome: 'unapplied' })
    const why = obstacle === null ? 'This node has no majority' : describeObstacle(obstacle)
    return new QuorateError('NoQuorum', why, { outcome: 'unapplied' })
  }
}
