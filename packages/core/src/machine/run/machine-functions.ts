// A machine's functions, in the form in which application-state.ts calls them.

import type { ResetSetting } from '../define/settings/schema.ts'
import type { Placement } from '../effects/effects.ts'
import type { MembershipChange } from '../state/sessions.ts'
import type { EntryContext } from './context.ts'

export type ReducerFunction = (state: unknown, input: unknown, context: EntryContext) => unknown

type MembershipFunction = (state: unknown, change: MembershipChange, context: EntryContext) => void

/** The functions of one version of a machine. Their inputs come from the log, so they have no exact types. */
export interface MachineFunctions {
  readonly reducers: ReadonlyMap<string, ReducerFunction>
  readonly timers: ReadonlyMap<string, ReducerFunction>
  /** The `done` of each effect, as a reducer whose input is `[input, outcome]`. */
  readonly effects: ReadonlyMap<string, ReducerFunction>
  readonly placements: ReadonlyMap<string, (input: unknown) => Placement>
  /** Whether this is a combined machine, whose state has one property for each part. */
  readonly hasParts: boolean
  initial(): unknown
  /** The `onMembership` of each part, or of the machine. If one throws, the others still take effect. */
  readonly onMembership: readonly MembershipFunction[]
  /**
   * Returns the state that replaces one of the previous version. Without this function, the state stays as it
   * is.
   */
  readonly migrate: ((old: unknown, context: EntryContext) => unknown) | undefined
  /**
   * Returns `state` with the settings of `old`, as far as this version accepts them. It reports the others.
   */
  carrySettings(old: unknown, state: unknown, report: (reset: ResetSetting) => void): unknown
}
