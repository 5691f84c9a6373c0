// Performs the effects that the group assigns to this process (docs/protocol/state.md).
//
// The worker sends the group an offer, which lists the effects that it has handlers for and also renews its
// lease (worker-lease.ts). The replicated state then assigns effects to it (machine/effects/effects.ts). For
// each assignment, the worker runs an attempt (attempt.ts) and reports the outcome.
//
// Start reading at `#reconcile`, which runs after every change and brings the attempts and the offer in line
// with the replicated state.

import { isDeepStrictEqual } from 'node:util'
import { badOption, messageOf, QuorateError } from '../../errors.ts'
import type { EffectRules } from '../../machine/effects/definitions.ts'
import {
  type Effect,
  type EffectOutcome,
  type Effects,
  isReserved,
  type Offer,
  type OfferedEffect,
  type RegisteredWorker,
  type Settlement,
} from '../../machine/effects/effects.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import { leaseExpired } from '../calls/call-errors.ts'
import type { SignalIgnored } from '../reports/warnings.ts'
import { Attempt, type EffectHandler, graceMs, unrecordableOutcome } from './attempt.ts'
import { WorkerLease, type WorkerLeaseOptions } from './worker-lease.ts'

interface EffectWorkerOptions extends WorkerLeaseOptions {
  readonly clock: Clock
  isDraining(): boolean
  submit(command: '$offer', offer: Offer): Promise<unknown>
  submit(command: '$settle', settlement: Settlement): Promise<unknown>
  warn(warning: SignalIgnored): void

  /** Returns true while this replica is part of a quorum. */
  isPrimary(): boolean

  /** Returns true during a halt, in which the replica rejects offers and outcomes (R13.9). */
  isHalted(): boolean

  /** Called when an attempt fails, with the error message and the value that was thrown. */
  onFailure(effect: Effect, message: string, cause: unknown): void
}

/** How this process performs the effects of one name. */
export interface Registration {
  readonly handler: EffectHandler
  readonly rules: EffectRules
  readonly concurrency: number

  /** The prefix of the effect's part in a combined machine. Default: none. */
  readonly keyPrefix?: string
}

interface Assignment {
  readonly effect: Effect

  /** `null` if the assignment arrived while this process was draining, or after its handler was removed. */
  readonly attempt: Attempt | null

  /** Resolves once the outcome has been reported, or the effect is no longer assigned to this process. */
  readonly reported: Promise<void>
}

/** Delay before a command is resubmitted after an error, such as the expiry of this process's session. */
const retryDelayMs = 1000

/** How long the removal of a handler waits for its attempts to stop and for the group to respond. */
const removalTimeoutMs = graceMs + retryDelayMs

/** How long a stopping replica waits for a quorum. The others may be restarting, or may have stopped too. */
const quorumTimeoutMs = 10_000

const quorumPollIntervalMs = 1000

export class EffectWorker {
  readonly #options: EffectWorkerOptions
  readonly #lease: WorkerLease
  readonly #registrations = new Map<string, Registration>()
  #labels: ReadonlySet<string> = new Set()
  #isClosed = false

  /** Assignments by their fencing token. */
  readonly #assignments = new Map<number, Assignment>()

  #offerInFlight: Offer | null = null
  #offerSettled: Promise<void> = Promise.resolve()
  #cancelRenewal: CancelTimer = () => {}

  /** Callbacks that interrupt a wait for the group when this replica is cut off or closed. */
  readonly #cutOffListeners = new Set<() => void>()

  /** The state that `#reconcile` last saw, which lets `update` skip entries that change no effects. */
  #reconciled: { readonly effects: Effects; readonly changeCount: number } | null = null

  constructor(options: EffectWorkerOptions) {
    this.#options = options
    this.#lease = new WorkerLease(options)
  }

  get isActive(): boolean {
    return this.#registrations.size > 0 || this.#assignments.size > 0
  }

  /** Offers to perform the effects with these names, until the returned function is called. */
  add(registrations: ReadonlyMap<string, Registration>): () => Promise<void> {
    for (const name of registrations.keys()) {
      if (this.#registrations.has(name)) {
        badOption(`This replica performs '${name}' already. First call the function returned by perform()`)
      }
    }

    for (const [name, registration] of registrations) this.#registrations.set(name, registration)
    this.#reconcile()

    let removal: Promise<void> | null = null
    return () => {
      removal ??= this.#remove([...registrations.keys()])
      return removal
    }
  }

  setLabels(labels: readonly string[]): void {
    this.#labels = new Set(labels)
    if (this.isActive) this.#reconcile()
  }

