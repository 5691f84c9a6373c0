import { inspect } from 'node:util'
import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import { forbidReturnedState } from '../determinism/returned-state.ts'
import {
  type EffectDefinition,
  type EffectWork,
  effectFunctions,
  effectRules,
} from '../effects/definitions.ts'
import { isReserved } from '../effects/effects.ts'
import { ApplicationState } from '../run/application-state.ts'
import type { AnyEffects, AnyTimers, Context } from '../run/context.ts'
import type { MachineFunctions, ReducerFunction } from '../run/machine-functions.ts'
import type { MembershipChange } from '../state/sessions.ts'
import { checkEvents, type EventDeclaration } from './declare-events.ts'
import { inputParser, type ParsedInput, type Schema } from './input-schemas.ts'
import { completeLimits, type MachineLimits } from './limits.ts'
import type { DraftState, Machine, ReadonlyState, ReducerCommands, StateOf } from './machine.ts'
import type { Immutable } from './mutability.ts'
import { checkRejections, forbidUndeclaredCodes, type ReservedRejectionCode } from './rejections.ts'
import { SettingsSchema } from './settings/schema.ts'
import {
  addSettings,
  findSettings,
  type SettingsOf,
  type WithSettings,
  type WithSettingsCommand,
  withoutSettings,
} from './settings/settings.ts'
import type { CheckedVersion, MigratedState, MigrateRule, Reusable } from './successor.ts'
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
 * Give each input a type, as with `by: number`. All other types are inferred.
 *
 * @throws {QuorateError} `BadOption`: the definition is wrong; the message says where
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
>(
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
    OnSettings
  > &
    NoInfer<MigrateRule<Previous, State, Event>>,
): DefinedMachine<
  State,
  All,
  Timers,
  Inputs,
  Effects,
  Event,
  Code,
  NoInfer<Previous>,
  Membership,
  NoInfer<Settings>,
  OnSettings
