// The timers and effects of a machine, as `replica.admin.timers()` and `replica.admin.effects()` show them.

import { decode } from '../data/decode.ts'
import { type Effect, isReserved } from '../effects/effects.ts'
import type { ReplicatedState } from '../state/replicated-state.ts'
import { decodeTimer, type Timer } from '../state/timers.ts'

/** Name of a timer's function or of an effect, and its input. */
export interface PendingCall {
  readonly name: string
  readonly input: unknown
}

/** A timer that waits for its time. */
export class PendingTimer {
  readonly key: string
  /** Milliseconds since 1970. Infinite if the next time of a cron expression is not known yet. */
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

  /** Expression by which the timer repeats; `null` if it fires once. */
  get cron(): string | null {
    return this.#timer.cron?.expression ?? null
  }

  /** Decoded at each access. */
  get call(): PendingCall {
    const { name, input } = decodeTimer(this.#timer)
    return { name: `${name}`.slice(this.#prefix.length), input }
  }

  /** Size of the encoded `call`. */
  get bytes(): number {
    return this.#timer.command.length
  }
}

/** An effect that has started, and has not ended. */
export interface PendingEffect extends Pick<Effect, 'key' | 'labels' | 'attempt' | 'lastError'> {
  /** Decoded at each access. */
  readonly call: PendingCall
  /** Size of the encoded input. */
  readonly bytes: number
  /** Node that performs the effect; `null` while it waits. */
  readonly nodeid: number | null
  /**
   * Earliest time of the next attempt, in milliseconds since 1970; `null` while a node performs the effect.
   */
  readonly dueMs: number | null
}

/** @param prefix that of a part of a combined machine; empty for the whole machine */
export function* listTimers(replicated: ReplicatedState, prefix: string): Generator<PendingTimer, undefined> {
  const { timers, timeOfDayOffsetMs: offsetMs } = replicated
  for (const timer of timers.inOrder(offsetMs)) {
    if (timer.key.startsWith(prefix)) {
      yield new PendingTimer(timer, timers.timeOfDayOf(timer, offsetMs), prefix)
    }
  }
}

/** @param prefix that of a part of a combined machine; empty for the whole machine */
export function* listEffects(
  { effects, timeOfDayOffsetMs }: ReplicatedState,
  prefix: string,
): Generator<PendingEffect, undefined> {
  for (const { key, name, input, labels, attempt, lastError, worker, waitsUntilMs } of effects.values()) {
    if (isReserved(name) || !key.startsWith(prefix)) continue
    yield {
      key: key.slice(prefix.length),
      get call() {
        return { name: name.slice(prefix.length), input: decode(input) }
      },
      bytes: input.length,
      labels: [...labels],
      attempt,
      lastError,
      nodeid: worker === null ? null : (effects.worker(worker)?.nodeid ?? null),
      dueMs: waitsUntilMs === null ? null : waitsUntilMs + timeOfDayOffsetMs,
    }
  }
}