  /** Call this whenever the replicated state has changed. */
  update(): void {
    const effects = this.#options.effects()
    const last = this.#reconciled

    // Change counts are comparable only within one `Effects` object, which is replaced along with the state.
    const hasChanged = effects !== last?.effects || effects.journal.changeCount !== last.changeCount

    if (hasChanged && this.isActive) this.#reconcile()
  }

  /** Call this when the process starts or stops draining. */
  handleDrainChange(): void {
    if (this.isActive) this.#reconcile()
  }

  /** Call this when a halt starts or ends. */
  handleHaltChange(): void {
    if (this.#options.isHalted()) this.handleCutOff()
    if (this.isActive) this.#reconcile()
  }

  /** Call this when the group can no longer commit what this process submits. */
  handleCutOff(): void {
    for (const listener of this.#cutOffListeners) listener()
  }

  /**
   * Waits until the running attempts have finished and the group has their outcomes. Stops waiting for the
   * group when the lease expires, or after `quorumTimeoutMs` without a quorum.
   */
  async waitForAttempts(): Promise<void> {
    const assignments = [...this.#assignments.values()]
    await allFinished(assignments)

    // The outcome of a leader's term is not worth waiting for.
    const applicationAssignments = assignments.filter(({ effect }) => !isReserved(effect.name))
    const reported = allReported(applicationAssignments).then(() => 'reported' as const)

    let withoutQuorumMs = 0
    while (withoutQuorumMs < quorumTimeoutMs && this.#lease.remainingMs() > 0 && !this.#isClosed) {
      const poll = startDelay(this.#options.clock, quorumPollIntervalMs)
      const result = await Promise.race([reported, poll.elapsed]).finally(poll.cancel)
      if (result === 'reported') return

      withoutQuorumMs = this.#canCommit ? 0 : withoutQuorumMs + quorumPollIntervalMs
    }
  }

  /** Aborts all attempts and hands their effects back to the group. */
  leave(): Promise<void> {
    const assignedNames = [...this.#assignments.values()].map(({ effect }) => effect.name)
    return this.#remove([...this.#registrations.keys(), ...assignedNames])
  }

  /** Aborts all attempts without telling the group, which reassigns their effects when the lease expires. */
  close(reason: QuorateError): void {
    this.#isClosed = true
    this.#cancelRenewal()
    this.#abortAll(reason)
    this.handleCutOff()
  }

  /** True while the group can commit what this process submits. */
  get #canCommit(): boolean {
    return this.#options.isPrimary() && !this.#options.isHalted()
  }

  #reconcile(): void {
    if (this.#isClosed) return

    const effects = this.#options.effects()
    this.#reconciled = { effects, changeCount: effects.journal.changeCount }

    const worker = effects.worker(this.#options.self())
    const assignedKeys = worker?.keys ?? []
    const assignedEffects = assignedKeys.map((key) => effects.get(key) as Effect)

    if (this.#lease.untilAbortMs() <= 0) {
      this.#abortAll(leaseExpired())
    } else if (!this.#options.isHalted()) {
      for (const effect of assignedEffects) {
        if (!this.#assignments.has(effect.token)) this.#startAssignment(effect)
      }
    }

    // This includes the attempts started above, so the handler never runs for an already stopped effect.
    this.#abortObsoleteAttempts(assignedEffects)

    this.#updateOffer(worker)
    this.#scheduleRenewal(worker)
  }

  // Running attempts

  #startAssignment(effect: Effect): void {
    const registration = this.#options.isDraining() ? undefined : this.#registrations.get(effect.name)
    if (registration === undefined) {
      // Hand the effect back, but only after the assignment has been recorded.
      const reported = Promise.resolve().then(() => this.#report(effect, { status: 'lost' }, null))
      this.#assignments.set(effect.token, { effect, attempt: null, reported })
      return
    }

    const { rules, handler, keyPrefix = '' } = registration
    const attempt = new Attempt({
      effect,
      keyPrefix,
      rules,
      handler,
      clock: this.#options.clock,
      // An attempt that has lost its effect must not benefit from a later lease of this process.
      leaseLeftMs: () => (this.#isAssignedHere(effect) ? this.#lease.remainingMs() : 0),
      onSignalIgnored: () => this.#warnOfIgnoredSignal(effect),
    })

    const reported = attempt.outcome.then((outcome) => {
      // Leadership reports its own failures and has no last attempt, so every failure needs a retry delay.
      if (isReserved(effect.name)) return this.#report(effect, outcome, rules)

      if (outcome.status === 'failed') this.#options.onFailure(effect, outcome.error, attempt.thrown)
      return this.#report(effect, outcome, attempt.isLast ? withoutRetries(rules) : rules)
    })
    this.#assignments.set(effect.token, { effect, attempt, reported })
  }

  #abortObsoleteAttempts(assignedEffects: readonly Effect[]): void {
    const effectsByToken = new Map(assignedEffects.map((effect) => [effect.token, effect]))

    for (const [token, { attempt }] of this.#assignments) {
      if (attempt === null) continue

      const effect = effectsByToken.get(token)
      if (effect === undefined) {
        attempt.abort({ status: 'lost' }, leaseExpired())
      } else if (effect.isStopped) {
        attempt.abort({ status: 'stopped' }, abortError('The effect was stopped'))
      } else if (!this.#registrations.has(effect.name)) {
        attempt.abort({ status: 'lost' }, abortError('This replica no longer performs the effect'))
      } else if (this.#isMovedByDrain(effect)) {
        attempt.abort({ status: 'lost' }, abortError('This node is draining'))
      }
    }
  }

  #abortAll(reason: QuorateError): void {
    for (const { attempt } of this.#assignments.values()) {
      attempt?.abort({ status: 'lost' }, reason)
    }
  }

  #isMovedByDrain({ name }: Effect): boolean {
    return this.#registrations.get(name)?.rules.whenDraining === 'move' && this.#options.isDraining()
  }

  #isAssignedHere({ key, token }: Effect): boolean {
    const current = this.#options.effects().get(key)
    return current?.token === token && current.worker === this.#options.self()
  }

  #warnOfIgnoredSignal({ name, key }: Effect): void {
    // Without a quorum, even a handler that has stopped its work may still be waiting for a command.
    if (this.#isClosed || !this.#options.isPrimary()) return

    const isLeadership = isReserved(name)
    const subject = isLeadership
      ? 'A function given to whileLeading'
      : `The handler '${name}' of the effect ${key}`
    const text =
      `${subject} is still running ${graceMs} ms after its signal fired, ` +
      'so its work may run twice at the same time. Pass the signal to everything that it awaits'
    this.#options.warn({ notice: 'signal-ignored', key: isLeadership ? null : key, text })
  }

  // Reporting outcomes

  /**
   * Reports an outcome, retrying for as long as the effect is assigned to this process (R14.6), and then
   * forgets the assignment.
   *
   * @param rules `null` if no attempt was started
   */
  async #report(effect: Effect, originalOutcome: EffectOutcome, rules: EffectRules | null): Promise<void> {
    const { key, token } = effect
    let outcome = originalOutcome

    while (!this.#isClosed && this.#isAssignedHere(effect)) {
      try {
        await this.#options.submit('$settle', {
          key,
          token,
          outcome: this.#shouldHandBack(effect, outcome, rules) ? null : outcome,
          retryAfterMs: nextAttemptDelayMs(effect, outcome, rules),
        })
        break
      } catch (error) {
        // An outcome that cannot be encoded would fail on every retry, so a failure is reported in its place.
        if (!isEncodingError(error)) {
          await this.#waitBeforeRetry()
        } else if (originalOutcome.status === 'done') {
          outcome = unrecordableOutcome(error)
          this.#options.onFailure(effect, outcome.error, error)
        } else {
          outcome = { status: 'failed', error: messageOf(error) }
        }
      }
    }

    this.#assignments.delete(token)
  }

