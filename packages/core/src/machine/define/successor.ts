// Compile-time checks for a version of a machine that succeeds a `previous` one. A new version typically
// reuses functions that were written for the old state, and it inherits the timers and effects that are
// pending at the switch. The types in this file verify that both still work with the new definition.
//
// Each `Broken…` type evaluates to a union of error messages, or to `never` if all is well. `CheckedVersion`
// collects these messages and makes the compiler print them. Operands are often wrapped in a tuple, as in
// `[A] extends [B]`, so that a union is compared as a whole rather than member by member.

import type { EffectWork } from '../effects/definitions.ts'
import type { ReadonlyTable, Table } from '../tables/table.ts'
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
    : Args[Index] extends Context<AnyTimers, AnyEffects, infer Event, infer Code>
      ? Context<AnyTimers, AnyEffects, Event, Code>
      : Args[Index]
}

/**
 * The type of the `version` option, which is normally `number`. If a check fails, it is the error message as
 * a string literal type, so that the message appears in the first line of the compiler's error.
 */
export type CheckedVersion<Previous, State, All, Timers, Effects, Event, Code, Membership, OnSettings> =
  NumberOr<
    | Summarize<
        | FindingsIn<'reducers', All, State, Event, Code>
        | FindingsIn<'timers', Timers, State, Event, string>
        | FindingsIn<'effects', DoneFunctions<Effects>, State, Event, string>
        | Findings<'onMembership', Membership, State, Event, string>
        | Findings<'onSettings', OnSettings, State, Event, string>
      >
    | ([Previous] extends [Machine]
        ? BrokenTimers<TimersOf<Previous>, Timers> | BrokenEffects<EffectsOf<Previous>, EffectWork<Effects>>
        : never)
  >

type NumberOr<Message> = [Message] extends [never] ? number : Message

type DoneFunctions<Effects> = {
  [Name in keyof Effects]: Effects[Name] extends { readonly done: infer Done } ? Done : never
}

/** A problem with one reused function. */
interface Finding<Problem = string, Name = string> {
  readonly problem: Problem
  readonly name: Name
}

/**
 * Turns findings into one message for each problem, which lists the functions that have it. A message for each
 * function would not do, because the compiler prints only the first few members of a union.
 */
type Summarize<All extends Finding, Problem = All['problem']> = Problem extends string
  ? `${Problem}: ${Join<Extract<All, Finding<Problem>>['name']>}`
  : never

/** Joins the members of a union of strings with commas. */
type Join<Names, Joined extends string = '', Last = LastOf<Names>> = [Names] extends [never]
  ? Joined
  : Join<Exclude<Names, Last>, Joined extends '' ? Last & string : `${Last & string}, ${Joined}`>

/** Picks one member of a union. It turns the union into overloads, from which inference takes the last. */
type LastOf<Union> = (Union extends unknown ? (overload: () => Union) => void : never) extends (
  overloads: infer Overloads,
) => void
  ? Overloads extends () => infer Last
    ? Last
    : never
  : never

type FindingsIn<Option extends string, Functions, State, Event, Code> = {
  [Name in keyof Functions & string]: Findings<`${Option}.${Name}`, Functions[Name], State, Event, Code>
}[keyof Functions & string]

/**
 * Reports a reused function that was written for a different state or context. Ordinary assignability is too
 * lenient here: a function written for `{ text }[]` accepts `{ text, tags }[]`, although it would then store
 * rows without `tags`, and it could likewise emit outdated events.
 *
 * The state is always argument 0. The context is argument 2, or 3 in an effect's `done`.
 */
type Findings<Name extends string, Fn, State, Event, Code> = Fn extends (...args: infer Args) => unknown
  ? EachFinding<
      | `Written for another type of state.${ChangedFields<Args[0], State> & string}, so rewrite them or use withoutFields`
      | BrokenContext<Exclude<Args[2 | 3], undefined>, Event, Code>,
      Name
    >
  : never

type EachFinding<Problem, Name extends string> = Problem extends string ? Finding<Problem, Name> : never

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

/** Reports a context parameter that allows events or rejection codes that the new version lacks. */
type BrokenContext<Parameter, Event, Code> =
  Parameter extends Context<AnyTimers, AnyEffects, infer OldEvent, infer OldCode>
    ? BrokenEvents<OldEvent, Event> | BrokenCodes<OldCode, Code>
    : never

type BrokenEvents<Old, New> = unknown extends Old
  ? never
  : [Old] extends [Immutable<New>]
    ? never
    : 'Written for another type of events'

type BrokenCodes<Old extends string, New> = string extends Old
  ? never
  : `May reject with '${Exclude<Old, New>}', which rejections lacks`

/**
 * Makes `migrate` mandatory unless the old state and events are valid for the new version, whose readers
 * would otherwise see them unconverted.
 */
export type MigrateRule<Previous, State, Event> = [Previous] extends [Machine]
  ? [StateOf<Previous>, EventOf<Previous>] extends [ReadonlyState<State>, Immutable<Event>]
    ? unknown
    : { readonly migrate: unknown }
  : unknown

type TimersOf<M> = M extends { readonly definition: { readonly timers: infer Timers } } ? Timers : unknown

type TimerInput<Timer> = Timer extends (...args: infer Args) => unknown ? InputOf<Args> : never

/** Whether the parameters `New` accept the arguments `Old`. A function without an input accepts anything. */
type Accepts<New, Old> = New extends readonly [] ? true : [Old] extends [New] ? true : false

/** Reports timers whose new function does not accept the input with which the old version scheduled them. */
type BrokenTimers<Old, New> = {
  [Name in keyof Old & keyof New & string]: Accepts<TimerInput<New[Name]>, TimerInput<Old[Name]>> extends true
    ? never
    : `timers.${Name} must accept the input of the previous version, or get another name`
}[keyof Old & keyof New & string]

/**
 * Reports effects whose input or result has changed incompatibly. The new build's handler performs the effect
 * for both versions, so it must accept the old input, and the old `done` must accept its result.
 */
type BrokenEffects<Old, New> = {
  [Name in keyof Old & keyof New & string]: [Old[Name], New[Name]] extends [
    (...input: infer OldInput) => infer OldResult,
    (...input: infer NewInput) => infer NewResult,
  ]
    ? [Accepts<NewInput, OldInput>, NewResult] extends [true, OldResult]
      ? never
      : `effects.${Name} must accept the input and keep the result of the previous version, or get another name`
    : never
}[keyof Old & keyof New & string]
