// Combines several machines, called parts, into one, so that a single group can replicate the state of
// several services.
//
// The combined state has one property for each part. To keep the parts apart, the names of their commands,
// timers and effects are prefixed with the part's name, as in `locks/acquire`, and so are the keys of timers
// and effects. A part's own functions never see the prefix.

import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import { ApplicationState, checkIsState } from '../run/application-state.ts'
import { type EntryContext, type PartEvent, partPrefix } from '../run/context.ts'
import type { MachineFunctions, ReducerFunction } from '../run/machine-functions.ts'
import type { MachineLimits } from './limits.ts'
import type { EffectsOf, EventOf, Machine, StateOf } from './machine.ts'
import type { RejectionCodeOf } from './rejections.ts'
import type { ResetSetting } from './settings/schema.ts'
import { checkVersions, isMachine } from './versions.ts'

/** The parts of a combined machine, by name. */
export type Parts = { readonly [Name in string]: Machine }

/** The argument of `combine`. */
export interface Combination<All extends Parts, Previous = undefined> {
  /** Identifies the combined machine, and must never change. */
  readonly name: string

  /** A positive integer. Increment it when you add a part, or move parts to their next version. */
  readonly version: number

  /** The previous version of the combination, which the group runs until all voters support this one. */
  readonly previous?: Previous

  readonly parts: All
}

/** A machine made by `combine`. `replica.part(name)` gives access to a part. */
export interface CombinedMachine<
  All extends Parts = Parts,
  Previous extends Machine | undefined = Machine | undefined,
> extends Machine<
    { readonly [Name in keyof All]: StateOf<All[Name]> },
    PrefixedAll<{ readonly [Name in keyof All]: CommandTypesOf<All[Name]> }>,
    PrefixedAll<{ readonly [Name in keyof All]: EffectsOf<All[Name]> }>,
    { [Name in keyof All]: PartEvent<Name, EventOf<All[Name]>> }[keyof All],
    RejectionCodeOf<All[keyof All]>
  > {
  readonly parts: All
  readonly previous: Previous
}

type CommandTypesOf<M> = M extends Machine<infer _State, infer Commands> ? Commands : never

/** The functions of all parts, by names such as `locks/acquire`. */
type PrefixedAll<All> = {
  readonly [Full in FullNames<All>]: Full extends `${infer Part extends keyof All & string}/${infer Name}`
    ? Name extends keyof All[Part]
      ? All[Part][Name]
      : never
    : never
}

type FullNames<All> = {
  [Part in keyof All & string]: `${Part}/${keyof All[Part] & string}`
}[keyof All & string]

/**
 * Combines machines into one. One replica then runs them all, with one group, one log and one data directory.
 *
 * ```ts
 * const first = combine({ name: 'services', version: 1, parts: { locks } })
 * const machine = combine({ name: 'services', version: 2, previous: first, parts: { locks, jobs } })
 * const replica = await openReplica({ machine, group: 'services', transport })
 * await replica.part('locks').submit.acquire('reports')
 * ```
 *
 * In this example, the group started with `locks` alone. Once all its replicas run this build, the group
 * adopts version 2, and `jobs` starts with its initial state.
 *
 * @throws {QuorateError} `BadOption` if a part is invalid, or is incompatible with `previous`
 */
export function combine<const All extends Parts, Previous extends Machine | undefined = undefined>(
  combination: Combination<All, Previous>,
): CombinedMachine<All, NoInfer<Previous>> {
  checkCombination(combination)
  const { name, version, previous, parts } = combination

  // Builds may list the parts in different orders. Sort them, because the state, revisions and random numbers
  // all depend on the order.
  const sortedParts = Object.keys(parts)
    .toSorted()
    .map((partName) => new PartAdapter(partName, parts[partName] as Machine))

  const machine: Machine & { readonly parts: All } = {
    name,
    version,
    previous,
    parts,
    limits: combineLimits(sortedParts.map((part) => part.machine.limits)),
    parseInput: (command, input) => parsePartInput(sortedParts, command, input),
    inputs: new Map(sortedParts.flatMap((part) => part.prefixKeys(part.machine.inputs))),
    effects: new Map(sortedParts.flatMap((part) => part.prefixKeys(part.machine.effects))),
    rejections: combineRejections(sortedParts),
    settings: null,
    functions: combineFunctions(sortedParts, partsOf(previous)),
    open: () => new ApplicationState(machine),
  }
  return machine as CombinedMachine<All, Previous>
}

