// The public types of `ctx`, through which a machine's functions reach everything beyond their state and
// input. The implementation is `PublicContext` in ../run/public-context.ts.

import type { Index } from '../../model/entry.ts'
import type { Process } from '../../model/identity.ts'
import type { MissedRuns } from '../cron/cron.ts'
import type { Caller } from '../run/caller.ts'

/**
 * The third argument of a reducer. It provides deterministic replacements for the clock, randomness, timers
 * and output, which behave identically on every replica.
 *
 * ```ts
 * acquire(state, { name, forMs }: { name: string; forMs: number }, ctx) {
 *   state.leases.set(name, { id: ctx.id(), until: ctx.now + forMs })
 *   ctx.schedule(name, { ttlMs: forMs }, 'release', name)
 *   ctx.emit({ acquired: name })
 * }
 * ```
 *
 * The context can be destructured, as in `{ now, schedule }`, and is valid only until the reducer returns.
 *
 * A plain `Context` accepts any event and any code. To have them checked in a function outside of
 * `defineMachine`, name them: `Context<AnyTimers, AnyEffects, LeaseEvent, 'held', { held: { holder: string } }>`.
 */
export interface Context<
  Timers = AnyTimers,
  Effects = AnyEffects,
  Event = unknown,
  Code extends string = string,
  Data = unknown,
> {
  /** Index of the log entry being applied, starting at 1. All commands in an entry share it. */
  readonly index: Index

  /**
   * A safe integer that increases with every command, even if the group starts over or an operator recovers
   * it. Revisions are not consecutive. Use one as a fencing token, or as the version of the data that the
   * command changes.
   */
  readonly revision: number

  /**
   * The first `revision` since the group was started, recovered or restored. Commands before it may have
   * been lost.
   */
  readonly firstRevision: number

  /**
   * Cluster time: the group's monotonic clock, in milliseconds. It never goes back, and does not jump when a
   * node's clock is set. Use it for durations, such as leases and timeouts.
   */
  readonly now: number

  /**
   * Wall-clock time in milliseconds since 1970, according to a quorum of the voters' clocks. It follows any
   * adjustment of those clocks within two seconds, so it can jump in either direction. Use it for dates.
   */
  readonly timeOfDay: number

  /**
   * When the running timer was due, or `null` outside timers. This is cluster time for `afterMs` and `ttlMs`,
   * and a time of day otherwise. If one run makes up for several missed times, it is one of those times, but
   * not necessarily the latest.
   */
  readonly dueAt: number | null

  /** The process that submitted the command. `null` in timers, `done`, `onMembership` and `migrate`. */
  readonly origin: Process | null

  /**
   * The authenticated client that sent the command. A service sets it for each command that it exposes.
   * `null` outside of commands, and if the command was submitted without `replica.with({ caller })`.
   */
  readonly caller: Caller | null

  /**
   * The default TTL for leases, in milliseconds. It is long enough that a holder that renews after a third of
   * it keeps its lease when another host dies. The value depends on Corosync's timeouts and can change, so
   * state the TTL in each grant or renewal, and never shorten a lease that was already granted.
   */
  readonly leaseMs: number

  /**
   * True while the state is at or above `limits.stateBytesMax`, or 80% of it in a function that a user
   * caused. A command that grows the state is then rejected with `memory-full`, and a user's timer is
   * postponed. Other timers, lease expiries and `done` always run, so they must check this flag if they keep
   * adding data.
   */
  readonly isMemoryFull: boolean

  /**
   * The group's limit on the size of its state, in bytes (R10.11). It may read as infinite while the state
   * uses less than 1% of the real limit.
   */
  readonly stateBytesMax: number

  /**
   * Lets this function add to the state even if the memory is full. Call it in deletions that leave a
   * tombstone, and in other commands that recovery needs. Clients must not be able to repeat this growth
   * indefinitely.
   */
  allowGrowth(): void

  /**
   * Returns whether a node is draining (`replica.admin.drain`). A node that drained before it stopped still
   * counts.
   */
  isDraining(nodeid: number): boolean

  /** Returns a random number in the range [0, 1). It is predictable, so never use it for secrets. */
  random(): number

  /** Returns a new UUID. Like `random()`, it is predictable. */
  id(): string

  /**
   * Schedules a timer. When it is due, the group runs the function `name` of the machine's `timers` with
   * `input`, even if this node is down.
   *
   * ```ts
   * ctx.schedule(`lease ${name}`, { ttlMs: 30_000 }, 'release', name)
   * ctx.schedule('retry', { afterMs: 1000 }, 'retry')
   * ctx.schedule('new year', { at: new Date('2027-01-01T00:00:00Z') }, 'greet')
   * ctx.schedule('backup', { cron: '0 2 * * *', timeZone: 'Europe/Berlin' }, 'backUp', 'all')
   * ```
   *
   * A timer with the same `key` is replaced. The function runs in a later entry, where `ctx.origin` is
   * `null`. A timer that a user has caused is postponed while it would exceed the users' share, unless it is
   * a lease.
   *
   * @throws {QuorateError} `BadOption` if `when` has no time. In a command, also if the timer would ignore one
   * of its options, or if its cron expression or time zone is invalid
   * @throws {Rejection} `too-many-timers` if called from a command while `timersMax` is reached
   */
  schedule(...timer: Scheduled<Timers>): void

  /** Cancels the timer with this key, if there is one. */
  cancel(key: string): void

  /**
   * Returns the upcoming times that are known for the timer with this key, as times of day. They may already
   * be overdue. Inside a cron timer's function, the list starts after the current run. It is empty if there
   * is no such timer, and for a short while after a cron timer is scheduled.
   */
  timesOf(key: string): readonly number[]

  /**
   * Starts an effect of the machine's `effects`. A replica that has called `perform` for effects of this name
   * does the work, outside of the log. Then the effect's `done` receives the outcome.
   *
   * ```ts
   * const isNew = ctx.start(job.id, 'runJob', { command: job.command })
   * ```
   *
   * Returns false, and starts nothing, if an effect with this key has not ended yet.
   *
   * @throws {Rejection} `too-many-effects` if called from a command while `effectsMax` is reached
   */
  start(...effect: Started<Effects>): boolean

  /**
   * Stops the effect with this key, if there is one. The key stays in use until the worker has stopped its
   * work or lost its lease. Then `done` receives the outcome `stopped`, or the result if the work has
   * succeeded nevertheless.
   */
  stop(key: string): void

  /**
   * Sends a frozen copy of an event to the readers of `replica.events()`, unless the reducer's changes are
   * undone.
   */
  emit(event: Event): void

  /**
   * Rejects the command by throwing a `Rejection` with one of the codes in the machine's `rejections`. Write
   * `throw` before the call anyway, so that the compiler knows that the function stops there.
   *
   * ```ts
   * if (state.balance < amount) throw ctx.rejection('insufficient-funds', 'The balance is too low', { amount })
   * ```
   *
   * The message is a human-readable explanation, and defaults to the code. The data has details for the caller,
   * and is required if the machine's `rejectionData` declares its type.
   */
  rejection<Given extends Code>(code: Given, ...details: RejectionDetails<Data, Given>): never
}

