// Whether a replica takes part in its group: its view and its epoch, or the reason why it cannot take part.

import type { QuorateError } from '../../errors.ts'
import type { Index } from '../../model/entry.ts'
import { describeRing, type Member } from '../../model/identity.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import type { View } from '../../ports/transport.ts'
import type { Notice, Obstacle } from '../../protocol/output.ts'
import { copyOf, givenUp, whyNotPrimary } from '../calls/call-errors.ts'
import { type CallOptions, onGiveUp, throwIfAborted } from '../calls/call-options.ts'
import type { Fetched, ReplicaEventMap, ReplicaEventName } from '../reports/events.ts'

interface ParticipationOptions {
  readonly clock: Clock
  /** Returns the timeouts in force. After they have changed, call `restartGraceTimer`. */
  timeouts(): { readonly noQuorumMs: number }
  publish<Name extends ReplicaEventName>(name: Name, event: ReplicaEventMap[Name]): void
  /** Returns what donors have sent since the engine was created. */
  fetched(): Fetched
  /**
   * Returns whether another epoch follows soon, which upgrades the machine (R5.43) or lets this replica vote
   * (R5.45).
   */
  isTransitional(): boolean
  /** Called when reads must fail, because the replica has not been `primary` for `noQuorumMs`. */
  quorumLost(): void
  /** Called when the replica takes part in an epoch and is up to date. */
  quorumFound(): void
}

/** Follows the transport's views and the engine's notices, and publishes changes as events. */
export class Participation {
  /** Members of the view. Empty while the local daemon is down. */
  members: readonly Member[] = []
  /** Whether the replica takes part in an epoch and is up to date. */
  primary = false
  /** True if reads fail, because the replica has not been `primary` for `noQuorumMs`. */
  quorumLost = false
  /** True from the moment at which the replica gives up its state until it is `primary` again. */
  isStartingOver = false
  obstacle: Obstacle | null = null
  catchingUp: ReplicaEventMap['catching-up'] | null = null
  readonly #options: ParticipationOptions
  /**
   * Base of the adopted epoch: the index of the last entry before the epoch. `null` if the replica is in no
   * epoch. `primary` becomes true once an entry after the base is applied.
   */
  #base: Index | null = null
  #applied: Index = 0
  /** Whether the group may have committed entries that this replica lacks. */
  #behind = true
  /** Index of the last snapshot that this replica received while catching up; `null` if there is none. */
  #snapshot: Index | null = null
  /** The start of the current transfer, which can span several rounds; `null` if there is none. */
  #transfer: { readonly from: Index; readonly bytes: number; readonly atMs: number } | null = null
  #cancelGrace: CancelTimer = () => {}
  /**
   * Start of the grace period of `noQuorumMs`, in which reads wait for the next epoch; `null` if none is
   * running.
   */
  #graceBeganMs: number | null = null
  /** Functions that respond to the callers of `ready`. */
  readonly #waiters = new Set<(error?: QuorateError) => void>()

  constructor(options: ParticipationOptions) {
    this.#options = options
    this.#beginGrace()
  }

  /**
   * The callers of `ready` expect that a voter votes, and the new version if this is the last build to be
   * upgraded.
   */
  get isReady(): boolean {
    return this.primary && !this.#options.isTransitional()
  }

  /** Waits until the replica takes part. The caller has checked the options. */
  ready(call: CallOptions): Promise<void> {
    return new Promise((resolve, reject) => {
      throwIfAborted(call)
      const settle = (error?: QuorateError): void => {
        disarm()
        this.#waiters.delete(settle)
        if (error === undefined) resolve()
        else reject(error)
      }
      const disarm = onGiveUp(this.#options.clock, call, (reason, cause) =>
        settle(givenUp(reason, cause, `before the replica was ready: ${whyNotPrimary(this)}`)),
      )
      this.#waiters.add(settle)
    })
  }

  view({ members, left, ring, nodeids }: View): void {
    this.members = members
    this.obstacle = null
    this.catchingUp = null
    this.#options.publish('view', { members, left, ring: describeRing(ring), nodeids })
  }

  down(error: Error): void {
    this.members = []
    this.obstacle = null
    this.catchingUp = null
    this.#options.publish('down', { error })
  }

