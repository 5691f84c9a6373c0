// The type of a machine, and the types of its state, commands, effects and events.

import type { EffectRules } from '../effects/definitions.ts'
import type { ApplicationState } from '../run/application-state.ts'
import type { InputOf } from '../run/context.ts'
import type { MachineFunctions } from '../run/machine-functions.ts'
import type { ReadonlyTable, Table } from '../tables/table.ts'
import type { GivenInput, Schema } from './input-schemas.ts'
import type { MachineLimits } from './limits.ts'
import type { Draft, Immutable } from './mutability.ts'
import type { SettingsSchema } from './settings/schema.ts'

/** A replicated state machine, made by `defineMachine` and run by `openReplica`. */
export interface Machine<
  State = unknown,
  CommandTypes = unknown,
  EffectTypes = unknown,
  Event = unknown,
  Code extends string = string,
> {
  readonly name: string
  readonly version: number
  /** The version before this one; `undefined` if the build cannot run it. */
  readonly previous: Machine | undefined
  readonly limits: MachineLimits
  /** The schemas of the commands that have one. */
  readonly inputs: ReadonlyMap<string, Schema>
  /** Returns the input as the command's schema parses it. Throws `InvalidInput` if it does not fit. */
  parseInput(command: string, input: unknown): unknown
  readonly effects: ReadonlyMap<string, EffectRules>
  /**
   * The codes that the machine declares, and the reserved ones. `null` if it declares none, and so allows any
   * code.
   */
  readonly rejections: readonly Code[] | null
  /** `null` if the machine declares no settings. In a combined machine, only the parts have settings. */
  readonly settings: SettingsSchema | null
  /** Only Quorate calls these. */
  readonly functions: MachineFunctions
  /**
   * Returns a new state, which is empty until `begin` or `restore` fills it. It comes from the same copy of
   * this package as the machine's tables, even if a tool with another copy has loaded the machine.
   */
  open(): ApplicationState
  // These fields only carry types. A user's declarations could not name symbols as their keys.
  readonly '~state'?: State
  readonly '~commands'?: CommandTypes
  readonly '~effects'?: EffectTypes
  readonly '~event'?: Event
}

/** The type of `replica.state` for a machine: `StateOf<typeof counter>`. */
export type StateOf<M> = M extends Machine<infer State, unknown> ? State : never

/** The type of `replica.submit`: `Commands<typeof counter>['add']` is `(by: number) => Promise<number>`. */
export type Commands<M> =
  M extends Machine<infer _State, infer CommandTypes>
    ? { readonly [Name in keyof CommandTypes]: Submit<CommandTypes[Name]> }
    : never

/** For each effect of a machine, the type of a function from the effect's input to its result. */
export type EffectsOf<M> =
  M extends Machine<infer _State, infer _Commands, infer EffectTypes> ? EffectTypes : never

/** The type of the events that `replica.events()` yields. `unknown` if the machine has no `events`. */
export type EventOf<M> =
  M extends Machine<infer _State, infer _Commands, infer _Effects, infer Event> ? Event : never

type Submit<Command> = Command extends (...input: infer Input) => infer Result
  ? (...input: Input) => Promise<Awaited<Result>>
  : never

/** Reducers as their callers see them: functions from the input to the result. */
export type ReducerCommands<All, Inputs = unknown> = {
  readonly [Name in keyof All]: All[Name] extends (...args: infer Args) => infer Result
    ? Name extends keyof Inputs
      ? (...input: GivenInput<Inputs[Name]>) => Result
      : (...input: InputOf<Args>) => Result
    : never
}

/**
 * The type of a state in reducers, and so in their helpers: `Draft`, except that tables keep their type.
 *
 * ```ts
 * const initial = () => ({ seats: new Table<Seat>() })
 * const free = (state: DraftState<ReturnType<typeof initial>>, seat: string) => state.seats.delete(seat)
 * ```
 */
export type DraftState<State> =
  TableNames<State> extends never ? Draft<State> : { -readonly [Name in keyof State]: DraftPart<State[Name]> }

/**
 * The type of a state for readers: `Immutable`, with a `ReadonlyTable` for each table. Reducers can pass
 * theirs.
 */
export type ReadonlyState<State> =
  TableNames<State> extends never
    ? Immutable<State>
    : { readonly [Name in keyof State]: ReadonlyPart<State[Name]> }

type DraftPart<Part> = Part extends AnyTable ? Part : Draft<Part>

type ReadonlyPart<Part> =
  Part extends Table<infer Value, infer Keys> ? ReadonlyTable<Value, Keys> : Immutable<Part>

type TableNames<State> = {
  [Name in keyof State]-?: Extract<State[Name], AnyTable> extends never ? never : Name
}[keyof State]

// biome-ignore lint/suspicious/noExplicitAny: a table of any values.
type AnyTable = Table<any>
