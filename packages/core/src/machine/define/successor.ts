// The compiler's rules for a version of a machine that has a `previous` one.

import type { EffectWork } from '../effects/definitions.ts'
import type { AnyEffects, AnyTimers, Context, InputOf } from '../run/context.ts'
import type { ReadonlyTable, Table } from '../tables/table.ts'
import type { DraftState, EffectsOf, EventOf, Machine, ReadonlyState, StateOf } from './machine.ts'
import type { Immutable } from './mutability.ts'

/** The result of `migrate`: a state whose tables need no indexes, and may be those of the old state. */
export type MigratedState<State> =
  | ReadonlyState<State>
  | (State extends object ? { readonly [Name in keyof State]: MigratedPart<State[Name]> } : never)

type MigratedPart<Part> =
  Part extends Table<infer Value, infer _Keys> ? Table<Value> | ReadonlyTable<Value> : Immutable<Part>

/**
 * Functions whose `Context` has any timers and effects. The compiler checks reused functions before it knows
 * those of the new version.
 */
export type Reusable<Functions> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (...args: infer Args) => infer Result
    ? (...args: WithAnyContext<Args>) => Result
    : Functions[Name]
}

type WithAnyContext<Args extends readonly unknown[]> = {
  [Place in keyof Args]: [Args[Place]] extends [never]
    ? never
    : Args[Place] extends Context<AnyTimers, AnyEffects, infer Event, infer Code>
      ? Context<AnyTimers, AnyEffects, Event, Code>
      : Args[Place]
}

/**
 * The type of `version`. If a rule is broken, it is the message, so that the first line of the error quotes
 * it.
 */
export type CheckedVersion<Previous, State, All, Timers, Effects, Event, Code, Membership, OnSettings> =
  NumberOr<
    | BrokenFunctions<'reducers', All[keyof All], State, Event, Code>
    | BrokenFunctions<'timers', Timers[keyof Timers], State, Event, string>
    | BrokenFunctions<'effects', DoneOf<Effects[keyof Effects]>, State, Event, string>
    | BrokenFunctions<'onMembership', Membership, State, Event, string>
    | BrokenFunctions<'onSettings', OnSettings, State, Event, string>
    | ([Previous] extends [Machine]
        ? BrokenTimers<TimersOf<Previous>, Timers> | BrokenEffects<EffectsOf<Previous>, EffectWork<Effects>>
        : never)
  >

type NumberOr<Message> = [Message] extends [never] ? number : Message

type DoneOf<Effect> = Effect extends { readonly done: infer Done } ? Done : never

/**
 * The compiler lets a function for `{ text }[]` take `{ text, tags }[]`, although it would store rows without
 * `tags`. Likewise, it would let it emit old events. So the types for which a function was written are
 * compared here.
 */
type BrokenFunctions<Option extends string, Each, State, Event, Code> = Each extends (
  ...args: infer Args
) => unknown
  ? `${Option}: a function ${
      | `was written for another type of state.${ChangedFields<Args[0], State> & string}`
      | BrokenContext<Exclude<Args[2 | 3], undefined>, Event, Code>}`
  : never

type ChangedFields<Old, State> = unknown extends State | Old
  ? never
  : {
      [Name in keyof Old]-?: Name extends keyof DraftState<State>
        ? true extends Fits<Old[Name], DraftState<State>[Name], IsReadonly<Old, Name>>
          ? never
          : Name
        : Name
    }[keyof Old]

/**
 * `Table` checks its rows itself, and may get more indexes. A `readonly` field is a view, which may omit
 * columns.
 */
type Fits<Old, New, IsView> = [New] extends [Old]
  ? IsView | ([Old] extends [New | Immutable<New> | ReadonlyTable<unknown>] ? true : false)
  : false

type IsReadonly<Some, Name extends keyof Some> =
  (<T>() => T extends Pick<Some, Name> ? 1 : 2) extends <T>() => T extends Readonly<Pick<Some, Name>> ? 1 : 2
    ? true
    : false

type BrokenContext<Given, Event, Code> =
  Given extends Context<AnyTimers, AnyEffects, infer OldEvent, infer OldCode>
    ?
        | (unknown extends OldEvent
            ? never
            : [OldEvent] extends [Immutable<Event>]
              ? never
              : 'was written for another type of events')
        | (string extends OldCode
            ? never
            : `may reject with '${Exclude<OldCode, Code>}', which rejections lacks`)
    : never

/** Without `migrate`, readers of the new version see the states and events of the old one. */
export type MigrateRule<Previous, State, Event> = [Previous] extends [Machine]
  ? [StateOf<Previous>, EventOf<Previous>] extends [ReadonlyState<State>, Immutable<Event>]
    ? unknown
    : { readonly migrate: unknown }
  : unknown

type TimersOf<M> = M extends { readonly definition: { readonly timers: infer Timers } } ? Timers : unknown

type TimerInput<Timer> = Timer extends (...args: infer Args) => unknown ? InputOf<Args> : never

/** A function without an input accepts any. */
type Accepts<New, Old> = New extends readonly [] ? true : [Old] extends [New] ? true : false

type BrokenTimers<Old, New> = {
  [Name in keyof Old & keyof New & string]: Accepts<TimerInput<New[Name]>, TimerInput<Old[Name]>> extends true
    ? never
    : `timers.${Name} must accept the input of the previous version, or get another name`
}[keyof Old & keyof New & string]

/**
 * The new build's handler performs the effect for both versions. So the old `done` must accept its result.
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
