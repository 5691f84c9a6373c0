// `defineMachine` turns an application's definition into a `Machine` that replicas can run. Most of this file
// consists of the types that let the compiler infer a machine's state, commands, timers and effects from that
// one object. The machine's functions are validated in build-functions.ts.

import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import { type EffectDefinition, type EffectWork, resolveEffectRules } from '../effects/definitions.ts'
import { ApplicationState } from '../run/application-state.ts'
import type { MembershipChange } from '../state/sessions.ts'
import { buildFunctions } from './build-functions.ts'
import type {
  Anything,
  Observed,
  ObservedNames,
  OrObserved,
  OrPlaceholders,
  Unless,
} from './compiler-messages.ts'
import { checkDeclaration, type EventDeclaration } from './declare-events.ts'
import { createInputParser, type ParsedInput, type Schema } from './input-schemas.ts'
import { type MachineLimits, resolveLimits } from './limits.ts'
import type { DraftState, Machine, ReadonlyState, ReducerCommands, StateOf } from './machine.ts'
import type { Immutable } from './mutability.ts'
import type { AnyEffects, AnyTimers, Context } from './reducer-context.ts'
import {
  checkRejectionData,
  type DeclaredData,
  type ReservedRejectionCode,
  resolveRejectionCodes,
} from './rejections.ts'
import { SettingsSchema } from './settings/schema.ts'
import type { SettingsOf, WithSettings, WithSettingsCommand } from './settings/settings.ts'
import type { MigratedState, Reusable, VersionMistakes } from './successor.ts'
import { checkVersions } from './versions.ts'

/**
 * Defines a replicated state machine: a state, and the commands that change it.
 *
 * ```ts
 * const counter = defineMachine({
 *   name: 'counter',
 *   version: 1,
 *   initial: () => ({ value: 0 }),
 *   reducers: {
 *     add(state, by: number) {
 *       state.value += by
 *       return state.value
 *     },
 *   },
 * })
 *
 * const replica = await openReplica({ machine: counter, group: 'counter', transport })
 * const value = await replica.submit.add(5)
 * ```
 *
 * Give each input a type, as with `by: number`. All other types are inferred. If the definition does not fit
 * its `previous` version or the functions that it reuses, the compiler lists them in an error about `this`.
 *
 * @throws {QuorateError} `BadOption` if the definition is invalid
 */
export function defineMachine<
  State,
  All,
  Names extends string,
  Timers = unknown,
  TimerNames extends string = never,
  Inputs = unknown,
  Effects = unknown,
  EffectNames extends string = never,
  Event = unknown,
  Code extends string = string,
  Previous extends Machine | undefined = undefined,
  Membership = unknown,
  Settings = unknown,
  OnSettings = unknown,
  Data = unknown,
  OptionNames extends string = never,
  SeenReducers = unknown,
  SeenTimers = unknown,
  SeenEffects = unknown,
>(
  this: NoInfer<
    Unless<
      VersionMistakes<{
        previous: Previous
        optionNames: OptionNames
        state: State
        stateWithSettings: WithSettings<State, Settings>
        event: Event
        code: Code
        rejectionData: DeclaredData<Data>
        reducers: OrObserved<All, SeenReducers>
        timers: OrObserved<Timers, SeenTimers>
        effects: OrObserved<Effects, SeenEffects>
        hooks: { onMembership: Membership; onSettings: OnSettings }
      }>
    >
  >,
  definition: MachineDefinition<
    State,
    All,
    Names,
    Timers,
    TimerNames,
    Inputs,
    Effects,
    EffectNames,
    Event,
    Code,
    Previous,
    Membership,
    Settings,
    OnSettings,
    Data
  > &
    ObservedNames<OptionNames> & {
      readonly reducers: Observed<SeenReducers>
      readonly timers?: Observed<SeenTimers>
      readonly effects?: Observed<SeenEffects>
    },
): DefinedMachine<
  State,
  OrPlaceholders<All, Names, AnyFunction>,
  OrPlaceholders<Timers, TimerNames, AnyFunction>,
  Inputs,
  OrPlaceholders<Effects, EffectNames, { done: AnyFunction }>,
  Event,
  Code,
  NoInfer<Previous>,
  Membership,
  NoInfer<Settings>,
  OnSettings,
  NoInfer<Data>
