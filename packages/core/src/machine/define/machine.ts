// The `Machine` interface, and the utility types that derive a machine's state, commands, effects and events
// from it. The state has two views: reducers modify a `DraftState`, and everyone else sees a `ReadonlyState`.

import type { EffectRules } from '../effects/definitions.ts'
import type { ApplicationState } from '../run/application-state.ts'
import type { MachineFunctions } from '../run/machine-functions.ts'
import type { ReadonlyTable, Table } from '../tables/table.ts'
import type { GivenInput, Schema } from './input-schemas.ts'
import type { MachineLimits } from './limits.ts'
import type { Draft, Immutable } from './mutability.ts'
import type { InputOf } from './reducer-context.ts'
import type { SettingsSchema } from './settings/schema.ts'

/** A replicated state machine, made by `defineMachine` and run by `openReplica`. */
export interface Machine<
  State = unknown,
  CommandTypes = unknown,
  EffectTypes = unknown,
  Event = unknown,
  Code extends string = string,
  RejectionData = unknown,
> {
  readonly name: string
  readonly version: number

  /** The version before this one; `undefined` if the build cannot run it. */
  readonly previous: Machine | undefined

  readonly limits: MachineLimits

  /** The schemas of the commands that have one. */
  readonly inputs: ReadonlyMap<string, Schema>

  /** Parses an input with the command's schema, if it has one. Throws `InvalidInput` on a mismatch. */
  parseInput(command: string, input: unknown): unknown

  /** The timeout and retry rules of each effect. */
  readonly effects: ReadonlyMap<string, EffectRules>

  /** The declared and reserved rejection codes, or `null` if the machine allows any code. */
  readonly rejections: readonly Code[] | null

  /** The settings schema, or `null` if there is none. In a combined machine, only the parts have one. */
  readonly settings: SettingsSchema | null

  /** The machine's reducers and hooks. For internal use by Quorate. */
  readonly functions: MachineFunctions

  /**
   * Creates a state, which is empty until `begin` or `restore` fills it. This is a method so that the state
   * comes from the same copy of this package as the machine's tables, even if the machine was loaded by a
   * tool that has its own copy.
   */
  open(): ApplicationState

  // Phantom fields, which exist only for type inference. Their keys are strings because an application's
  // declaration files could not refer to our symbols.
  readonly '~state'?: State
  readonly '~commands'?: CommandTypes
  readonly '~effects'?: EffectTypes
  readonly '~event'?: Event
  readonly '~rejectionData'?: RejectionData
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
 * The state as reducers and their helper functions see it: like `Draft`, but tables keep their type.
 *
 * ```ts
 * const initial = () => ({ seats: new Table<Seat>() })
 * const free = (state: DraftState<ReturnType<typeof initial>>, seat: string) => state.seats.delete(seat)
 * ```
 */
export type DraftState<State> =
  TableNames<State> extends never
    ? Draft<State>
    : { -readonly [Name in keyof State]: DraftField<State[Name]> }

/**
 * The state as readers see it: like `Immutable`, but with a `ReadonlyTable` for each table. A `DraftState` is
 * assignable to it, so reducers and readers can share helper functions.
 */
export type ReadonlyState<State> =
  TableNames<State> extends never
    ? Immutable<State>
    : { readonly [Name in keyof State]: ReadonlyField<State[Name]> }

type DraftField<Field> = Field extends AnyTable ? Field : Draft<Field>

type ReadonlyField<Field> =
  Field extends Table<infer Value, infer Keys> ? ReadonlyTable<Value, Keys> : Immutable<Field>

/** The names of the state's fields that can hold a table. */
type TableNames<State> = {
  [Name in keyof State]-?: Extract<State[Name], AnyTable> extends never ? never : Name
}[keyof State]

// biome-ignore lint/suspicious/noExplicitAny: a table of any values.
type AnyTable = Table<any>