> {
  if (typeof definition !== 'object' || definition === null) {
    badOption('defineMachine needs a definition with at least name, version, initial and reducers')
  }
  failOnProblem('defineMachine: ', unknownName(Object.keys(definition), definitionNames, 'option '))
  const { version: given, previous, migrate, ...reusable } = definition
  const version = given as number
  const { name, limits = {}, inputs = {}, timers = {}, effects = {} } = reusable
  checkVersions(name, version, previous)
  checkEvents(definition.events)
  const rejections = checkRejections(definition.rejections)
  const settings = definition.settings === undefined ? null : new SettingsSchema(definition.settings)
  const functions = checkFunctions(definition, rejections, settings)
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
    limits: completeLimits(limits),
    inputs: new Map(Object.entries(inputs)),
    parseInput: inputParser(definition.inputs ?? {}, functions.reducers),
    effects: effectRules(definition.effects ?? {}),
    rejections,
    settings,
    functions,
    open: () => new ApplicationState(machine),
  }
  return machine as DefinedMachine<
    State,
    All,
    Timers,
    Inputs,
    Effects,
    Event,
    Code,
    Previous,
    Membership,
    Settings,
    OnSettings
  >
}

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
> extends Machine<
    WithSettings<ReadonlyState<State>, Settings>,
    WithSettingsCommand<ReducerCommands<All, Inputs>, Settings>,
    EffectWork<Effects>,
    Immutable<Event>,
    Code | ReservedRejectionCode
  > {
  readonly previous: Previous
  /**
   * The definition without `version`, `previous` and `migrate`. The next version can reuse what stays the
   * same:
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
    (unknown extends Settings ? unknown : { readonly settings: Settings }) &
    Reusable<unknown extends OnSettings ? unknown : { readonly onSettings: OnSettings }> &
    Reusable<unknown extends Membership ? unknown : { readonly onMembership: Membership }> & {
      readonly timers: Reusable<OrEmpty<Timers>>
      readonly effects: { readonly [Name in keyof OrEmpty<Effects>]: Reusable<OrEmpty<Effects>[Name]> }
      readonly inputs: OrEmpty<Inputs>
      readonly reducers: Reusable<All>
    }
}

type OrEmpty<Option> = unknown extends Option ? Record<never, never> : Option

/**
 * The function behind one command. It changes `state` in place, as an immer draft, and returns the command's
 * result.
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
 * Every replica runs the reducer and must get the same result. So a reducer
 * - is synchronous, and uses nothing but its arguments: no clock, no randomness, no I/O, no module variable
 *   that changes;
 * - replaces a Date or Uint8Array of the state instead of writing into it;
 * - copies an object of its module before it puts the object into the state: `state.form = { ...emptyForm }`;
 * - avoids or rounds what may differ between versions of Node.js: `Math.sin`, `Math.pow`, locales, time
 *   zones.
 */
export type Reducer<
  State,
  Input = never,
  Timers = AnyTimers,
  Effects = AnyEffects,
  Event = unknown,
  Code extends string = string,
  Settings = unknown,
> = (
  state: WithSettings<DraftState<State>, Settings>,
  input: Input,
  context: Context<Timers, Effects, Event, Code>,
) => unknown

/** The argument of `defineMachine`. */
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
> {
  /** Identifies the machine for replicas and stored data. It must never change. */
  readonly name: string
  /**
   * A positive integer. Raise it by one if a change makes the same commands lead to another state or other
   * results. If this version does not fit `previous`, or the functions that it inherits, the compiler says so
   * here.
   */
  readonly version: NoInfer<
    CheckedVersion<
      Previous,
      WithSettings<State, Settings>,
      All,
      Timers,
      Effects,
      Event,
      Code,
      Membership,
      OnSettings
    >
  >
  /**
   * The machine with the version before this one, unchanged. The group runs it until all voters have this
   * version. Timers and effects that are pending then continue with this version's functions of the same
   * names.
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
   * a change of it needs a new version. The values survive the switch without code in `migrate`. See
   * docs/guides/configuration.md.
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
   * The functions that timers run (see `context.schedule`). If one throws, its changes are undone, and each
   * replica emits the warning `machine-failed`.
   *
   * Write `timers` above `reducers`. Otherwise the compiler does not know the timers' inputs in reducers.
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
   * Work outside of the log, such as running a command or calling another service. `context.start` starts an
   * effect, and one of the replicas that call `replica.perform` performs it.
   *
   * Write `effects` above `reducers`. Otherwise the compiler does not know the effects' inputs in reducers.
   */
  readonly effects?: Effects & {
    readonly [Name in EffectNames]: EffectDefinition<
      OwnState<State, Settings>,
      Context<NoInfer<Timers>, Record<EffectNames, AnyEffects>, NoInfer<Immutable<Event>>>
    >
  }
  /**
   * Schemas of the commands' inputs, from any library that implements [Standard
   * Schema](https://standardschema.dev), such as zod. If an input does not fit its schema, `submit` fails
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
  readonly inputs?: Inputs & { readonly [Name in keyof Inputs]: Schema }
  /** One function for each command: `replica.submit.add(5)` runs `add`. */
  readonly reducers: All & {
    readonly [Name in Names]: Reducer<
      NoInfer<State>,
      Name extends keyof Inputs ? ParsedInput<Inputs[Name]> : never,
      NoInfer<Timers>,
      NoInfer<Effects>,
      NoInfer<Immutable<Event>>,
      NoInfer<Code>,
      NoInfer<Settings>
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
   * Called within the command that has changed `state.settings`, for example to schedule a timer again. If it
   * throws, the settings stay as they were. It is not called for the defaults of a new group, nor at a switch
   * of versions.
   */
  readonly onSettings?: OnSettings &
    ((
      state: OwnState<State, Settings>,
      before: SettingsOf<NoInfer<Settings>>,
      context: OwnContext<Timers, Effects, Event>,
    ) => void)
  /**
   * Returns the state with which this version continues that of `previous`. It is required unless the old
   * state is a valid new one. It can pass a table on, or make a new one. All tables get the indexes that
   * `initial` defines.
   *
   * ```ts
   * migrate: (old) => ({ ...old, notes: new Table([...old.notes].map(([key, text]) => [key, { text }])) }),
   * ```
   *
   * The group first tries it. If it throws, the group keeps its version, and the replicas emit
   * `machine-failed`. `context.now` is the time at which this trial started.
   */
  readonly migrate?: (
    old: NoInfer<StateOf<Previous>>,
    context: OwnContext<Timers, Effects, Event>,
  ) => NoInfer<MigratedState<State>>
  /** Omitted limits have their defaults (see `defaultMachineLimits`). */
  readonly limits?: Partial<MachineLimits>
}

type OwnState<State, Settings> = WithSettings<DraftState<NoInfer<State>>, NoInfer<Settings>>

type OwnContext<Timers, Effects, Event> = Context<
  NoInfer<Timers>,
  NoInfer<Effects>,
  NoInfer<Immutable<Event>>
>

const definitionNames = namesOf<AnyDefinition>({
  name: true,
  version: true,
  previous: true,
  settings: true,
  initial: true,
  events: true,
  rejections: true,
  timers: true,
  effects: true,
  inputs: true,
  reducers: true,
  onMembership: true,
  onSettings: true,
  migrate: true,
  limits: true,
})

type AnyDefinition = MachineDefinition<unknown, unknown>
type UncheckedDefinition = { readonly [Option in keyof AnyDefinition]: unknown }

function checkFunctions(
  definition: UncheckedDefinition,
  rejections: Machine['rejections'],
  settings: Machine['settings'],
): MachineFunctions {
  const { name, initial, reducers, onMembership, migrate } = definition
  const timers = definition.timers ?? {}
  const effects = definition.effects ?? {}
  if (typeof initial !== 'function') {
    badOption(`machine '${name}' needs initial(), which returns the first state`)
  }
  if (typeof reducers !== 'object' || reducers === null) {
    badOption(`machine '${name}' needs reducers: an object with a function for each command. It may be empty`)
  }
  for (const [option, value] of Object.entries({ onMembership, migrate })) {
    if (value !== undefined && typeof value !== 'function') {
      badOption(`${option} must be a function if it is set (got ${inspect(value)})`)
    }
  }
  if (typeof timers !== 'object') {
    badOption(`timers must be an object with a function for each timer (got ${inspect(timers)})`)
  }
  for (const [command, reducer] of Object.entries(reducers)) {
    checkReducer(`reducer '${command}'`, reducer)
    if (isReserved(command)) {
      badOption(`the reducer '${command}' needs another name: names that start with $ belong to Quorate`)
    }
  }
  for (const [timer, reducer] of Object.entries(timers)) checkReducer(`timer '${timer}'`, reducer)
  for (const name of ['then', 'toJSON'].filter((each) => Object.hasOwn(reducers, each))) {
    badOption(
      `no command can be named '${name}', because \`await\` and \`JSON.stringify\` look up such names on any object`,
    )
  }
  // The cast is needed because the compiler cannot check commands that come from the log.
  const functions = {
    hasParts: false,
    reducers: reducerMap(reducers, rejections),
    timers: reducerMap(timers),
    ...effectFunctions(effects),
    initial,
    onMembership: onMembership === undefined ? [] : [onMembership],
    migrate,
  } as unknown as MachineFunctions
  return completeFunctions(functions, settings, definition)
}

function completeFunctions(
  functions: MachineFunctions,
  settings: Machine['settings'],
  { name, previous, onSettings }: UncheckedDefinition,
): MachineFunctions {
  if (onSettings !== undefined) checkReducer('hook onSettings', onSettings)
  const older = previous as Machine | undefined
  if (settings === null) {
    if (onSettings !== undefined) {
      badOption(`machine '${name}' has onSettings, but no settings. Declare them, or remove it`)
    }
    return withoutSettings(functions, Boolean(older?.settings))
  }
  const hasOwnField = older?.settings === null && findSettings(older.functions.initial()) !== undefined
  if (hasOwnField && functions.migrate === undefined) {
    badOption(
      `the settings of machine '${name}' would replace the field 'settings' of its previous state. Add a migrate that moves this data`,
    )
  }
  return addSettings(functions, settings, onSettings as ReducerFunction | undefined)
}

const reducerMap = (
  reducers: object,
  rejections: Machine['rejections'] = null,
): ReadonlyMap<string, ReducerFunction> =>
  new Map(
    Object.entries(reducers).map(([name, reducer]) => [
      name,
      forbidUndeclaredCodes(name, forbidReturnedState(name, reducer), rejections),
    ]),
  )

function checkReducer(what: string, reducer: unknown): void {
  if (typeof reducer !== 'function') badOption(`the ${what} must be a function (got ${inspect(reducer)})`)
  if (reducer.constructor.name !== 'Function') {
    badOption(`the ${what} must be a plain, synchronous function. Do asynchronous work before submit`)
  }
}
