// The records that the group keeps about effects and their workers, and the commands that workers send.
//
// An effect is work that happens outside the log, and a worker is a process that has offered to perform
// effects. Each assignment of an effect to a worker is an attempt. effects.ts implements the life cycle.

import type { Incarnation, Process } from '../../model/identity.ts'

/** The outcome of an effect. `Result` is what its worker returned. */
export type EffectOutcome<Result = unknown> =
  | { readonly status: 'done'; readonly result: Result }
  /** The last attempt threw an error with this message. An attempt that throws a `Rejection` is the last. */
  | { readonly status: 'failed'; readonly error: string }
  /** The last attempt took longer than `timeoutMs`. */
  | { readonly status: 'timed-out' }
  /** The replica that performed the last attempt was closed or lost. The attempt may have done its work. */
  | { readonly status: 'lost' }
  /** A reducer called `ctx.stop`. */
  | { readonly status: 'stopped' }

/** Where an effect can and should be performed. */
export interface Placement {
  /** The labels that a worker must have, sorted. */
  readonly labels: readonly string[]

  /**
   * Nodes that get the effect only if no other node has room, with the least desirable one last. Each attempt
   * moves its node to the end of the list.
   */
  readonly avoid: readonly number[]
}

/** An effect that has started, and whose `done` function has not run yet. */
export interface Effect extends Placement {
  readonly key: string
  readonly name: string
  readonly input: Uint8Array

  /** Whether a user's command started the effect, directly or through timers and other effects (R10.11). */
  readonly isByUser: boolean

  /** Number of effects that were started earlier. It orders effects with the same `waitsUntilMs`. */
  readonly sequence: number

  /** Time of day at which a reducer started it. Absent before protocol version 3, which keeps old digests. */
  readonly startedMs?: number

  /** Number of the last attempt, which may still be running; 0 before the first. */
  readonly attempt: number

  /** Cluster time from which the effect can be assigned; `null` if it is assigned or has ended. */
  readonly waitsUntilMs: number | null

  /** The process that performs the effect; `null` if it is not assigned. */
  readonly worker: Incarnation | null

  /** Fencing token of the last attempt; 0 before the first. */
  readonly token: number

  /** If the worker is lost, another attempt follows only if `attempt` is below this number. */
  readonly attemptsIfLost: number

  /** Whether a reducer has stopped the effect. Its worker may not know that yet. */
  readonly isStopped: boolean

  /** Why the last unsuccessful attempt ended, in at most 1,000 characters; `null` if there was none. */
  readonly lastError: string | null
}

/**
 * An offer to perform one kind of effect. It contains `attemptsIfLost`, so that all replicas use the same
 * number even if their builds define different ones.
 */
export interface OfferedEffect extends Pick<Effect, 'attemptsIfLost'> {
  /** Maximum number of these effects that the process performs at the same time. */
  readonly concurrency: number
}

/** The input of `$offer`. An offer replaces the same process's last one, and renews the process's lease. */
export interface Offer {
  /** The requested TTL. A renewal never shortens a lease that was already granted. */
  readonly leaseMs: number

  readonly effects: Readonly<Record<string, OfferedEffect>>
  readonly labels: ReadonlySet<string>
}

/** The input of `$settle`: how an attempt ended. */
export interface Settlement extends Pick<Effect, 'key' | 'token'> {
  /**
   * The attempt's outcome, or `null` if the worker hands the effect back. In that case the attempt does not
   * count, and the next one can start immediately.
   */
  readonly outcome: EffectOutcome | null

  /**
   * Delay before the next attempt, or `null` if this was the last one. It is ignored for the outcome `lost`,
   * where `attemptsIfLost` decides.
   */
  readonly retryAfterMs: number | null
}

/** A process that performs effects, or offers to. */
export interface RegisteredWorker extends Offer, Pick<Process, 'nodeid' | 'incarnation'> {
  /** Whether the process is still a member of the group. Only members are assigned new effects. */
  readonly isMember: boolean

  /** Cluster time at which the lease was granted or last renewed. */
  readonly leaseStartMs: number

  /** Cluster time at which the process loses its effects, unless it renews its lease. */
  readonly leaseEndMs: number

  /** Keys of the effects that are assigned to the process. */
  readonly keys: readonly string[]

  /** Token of the last assignment to the process; 0 before the first. */
  readonly lastToken: number
}
