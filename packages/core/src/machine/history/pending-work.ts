// Read-only descriptions of a machine's pending timers and effects, for `replica.admin.timers()` and
// `replica.admin.effects()`.
//
// In a combined machine, keys and names start with the prefix of their part. The functions here list only
// what belongs to one prefix, and strip it. The empty prefix selects the whole machine.

import { decode } from '../data/decode.ts'
import { type Effect, isReserved, presentLastError } from '../effects/effects.ts'
import type { ReplicatedState } from '../state/replicated-state.ts'
import { decodeTimer, type Timer } from '../state/timers.ts'

/** The name and input of a timer's function or of an effect. */
export interface PendingCall {
  readonly name: string
  readonly input: unknown
}

/** A timer that is waiting to fire. */
export class PendingTimer {
  readonly key: string

  /**
   * When the timer fires, in milliseconds since 1970. Infinite if the next time of a cron expression is not
   * known yet.
   */
  readonly dueMs: number

  readonly #timer: Timer
  readonly #prefix: string

  /** Only `Replica` calls this. */
  constructor(timer: Timer, dueMs: number, prefix: string) {
    this.key = timer.key.slice(prefix.length)
    this.dueMs = dueMs
    this.#timer = timer
    this.#prefix = prefix
  }

  /** The timer's cron expression, or `null` if it fires only once. */
  get cron(): string | null {
    return this.#timer.cron?.expression ?? null
  }

  /** Decoded on every access. */
  get call(): PendingCall {
    const { name, input } = decodeTimer(this.#timer)
    return { name: `${name}`.slice(this.#prefix.length), input }
  }

  /** Size of the encoded `call`. */
  get bytes(): number {
    return this.#timer.command.length
  }
}

/** An effect that has started but not yet finished. */
export interface PendingEffect extends Pick<Effect, 'key' | 'labels' | 'attempt' | 'lastError'> {
  /** Decoded on every access. */
  readonly call: PendingCall

  /** Size of the encoded input. */
  readonly bytes: number

  /** When it started, in milliseconds since 1970, or `null` if that was before protocol version 3. */
  readonly startedMs: number | null

  /** The node that is running the effect, or `null` while the effect is waiting. */
  readonly nodeid: number | null

  /** Earliest time of the next attempt in milliseconds since 1970, or `null` while the effect is running. */
  readonly dueMs: number | null
}

/** Iterates over the timers in the order in which they are due. */
export function* listTimers(replicated: ReplicatedState, prefix: string): Generator<PendingTimer, undefined> {
  const { timers, timeOfDayOffsetMs } = replicated

  for (const timer of timers.inOrder(timeOfDayOffsetMs, prefix)) {
    const dueMs = timers.timeOfDayOf(timer, timeOfDayOffsetMs)
    yield new PendingTimer(timer, dueMs, prefix)
  }
}

/** Iterates over the application's effects, omitting those that Quorate uses internally. */
export function* listEffects(
  { effects, timeOfDayOffsetMs }: ReplicatedState,
  prefix: string,
): Generator<PendingEffect, undefined> {
  for (const effect of effects.values()) {
    const { key, name, input, waitsUntilMs } = effect
    if (isReserved(name) || !key.startsWith(prefix)) continue

    const worker = effect.worker === null ? undefined : effects.worker(effect.worker)
    yield {
      key: key.slice(prefix.length),
      get call() {
        return { name: name.slice(prefix.length), input: decode(input) }
      },
      bytes: input.length,
      labels: [...effect.labels],
      attempt: effect.attempt,
      startedMs: effect.startedMs ?? null,
      lastError: presentLastError(effect),
      nodeid: worker?.nodeid ?? null,
      dueMs: waitsUntilMs === null ? null : waitsUntilMs + timeOfDayOffsetMs,
    }
  }
}
