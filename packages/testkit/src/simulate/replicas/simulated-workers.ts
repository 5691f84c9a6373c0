// Performs the effects of a user's machine, in place of core's `EffectWorker`, which is asynchronous.
//
// Each replica sends the same `$offer` and `$settle` commands as a real worker, so the group assigns, retries
// and ends effects with the production code. An attempt runs its handler in one step of the world and reports
// in a later one, and the seed chooses its fate. The workers also supply the times of cron timers.

import { type EffectOutcome, Rejection } from '@quorate/core'
import {
  decode,
  deriveEffectId,
  type Effect,
  type EffectRules,
  frozenCopy,
  nextAttemptDelayMs,
  type Offer,
  reasonOf,
  type Settlement,
  searchCron,
  toOfferedEffect,
} from '@quorate/core/internal/simulation'
import { describeAttempt, type EffectAttempt } from '../../report/report.ts'
import { type EffectResults, isProgrammingError, mergeEffectResults } from '../effect-results.ts'
import { mixSeeds, type Random } from '../world/random.ts'
import { throwBadOption } from './bad-option.ts'
import type { AnyHandlers } from './clients.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'
import { Violation } from './violation.ts'

/**
 * - `normal`: the handler decides the outcome.
 * - `failed`: the attempt fails before its handler has done anything.
 * - `timed-out` and `lost`: the attempt ends like this, whether or not its handler has done the work.
 */
type Fate = 'normal' | 'failed' | 'timed-out' | 'lost'

interface Attempt {
  readonly effect: Effect
  readonly fate: Fate

  /** While the world is busy, the attempt takes its next step in one of this many steps. */
  readonly pace: number

  /** `null` until the handler has had its turn. */
  outcome: EffectOutcome | null

  /** True if the handler threw a `Rejection`, which rules out a retry. */
  isLast: boolean
}

/** The worker of one process. */
interface Worker {
  readonly concurrency: number
  readonly attemptsByToken: Map<number, Attempt>

  /** The purposes of its commands that have no response yet. */
  readonly inFlight: Set<string>
}

const paces = [1, 10, 100]
const mishapOneIn = 4

/** Some effects fail in every attempt, because chance alone would rarely use up all of them. */
const doomed = { oneIn: 8, attemptsMax: 20 }

const cronSearchesMax = 50

/** The lease is renewed when this fraction of it is left. */
const fractionLeftAtRenewal = 2 / 3

export class SimulatedWorkers {
  /** Whether each handler has ever returned, and what it threw otherwise. */
  results: EffectResults = {}

  /** Every attempt of this run, for the report. */
  readonly attempts: EffectAttempt[] = []

  readonly #group: Group
  readonly #handlers: AnyHandlers
  readonly #submit: (name: string, input?: unknown) => void
  readonly #workers = new WeakMap<Replica, Worker>()
  #doomSeed: number | null = null

  /** @param submit delivers a command that a handler has sent */
  constructor(group: Group, handlers: AnyHandlers, submit: (name: string, input?: unknown) => void) {
    this.#group = group
    this.#handlers = handlers
    this.#submit = submit
  }

