// Counts the effects of each name for `replica.admin.countEffects()`, without looking at a single effect.

import { isReserved } from '../../machine/effects/effects.ts'
import type { MachineView } from '../../machine/history/machine-view.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'

/** A summary of the effects with one name. */
export interface EffectCount {
  readonly name: string

  /** Number of effects that are waiting or running. */
  readonly open: number

  /**
   * Number of effects that ended as `failed`, `timed-out` or `lost` since this replica was opened, on any
   * node. It omits those that the replica skipped by receiving a snapshot.
   */
  readonly failed: number

  /** Whether any member has a handler, even if that member is draining, is busy or lacks a label. */
  readonly isOffered: boolean
}

export class EffectCounter {
  readonly #openedAtMs: number
  readonly #failuresByName = new Map<string, number>()

  /** @param openedAtMs the time of day at which the replica was opened */
  constructor(openedAtMs: number) {
    this.#openedAtMs = openedAtMs
  }

  /** Counts an effect that failed for good in the last applied entry. */
  recordFailure(name: string, { timeMs, timeOfDayOffsetMs }: ReplicatedState): void {
    // A replica that starts also applies old entries, whose failures must not look like new ones.
    if (timeMs + timeOfDayOffsetMs < this.#openedAtMs) return

    this.#failuresByName.set(name, (this.#failuresByName.get(name) ?? 0) + 1)
  }

  /** Returns a count for each effect of the view's machine, and for any others of the group's version. */
  list({ effects }: ReplicatedState, { machine, prefix }: MachineView): EffectCount[] {
    const definedNames = [...machine.effects.keys()].map((name) => prefix + name)
    const names = new Set([...definedNames, ...effects.countsByName.keys(), ...this.#failuresByName.keys()])

    return [...names]
      .filter((name) => name.startsWith(prefix) && !isReserved(name))
      .map((name) => ({
        name: name.slice(prefix.length),
        open: effects.countsByName.get(name) ?? 0,
        failed: this.#failuresByName.get(name) ?? 0,
        isOffered: effects.isOffered(name),
      }))
  }
}

/** Returns the names that have open effects but no member with a handler. */
export function listUnhandledEffects({ effects }: ReplicatedState): Pick<EffectCount, 'name' | 'open'>[] {
  return [...effects.countsByName]
    .filter(([name, open]) => open > 0 && !isReserved(name) && !effects.isOffered(name))
    .map(([name, open]) => ({ name, open }))
}