type RejectionDetails<Data, Code> = [Code] extends [keyof Data]
  ? [message: string, data: Data[Code]]
  : [message?: string, data?: unknown]

/** When a timer fires: after a duration, when a lease expires, at a time of day, or on a cron schedule. */
export type When =
  /** A delay in milliseconds of cluster time. With 0, the timer fires in the next entry. */
  | { readonly afterMs: number }
  /**
   * A lease: like `afterMs`, but time in which the group could not commit does not count, because nobody
   * could renew, and it fires half a second late, because the nodes' clocks differ. Schedule the same key again
   * to renew it. A renewal never shortens a lease: for that, cancel it first.
   */
  | { readonly ttlMs: number }
  /** A time of day. */
  | { readonly at: PointInTime }
  | CronWhen

/** A Date, milliseconds since 1970, or a `Temporal.Instant`, for which you need no types of Temporal. */
export type PointInTime =
  Date | number | { readonly [Symbol.toStringTag]: 'Temporal.Instant'; readonly epochMilliseconds: number }

/** Fires the timer at each time of a cron expression, until the timer is cancelled. */
export interface CronWhen {
  /**
   * For example `0 2 * * *`: two o'clock every night. If `timeZone` is UTC, the expression can start with an
   * additional field for the seconds. See https://croner.56k.guru
   */
  readonly cron: string

  /** Name of the time zone, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string

  /**
   * The policy for times at which the group could not run the timer:
   *
   * - `once` (the default) runs the timer once for all of them.
   * - `all` runs it once for each of them.
   * - `skip` ignores them.
   *
   * A time does not count as missed if its run is at most a minute late and starts before the next time.
   */
  readonly missed?: MissedRuns

  /**
   * The timer fires only for times after this date. The date may be in the past (see `missed`). By default, a
   * timer that already has this expression, time zone and policy keeps its place, and any other starts now.
   */
  readonly after?: PointInTime
}

/** The timers of an unknown machine, with any names and inputs. */
// biome-ignore lint/suspicious/noExplicitAny: a `Context` with known timers must be assignable to a plain `Context`.
export type AnyTimers = any

/** The effects of an unknown machine, with any names and inputs. */
// biome-ignore lint/suspicious/noExplicitAny: a `Context` with known effects must be assignable to a plain `Context`.
export type AnyEffects = any

/** The arguments of `schedule`, for each function in the machine's `timers`. */
export type Scheduled<Timers> = [
  key: string,
  when: When,
  ...timer: Called<Timers, '(define timers first, above effects and reducers)'>,
]

/** The arguments of `start`, for each effect in the machine's `effects`. */
export type Started<Effects> = [
  key: string,
  ...effect: Called<Effects, '(define effects above the function that starts them)'>,
]

/**
 * The name of a timer or effect, followed by its input. If the definitions come after the function that uses
 * them, they are still `unknown`, and the compiler's error shows `Hint` as the expected name.
 *
 * `0 extends 1 & T` is true only if `T` is `any`.
 */
type Called<All, Hint extends string> = 0 extends 1 & All
  ? [name: string, input?: unknown]
  : unknown extends All
    ? [name: Hint, input?: unknown]
    : { [Name in keyof All & string]: [name: Name, ...input: InputFor<All[Name]>] }[keyof All & string]

/** The input of a timer's function or of an effect's `done`. */
type InputFor<Definition> = 0 extends 1 & Definition
  ? [input?: unknown]
  : Definition extends ((...args: infer Args) => unknown) | { done(...args: infer Args): unknown }
    ? InputOf<Args>
    : never

/**
 * Derives the caller's parameter list from a reducer's. It is empty if the reducer's second parameter is
 * missing or is an untyped `_`, and its input is optional if that parameter is optional.
 */
export type InputOf<Args extends readonly unknown[]> = Args extends readonly [
  unknown,
  (infer Input)?,
  ...unknown[],
]
  ? Args extends readonly [unknown]
    ? []
    : [Input] extends [never]
      ? []
      : Args extends readonly [unknown, unknown, ...unknown[]]
        ? [input: Input]
        : [input?: Input]
  : []
