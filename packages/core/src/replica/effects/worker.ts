// Performs effects (docs/protocol/effects.md). The replicated state assigns effects to processes
// (machine/effects/effects.ts). After each change, the worker starts or aborts attempts accordingly.
//
// If the worker cannot renew its lease, it must stop before the group assigns its effects to another process:
//
//   lease renewed      abort signal fires      child processes are dead      the group assigns the effects again
//   |--- work ---------|--- endingMs ----------|--- margin for clocks -------|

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
import type { Incarnation } from '../../model/identity.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import { leapMsMax } from '../../protocol/time.ts'
import { leaseEnded } from '../calls/call-errors.ts'
import type { SignalIgnored } from '../reports/warnings.ts'
import { Attempt, type EffectHandler, endingMs, graceMs, unrecordable } from './attempt.ts'

interface Assignment {
  readonly effect: Effect
  /**
   * `null` if the assignment arrived while this process was draining, or no longer performed effects of this
   * name.
   */
  readonly attempt: Attempt | null
  /** Fulfilled when the outcome is reported, or when the effect is no longer assigned to this process. */
  readonly over: Promise<void>
}

interface EffectWorkerOptions {
  readonly clock: Clock
  effects(): Effects
  self(): Incarnation
  isDraining(): boolean
  /** Whether the group can commit what this process submits. */
  isPrimary(): boolean
  clusterTimeMs(): number
  /** Called with the message of an attempt's error, and with what was thrown. */
  failed(effect: Effect, error: string, cause: unknown): void
  warn(warning: SignalIgnored): void
  submit(command: '$offer', offer: Offer): Promise<unknown>
  submit(command: '$settle', settlement: Settlement): Promise<unknown>
}

/** How this process performs the effects of one name. */
export interface Registration {
  readonly handler: EffectHandler
  readonly rules: EffectRules
  readonly concurrency: number
}

/** Pause before a command is submitted again after an error, such as the end of this process's session. */
const pauseMs = 1000

/**
 * A replica that is stopping waits this long for a quorum. The others may be restarting, or may have stopped
 * too.
 */
const cutOffMsMax = 10_000

export class EffectWorker {
  readonly #options: EffectWorkerOptions
  readonly #work = new Map<string, Registration>()
  #labels: ReadonlySet<string> = new Set()
  readonly #assignments = new Map<number, Assignment>()
  /** The offer that was submitted last, until it completes. */
  #offered: Offer | null = null
  #offerSettled: Promise<void> = Promise.resolve()
  /**
   * Functions that let `#remove` stop waiting for the group. They are called if this replica is cut off or
   * ends.
   */
  readonly #waits = new Set<() => void>()
  #cancelTimer: CancelTimer = () => {}
  #seen: { readonly effects: Effects; readonly changeCount: number } | null = null
  #ended = false

  constructor(options: EffectWorkerOptions) {
    this.#options = options
  }

  get isActive(): boolean {
    return this.#work.size > 0 || this.#assignments.size > 0
  }

  /** Offers to perform these effects, until the returned function is called. */
  add(work: ReadonlyMap<string, Registration>): () => Promise<void> {
    for (const name of work.keys()) {
      if (this.#work.has(name)) {
        badOption(`This replica performs '${name}' already. First call the function returned by perform()`)
      }
    }
    for (const [name, each] of work) this.#work.set(name, each)
    this.#reconcile()
    let removed: Promise<void> | null = null
    return () => {
      removed ??= this.#remove([...work.keys()])
      return removed
    }
  }

  setLabels(labels: readonly string[]): void {
    this.#labels = new Set(labels)
    if (this.isActive) this.#reconcile()
  }

  /** To be called after entries were applied or a snapshot was restored. */
  applied(): void {
    const effects = this.#options.effects()
    const isNew = effects !== this.#seen?.effects || effects.journal.changeCount !== this.#seen.changeCount
    if (isNew && this.isActive) this.#reconcile()
  }

