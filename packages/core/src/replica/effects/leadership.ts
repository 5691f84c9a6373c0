// Implements `replica.whileLeading`. Leadership is an effect that never completes (R14.8), so like any other
// effect it comes with a lease and a fencing token, and moves away from a process that hangs.
//
// A term is one attempt at that effect, and a task is a function passed to `whileLeading`. A task is enabled
// while the group runs a version of the machine that it was written for. The replica offers to lead only
// while it has an enabled task. Otherwise it leaves the leadership to a replica with a different build.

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

/** The argument of the function passed to `whileLeading`. */
export type Term = Pick<EffectAttempt, 'signal' | 'token' | 'lease'>

interface LeadershipOptions {
  readonly clock: Clock
  readonly worker: EffectWorker
  leader(): Leader | null
  onLeaderChange(event: ReplicaEventMap['leader']): void
  warn(warning: LeadingFailed): void
}

interface Task {
  readonly lead: (term: Term) => unknown
  readonly supportsCurrentVersion: () => boolean

  /** Resolves when the task has wound down after it was last disabled. */
  stopped: Promise<void>

  /** The latest call to `lead`, which may have returned by now; `null` before the first. */
  lastRun: { readonly lease: Lease; readonly finished: Promise<void> } | null
}

interface CurrentTerm {
  readonly attempt: EffectAttempt

  /** Fails the attempt, which gives up the leadership. */
  fail(error: unknown): void
}

/** A new leader can be chosen when a lost leader's lease expires, or one second after a task has failed. */
const leadershipRules: EffectRules = {
  timeoutMs: null,
  attempts: Number.MAX_SAFE_INTEGER,
  backoffMs: 1000,
  backoffMsMax: 1000,
  whenLost: 'retry',
  whenDraining: 'move',
}

/** Returns the leader according to the replicated state, or `null` if there is none. */
export function findLeader(effects: Effects, self: Incarnation): Leader | null {
  const effect = effects.get(reservedKey(leadership))
  if (effect === undefined || effect.worker === null) return null

  const worker = effects.worker(effect.worker)
  if (worker === undefined) return null

  return { nodeid: worker.nodeid, token: effect.token, self: worker.incarnation === self }
}

export class Leadership {
  readonly #options: LeadershipOptions
  readonly #tasks = new Set<Task>()
  readonly #enabledTasks = new Set<Task>()
  #currentTerm: CurrentTerm | null = null
  #reportedLeader: Leader | null = null
  #withdrawOffer: () => Promise<void> = async () => {}

  constructor(options: LeadershipOptions) {
    this.#options = options
  }

  /** Adds a task. The returned function removes it again and waits for it to stop. */
  add(lead: Task['lead'], supportsCurrentVersion: () => boolean): () => Promise<void> {
    const task: Task = { lead, supportsCurrentVersion, stopped: Promise.resolve(), lastRun: null }
    this.#tasks.add(task)
    if (supportsCurrentVersion()) this.#enable(task)

    return () => {
      this.#tasks.delete(task)
      this.#disable(task)
      return task.stopped
    }
  }

  /** Call this when the group's version may have changed, before the worker starts any attempts. */
  updateTasks(): void {
    if (this.#tasks.size === 0) return

    // One outdated task ends the whole term, so that the task that replaces it starts only after it has
    // stopped, and gets a higher token.
    const hasOutdatedTask = [...this.#enabledTasks].some((task) => !task.supportsCurrentVersion())
    if (hasOutdatedTask) {
      for (const task of this.#enabledTasks) this.#disable(task)
    }

    for (const task of this.#tasks) {
      if (task.supportsCurrentVersion()) this.#enable(task)
    }
  }

  reportLeaderIfChanged(): void {
    const leader = this.#options.leader()
    const previous = this.#reportedLeader
    if (leader?.token === previous?.token && leader?.self === previous?.self) return

    this.#reportedLeader = leader
    this.#options.onLeaderChange({ leader })
  }

  #enable(task: Task): void {
    if (this.#enabledTasks.has(task)) return

    this.#enabledTasks.add(task)
    if (this.#enabledTasks.size === 1) {
      this.#offerToLead()
    } else {
      this.#startIfLeading(task)
    }
  }

  #disable(task: Task): void {
    if (!this.#enabledTasks.has(task)) return

    this.#enabledTasks.delete(task)
    if (this.#enabledTasks.size === 0) {
      // Withdrawing the offer aborts the term, which also stops this last task.
      task.stopped = this.#withdrawOffer()
    } else {
      task.stopped = stopTask(task)
    }
  }

  #offerToLead(): void {
    const handler = (_input: unknown, attempt: EffectAttempt) => this.#runTerm(attempt)
    const registration = { handler, rules: leadershipRules, concurrency: 1 }
    this.#withdrawOffer = this.#options.worker.add(new Map([[leadership, registration]]))
  }

  /** Leads until the attempt is aborted or a task fails. A task that merely returns does not end the term. */
  async #runTerm(attempt: EffectAttempt): Promise<void> {
    try {
      await new Promise<void>((resolve, reject) => {
        this.#currentTerm = { attempt, fail: reject }
        attempt.signal.addEventListener('abort', () => resolve())

        for (const task of this.#enabledTasks) this.#startIfLeading(task)
      })
    } finally {
      this.#currentTerm = null
      for (const task of this.#enabledTasks) void stopTask(task)
    }
  }

  #startIfLeading(task: Task): void {
    if (this.#currentTerm === null) return
    const { attempt, fail } = this.#currentTerm

    // Each task gets its own lease, which expires `graceMs` after the task is stopped even if the term goes
    // on.
    const taskLease = new Lease({ within: [attempt.lease], stopMsMax: graceMs, clock: this.#options.clock })
    const { signal } = taskLease
    const term: Term = {
      signal,
      token: attempt.token,
      lease: { ...attempt.lease, signal, expiresAtNs: () => taskLease.expiresAtNs() },
    }

    const finished = this.#runTask(task, term, fail)
    attempt.lease.waitUntil(finished)
    task.lastRun = { lease: taskLease, finished }
  }

  async #runTask(task: Task, term: Term, failTerm: CurrentTerm['fail']): Promise<void> {
    const { signal } = term

    // Let `whileLeading` return before the task is called.
    await Promise.resolve()
    if (signal.aborted) return

    try {
      await task.lead(term)
    } catch (error) {
      if (signal.aborted) return

      const text = `A function given to whileLeading failed, and this replica no longer leads: ${reasonOf(error)}`
      this.#options.warn({ notice: 'leading-failed', error, text })
      failTerm(error)
    }
  }
}

async function stopTask({ lastRun }: Task): Promise<void> {
  lastRun?.lease.end()
  await lastRun?.finished
}