/** Returns the parts of a combined machine, or an empty object for any other machine. */
export function partsOf(machine: Machine | undefined): Parts {
  return (machine as Partial<CombinedMachine> | undefined)?.parts ?? {}
}

/** Adapts one machine's names and functions to the combined machine. */
class PartAdapter {
  readonly name: string
  readonly machine: Machine
  readonly functions: MachineFunctions

  constructor(name: string, machine: Machine) {
    this.name = name
    this.machine = machine
    this.functions = machine.functions
  }

  prefixKeys<T>(map: ReadonlyMap<string, T>): [string, T][] {
    return [...map].map(([name, value]) => [partPrefix(this.name) + name, value])
  }

  /** Returns a function that receives the combined state and calls `run` with this part's state. */
  wrap<Input, Result>(run: (state: unknown, input: Input, context: EntryContext) => Result) {
    return (state: unknown, input: Input, context: EntryContext): Result => {
      context.enterPart(this.name)
      return run(this.#selectState(state), input, context)
    }
  }

  wrapAll(reducers: MachineFunctions['reducers']): [string, ReducerFunction][] {
    return this.prefixKeys(reducers).map(([name, reducer]) => [name, this.wrap(reducer)])
  }

  /**
   * Returns this part's state after the combined machine has switched versions.
   *
   * @param previous this part in the previous combination, or `undefined` if the part is new
   */
  migrate(oldState: unknown, previous: Machine | undefined, context: EntryContext): unknown {
    const { initial, migrate } = this.functions
    context.enterPart(this.name)
    if (previous === undefined) return initial()

    const partState = this.#selectState(oldState)
    const isUpgraded = previous.version < this.machine.version
    return isUpgraded && migrate !== undefined ? migrate(partState, context) : partState
  }

  carrySettings(oldState: unknown, newState: unknown, onReset: (reset: ResetSetting) => void): unknown {
    const onPartReset = (reset: ResetSetting) => onReset({ ...reset, name: `${this.name}.${reset.name}` })
    return this.functions.carrySettings(this.#selectState(oldState), this.#selectState(newState), onPartReset)
  }

  #selectState(combinedState: unknown): unknown {
    return (combinedState as Readonly<Record<string, unknown>>)[this.name]
  }
}

/** Parses an input with the schema of the part to which the command belongs. */
function parsePartInput(parts: readonly PartAdapter[], command: string, input: unknown): unknown {
  const [partName = ''] = command.split('/', 1)
  const part = parts.find(({ name }) => name === partName)
  if (part === undefined) return input

  return part.machine.parseInput(command.slice(partName.length + 1), input)
}

/** Returns the rejection codes of all parts, or `null` if one of them allows any code. */
function combineRejections(parts: readonly PartAdapter[]): Machine['rejections'] {
  const codeLists = parts.map((part) => part.machine.rejections)
  if (!codeLists.every((codes) => codes !== null)) return null

  return Object.freeze([...new Set(codeLists.flat())])
}

/** Uses the highest value of each limit, except for `timersPerEntryMax`, which must keep entries short. */
function combineLimits(partLimits: readonly MachineLimits[]): MachineLimits {
  const highest = (name: keyof MachineLimits) => Math.max(...partLimits.map((limits) => limits[name] ?? 0))
  const combined = {
    sessionTimeoutMs: highest('sessionTimeoutMs'),
    sessionsMax: highest('sessionsMax'),
    openCommandsMax: highest('openCommandsMax'),
    timersMax: highest('timersMax'),
    effectsMax: highest('effectsMax'),
    idempotencyKeyMs: highest('idempotencyKeyMs'),
    idempotencyBytesMax: highest('idempotencyBytesMax'),
  }

  const perEntryLimits = partLimits.flatMap(({ timersPerEntryMax }) => timersPerEntryMax ?? [])
  if (perEntryLimits.length === 0) return combined
  return { ...combined, timersPerEntryMax: Math.min(...perEntryLimits) }
}

function combineFunctions(parts: readonly PartAdapter[], previousParts: Parts): MachineFunctions {
  return {
    hasParts: true,
    reducers: new Map(parts.flatMap((part) => part.wrapAll(part.functions.reducers))),
    timers: new Map(parts.flatMap((part) => part.wrapAll(part.functions.timers))),
    effects: new Map(parts.flatMap((part) => part.wrapAll(part.functions.effects))),
    placements: new Map(parts.flatMap((part) => part.prefixKeys(part.functions.placements))),
    initial: () => combineStates(parts, (part) => part.functions.initial()),
    onMembership: parts.flatMap((part) => part.functions.onMembership.map((hook) => part.wrap(hook))),

    migrate(oldState, context) {
      const state = combineStates(parts, (part) => part.migrate(oldState, previousParts[part.name], context))
      context.enterPart(null)
      return state
    },

    carrySettings(oldState, newState, onReset) {
      const partStates = combineStates(parts, (part) => part.carrySettings(oldState, newState, onReset))
      return { ...(newState as object), ...partStates }
    },
  }
}

function combineStates(parts: readonly PartAdapter[], createState: (part: PartAdapter) => unknown): object {
  const entries = parts.map((part) => {
    const state = createState(part)
    checkIsState(state)
    return [part.name, state]
  })
  return Object.fromEntries(entries)
}

const optionNames = namesOf<Combination<Parts>>({ name: true, version: true, previous: true, parts: true })
const partNamePattern = /^[a-z][\w-]*$/i

function checkCombination(combination: Combination<Parts, Machine | undefined>): void {
  const { name, version, previous, parts } = combination
  failOnProblem('combine: ', unknownName(Object.keys(combination), optionNames, 'option '))
  checkVersions(name, version, previous)

  const partNames = Object.keys(parts ?? {})
  if (partNames.length === 0) fail('parts must have at least one machine, as in { locks, jobs }')
  for (const partName of partNames) checkPart(partName, parts[partName])

  if (previous === undefined) return
  if (!('parts' in previous)) fail('previous must be a machine made by combine')
  for (const [partName, oldPart] of Object.entries(partsOf(previous))) {
    checkSuccessor(partName, oldPart, parts[partName])
  }
}

function checkPart(name: string, machine: unknown): void {
  // Each part becomes a property of the state, so its name must not already mean something on every object:
  // `await` looks up `then`, and objects inherit names such as `constructor`.
  const isSpecialProperty = name === 'then' || name in Object.prototype
  if (!partNamePattern.test(name) || isSpecialProperty) {
    fail(`a part cannot have the name '${name}'. Use letters, digits, - and _, with a letter in front`)
  }

  if (!isMachine(machine)) fail(`the part '${name}' must be a machine made by defineMachine`)
  if ('parts' in machine) fail(`the part '${name}' is a combined machine. Name its parts here instead`)
}

/** Checks that a part of the previous combination is still present, at the same version or the next one. */
function checkSuccessor(name: string, oldPart: Machine, newPart: Machine | undefined): void {
  if (newPart === undefined) fail(`the part '${name}' of previous is missing. A part can never be removed`)

  const isOldPart = (machine?: Machine) =>
    machine?.name === oldPart.name && machine.version === oldPart.version
  if (!isOldPart(newPart) && !isOldPart(newPart.previous)) {
    fail(
      `the part '${name}' must be version ${oldPart.version} of machine '${oldPart.name}', as in previous, or have ` +
        `that version as its own previous (got version ${newPart.version} of '${newPart.name}')`,
    )
  }
}

function fail(problem: string): never {
  badOption(`combine: ${problem}`)
}