  /** To be called when this process starts or ceases to drain. */
  drainChanged(): void {
    if (this.isActive) this.#reconcile()
  }

  /**
   * Resolves when the attempts that run now have ended, and the group has their outcomes. If the group does
   * not respond, waits at most until the lease expires. The end of a leadership is not worth that wait.
   */
  async finished(): Promise<void> {
    const assignments = [...this.#assignments.values()]
    await Promise.all(assignments.map(({ attempt }) => attempt?.outcome))
    const open = assignments.filter(({ effect }) => !isReserved(effect.name))
    const reported = Promise.all(open.map(({ over }) => over)).then(() => true)
    for (let cutOffMs = 0; cutOffMs < cutOffMsMax && this.#leaseLeftMs() > 0 && !this.#ended; ) {
      let cancel: CancelTimer = () => {}
      const paused = new Promise<false>((resolve) => {
        cancel = this.#options.clock.setTimer(pauseMs, () => resolve(false))
      })
      if (await Promise.race([reported, paused]).finally(() => cancel())) return
      cutOffMs = this.#options.isPrimary() ? 0 : cutOffMs + pauseMs
    }
  }

  /** To be called when the group can no longer commit what this process submits. */
  cutOff(): void {
    for (const end of this.#waits) end()
  }

  /** Aborts all attempts, and gives their effects back to the group. */
  leave(): Promise<void> {
    const assigned = [...this.#assignments.values()].map(({ effect }) => effect.name)
    return this.#remove([...this.#work.keys(), ...assigned])
  }

  /** Aborts all attempts. The group assigns their effects again when the lease has expired. */
  end(reason: QuorateError): void {
    this.#ended = true
    this.#cancelTimer()
    this.#abortAll(reason)
    this.cutOff()
  }

  /**
   * Stops performing these effects. Waits until the group has taken them back and their handlers have
   * returned, but at most six seconds.
   */
  async #remove(names: readonly string[]): Promise<void> {
    for (const name of names) this.#work.delete(name)
    this.#reconcile()
    const assigned = () => [...this.#assignments.values()].filter(({ effect }) => names.includes(effect.name))
    let cancel: CancelTimer = () => {}
    const limit = new Promise<void>((resolve) => {
      cancel = this.#options.clock.setTimer(graceMs + pauseMs, resolve)
    })
    if (this.#options.isPrimary()) {
      // Once the group has responded to the new offer, it assigns no more of these effects to this process.
      const givenBack = this.#offerSettled.then(() => Promise.all(assigned().map(({ over }) => over)))
      await Promise.race([limit, this.#orCutOff(givenBack)])
    }
    await Promise.race([limit, Promise.all(assigned().map(({ attempt }) => attempt?.outcome))])
    cancel()
  }

  #orCutOff(done: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#waits.delete(end)
        resolve()
      }
      this.#waits.add(end)
      done.then(end, end)
    })
  }

  /** Starts and aborts attempts, so that this process performs the effects that the state assigns to it. */
  #reconcile(): void {
    if (this.#ended) return
    const effects = this.#options.effects()
    this.#seen = { effects, changeCount: effects.journal.changeCount }
    const worker = effects.worker(this.#options.self())
    const assigned = (worker?.keys ?? []).map((key) => effects.get(key) as Effect)
    if (this.#workLeftMs() <= 0) this.#abortAll(leaseEnded())
    else for (const effect of assigned) if (!this.#assignments.has(effect.token)) this.#begin(effect)
    // An effect may be stopped before its attempt starts. This call then aborts the attempt before the
    // handler runs.
    this.#abortObsolete(assigned)
    this.#offer(worker)
    this.#setTimer(worker)
  }

  #abortObsolete(assigned: readonly Effect[]): void {
    const byToken = new Map(assigned.map((effect) => [effect.token, effect]))
    for (const [token, { attempt }] of this.#assignments) {
      const effect = byToken.get(token)
      if (effect === undefined) attempt?.abort({ status: 'lost' }, leaseEnded())
      else if (effect.isStopped) attempt?.abort({ status: 'stopped' }, aborted('The effect was stopped'))
      else if (!this.#work.has(effect.name)) {
        attempt?.abort({ status: 'lost' }, aborted('This replica no longer performs the effect'))
      } else if (this.#mustMove(effect)) attempt?.abort({ status: 'lost' }, aborted('This node is draining'))
    }
  }

  #mustMove({ name }: Effect): boolean {
    return this.#work.get(name)?.rules.whenDraining === 'move' && this.#options.isDraining()
  }

  #begin(effect: Effect): void {
    const work = this.#options.isDraining() ? undefined : this.#work.get(effect.name)
    const attempt =
      work === undefined
        ? null
        : new Attempt({
            effect,
            rules: work.rules,
            handler: work.handler,
            clock: this.#options.clock,
            // An attempt that has lost its effect must not use a new lease of this process.
            leaseLeftMs: () => (this.#isAssigned(effect) ? this.#leaseLeftMs() : 0),
            ignoredSignal: () => this.#warnOfIgnoredSignal(effect),
          })
    const outcome = attempt?.outcome ?? Promise.resolve<EffectOutcome>({ status: 'lost' })
    const over = outcome.then((outcome) => {
      if (outcome.status === 'failed' && !isReserved(effect.name)) {
        this.#options.failed(effect, outcome.error, attempt?.thrown)
      }
      // Leadership never ends, and needs its pause after every failure.
      const isLast = attempt?.isLast === true && !isReserved(effect.name)
      return this.#report(effect, outcome, work && isLast ? { ...work.rules, attempts: 0 } : work?.rules)
    })
    this.#assignments.set(effect.token, { effect, attempt, over })
  }

  #warnOfIgnoredSignal({ name, key }: Effect): void {
    // Without a majority, a handler that has stopped its work may still wait for a command.
    if (this.#ended || !this.#options.isPrimary()) return
    const subject = isReserved(name)
      ? 'A function given to whileLeading'
      : `The handler '${name}' of the effect ${key}`
    const text = `${subject} still runs ${graceMs} ms after its signal has fired, so its work may run twice at the same time. Pass the signal to everything that it awaits`
    this.#options.warn({ notice: 'signal-ignored', key: isReserved(name) ? null : key, text })
  }

  /** Reports the outcome. After an error, tries again while the effect is assigned to this process. */
  async #report(effect: Effect, first: EffectOutcome, rules: EffectRules | undefined): Promise<void> {
    const { key, token } = effect
    let outcome = first
    while (!this.#ended && this.#isAssigned(effect)) {
      try {
        await this.#options.submit('$settle', {
          key,
          token,
          outcome: this.#isGivenBack(effect, outcome, rules) ? null : outcome,
          retryAfterMs: retryAfterMs(effect, outcome, rules),
        })
        break
      } catch (error) {
        // The result is too large for a message, or nested too deeply.
        if (error instanceof QuorateError && ['BadOption', 'Unserializable'].includes(error.code)) {
          outcome =
            first.status === 'done' ? unrecordable(error) : { status: 'failed', error: messageOf(error) }
          if (first.status === 'done') this.#options.failed(effect, outcome.error, error)
        } else await this.#pause()
      }
    }
    this.#assignments.delete(token)
  }