  notice(notice: Notice): void {
    const { publish } = this.#options
    if (notice.notice === 'adopted') {
      this.#base = notice.base
      this.obstacle = null
      // Nothing is left to fetch. The grace period starts again, so that the group has time to commit the
      // epoch's first entry.
      if (this.catchingUp !== null && this.#graceBeganMs !== null) this.#beginGrace()
      this.catchingUp = null
      // The epoch's first entry may have come with a snapshot and be applied already.
      this.applied(this.#applied)
    } else if (notice.notice === 'left') this.#leave()
    else if (notice.notice === 'obstacle') {
      this.obstacle = notice.obstacle
      publish('no-quorum', { obstacle: notice.obstacle })
    } else if (notice.notice === 'catching-up') {
      const { from, to } = notice
      this.#transfer ??= {
        from,
        bytes: this.#options.fetched().bytes,
        atMs: this.#options.clock.monotonicMs(),
      }
      this.#behind = true
      // The group has an epoch, so no obstacle is left.
      this.obstacle = null
      this.catchingUp = { from, to, ...this.#fetchedSince(this.#transfer) }
      publish('catching-up', this.catchingUp)
    } else if (notice.notice === 'restored') this.#snapshot = notice.index
    else {
      if (notice.notice === 'diverged') publish('diverged', notice)
      if (notice.notice === 'archived') this.reset()
      publish('warning', notice)
    }
  }

  /** Forgets what was applied, because the replica starts over. */
  reset(): void {
    this.#leave()
    this.isStartingOver = true
    this.#applied = 0
    this.#behind = true
    this.#snapshot = null
    this.#transfer = null
    this.catchingUp = null
    this.obstacle = null
  }

  /** Entries up to `index` are applied. The first entry after the base is the epoch's VIEW entry (R5.18). */
  applied(index: Index): void {
    this.#applied = index
    if (!this.primary && this.#base !== null && index > this.#base) this.#becomePrimary(index, this.#base)
    // Any entry can hold the upgrade for which the callers wait (R5.49).
    if (this.#waiters.size > 0 && this.isReady) for (const settle of this.#waiters) settle()
  }

  #becomePrimary(index: Index, base: Index): void {
    this.primary = true
    this.isStartingOver = false
    this.quorumLost = false
    this.obstacle = null
    this.#stopGrace()
    this.#options.publish('quorum', {})
    this.#reportTransfer(base)
    if (this.#behind) this.#options.publish('current', { index, snapshot: this.#snapshot })
    this.#behind = false
    this.#snapshot = null
    this.#options.quorumFound()
  }

  /** Restarts the timer of a running grace period, with the current `noQuorumMs`. */
  restartGraceTimer(): void {
    const { clock, timeouts } = this.#options
    if (this.#graceBeganMs === null) return
    this.#cancelGrace()
    const restMs = this.#graceBeganMs + timeouts().noQuorumMs - clock.monotonicMs()
    this.#cancelGrace = clock.setTimer(Math.max(0, restMs), () => this.#endGrace())
  }

  /** Cancels the timer, and rejects the callers of `ready`. */
  end(reason: QuorateError): void {
    this.#stopGrace()
    this.primary = false
    for (const settle of this.#waiters) settle(copyOf(reason))
  }

  #fetchedSince(start: Pick<Fetched, 'bytes'>): Fetched {
    const { bytes, donor } = this.#options.fetched()
    return { bytes: bytes - start.bytes, donor: bytes > start.bytes ? donor : null }
  }

  #reportTransfer(to: Index): void {
    const start = this.#transfer
    if (start === null) return
    this.#transfer = null
    const durationMs = Math.round(this.#options.clock.monotonicMs() - start.atMs)
    const transfer = { from: start.from, to, snapshot: this.#snapshot, durationMs }
    this.#options.publish('transfer', { ...transfer, ...this.#fetchedSince(start) })
  }

  #leave(): void {
    this.#base = null
    if (!this.primary) return
    this.primary = false
    this.#beginGrace()
  }

  #beginGrace(): void {
    this.#graceBeganMs = this.#options.clock.monotonicMs()
    this.restartGraceTimer()
  }

  #stopGrace(): void {
    this.#graceBeganMs = null
    this.#cancelGrace()
  }

  #endGrace(): void {
    // A replica that is catching up gets more time, because its group has a quorum.
    if (this.catchingUp !== null) {
      this.#beginGrace()
      return
    }
    this.#graceBeganMs = null
    this.quorumLost = true
    // If this replica knows the obstacle, it has already published `no-quorum`.
    if (this.obstacle === null) this.#options.publish('no-quorum', { obstacle: null })
    this.#options.quorumLost()
  }
}