> {
  if (typeof definition !== 'object' || definition === null) {
    badOption('defineMachine needs a definition with at least name, version, initial and reducers')
  }
  failOnProblem('defineMachine: ', unknownName(Object.keys(definition), definitionNames, 'option '))

  const { version, previous, migrate, ...reusable } = definition
  const { name, limits = {}, inputs = {}, timers = {}, effects = {} } = reusable
  checkVersions(name, version, previous)
  checkDeclaration('events', definition.events, 'declareEvents')

  const rejections = resolveRejectionCodes(definition.rejections)
  checkRejectionData(definition.rejectionData, rejections)

  const settings = definition.settings === undefined ? null : new SettingsSchema(definition.settings)
  const functions = buildFunctions(definition, rejections, settings)
  if (migrate !== undefined && previous === undefined) {
    badOption(
      `machine '${name}' has migrate, but no previous. Name the version whose state it migrates, or remove it`,
    )
  }

  const machine: Machine & { readonly definition: object } = {
    name,
    version,
    previous,
    definition: { ...reusable, inputs, timers, effects },
    limits: resolveLimits(limits),
    inputs: new Map(Object.entries(inputs)),
    parseInput: createInputParser(definition.inputs ?? {}, functions.reducers),
    effects: resolveEffectRules(definition.effects ?? {}),
    rejections,
    settings,
    functions,
    open: () => new ApplicationState(machine),
  }

  return machine as never
}

type AnyFunction = (state: Anything, input?: Anything, outcome?: Anything) => Anything

/** The result of `defineMachine`. */
export interface DefinedMachine<
  State,
  All,
  Timers,
  Inputs,
  Effects,
  Event,
  Code extends string,
  Previous extends Machine | undefined,
  Membership,
  Settings,
  OnSettings,
  Data = unknown,
> extends Machine<
    WithSettings<ReadonlyState<State>, Settings>,
    WithSettingsCommand<ReducerCommands<All, Inputs>, Settings>,
    EffectWork<Effects>,
    Immutable<Event>,
    Code | ReservedRejectionCode,
    DeclaredData<Data>
  > {
  readonly previous: Previous

  /**
   * The definition without `version`, `previous` and `migrate`. The next version can reuse what is unchanged:
   *
   * ```ts
   * defineMachine({ ...v1.definition, version: 2, previous: v1, reducers: { ...v1.definition.reducers, double } })
   * ```
   */
  readonly definition: Pick<
    MachineDefinition<State, All, string, Timers, string, Inputs, Effects, string, Event, Code>,
    'name' | 'initial' | 'events' | 'limits'
  > &
    (string extends Code ? unknown : { readonly rejections: readonly Code[] }) &
    (unknown extends Data ? unknown : { readonly rejectionData: Data }) &
    (unknown extends Settings ? unknown : { readonly settings: Settings }) &
    Reusable<unknown extends OnSettings ? unknown : { readonly onSettings: OnSettings }> &
    Reusable<unknown extends Membership ? unknown : { readonly onMembership: Membership }> & {
      readonly timers: Reusable<OrEmpty<Timers>>
      readonly effects: { readonly [Name in keyof OrEmpty<Effects>]: Reusable<OrEmpty<Effects>[Name]> }
      readonly inputs: OrEmpty<Inputs>
      readonly reducers: Reusable<All>
    }
}

/** An omitted option is inferred as `unknown`, but `definition` holds an empty object for it. */
type OrEmpty<Option> = unknown extends Option ? Record<never, never> : Option

/**
 * A command's function. It changes `state` in place, as an immer draft, and returns the command's result.
 *
 * ```ts
 * withdraw(state, amount: number, ctx) {
 *   if (state.balance < amount) throw ctx.rejection('insufficient-funds')
 *   state.balance -= amount
 *   state.changedAt = ctx.now
 *   return state.balance
 * }
 * ```
 *
 * If it throws, all its changes are undone. Throw a `Rejection` to reject a command; any other error counts
 * as a bug.
 *
 * Every replica runs the reducer and must get the same result, which means that a reducer
 * - is synchronous, and uses nothing but its arguments: no clock, no randomness, no I/O, no module variable
 *   that changes;
 * - replaces a Date or Uint8Array in the state instead of modifying it;
 * - copies a module-level object before putting it into the state: `state.form = { ...emptyForm }`;
 * - avoids or rounds what may differ between Node.js versions: `Math.sin`, `Math.pow`, locales, time zones.
 */
