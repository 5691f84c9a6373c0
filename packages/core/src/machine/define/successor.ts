// Compile-time checks for a version of a machine that succeeds a `previous` one. A new version typically
// reuses functions that were written for the old state, and it inherits the timers and effects that are
// pending at the switch. The types in this file verify that both still work with the new definition.
//
// `VersionMistakes` collects the results, which compiler-messages.ts makes the compiler print. Operands are
// often wrapped in a tuple, as in `[A] extends [B]`, so that a union is compared as a whole rather than member
// by member.

import type { EffectWork } from '../effects/definitions.ts'
import type { ReadonlyTable, Table } from '../tables/table.ts'
import type { Concat, Join, Listed } from './compiler-messages.ts'
import type { DraftState, EffectsOf, EventOf, Machine, ReadonlyState, StateOf } from './machine.ts'
import type { Immutable } from './mutability.ts'
import type { AnyEffects, AnyTimers, Context, InputOf } from './reducer-context.ts'

/**
 * The state that `migrate` may return. Its tables need not have indexes, and may come straight from the old
 * state.
 */
export type MigratedState<State> =
  | ReadonlyState<State>
  | (State extends object ? { readonly [Name in keyof State]: MigratedField<State[Name]> } : never)

type MigratedField<Field> =
  Field extends Table<infer Value, infer _Keys> ? Table<Value> | ReadonlyTable<Value> : Immutable<Field>

/**
 * Loosens the `Context` of each function so that it accepts any timers and effects. This is necessary because
 * the compiler checks reused functions before it has inferred the new version's timers and effects.
 */
export type Reusable<Functions> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (...args: infer Args) => infer Result
    ? (...args: WithAnyContext<Args>) => Result
    : Functions[Name]
}

type WithAnyContext<Args extends readonly unknown[]> = {
  [Index in keyof Args]: [Args[Index]] extends [never]
    ? never
    : Args[Index] extends Context<AnyTimers, AnyEffects, infer Event, infer Code, infer Data>
      ? Context<AnyTimers, AnyEffects, Event, Code, Data>
      : Args[Index]
}

/** The types of a definition, as far as the compiler has inferred them. */
interface Version {
  readonly previous: unknown
  readonly optionNames: string
  readonly state: unknown
  readonly stateWithSettings: unknown
  readonly event: unknown
  readonly code: string
  readonly rejectionData: unknown
  readonly reducers: unknown
  readonly timers: unknown
  readonly effects: unknown
  readonly hooks: { readonly onMembership: unknown; readonly onSettings: unknown }
}

/** One sentence for each kind of mistake, which lists all functions that have it. */
export type VersionMistakes<V extends Version, Found extends Finding = FindingsOf<V>> = [
  MissingMigrate<V>,
  `Written for another type of ${Details<Found, 'state'>}, so rewrite them or use withoutFields: ${Functions<Found, 'state'>}`,
  `Written for another type of events: ${Functions<Found, 'events'>}`,
  `May reject with ${Details<Found, 'code'>}, which rejections lacks: ${Functions<Found, 'code'>}`,
  `Written for another type of ${Details<Found, 'data'>}: ${Functions<Found, 'data'>}`,
  `Must accept the input of the previous version, or get another name: ${Listed<'timers', BrokenTimers<TimersOf<V['previous']>, V['timers']>>}`,
  `Must accept the input and keep the result of the previous version, or get another name: ${Listed<'effects', BrokenEffects<PreviousEffects<V['previous']>, EffectWork<V['effects']>>>}`,
]

/** A problem with one reused function. `Detail` is the field or the code that causes it. */
interface Finding<Problem = string, Detail = string, Option = string, Name = string> {
  readonly problem: Problem
  readonly detail: Detail
  readonly option: Option
  readonly name: Name
}

type Details<Found extends Finding, Problem> = Join<Extract<Found, Finding<Problem>>['detail']>

/** The reducers come last, because the compiler cuts off a message after 320 characters. */
type Functions<Found extends Finding, Problem> = Concat<
  [
    Join<NamesIn<Found, Problem, 'hooks'>>,
    Listed<'timers', NamesIn<Found, Problem, 'timers'>>,
    Listed<'effects', NamesIn<Found, Problem, 'effects'>>,
    Listed<'reducers', NamesIn<Found, Problem, 'reducers'>>,
  ]
>

type NamesIn<Found extends Finding, Problem, Option> = Extract<
  Found,
  Finding<Problem, string, Option>
>['name']

type FindingsOf<V extends Version> =
  | FindingsIn<'reducers', V['reducers'], V, V['code']>
  | FindingsIn<'timers', V['timers'], V, string>
  | FindingsIn<'effects', DoneFunctions<V['effects']>, V, string>
  | FindingsIn<'hooks', V['hooks'], V, string>

type DoneFunctions<Effects> = {
  [Name in keyof Effects]: Effects[Name] extends { readonly done: infer Done } ? Done : never
}

