// Combines several machines into one, so that one group replicates the state of several services.
//
// The combined state has one property for each part. The names of the parts' commands, timers and effects get the name
// of the part as a prefix, as in `locks/acquire`. So do the keys of timers and effects. The functions of a part do not
// see this prefix.

import { inspect } from 'node:util'
import { namesOf, refuseProblem, unknownName } from '../check-options.ts'
import { badOption } from '../errors.ts'
import {
  ApplicationState,
  checkIsState,
  type MachineFunctions,
  type MembershipFunction,
  type ReducerFunction,
} from './application-state.ts'
import { type EntryContext, type PartEvent, partPrefix } from './context.ts'
import {
  type EffectsOf,
  type EventOf,
  isVersion,
  type Machine,
  type MachineLimits,
  type StateOf,
} from './define-machine.ts'
import type { RejectionCodeOf } from './rejections.ts'
import { copyOfState } from './tables/state-tables.ts'

/** The parts of a combined machine, by name. */
export type Parts = { readonly [Name in string]: Machine }

/** The versions of the parts in one version of the combined machine. */
export type Release<All extends Parts = Parts> = { readonly [Name in keyof All]?: number }

/** The argument of `combine`. */
export interface Combination<All extends Parts> {
  /** Identifies the combined machine, and must never change. */
  readonly name: string
  readonly parts: All
  /** Versions of the parts in version 1, 2, … of the combined machine. Only append releases, never change one. */
  readonly releases: readonly Release<All>[]
}

/** A machine made by `combine`. `replica.part(name)` gives access to a part. */
export type CombinedMachine<All extends Parts = Parts> = Machine<
  { readonly [Name in keyof All]: StateOf<All[Name]> },
  PrefixedAll<{ readonly [Name in keyof All]: CommandTypesOf<All[Name]> }>,
  PrefixedAll<{ readonly [Name in keyof All]: EffectsOf<All[Name]> }>,
  { [Name in keyof All]: PartEvent<Name, EventOf<All[Name]>> }[keyof All],
  RejectionCodeOf<All[keyof All]>
> & { readonly parts: All }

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
 * Combines machines into one. A single replica then runs all of them, with one group, one log and one storage.
 *
 * ```ts
 * const machine = combine({
 *   name: 'services',
 *   parts: { locks, jobs },
 *   releases: [{ locks: 1 }, { locks: 1, jobs: 1 }],
 * })
 * const replica = await openReplica({ machine, group: 'services', transport })
 * await replica.part('locks').submit.acquire('reports')
 * ```
 *
 * In this example, the group began with `locks` alone. Once all its replicas run this program, the group adopts version
 * 2, and `jobs` begins with its initial state.
 *
 * @throws {QuorateError} `BadOption`: the releases do not fit the parts; the message says what to change
 */
export function combine<const All extends Parts>(combination: Combination<All>): CombinedMachine<All> {
  const { name, parts, releases } = combination
  checkReleases(combination)
  // Sort the parts: programs may list them in different orders, but states, revisions and random numbers depend on the
  // order.
  const all = Object.keys(parts)
    .toSorted()
    .map((part) => new Part(part, parts[part] as Machine, releases))
  const partOf = (command: string): [Part | undefined, string] => {
    const [first = ''] = command.split('/', 1)
    return [all.find((part) => part.name === first), command.slice(first.length + 1)]
  }
  const functions = functionsOf(name, all)
  const machine: Machine & { readonly parts: All } = {
    name,
    parts,
    version: releases.length,
    minimumVersion: Math.max(...all.map((part) => part.firstRelease())),
    limits: (release) =>
      limitsOf(partsIn(all, release).map((part) => part.machine.limits(part.versionIn(release)))),
    since(command) {
      const [part, own] = partOf(command)
      return part?.since(own) ?? 0
    },
    parseInput(command, input) {
      const [part, own] = partOf(command)
      return part === undefined ? input : part.machine.parseInput(own, input)
    },
    effects: new Map(all.flatMap((part) => part.prefixed(part.machine.effects))),
    rejections: rejectionsOf(all),
    open: () => new ApplicationState(functions),
  }
  return machine as CombinedMachine<All>
}

class Part {
  readonly name: string
  readonly machine: Machine
  readonly functions: MachineFunctions
  /** Item `n` is the part's version in release `n`, or 0 if the release lacks the part. */
  readonly #versions: readonly number[]

  constructor(name: string, machine: Machine, releases: readonly Release[]) {
    this.name = name
    this.machine = machine
    this.functions = machine.open().functions
    this.#versions = [0, ...releases.map((release) => release[name] ?? 0)]
  }

  versionIn(release: number): number {
    return this.#versions[release] ?? 0
  }

  /** Returns the oldest release that this program can run, as far as this part is concerned. */
  firstRelease(): number {
    const { minimumVersion } = this.machine
    const lastTooOld = this.#versions.findLastIndex((version) => version > 0 && version < minimumVersion)
    return Math.max(1, lastTooOld + 1)
  }

  /** Returns the release that introduced a command; 0 if every release has it. */
  since(command: string): number {
    const version = Math.max(1, this.machine.since(command))
    const release = this.#versions.findIndex((own) => own >= version)
    return release === 1 ? 0 : release
  }

  prefixed<T>(own: ReadonlyMap<string, T>): [string, T][] {
    return [...own].map(([name, value]) => [partPrefix(this.name) + name, value])
  }

