// A machine's functions in the form in which application-state.ts calls them. Both `defineMachine` and
// `combine` produce this form, so the same code can run a plain machine and a combined one.

import type { Context } from '../define/reducer-context.ts'
import type { ResetSetting } from '../define/settings/schema.ts'
import type { Placement } from '../effects/model.ts'
import type { MembershipChange } from '../state/sessions.ts'
import type { EntryContext } from './context.ts'

export type ReducerFunction = (state: unknown, input: unknown, context: EntryContext) => unknown

/** A reducer, timer or hook as the application wrote it. */
export type UserFunction = (state: unknown, input: unknown, ctx: Context) => unknown

/** Adapts an application's function, so that it receives `ctx` and never the runner's own context. */
export function withPublicContext(run: UserFunction): ReducerFunction {
  return (state, input, context) => run(state, input, context.publicContext)
}

type MembershipFunction = (state: unknown, change: MembershipChange, context: EntryContext) => void

/** The functions of one version of a machine. Their inputs come from the log, so they have no exact types. */
export interface MachineFunctions {
  readonly reducers: ReadonlyMap<string, ReducerFunction>
  readonly timers: ReadonlyMap<string, ReducerFunction>

  /** The `done` of each effect, as a reducer whose input is `[input, outcome]`. */
  readonly effects: ReadonlyMap<string, ReducerFunction>

  /** For each effect, a function that decides from the input which replicas may perform it. */
  readonly placements: ReadonlyMap<string, (input: unknown) => Placement>

  /** Whether this is a combined machine, whose state has one property for each part. */
  readonly hasParts: boolean

  initial(): unknown

  /** The `onMembership` of each part, or of the machine. If one throws, the others still take effect. */
  readonly onMembership: readonly MembershipFunction[]

  /** Converts the previous version's state. If it is `undefined`, that state is kept as it is. */
  readonly migrate: ((oldState: unknown, context: EntryContext) => unknown) | undefined

  /** The application's own `migrate`, for tools that compare source code. A combined machine has none. */
  readonly declaredMigrate?: unknown

  /**
   * Returns `newState` with the settings of `oldState`. A value that this version does not accept is replaced
   * by its default and reported to `onReset`.
   */
  carrySettings(oldState: unknown, newState: unknown, onReset: (reset: ResetSetting) => void): unknown
}