  /**
   * Decides whether an effect goes back to the group without an outcome. It does if we never started it, if a
   * drain moves it, or if its handler was removed and its rules allow a lost attempt to be repeated.
   */
  #shouldHandBack(effect: Effect, { status }: EffectOutcome, rules: EffectRules | null): boolean {
    if (rules === null) return true
    if (status !== 'lost') return false

    const isWithdrawn = rules.whenLost === 'retry' && !this.#registrations.has(effect.name)
    return isWithdrawn || this.#isMovedByDrain(effect)
  }

  async #waitBeforeRetry(): Promise<void> {
    if (this.#isClosed) return
    await startDelay(this.#options.clock, retryDelayMs).elapsed
  }

  // Making and withdrawing offers

  /** Sends a new offer if the last one is out of date, or if the lease is due for renewal. */
  #updateOffer(worker: RegisteredWorker | undefined): void {
    const offer: Offer = {
      leaseMs: this.#options.effects().nodes.leaseMs,
      effects: toOfferedEffects(this.#registrations),
      labels: this.#labels,
    }

    // A process that the group does not know has no need to announce that it offers nothing.
    const lastOffer = this.#offerInFlight ?? worker
    const hasChanged = lastOffer === undefined ? this.#registrations.size > 0 : !isSameOffer(lastOffer, offer)
    const isRenewalDue = this.#offerInFlight === null && this.#lease.untilRenewalMs(worker) <= 0

    if (hasChanged || isRenewalDue) this.#sendOffer(offer)
  }

  #sendOffer(offer: Offer): void {
    const finish = (): void => {
      // A newer offer has replaced this one, and will reconcile when it completes.
      if (this.#offerInFlight !== offer) return

      this.#offerInFlight = null
      this.#reconcile()
    }
    const finishAfterDelay = () => this.#waitBeforeRetry().then(finish)

    this.#offerInFlight = offer
    this.#offerSettled = this.#options.submit('$offer', offer).then(finish, finishAfterDelay)
  }

  #scheduleRenewal(worker: RegisteredWorker | undefined): void {
    this.#cancelRenewal()
    this.#cancelRenewal = () => {}
    if (this.#offerInFlight !== null) return

    const delayMs = this.#lease.untilRenewalMs(worker)
    if (delayMs === Number.POSITIVE_INFINITY) return

    // The delay is negative if the renewal has become due since `#updateOffer` checked.
    this.#cancelRenewal = this.#options.clock.setTimer(Math.max(0, delayMs), () => this.#reconcile())
  }

  /**
   * Stops performing the effects with these names. Waits up to `removalTimeoutMs` for the group to take them
   * back and for their handlers to return.
   */
  async #remove(names: readonly string[]): Promise<void> {
    for (const name of names) this.#registrations.delete(name)
    this.#reconcile()

    const timeout = startDelay(this.#options.clock, removalTimeoutMs)

    if (this.#canCommit) {
      // More of these effects can be assigned to us until the group has applied the new offer.
      const handedBack = this.#offerSettled.then(() => allReported(this.#findAssignments(names)))
      await Promise.race([timeout.elapsed, this.#waitUnlessCutOff(handedBack)])
    }

    await Promise.race([timeout.elapsed, allFinished(this.#findAssignments(names))])
    timeout.cancel()
  }

  #findAssignments(names: readonly string[]): Assignment[] {
    return [...this.#assignments.values()].filter(({ effect }) => names.includes(effect.name))
  }

  #waitUnlessCutOff(promise: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const stopWaiting = (): void => {
        this.#cutOffListeners.delete(stopWaiting)
        resolve()
      }

      this.#cutOffListeners.add(stopWaiting)
      promise.then(stopWaiting, stopWaiting)
    })
  }
}

function allFinished(assignments: readonly Assignment[]): Promise<unknown> {
  return Promise.all(assignments.map(({ attempt }) => attempt?.outcome))
}

function allReported(assignments: readonly Assignment[]): Promise<unknown> {
  return Promise.all(assignments.map(({ reported }) => reported))
}

function withoutRetries(rules: EffectRules): EffectRules {
  return { ...rules, attempts: 0 }
}

/** Returns the exponential backoff before the next attempt, or `null` if there will be none. */
export function nextAttemptDelayMs(
  { attempt }: Effect,
  { status }: EffectOutcome,
  rules: EffectRules | null,
): number | null {
  if (rules === null || status === 'done' || attempt >= rules.attempts) return null
  return Math.min(rules.backoffMs * 2 ** (attempt - 1), rules.backoffMsMax)
}

/** Returns true if a command failed because it is too large for a message or too deeply nested. */
function isEncodingError(error: unknown): boolean {
  return error instanceof QuorateError && ['BadOption', 'Unserializable'].includes(error.code)
}

function toOfferedEffects(registrations: ReadonlyMap<string, Registration>): Record<string, OfferedEffect> {
  const entries = [...registrations].map(([name, { rules, concurrency }]) => [
    name,
    toOfferedEffect(rules, concurrency),
  ])
  return Object.fromEntries(entries)
}

export function toOfferedEffect(rules: EffectRules, concurrency: number): OfferedEffect {
  return { concurrency, attemptsIfLost: rules.whenLost === 'retry' ? rules.attempts : 0 }
}

function isSameOffer(a: Offer, b: Offer): boolean {
  return (
    a.leaseMs === b.leaseMs &&
    isDeepStrictEqual(a.effects, b.effects) &&
    isDeepStrictEqual(a.labels, b.labels)
  )
}

function abortError(message: string): QuorateError {
  return new QuorateError('Aborted', message)
}

function startDelay(clock: Clock, delayMs: number): { elapsed: Promise<void>; cancel: CancelTimer } {
  let cancel: CancelTimer = () => {}
  const elapsed = new Promise<void>((resolve) => {
    cancel = clock.setTimer(delayMs, resolve)
  })
  return { elapsed, cancel }
}
