// Tracks whether a replica is taking part in its group, based on the transport's views and the engine's
// notices, and publishes the changes as events.
//
// A replica is primary once it has adopted an epoch and applied that epoch's first entry, which shows that
// the group can commit and that the replica is up to date. Every membership change interrupts this briefly.
// Reads therefore keep waiting for a grace period of `noQuorumMs`, and only after that does the quorum count
// as lost.

import type { QuorateError } from '../../errors.ts'
import type { Ballot } from '../../model/ballot.ts'
import type { Index } from '../../model/entry.ts'
import { describeRing, type Member, sameMember } from '../../model/identity.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import type { View } from '../../ports/transport.ts'
import type { Notice } from '../../protocol/output.ts'
import type { Message } from '../../wire/messages.ts'
import { callCancelled, copyError, explainNotPrimary } from '../calls/call-errors.ts'
import { type CallOptions, onCancel, throwIfAborted } from '../calls/call-options.ts'
import type { Fetched, ReplicaEventMap, ReplicaEventName } from '../reports/events.ts'
import { markUnresponsive, type Obstacle } from './obstacle.ts'
import { UnreadableMembers } from './unreadable.ts'

interface ParticipationOptions {
  readonly clock: Clock
  publish<Name extends ReplicaEventName>(name: Name, event: ReplicaEventMap[Name]): void

  self(): Member

  /** Returns the ballot of the epoch that the engine has accepted, if any. */
  installedBallot(): Ballot | undefined

  /** Returns the current timeouts. Call `restartGraceTimer` after they change. */
  timeouts(): { readonly noQuorumMs: number }

  /** Returns how much the engine has fetched from other replicas since it was created. */
  fetched(): Fetched

  /**
   * Returns true if the epoch will soon be replaced by one that upgrades the machine (R5.43) or lets this
   * replica vote (R5.45).
   */
  isTransitional(): boolean

  /** Returns true if a later group has replaced this replica's (R5.60). */
  isRetired(): boolean

  /** Called when the grace period expires, and reads must fail. */
  onQuorumLost(): void

  /** Called when the replica becomes primary. */
  onPrimary(): void
}

/** The point at which the replica started to fetch what it was missing. */
interface TransferStart {
  readonly index: Index
  readonly fetchedBytes: number
  readonly atMs: number
}

export class Participation {
  /** Members of the current view. Empty while the local daemon is down. */
  members: readonly Member[] = []

  /** False until the first view, or the first report that the daemon is down. */
  hasHeardFromTransport = false

  isPrimary = false
  isQuorumLost = false

  /** True from the moment the replica discards its state until it is primary again. */
  isStartingOver = false

  /** Progress while the replica is fetching missing entries; otherwise `null`. */
  catchingUp: ReplicaEventMap['catching-up'] | null = null

  readonly unreadable: UnreadableMembers

  readonly #options: ParticipationOptions
  readonly #readyWaiters = new Set<(error?: QuorateError) => void>()

  /** The members whose PROMISE has shown that they never vote, although a voter's node may run them. */
  #learners: readonly Member[] = []

  #appliedIndex: Index = 0
  #reportedObstacle: Obstacle | null = null

  /** Index of the last entry before the adopted epoch; `null` while the replica is not in an epoch. */
  #epochBase: Index | null = null

  /** True from the end of an epoch in which the replica was primary, unless it has lost touch since. */
  #wasPrimary = false

  /** True if the group may have committed entries that this replica lacks. */
  #mayBeBehind = true

  /** `null` unless a transfer is in progress. One transfer can span several rounds. */
  #transferStart: TransferStart | null = null

  /** Index of the last snapshot received while catching up, if any. */
  #snapshotIndex: Index | null = null

  /** `null` outside a grace period. */
  #graceStartMs: number | null = null

  #cancelGraceTimer: CancelTimer = () => {}

