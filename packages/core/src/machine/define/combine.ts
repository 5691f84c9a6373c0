// Combines several machines into one, so that one group replicates the state of several services.
//
// The combined state has one property for each part. The names of the parts' commands, timers and effects get
// the name of the part as a prefix, as in `locks/acquire`. So do the keys of timers and effects. The
// functions of a part do not see this prefix.

import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import { ApplicationState, checkIsState } from '../run/application-state.ts'
import { type EntryContext, type PartEvent, partPrefix } from '../run/context.ts'
import type { MachineFunctions, ReducerFunction } from '../run/machine-functions.ts'
import type { MachineLimits } from './limits.ts'
import type { EffectsOf, EventOf, Machine, StateOf } from './machine.ts'
import type { RejectionCodeOf } from './rejections.ts'
import { checkVersions, isMachine } from './versions.ts'

/** The parts of a combined machine, by name. */
export type Parts = { readonly [Name in string]: Machine }

/** The argument of `combine`. */
export interface Combination<All extends Parts, Previous = undefined> {
  /** Identifies the combined machine, and must never change. */
  readonly name: string
  /** A positive integer. Raise it by one if there is a new part, or if parts have their next versions. */
  readonly version: number
  /**
   * The combined machine with the version before this one. The group runs it until all voters have this
   * version.
   */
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
 * Combines machines into one. A single replica then runs all of them, with one group, one log and one data
 * directory.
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
 * @throws {QuorateError} `BadOption`: the parts do not fit `previous`; the message says what to change
 */
export function combine<const All extends Parts, Previous extends Machine | undefined = undefined>(
  combination: Combination<All, Previous>,
): CombinedMachine<All, NoInfer<Previous>> {
  checkCombination(combination)
  const { name, version, previous, parts } = combination
  // Sort the parts: builds may list them in different orders, but states, revisions and random numbers depend
  // on the order.
  const all = Object.keys(parts)
    .toSorted()
    .map((part) => new Part(part, parts[part] as Machine))
  const machine: Machine & { readonly parts: All } = {
    name,
    version,
    previous,
    parts,
    limits: limitsOf(all.map((part) => part.machine.limits)),
    parseInput(command, input) {
      const [first = ''] = command.split('/', 1)
      const part = all.find((each) => each.name === first)
      return part === undefined ? input : part.machine.parseInput(command.slice(first.length + 1), input)
    },
    inputs: new Map(all.flatMap((part) => part.prefixed(part.machine.inputs))),
    effects: new Map(all.flatMap((part) => part.prefixed(part.machine.effects))),
    rejections: rejectionsOf(all),
    settings: null,
    functions: combineFunctions(all, partsOf(previous)),
    open: () => new ApplicationState(machine),
  }
  return machine as CombinedMachine<All, Previous>
}

/** Returns the parts of a combined machine, and none for other machines. */
export const partsOf = (machine: Machine | undefined): Parts =>
  (machine as Partial<CombinedMachine> | undefined)?.parts ?? {}

class Part {
  readonly name: string
  readonly machine: Machine
  readonly functions: MachineFunctions

  constructor(name: string, machine: Machine) {
    this.name = name
    this.machine = machine
    this.functions = machine.functions
  }

  prefixed<T>(own: ReadonlyMap<string, T>): [string, T][] {
    return [...own].map(([name, value]) => [partPrefix(this.name) + name, value])
  }

  /** Returns a function that gets the combined state, and calls `run` with the state of this part. */
  wrap<Input, Result>(run: (state: unknown, input: Input, context: EntryContext) => Result) {
    return (state: unknown, input: Input, context: EntryContext): Result => {
      context.enterPart(this.name)
      return run(this.stateIn(state), input, context)
    }
  }

  wrapped(own: MachineFunctions['reducers']): [string, ReducerFunction][] {
    return this.prefixed(own).map(([name, run]) => [name, this.wrap(run)])
  }

  stateIn(state: unknown): unknown {
    return (state as Readonly<Record<string, unknown>>)[this.name]
  }

