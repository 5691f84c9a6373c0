// The compiler's rules for a version of a machine that has a `previous` one.

import type { Immutable } from 'immer'
import type { AnyEffects, AnyTimers, Context, InputOf } from './context.ts'
import type { EffectsOf, EventOf, Machine, ReadonlyState, StateOf } from './define-machine.ts'
import type { EffectWork } from './effects/definitions.ts'
import type { ReadonlyTable, Table } from './tables/table.ts'

/** The result of `migrate`: a state whose tables need no indexes, and may be those of the old state. */
export type MigratedState<State> =
  | ReadonlyState<State>
  | (State extends object ? { readonly [Name in keyof State]: MigratedPart<State[Name]> } : never)

type MigratedPart<Part> =
  Part extends Table<infer Value, infer _Keys> ? Table<Value> | ReadonlyTable<Value> : Immutable<Part>

/**
 * Functions whose `Context` has any timers and effects. The compiler checks reused functions before it knows those of
 * the new version.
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
 * Additional properties that a definition needs. A broken rule becomes a property that cannot be given, so that the
 * compiler's error quotes the rule.
 */
export type SuccessorRules<Previous, State, Timers, Effects, Event> = [Previous] extends [Machine]
  ? MigrateRule<Previous, State, Event> & {
      readonly [Rule in
        | BrokenTimers<TimersOf<Previous>, Timers>
        | BrokenEffects<EffectsOf<Previous>, EffectWork<Effects>>]: never
    }
  : unknown

/** Without `migrate`, readers of the new version see the states and events of the old one. */
type MigrateRule<Previous, State, Event> = [
  StateOf<Previous>,
  EventOf<Previous>,
  NewIndexes<StateOf<Previous>, State>,
] extends [ReadonlyState<State>, Immutable<Event>, never]
  ? unknown
  : { readonly migrate: unknown }

type NewIndexes<Old, State> = {
  [Name in keyof State & keyof Old]: Exclude<IndexNames<State[Name]>, IndexNames<Old[Name]>>
}[keyof State & keyof Old]

type IndexNames<Part> =
  Part extends Table<infer _Value, infer Keys>
    ? keyof Keys
    : Part extends ReadonlyTable<infer _Value, infer Keys>
      ? keyof Keys
      : never

type TimersOf<M> = M extends { readonly definition: { readonly timers: infer Timers } } ? Timers : unknown

type TimerInput<Timer> = Timer extends (...args: infer Args) => unknown ? InputOf<Args> : never

/** A function without an input accepts any. */
type Accepts<New, Old> = New extends readonly [] ? true : [Old] extends [New] ? true : false

type BrokenTimers<Old, New> = {
  [Name in keyof Old & keyof New & string]: Accepts<TimerInput<New[Name]>, TimerInput<Old[Name]>> extends true
    ? never
    : `timers.${Name} must accept the input of the previous version, or get another name`
}[keyof Old & keyof New & string]

/** The new build's handler performs the effect for both versions. So the old `done` must accept its result. */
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