  constructor(options: ParticipationOptions) {
    this.#options = options
    this.unreadable = new UnreadableMembers({
      others: () => this.members.filter((member) => !sameMember(member, options.self())),
      installedBallot: options.installedBallot,
      onFirst: (member) => options.publish('warning', { notice: 'unreadable', ...member }),
      onChange: () => {
        if (this.#isBlocked) options.publish('no-quorum', { obstacle: this.obstacle })
      },
    })

    this.#startGracePeriod()
  }

  /**
   * The obstacle to a new epoch, if the replica knows. Obstacles last for one view, except that a retired
   * replica is `replaced` even while it has no view.
   */
  get obstacle(): Obstacle | null {
    if (this.#options.isRetired()) return { reason: 'replaced' }
    return this.#isBlocked ? this.#refine(this.#reportedObstacle) : null
  }

  /**
   * True while a replica that was primary a moment ago waits for a round that can still end within the grace
   * period. A round reports its obstacle as soon as a member is late, so that alone does not rule it out.
   */
  get isBetweenEpochs(): boolean {
    const { obstacle } = this
    const mayStillSucceed = obstacle === null || obstacle.unresponsive !== undefined
    return this.#wasPrimary && !this.isQuorumLost && mayStillSucceed
  }

  /** False during an ordinary round, which can succeed without the unreadable members. */
  get #isBlocked(): boolean {
    return this.#reportedObstacle !== null || (this.isQuorumLost && this.catchingUp === null)
  }

  /**
   * Being primary is not enough for `ready`. Its callers also expect a voter to be voting, and the group to
   * run the new version if this replica was the last one to be upgraded.
   */
  get isReady(): boolean {
    return this.isPrimary && !this.#options.isTransitional()
  }

  /** Waits for a replica that is not ready yet. `call` must already have been validated. */
  waitUntilReady(call: CallOptions): Promise<void> {
    return new Promise((resolve, reject) => {
      throwIfAborted(call)

      const settle = (error?: QuorateError): void => {
        disarm()
        this.#readyWaiters.delete(settle)

        if (error === undefined) resolve()
        else reject(error)
      }
      const disarm = onCancel(this.#options.clock, call, (reason, cause) => {
        settle(callCancelled(reason, cause, `before the replica was ready: ${explainNotPrimary(this)}`))
      })

      this.#readyWaiters.add(settle)
    })
  }

  handleView({ members, left, ring, nodeids }: View): void {
    this.#changeMembers(members, left)
    this.#options.publish('view', { members, left, ring: describeRing(ring), nodeids })
  }

  handleDown(error: Error): void {
    this.#changeMembers([], [])
    this.#wasPrimary = false
    this.#options.publish('down', { error })
  }