  /**
   * @param before this part in the previous version of the combined machine; `undefined` if the part is new
   */
  migrate(old: unknown, before: Machine | undefined, context: EntryContext): unknown {
    const { initial, migrate } = this.functions
    context.enterPart(this.name)
    if (before === undefined) return initial()
    const isRaised = before.version < this.machine.version
    return isRaised && migrate !== undefined ? migrate(this.stateIn(old), context) : this.stateIn(old)
  }
}

/** Returns the codes of all parts; `null` if a part allows any code. */
function rejectionsOf(parts: readonly Part[]): Machine['rejections'] {
  const lists = parts.map((part) => part.machine.rejections)
  return lists.every((codes) => codes !== null) ? Object.freeze([...new Set(lists.flat())]) : null
}

function combineFunctions(parts: readonly Part[], before: Parts): MachineFunctions {
  const combineStates = (make: (part: Part) => unknown): object =>
    Object.fromEntries(
      parts.map((part) => {
        const state = make(part)
        checkIsState(state)
        return [part.name, state]
      }),
    )
  return {
    hasParts: true,
    reducers: new Map(parts.flatMap((part) => part.wrapped(part.functions.reducers))),
    timers: new Map(parts.flatMap((part) => part.wrapped(part.functions.timers))),
    effects: new Map(parts.flatMap((part) => part.wrapped(part.functions.effects))),
    placements: new Map(parts.flatMap((part) => part.prefixed(part.functions.placements))),
    initial: () => combineStates((part) => part.functions.initial()),
    onMembership: parts.flatMap((part) => part.functions.onMembership.map((run) => part.wrap(run))),
    migrate(old, context) {
      const state = combineStates((part) => part.migrate(old, before[part.name], context))
      context.enterPart(null)
      return state
    },
    carrySettings: (old, state, report) => ({
      ...(state as object),
      ...combineStates((part) =>
        part.functions.carrySettings(part.stateIn(old), part.stateIn(state), (reset) =>
          report({ ...reset, name: `${part.name}.${reset.name}` }),
        ),
      ),
    }),
  }
}

function fail(problem: string): never {
  badOption(`combine: ${problem}`)
}

const optionNames = namesOf<Combination<Parts>>({ name: true, version: true, previous: true, parts: true })

function checkCombination(combination: Combination<Parts, Machine | undefined>): void {
  const { name, version, previous, parts } = combination
  failOnProblem('combine: ', unknownName(Object.keys(combination), optionNames, 'option '))
  checkVersions(name, version, previous)
  const names = Object.keys(parts ?? {})
  if (names.length === 0) fail('parts must have at least one machine, as in { locks, jobs }')
  for (const part of names) checkPart(part, parts[part])
  if (previous === undefined) return
  if (!('parts' in previous)) fail('previous must be a machine made by combine')
  for (const [part, before] of Object.entries(partsOf(previous))) checkSuccessor(part, before, parts[part])
}

function checkSuccessor(part: string, before: Machine, now: Machine | undefined): void {
  if (now === undefined) fail(`the part '${part}' of previous is missing. A part can never be removed`)
  const isBefore = (each?: Machine): boolean => each?.name === before.name && each.version === before.version
  if (!isBefore(now) && !isBefore(now.previous)) {
    fail(
      `the part '${part}' must be version ${before.version} of machine '${before.name}', as in previous, or have ` +
        `that version as its own previous (got version ${now.version} of '${now.name}')`,
    )
  }
}

function checkPart(name: string, machine: unknown): void {
  // Each part is a property of the state. So a part cannot have a name that already has a meaning on every
  // object: `await` looks up `then`, and objects inherit names such as `constructor`.
  if (!/^[a-z][\w-]*$/i.test(name) || name === 'then' || name in {}) {
    fail(`a part cannot have the name '${name}'. Use letters, digits, - and _, with a letter in front`)
  }
  if (!isMachine(machine)) fail(`the part '${name}' must be a machine made by defineMachine`)
  if ('parts' in machine) fail(`the part '${name}' is a combined machine. Name its parts here instead`)
}

/** Returns the highest value of each limit, but the lowest `timersPerEntryMax`, which keeps entries short. */
function limitsOf(all: readonly MachineLimits[]): MachineLimits {
  const highest = (name: keyof MachineLimits): number => Math.max(...all.map((limits) => limits[name] ?? 0))
  const perEntry = all.flatMap(({ timersPerEntryMax }) => timersPerEntryMax ?? [])
  return {
    sessionTimeoutMs: highest('sessionTimeoutMs'),
    sessionsMax: highest('sessionsMax'),
    openCommandsMax: highest('openCommandsMax'),
    timersMax: highest('timersMax'),
    effectsMax: highest('effectsMax'),
    idempotencyKeyMs: highest('idempotencyKeyMs'),
    idempotencyBytesMax: highest('idempotencyBytesMax'),
    ...(perEntry.length > 0 && { timersPerEntryMax: Math.min(...perEntry) }),
  }
}