export type Reducer<
  State,
  Input = never,
  Timers = AnyTimers,
  Effects = AnyEffects,
  Event = unknown,
  Code extends string = string,
  Settings = unknown,
  Data = unknown,
> = (
  state: WithSettings<DraftState<State>, Settings>,
  input: Input,
  context: Context<Timers, Effects, Event, Code, Data>,
) => unknown

/**
 * The argument of `defineMachine`.
 *
 * All type parameters are inferred. `All` is the type of `reducers`, `Code` is the union of the `rejections`,
 * and most others are named after their option. `Names`, `TimerNames` and `EffectNames` are the keys of
 * `reducers`, `timers` and `effects`, through which each function gets the types of its parameters.
 */
export interface MachineDefinition<
  State,
  All,
  Names extends string = string,
  Timers = unknown,
  TimerNames extends string = string,
  Inputs = unknown,
  Effects = unknown,
  EffectNames extends string = string,
  Event = unknown,
  Code extends string = string,
  Previous = Machine | undefined,
  Membership = unknown,
  Settings = unknown,
  OnSettings = unknown,
  Data = unknown,
> {
  /** Identifies the machine for replicas and stored data. It must never change. */
  readonly name: string

  /**
   * A positive integer. Increment it whenever a change makes the same commands produce a different state or
   * different results.
   */
  readonly version: number

  /**
   * The previous version of the machine, unchanged. The group keeps running it until all voters support this
   * version. Timers and effects that are pending at the switch continue with this version's functions of the
   * same names.
   */
  readonly previous?: Previous

  /**
   * Values that operators can change while the group runs. They appear in the state as the read-only field
   * `settings`. Declare them with a Standard Schema of an object. Each is a number, a boolean or a string,
   * and has a default.
   *
   * ```ts
   * settings: z.object({ step: z.int().default(1) }),
   * reducers: { add: (state) => (state.value += state.settings.step) },
   * ```
   *
   * The built-in command `$settings` changes them. `shareSettings` of `@quorate/cmap-config` submits it for
   * each change in Corosync's map. Every replica runs the schema, so the rules for reducers apply to it, and
   * changing it requires a new version. The values survive the switch without code in `migrate`. See
   * docs/framework/settings.md.
   */
  readonly settings?: Settings & Schema

  /** Returns the state in which a group starts. It must be the same on every node. */
  initial(): State

  /**
   * The type of the events that `ctx.emit` accepts and `replica.events()` yields: a Standard Schema, or
   * `declareEvents<Type>()`. Only the compiler checks events. Default: any value.
   */
  readonly events?: EventDeclaration<Event>

  /**
   * The codes with which reducers reject commands, such as `['not-found', 'pool-full']`. `ctx.rejection`
   * accepts only these. If a reducer throws a `Rejection` with another code, the command fails with
   * `CommandFailed`. Default: any code.
   */
  readonly rejections?: readonly Code[]

  /**
   * The type of `data` for some of the codes, each as a Standard Schema or `declareData<Type>()`. Only the
   * compiler checks it, in `ctx.rejection` and after `isRejection`. Default: any value.
   */
  readonly rejectionData?: Data & {
    readonly [Name in keyof Data]: Name extends Code ? EventDeclaration : never
  }

  /**
   * The functions that timers run (see `context.schedule`). If one throws, its changes are undone, and each
   * replica emits the warning `machine-failed`.
   *
   * Define `timers` above `reducers`, so that the compiler can check the reducers' calls to `schedule`.
   */
  readonly timers?: Timers & {
    readonly [Name in TimerNames]: Reducer<
      NoInfer<State>,
      never,
      Record<TimerNames, AnyTimers>,
      Record<EffectNames, AnyEffects>,
      NoInfer<Immutable<Event>>,
      string,
      NoInfer<Settings>
    >
  }

  /**
   * Work that happens outside the log, such as running a shell command or calling another service. A reducer
   * starts an effect with `context.start`, and a replica that called `replica.perform` carries it out.
   *
   * Define `effects` above `reducers`, so that the compiler can check the reducers' calls to `start`.
   */
  readonly effects?: Effects & {
    readonly [Name in EffectNames]: EffectDefinition<
      OwnState<State, Settings>,
      Context<NoInfer<Timers>, Record<EffectNames, AnyEffects>, NoInfer<Immutable<Event>>>
    >
  }

  /**
   * Schemas of the commands' inputs, from any library that implements [Standard
   * Schema](https://standardschema.dev), such as zod. If an input does not match its schema, `submit` fails
   * with `InvalidInput`, and nothing reaches the log. The reducer gets the parsed input.
   *
   * ```ts
   * inputs: { deposit: z.number().int().positive() },
   * reducers: {
   *   deposit(state, amount) {
   *     state.balance += amount
   *   },
   * }
   * ```
   */
  readonly inputs?: Inputs & InvalidInputs<Inputs>

  /** One function for each command: `replica.submit.add(5)` runs `add`. */
  readonly reducers: All & {
    readonly [Name in Names]: Reducer<
      NoInfer<State>,
      Name extends keyof Inputs ? ParsedInput<Inputs[Name]> : never,
      NoInfer<Timers>,
      NoInfer<Effects>,
      NoInfer<Immutable<Event>>,
      NoInfer<Code>,
      NoInfer<Settings>,
      NoInfer<DeclaredData<Data>>
    >
  }

  /** Called when processes join or leave the group, at the same log entry on every replica. */
  readonly onMembership?: Membership &
    ((
      state: OwnState<State, Settings>,
      change: MembershipChange,
      context: OwnContext<Timers, Effects, Event>,
    ) => void)

  /**
   * Called as part of the command that changed `state.settings`, for example to reschedule a timer. If it
   * throws, the settings stay as they were. It is not called for a new group's defaults, or when the group
   * switches versions.
   */
  readonly onSettings?: OnSettings &
    ((
      state: OwnState<State, Settings>,
      before: SettingsOf<NoInfer<Settings>>,
      context: OwnContext<Timers, Effects, Event>,
    ) => void)

  /**
   * Converts the state of `previous` into a state of this version. It is required unless the old state is
   * already valid for this version. It may keep a table or build a new one, and either way the table gets the
   * indexes that `initial` defines.
   *
   * ```ts
   * migrate: (old) => ({ ...old, notes: new Table([...old.notes].map(([key, text]) => [key, { text }])) }),
   * ```
   *
   * The group runs it as a trial before switching. If it throws, the group stays on its current version and
   * the replicas emit `machine-failed`. `context.now` is the time at which the trial started.
   */
  readonly migrate?: (
    old: NoInfer<StateOf<Previous>>,
    context: OwnContext<Timers, Effects, Event>,
  ) => NoInfer<MigratedState<State>>

  /** Omitted limits have their defaults (see `defaultMachineLimits`). */
  readonly limits?: Partial<MachineLimits>
}

/**
 * Demands a schema for each input that is not one. It leaves out the valid inputs, because intersecting them
 * with `Schema` makes the compiler instantiate every method of every schema again.
 */
type InvalidInputs<Inputs> = {
  readonly [Name in keyof Inputs as Inputs[Name] extends Schema ? never : Name]: Schema
}

/** The state that the machine's hooks receive. `NoInfer` keeps a hook from influencing the inferred types. */
type OwnState<State, Settings> = WithSettings<DraftState<NoInfer<State>>, NoInfer<Settings>>

/** The context that the machine's hooks receive. */
type OwnContext<Timers, Effects, Event> = Context<
  NoInfer<Timers>,
  NoInfer<Effects>,
  NoInfer<Immutable<Event>>
>

const definitionNames = namesOf<MachineDefinition<unknown, unknown>>({
  name: true,
  version: true,
  previous: true,
  settings: true,
  initial: true,
  events: true,
  rejections: true,
  rejectionData: true,
  timers: true,
  effects: true,
  inputs: true,
  reducers: true,
  onMembership: true,
  onSettings: true,
  migrate: true,
  limits: true,
})
