// Leadership: one replica of the group leads, and runs the functions given to `whileLeading`. Leadership is
// implemented as an effect that never ends (R14.8). Like every effect, it has a lease and a fencing token. It
// moves away from a process that hangs.

import { Lease } from '@quorate/lease'
import { reasonOf } from '@quorate/util'
import type { EffectRules } from '../../machine/effects/definitions.ts'
import { type Effects, leadership, reservedKey } from '../../machine/effects/effects.ts'
import type { Incarnation } from '../../model/identity.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Leader, ReplicaEventMap } from '../reports/events.ts'
import type { LeadingFailed } from '../reports/warnings.ts'
import { type EffectAttempt, graceMs } from './attempt.ts'
import type { EffectWorker } from './worker.ts'

/** The argument of the function given to `whileLeading`. */
export type Term = Pick<EffectAttempt, 'signal' | 'token' | 'lease'>

interface LeadershipOptions {
  readonly clock: Clock
  readonly worker: EffectWorker
  leader(): Leader | null
  changed(event: ReplicaEventMap['leader']): void
  failed(warning: LeadingFailed): void
}

/**
 * The next leader can be chosen when the lease of a lost leader expires, or one second after a function has
 * failed.
 */
const rules: EffectRules = {
  timeoutMs: null,
  attempts: Number.MAX_SAFE_INTEGER,
  backoffMs: 1000,
  backoffMsMax: 1000,
  whenLost: 'retry',
  whenDraining: 'move',
}

/** Returns the leader according to the replicated state; `null` if nobody leads. */
export function leaderIn(effects: Effects, self: Incarnation): Leader | null {
  const effect = effects.get(reservedKey(leadership))
  const worker = effect?.worker == null ? undefined : effects.worker(effect.worker)
  if (effect === undefined || worker === undefined) return null
  return { nodeid: worker.nodeid, token: effect.token, self: worker.incarnation === self }
}

/** A function given to `whileLeading`. */
interface Duty {
  readonly lead: (term: Term) => unknown
  /** Returns whether the group runs a version for which `lead` was written. */
  readonly isDue: () => boolean
  /** Fulfilled when the calls that were stopped last have returned. */
  stopped: Promise<void>
  /** The last call of `lead`, which may have ended; `null` before the first. */
  lastCall: { readonly lease: Lease; readonly ended: Promise<void> } | null
}

export class Leadership {
  readonly #options: LeadershipOptions
  readonly #registered = new Set<Duty>()
  /**
   * The functions that are due. Without any, this replica does not offer to lead, so that another build can.
   */
  readonly #duties = new Set<Duty>()
  #attempt: { readonly attempt: EffectAttempt; fail(error: unknown): void } | null = null
  #known: Leader | null = null
  #resign: () => Promise<void> = async () => {}

  constructor(options: LeadershipOptions) {
    this.#options = options
  }

  /** Runs `lead` whenever this replica leads and `isDue` holds, until the returned function is called. */
  add(lead: Duty['lead'], isDue: Duty['isDue']): () => Promise<void> {
    const duty: Duty = { lead, isDue, stopped: Promise.resolve(), lastCall: null }
    this.#registered.add(duty)
    if (isDue()) this.#take(duty)
    return () => {
      this.#registered.delete(duty)
      this.#drop(duty)
      return duty.stopped
    }
  }

  /** To be called when the group's version may have changed, before the worker starts attempts. */
  versionChanged(): void {
    if (this.#registered.size === 0) return
    // The whole term ends with a function's version, so that its successor starts after it, and with a higher
    // token.
    if ([...this.#duties].some((duty) => !duty.isDue())) for (const duty of this.#duties) this.#drop(duty)
    for (const duty of this.#registered) if (duty.isDue()) this.#take(duty)
  }

  #take(duty: Duty): void {
    if (this.#duties.has(duty)) return
    this.#duties.add(duty)
    if (this.#duties.size === 1) {
      const handler = (_: unknown, attempt: EffectAttempt) => this.#lead(attempt)
      this.#resign = this.#options.worker.add(new Map([[leadership, { handler, rules, concurrency: 1 }]]))
    } else this.#begin(duty)
  }

  #drop(duty: Duty): void {
    if (this.#duties.delete(duty)) duty.stopped = this.#duties.size === 0 ? this.#resign() : end(duty)
  }

  reportLeader(): void {
    const leader = this.#options.leader()
    if (leader?.token === this.#known?.token && leader?.self === this.#known?.self) return
    this.#known = leader
    this.#options.changed({ leader })
  }

  async #lead(attempt: EffectAttempt): Promise<void> {
    try {
      await new Promise<void>((resolve, reject) => {
        this.#attempt = { attempt, fail: reject }
        attempt.signal.addEventListener('abort', () => resolve())
        for (const duty of this.#duties) this.#begin(duty)
      })
    } finally {
      this.#attempt = null
      for (const duty of this.#duties) void end(duty)
    }
  }

  #begin(duty: Duty): void {
    if (this.#attempt === null) return
    const { attempt, fail } = this.#attempt
    // The lease of one function expires five seconds after its signal has fired, even if the replica still
    // leads.
    const own = new Lease({ within: [attempt.lease], stopMsMax: graceMs, clock: this.#options.clock })
    const { signal } = own
    const { token } = attempt
    const lease = { ...attempt.lease, signal, expiresAtNs: () => own.expiresAtNs() }
    const run = async (): Promise<void> => {
      // Call the function after `whileLeading` has returned.
      await undefined
      if (signal.aborted) return
      try {
        await duty.lead({ signal, token, lease })
      } catch (error) {
        if (signal.aborted) return
        const text = `A function given to whileLeading failed, and this replica no longer leads: ${reasonOf(error)}`
        this.#options.failed({ notice: 'leading-failed', error, text })
        fail(error)
      }
    }
    const ended = run()
    attempt.lease.waitUntil(ended)
    duty.lastCall = { lease: own, ended }
  }
}

async function end({ lastCall }: Duty): Promise<void> {
  lastCall?.lease.end()
  await lastCall?.ended
}