  /**
   * Returns true if this process gives the effect back without an outcome. Either no attempt started (`rules`
   * is undefined), or the attempt was lost and may be repeated, but this process no longer performs such
   * effects. Or a drain has moved the effect.
   */
  #isGivenBack(effect: Effect, { status }: EffectOutcome, rules?: EffectRules): boolean {
    if (rules === undefined) return true
    const isWithdrawn = rules.whenLost === 'retry' && !this.#work.has(effect.name)
    return status === 'lost' && (isWithdrawn || this.#mustMove(effect))
  }

  #isAssigned({ key, token }: Effect): boolean {
    const effect = this.#options.effects().get(key)
    return effect?.token === token && effect.worker === this.#options.self()
  }

  /** Sends a new offer if the last one is outdated, or if the lease must be renewed. */
  #offer(worker: RegisteredWorker | undefined): void {
    const effects = Object.fromEntries([...this.#work].map(([name, work]) => [name, offeredEffect(work)]))
    const labels = this.#labels
    const { leaseMs } = this.#options.effects().nodes
    const known = this.#offered ?? worker ?? { leaseMs, effects: {}, labels }
    const isKnown = isDeepStrictEqual(
      [known.leaseMs, known.effects, known.labels],
      [leaseMs, effects, labels],
    )
    const mustRenew = this.#offered === null && this.#untilRenewalMs(worker) <= 0
    if (isKnown && !mustRenew) return
    const offer = { leaseMs, effects, labels }
    this.#offered = offer
    const onResponse = (): void => {
      if (this.#offered !== offer) return
      this.#offered = null
      this.#reconcile()
    }
    this.#offerSettled = this.#options
      .submit('$offer', offer)
      .then(onResponse, () => this.#pause().then(onResponse))
  }

  /** Sets a timer that calls `#reconcile` when the lease must be renewed. */
  #setTimer(worker: RegisteredWorker | undefined): void {
    this.#cancelTimer()
    this.#cancelTimer = () => {}
    const waitMs = this.#offered === null ? this.#untilRenewalMs(worker) : Number.POSITIVE_INFINITY
    if (waitMs === Number.POSITIVE_INFINITY) return
    // The time may have passed since `#reconcile` compared it. The timer then fires immediately.
    this.#cancelTimer = this.#options.clock.setTimer(Math.max(0, waitMs), () => this.#reconcile())
  }

  /**
   * Returns the time until the lease must be renewed. The renewal is due after a third of the time for work.
   */
  #untilRenewalMs(worker: RegisteredWorker | undefined): number {
    if (worker === undefined || worker.keys.length === 0) return Number.POSITIVE_INFINITY
    const workMs = leaseTtlMs(worker) - clockMarginMs(worker) - endingMs
    return this.#workLeftMs() - (2 / 3) * workMs
  }

  /** Returns the time until the signals of all effects must fire. */
  #workLeftMs(): number {
    return this.#leaseLeftMs() - endingMs
  }

  /** Returns the time until all work of this process must have ended. */
  #leaseLeftMs(): number {
    const worker = this.#options.effects().worker(this.#options.self())
    if (worker === undefined || worker.keys.length === 0) return 0
    return worker.leaseEndMs - clockMarginMs(worker) - this.#options.clusterTimeMs()
  }

  #abortAll(reason: QuorateError): void {
    for (const { attempt } of this.#assignments.values()) attempt?.abort({ status: 'lost' }, reason)
  }

  async #pause(): Promise<void> {
    if (this.#ended) return
    await new Promise<void>((resolve) => {
      this.#options.clock.setTimer(pauseMs, resolve)
    })
  }
}

/**
 * A process that is cut off can only estimate cluster time. Returns by how much the estimate can be too low.
 * Another member's clock can leap (R11.9), and clocks differ in speed by up to 8 % (R11.7).
 */
const clockMarginMs = (worker: RegisteredWorker): number => leapMsMax + leaseTtlMs(worker) / 10

const leaseTtlMs = ({ leaseStartMs, leaseEndMs }: RegisteredWorker): number => leaseEndMs - leaseStartMs

/** Returns the time until the next attempt; `null` if none follows. */
function retryAfterMs({ attempt }: Effect, { status }: EffectOutcome, rules?: EffectRules): number | null {
  if (rules === undefined || status === 'done' || attempt >= rules.attempts) return null
  return Math.min(rules.backoffMs * 2 ** (attempt - 1), rules.backoffMsMax)
}

const offeredEffect = ({ rules, concurrency }: Registration): OfferedEffect => ({
  concurrency,
  attemptsIfLost: rules.whenLost === 'retry' ? rules.attempts : 0,
})

const aborted = (message: string): QuorateError => new QuorateError('Aborted', message)