  /** Returns a function that gets the combined state, and calls `run` with the state of this part. */
  wrap<Input, Result>(run: (state: unknown, input: Input, context: EntryContext) => Result) {
    return (state: unknown, input: Input, context: EntryContext): Result => {
      context.enterPart(this)
      return run(this.stateIn(state), input, context)
    }
  }

  wrapped(own: MachineFunctions['reducers']): [string, ReducerFunction][] {
    return this.prefixed(own).map(([name, run]) => [name, this.wrap(run)])
  }

  onMembership(release: number): MembershipFunction[] {
    return this.functions.onMembership(this.versionIn(release)).map((run) => this.wrap(run))
  }

  stateIn(state: unknown): unknown {
    return (state as Readonly<Record<string, unknown>>)[this.name]
  }

  initial(release: number): unknown {
    const state = this.functions.initial(this.versionIn(release))
    checkIsState(state)
    return state
  }

  /** Migrates the part's state from the release `from` to the next one. A new part gets its initial state. */
  migrate(state: Record<string, unknown>, from: number, context: EntryContext): void {
    const [before, after] = [this.versionIn(from), this.versionIn(from + 1)]
    context.enterPart(this)
    let replacement = before === 0 && after > 0 ? this.initial(from + 1) : undefined
    for (let version = before; version > 0 && version < after; version++) {
      context.enterPart({ name: this.name, versionIn: () => version + 1 })
      const migrated = this.functions.migrate?.(replacement ?? this.stateIn(state), version, context)
      if (migrated === undefined) continue
      checkIsState(migrated)
      replacement = migrated
    }
    // Without the copy, immer would freeze objects that belong to the program.
    if (replacement !== undefined)
      state[this.name] = copyOfState(replacement, `The new state of ${this.name}`)
  }
}

const partsIn = (parts: readonly Part[], release: number): readonly Part[] =>
  parts.filter((part) => part.versionIn(release) > 0)

/** Returns the codes of all parts; `null` if a part allows any code. */
function rejectionsOf(parts: readonly Part[]): Machine['rejections'] {
  const lists = parts.map((part) => part.machine.rejections)
  return lists.every((codes) => codes !== null) ? Object.freeze([...new Set(lists.flat())]) : null
}

function functionsOf(machine: string, parts: readonly Part[]): MachineFunctions {
  return {
    machine,
    hasParts: true,
    reducers: new Map(parts.flatMap((part) => part.wrapped(part.functions.reducers))),
    timers: new Map(parts.flatMap((part) => part.wrapped(part.functions.timers))),
    effects: new Map(parts.flatMap((part) => part.wrapped(part.functions.effects))),
    placements: new Map(parts.flatMap((part) => part.prefixed(part.functions.placements))),
    initial: (release) =>
      Object.fromEntries(partsIn(parts, release).map((part) => [part.name, part.initial(release)])),
    onMembership: (release) => partsIn(parts, release).flatMap((part) => part.onMembership(release)),
    migrate(state, from, context) {
      for (const part of parts) part.migrate(state as Record<string, unknown>, from, context)
      context.enterPart(null)
    },
  }
}

const refuse = (problem: string): never => badOption(`combine: ${problem}`)

const optionNames = namesOf<Combination<Parts>>({ name: true, parts: true, releases: true })

function checkReleases(combination: Combination<Parts>): void {
  const { name, parts, releases } = combination
  refuseProblem('combine: ', unknownName(Object.keys(combination), optionNames, 'option '))
  if (typeof name !== 'string' || name === '') refuse('the machine needs a name')
  const names = Object.keys(parts ?? {})
  if (names.length === 0) refuse('parts must have at least one machine, as in { locks, jobs }')
  for (const part of names) checkPart(part, parts[part])
  const now = Object.fromEntries(names.map((part) => [part, (parts[part] as Machine).version]))
  const releasesNeeded = `releases must end with ${inspect(now)}, the present versions of the parts`
  if (!Array.isArray(releases) || releases.length === 0) refuse(releasesNeeded)
  const versions = (release: Release, part: string): number => release[part] ?? 0
  releases.forEach((release, at) => {
    refuseProblem('combine: releases: ', unknownName(Object.keys(release ?? {}), names, 'part '))
    const given = Object.values<number>(release ?? {})
    if (given.length === 0 || !given.every(isVersion))
      refuse(
        `release ${at + 1} must have versions of parts, as in { ${names[0]}: 1 } (got ${inspect(release)})`,
      )
    for (const part of names)
      if (versions(release, part) < versions(releases[at - 1] ?? {}, part))
        refuse(`release ${at + 1} lacks the part '${part}' of release ${at}, or has an older version of it`)
  })
  if (names.some((part) => versions(releases.at(-1) ?? {}, part) !== now[part]))
    refuse(`${releasesNeeded}. Add this release, and keep the older ones`)
}

function checkPart(name: string, machine: unknown): void {
  // Each part is a property of the state. So a part cannot have a name that already has a meaning on every object:
  // `await` looks up `then`, and objects inherit names such as `constructor`.
  if (!/^[a-z][\w-]*$/i.test(name) || name === 'then' || name in {})
    refuse(`a part cannot have the name '${name}'. Use letters, digits, - and _, with a letter in front`)
  const { open, parts } = (machine ?? {}) as Partial<CombinedMachine>
  if (open === undefined) refuse(`the part '${name}' must be a machine made by defineMachine`)
  if (parts !== undefined) refuse(`the part '${name}' is a combined machine. Name its parts here instead`)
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