type FindingsIn<Option, Entries, V extends Version, Code> = {
  [Name in keyof Entries & string]: Located<Problems<Entries[Name], V, Code>, Option, Name>
}[keyof Entries & string]

type Located<Found, Option, Name> = Found extends [infer Problem extends string, infer Detail extends string]
  ? [Detail] extends [never]
    ? never
    : Finding<Problem, Detail, Option & string, Name & string>
  : never

/**
 * Reports a reused function that was written for a different state or context. Ordinary assignability is too
 * lenient here: a function written for `{ text }[]` accepts `{ text, tags }[]`, although it would then store
 * rows without `tags`, and it could likewise emit outdated events.
 *
 * The state is always argument 0. The context is argument 2, or 3 in an effect's `done`.
 */
type Problems<Fn, V extends Version, Code> = Fn extends (...args: infer Args) => unknown
  ?
      | ['state', `state.${ChangedFields<Args[0], V['stateWithSettings']> & string}`]
      | ContextProblems<Exclude<Args[2 | 3], undefined>, V, Code>
  : never

/** The names of the fields of `Old` that are missing from `State` or have an incompatible type there. */
type ChangedFields<Old, State> = unknown extends State | Old
  ? never
  : {
      [Name in keyof Old]-?: Name extends keyof DraftState<State>
        ? true extends IsCompatible<Old[Name], DraftState<State>[Name], IsReadonly<Old, Name>>
          ? never
          : Name
        : Name
    }[keyof Old]

/**
 * Includes `true` if a function written for a field of type `Old` can work with `New`. The types must
 * normally be assignable in both directions, with two exceptions: a `Table` checks its own row type and may
 * gain indexes, and a `readonly` field is only a view, which may omit columns.
 */
type IsCompatible<Old, New, IsView> = [New] extends [Old]
  ? IsView | ([Old] extends [New | Immutable<New> | ReadonlyTable<unknown>] ? true : false)
  : false

type IsReadonly<Fields, Name extends keyof Fields> = IsIdentical<
  Pick<Fields, Name>,
  Readonly<Pick<Fields, Name>>
>

/** The usual idiom for exact type equality. Unlike `extends`, it takes `readonly` into account. */
type IsIdentical<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false

/** Reports a context parameter that allows events, rejection codes or data that the new version lacks. */
type ContextProblems<Parameter, V extends Version, Code> =
  Parameter extends Context<AnyTimers, AnyEffects, infer OldEvent, infer OldCode, infer OldData>
    ?
        | ['events', BrokenEvents<OldEvent, V['event']>]
        | (string extends OldCode
            ? never
            :
                | ['code', `'${Exclude<OldCode, Code>}'`]
                | ['data', `rejectionData.${ChangedData<OldCode, OldData, V['rejectionData']>}`])
    : never

type BrokenEvents<Old, New> = unknown extends Old ? never : [Old] extends [Immutable<New>] ? never : 'events'

/** The codes whose data has another type than before, or a type for the first time. */
type ChangedData<Code, Old, New> = Code extends keyof New & string
  ? [Code extends keyof Old ? Old[Code] : unknown] extends [New[Code]]
    ? never
    : Code
  : never

/** Unless the old state and events are valid for the new version, its readers would see them unconverted. */
type MissingMigrate<V extends Version> = [V['previous']] extends [Machine]
  ? [StateOf<V['previous']>, EventOf<V['previous']>] extends [
      ReadonlyState<V['state']>,
      Immutable<V['event']>,
    ]
    ? never
    : 'migrate' extends V['optionNames']
      ? never
      : 'The type of the state or the events has changed, so add migrate'
  : never

type TimersOf<M> = M extends { readonly definition: { readonly timers: infer Timers } } ? Timers : unknown

type PreviousEffects<M> = [M] extends [Machine] ? EffectsOf<M> : unknown

type TimerInput<Timer> = Timer extends (...args: infer Args) => unknown ? InputOf<Args> : never

/** Whether the parameters `New` accept the arguments `Old`. A function without an input accepts anything. */
type Accepts<New, Old> = New extends readonly [] ? true : [Old] extends [New] ? true : false

/** Reports timers whose new function does not accept the input with which the old version scheduled them. */
type BrokenTimers<Old, New> = {
  [Name in keyof Old & keyof New & string]: false extends Accepts<
    TimerInput<New[Name]>,
    TimerInput<Old[Name]>
  >
    ? Name
    : never
}[keyof Old & keyof New & string]

/**
 * Reports effects whose input or result has changed incompatibly. The new build's handler performs the effect
 * for both versions, so it must accept the old input, and the old `done` must accept its result.
 */
type BrokenEffects<Old, New> = {
  [Name in keyof Old & keyof New & string]: [New[Name]] extends [never]
    ? never
    : [Old[Name], New[Name]] extends [
          (...input: infer OldInput) => infer OldResult,
          (...input: infer NewInput) => infer NewResult,
        ]
      ? [Accepts<NewInput, OldInput>, NewResult] extends [true, OldResult]
        ? never
        : Name
      : never
}[keyof Old & keyof New & string]