  handleMessage(from: Member, message: Message): void {
    this.unreadable.recordReadable(from, message)

    const isFromLearner = message.type === 'promise' && message.role === 'learner'
    if (isFromLearner && !this.#isLearner(from)) this.#learners = [...this.#learners, from]
  }

  handleNotice(notice: Notice): void {
    const { publish } = this.#options

    switch (notice.notice) {
      case 'adopted':
        this.#enterEpoch(notice.base)
        break
      case 'left':
        this.#leaveEpoch()
        break
      case 'obstacle':
        this.#reportedObstacle = notice.obstacle
        this.catchingUp = null
        publish('no-quorum', { obstacle: this.#refine(notice.obstacle) })
        break
      case 'slow-disk':
        // The engine fetches nothing until its writes have completed (R9.6).
        this.catchingUp = null
        publish('warning', notice)
        break
      case 'catching-up':
        this.#recordCatchUp(notice.from, notice.to)
        break
      case 'restored':
        this.#snapshotIndex = notice.index
        break
      case 'diverged':
        publish('diverged', notice)
        publish('warning', notice)
        break
      case 'halt-ended':
        // The runtime publishes `halt`, because starting over also ends a halt.
        break
      case 'archived':
        this.reset()
        publish('warning', notice)
        break
      default:
        publish('warning', notice)
    }
  }

  handleApplied(index: Index): void {
    this.#appliedIndex = index

    // The first entry after the base is the epoch's VIEW entry (R5.18).
    const base = this.#epochBase
    if (!this.isPrimary && base !== null && index > base) this.#becomePrimary(index, base)

    // Check after every entry, because any of them can put the awaited upgrade on hold (R5.49).
    if (this.#readyWaiters.size > 0 && this.isReady) {
      for (const settle of this.#readyWaiters) settle()
    }
  }

  /** Forgets all progress when the replica starts over with an empty state. */
  reset(): void {
    this.#leaveEpoch()

    this.isStartingOver = true
    this.#wasPrimary = false
    this.catchingUp = null
    this.#reportedObstacle = null

    this.#appliedIndex = 0
    this.#mayBeBehind = true
    this.#snapshotIndex = null
    this.#transferStart = null
  }

  /** Applies the current `noQuorumMs` to a grace period that is already running. */
  restartGraceTimer(): void {
    if (this.#graceStartMs === null) return
    this.#cancelGraceTimer()

    const { clock, timeouts } = this.#options
    const remainingMs = this.#graceStartMs + timeouts().noQuorumMs - clock.monotonicMs()
    this.#cancelGraceTimer = clock.setTimer(Math.max(0, remainingMs), () => this.#handleGraceExpiry())
  }

  close(reason: QuorateError): void {
    this.#cancelGracePeriod()
    this.isPrimary = false

    for (const settle of this.#readyWaiters) settle(copyError(reason))
  }

  /** Adds what only the replica knows about the nodes that the protocol takes for missing. */
  #refine(reported: Obstacle | null): Obstacle | null {
    const obstacle = this.unreadable.explain(reported)
    return (
      obstacle &&
      markUnresponsive(
        obstacle,
        this.members.filter((member) => !this.#isLearner(member)),
      )
    )
  }

  #isLearner(member: Member): boolean {
    return this.#learners.some((learner) => sameMember(learner, member))
  }

  #changeMembers(members: readonly Member[], left: readonly Member[]): void {
    // A process in both lists is a new one with the same pid.
    const stayed = members.filter((member) => !left.some((other) => sameMember(other, member)))
    this.#learners = stayed.filter((member) => this.#isLearner(member))

    this.hasHeardFromTransport = true
    this.members = members
    this.unreadable.handleView(members, left)
    this.#reportedObstacle = null
    this.catchingUp = null
  }

  #enterEpoch(base: Index): void {
    this.#epochBase = base
    this.#reportedObstacle = null

    // After catching up, restart the grace period to give the group time to commit the epoch's first entry.
    if (this.catchingUp !== null && this.#graceStartMs !== null) this.#startGracePeriod()
    this.catchingUp = null

    // That entry may already have been applied as part of a snapshot.
    this.handleApplied(this.#appliedIndex)
  }

  #leaveEpoch(): void {
    this.#epochBase = null
    if (!this.isPrimary) return

    this.isPrimary = false
    this.#wasPrimary = this.members.length > 0
    this.#startGracePeriod()
  }

  #becomePrimary(index: Index, base: Index): void {
    this.isPrimary = true
    this.#wasPrimary = false
    this.isStartingOver = false
    this.isQuorumLost = false
    this.#reportedObstacle = null
    this.#cancelGracePeriod()

    this.#options.publish('quorum', {})
    this.#finishTransfer(base)
    if (this.#mayBeBehind) this.#options.publish('current', { index, snapshot: this.#snapshotIndex })

    this.#mayBeBehind = false
    this.#snapshotIndex = null
    this.#options.onPrimary()
  }

  #recordCatchUp(from: Index, to: Index): void {
    const { clock, fetched, publish } = this.#options
    this.#transferStart ??= { index: from, fetchedBytes: fetched().bytes, atMs: clock.monotonicMs() }
    this.#mayBeBehind = true
    this.#wasPrimary = false

    // There is an epoch to catch up with, so any earlier obstacle is gone.
    this.#reportedObstacle = null

    this.catchingUp = { from, to, ...this.#fetchedSince(this.#transferStart) }
    publish('catching-up', this.catchingUp)
  }

  #finishTransfer(to: Index): void {
    const start = this.#transferStart
    if (start === null) return

    this.#transferStart = null
    this.#options.publish('transfer', {
      from: start.index,
      to,
      snapshot: this.#snapshotIndex,
      durationMs: Math.round(this.#options.clock.monotonicMs() - start.atMs),
      ...this.#fetchedSince(start),
    })
  }

  #fetchedSince(start: TransferStart): Fetched {
    const total = this.#options.fetched()
    const bytes = total.bytes - start.fetchedBytes
    return { bytes, donor: bytes > 0 ? total.donor : null }
  }

  #startGracePeriod(): void {
    this.#graceStartMs = this.#options.clock.monotonicMs()
    this.restartGraceTimer()
  }

  #cancelGracePeriod(): void {
    this.#graceStartMs = null
    this.#cancelGraceTimer()
  }

  #handleGraceExpiry(): void {
    // A replica that is catching up gets more time, because its group does have a quorum.
    if (this.catchingUp !== null) {
      this.#startGracePeriod()
      return
    }

    this.#graceStartMs = null
    this.isQuorumLost = true

    // If the obstacle is known, `no-quorum` has already been published.
    if (this.#reportedObstacle === null) this.#options.publish('no-quorum', { obstacle: this.obstacle })
    this.#options.onQuorumLost()
  }
}