  /** Lets the worker of a responsive replica act. Returns whether it has unfinished work. */
  act(replica: Replica, random: Random): boolean {
    const { replicated } = replica.loop

    // The handlers were written for the newest version.
    if (replicated.versions.machine !== this.#group.builds.newest.version) return false

    const worker = this.#workers.getOrInsertComputed(replica, () => ({
      concurrency: random.pick([1, 8]),
      attemptsByToken: new Map(),
      inFlight: new Set(),
    }))

    const timers = replicated.cronSearches(cronSearchesMax)
    if (timers.length > 0) this.#send(replica, worker, 'cron', '$cron', () => timers.map(searchCron))

    this.#updateOffer(replica, worker)
    this.#updateAttempts(replica, worker, random)
    return worker.inFlight.size > 0 || worker.attemptsByToken.size > 0
  }

  /** Every worker has every label that an effect asks for. */
  #updateOffer(replica: Replica, worker: Worker): void {
    const names = Object.keys(this.#handlers)
    if (names.length === 0) return

    const { effects } = replica.loop.replicated
    const { leaseMs } = effects.nodes
    const registered = effects.worker(replica.state.self.incarnation)
    const labels = new Set([...effects.values()].flatMap(({ labels }) => labels))

    const isUpToDate = registered !== undefined && labels.isSubsetOf(registered.labels)
    const isRenewalDue =
      registered !== undefined &&
      registered.keys.length > 0 &&
      registered.leaseEndMs - replica.loop.clusterTimeMs < fractionLeftAtRenewal * leaseMs
    if (isUpToDate && !isRenewalDue) return

    const offered = names.map((name) => [name, toOfferedEffect(this.#rulesOf(name), worker.concurrency)])
    this.#send(
      replica,
      worker,
      'offer',
      '$offer',
      (): Offer => ({ leaseMs, effects: Object.fromEntries(offered), labels }),
    )
  }

  #updateAttempts(replica: Replica, worker: Worker, random: Random): void {
    const { effects } = replica.loop.replicated
    const keys = effects.worker(replica.state.self.incarnation)?.keys ?? []
    const assigned = keys.map((key) => effects.get(key) as Effect)

    for (const token of worker.attemptsByToken.keys()) {
      if (!assigned.some((effect) => effect.token === token)) worker.attemptsByToken.delete(token)
    }

    for (const effect of assigned) {
      const attempt = worker.attemptsByToken.getOrInsertComputed(effect.token, () =>
        this.#createAttempt(effect, random),
      )

      // A world at rest skips up to a second with each step.
      if (!random.oneIn(this.#group.world.isAtRest ? 2 : attempt.pace)) continue

      if (attempt.outcome === null) {
        attempt.outcome = effect.isStopped ? { status: 'stopped' } : this.#perform(attempt, replica, random)
      } else {
        this.#report(attempt, attempt.outcome, replica, worker)
      }
      if (!this.#group.world.isRunning(replica.nodeid)) return
    }
  }

  #createAttempt(effect: Effect, random: Random): Attempt {
    const { attempts, timeoutMs } = this.#rulesOf(effect.name)
    const mishaps: Fate[] = timeoutMs === null ? ['failed', 'lost'] : ['failed', 'lost', 'timed-out']

    this.#doomSeed ??= random.bits32()
    const isDoomed =
      attempts <= doomed.attemptsMax && mixSeeds(this.#doomSeed, effect.sequence) % doomed.oneIn === 0
    const fate = isDoomed || random.oneIn(mishapOneIn) ? random.pick(mishaps) : 'normal'

    return { effect, fate, pace: random.pick(paces), outcome: null, isLast: false }
  }

  #perform(attempt: Attempt, { nodeid }: Replica, random: Random): EffectOutcome {
    const { effect, fate } = attempt
    const { world } = this.#group

    const call = { name: effect.name, input: decode(effect.input) }
    this.attempts.push(describeAttempt({ ...effect, call }, nodeid, world.environment.nowMs))

    if (fate === 'normal') return this.#callHandler(attempt, nodeid, random)
    if (fate === 'failed') return { status: 'failed', error: 'The simulation has failed this attempt' }
    if (random.oneIn(2)) this.#callHandler(attempt, nodeid, random)

    // If the process survives, it reports the loss itself, like a replica that is closing.
    const { isCalm, traits } = world.environment
    if (fate === 'lost' && !isCalm && traits.weights.crash > 0) world.injectFault('crash', nodeid)
    return { status: fate }
  }

  #callHandler(attempt: Attempt, nodeid: number, random: Random): EffectOutcome {
    const { effect } = attempt
    const { name, token } = effect
    const handler = this.#handlers[name] as AnyHandlers[string]

    // In a combined machine, the name and the key start with the same part, which its handler does not see.
    const key = effect.key.slice(name.lastIndexOf('/') + 1)
    const details = { id: deriveEffectId(effect), key, token, attempt: effect.attempt, nodeid, random }

    let result: unknown
    try {
      result = handler(decode(effect.input), { ...details, submit: this.#submit })
      if (result instanceof Promise) {
        throwBadOption(`the handler of '${name}' must not be async, because a run is synchronous`)
      }
      result = frozenCopy(result, `The result of the effect '${name}'`)
    } catch (error) {
      if (isProgrammingError(error)) throw toViolation(name, error)

      this.#recordResult(name, reasonOf(error))
      attempt.isLast = attempt.fate === 'normal' && error instanceof Rejection
      return { status: 'failed', error: reasonOf(error) }
    }

    this.#recordResult(name, null)
    return { status: 'done', result }
  }

  #recordResult(name: string, error: string | null): void {
    this.results = mergeEffectResults(this.results, { [name]: { hasSucceeded: error === null, error } })
  }

  #report({ effect, isLast }: Attempt, outcome: EffectOutcome, replica: Replica, worker: Worker): void {
    const { key, token, name } = effect
    const retryAfterMs = isLast ? null : nextAttemptDelayMs(effect, outcome, this.#rulesOf(name))

    this.#send(
      replica,
      worker,
      `token ${token}`,
      '$settle',
      (): Settlement => ({ key, token, outcome, retryAfterMs }),
    )
  }

  /** Submits a built-in command, unless one with the same purpose is in flight. */
  #send(
    replica: Replica,
    { inFlight }: Worker,
    purpose: string,
    name: string,
    createInput: () => unknown,
  ): void {
    if (inFlight.has(purpose)) return

    inFlight.add(purpose)
    replica.submit(name, [{ input: createInput() }], () => inFlight.delete(purpose))
    replica.settle()
  }

  #rulesOf(name: string): EffectRules {
    return this.#group.builds.newest.effects.get(name) as EffectRules
  }
}

/** A wrong option is the caller's mistake, and not a failure of this seed. */
function toViolation(name: string, error: unknown): unknown {
  if ((error as { readonly code?: unknown }).code === 'BadOption') return error
  return new Violation('your handler', `the handler of '${name}' has failed: ${reasonOf(error)}`, {
    cause: error,
  })
}
