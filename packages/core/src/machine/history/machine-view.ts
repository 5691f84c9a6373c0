// One version of a machine, or of one of its parts, as an application uses it. The group may run another
// version. A view never shows a state of another shape, and never lets a reducer get an input that another
// version has parsed.

import { isDeepStrictEqual } from 'node:util'
import { QuorateError } from '../../errors.ts'
import { partsOf } from '../define/combine.ts'
import type { Machine } from '../define/machine.ts'
import { catchParseError, needsNewerSchema } from '../define/newer-inputs.ts'
import { findSettings } from '../define/settings/settings.ts'
import { findVersion, listVersions, migratesFrom } from '../define/versions.ts'
import type { InputVariant } from '../run/commands.ts'
import { type PartEvent, partPrefix } from '../run/context.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { hasFields } from './reads/read-set.ts'

/** A command that is ready to be encoded. */
export interface ParsedCommand {
  /** Name in the whole machine, with the prefix of the part. */
  readonly name: string
  /** The input as the caller gave it. */
  readonly given: unknown
  readonly variants: readonly InputVariant[]
  /**
   * Returns the error if the group's version is not among those of `variants`. `null` if that cannot happen.
   */
  readonly rejection: ((groupVersion: number) => unknown) | null
}

/**
 * In all methods, `groupVersion` is the version of the whole machine that the group runs, or 0 if it is
 * unknown.
 */
export class MachineView {
  readonly machine: Machine
  /** Name of the part that is shown; `null` for the whole machine. */
  readonly part: string | null
  /** Prefix of the part's commands, timers and effects; empty for the whole machine. */
  readonly prefix: string
  /** Views of the parts. Empty unless `machine` is a combined one. */
  readonly parts: ReadonlyMap<string, MachineView>
  /** The newest version of the whole machine that the build has. */
  readonly #latest: Machine
  /** Made only once, because `subscribe` would report a new object as a change. */
  #initial: unknown
  /** States and settings of an older version, each with the one that this view shows instead. */
  readonly #adapted = new WeakMap<object, unknown>()

  constructor(latest: Machine, machine: Machine = latest, part: string | null = null) {
    this.#latest = latest
    this.machine = machine
    this.part = part
    this.prefix = part === null ? '' : partPrefix(part)
    this.parts = new Map(
      Object.entries(partsOf(machine)).map(([name, each]) => [name, new MachineView(latest, each, name)]),
    )
  }

  get previous(): MachineView | undefined {
    const { previous } = this.machine
    return previous && new MachineView(this.#latest, previous, this.part)
  }

  get initial(): unknown {
    this.#initial ??= new ReplicatedState(this.machine).state
    return this.#initial
  }

  /**
   * Returns the version of this machine or part that the group runs; 0 if it is unknown, or the group lacks
   * the part.
   */
  version(groupVersion: number): number {
    return groupVersion === 0 ? 0 : (this.#running(groupVersion)?.version ?? 0)
  }

  /** Returns whether the group has switched to a later version than this view's. */
  isOutdated(groupVersion: number): boolean {
    return this.version(groupVersion) > this.machine.version
  }

  /** Returns whether the group's states have this view's shape. */
  shows(groupVersion: number): boolean {
    if (groupVersion === 0) return true
    if (this.parts.size > 0 && this.version(groupVersion) < this.machine.version) {
      return [...this.parts.values()].every((part) => part.shows(groupVersion))
    }
    const running = this.#running(groupVersion)
    return running === undefined || this.#fits(running)
  }

  /**
   * Returns the view's share of the group's state. The initial state is the true state before the first
   * entry, and that of a part that the group does not have yet.
   *
   * @throws {QuorateError} `VersionTooOld`, `VersionTooNew`: the state has another shape
   */
  select(state: unknown, groupVersion: number): unknown {
    const running = this.#running(groupVersion)
    if (running === undefined || (groupVersion === 0 && running !== this.machine)) return this.initial
    if (this.parts.size > 0 && running.version < this.machine.version) {
      return this.#combine(state as object, groupVersion)
    }
    if (!this.#fits(running)) throw this.#rejection('This state', groupVersion)
    const own = this.part === null ? state : (state as Record<string, unknown>)[this.part]
    return running.version === this.machine.version ? own : this.#fitSettings(own as object)
  }

  /** Returns the events that belong to this view, among those of one entry. */
  selectEvents(events: readonly unknown[], groupVersion: number): readonly unknown[] {
    if (this.isOutdated(groupVersion)) return []
    const ofParts = events as readonly PartEvent[]
    if (this.parts.size > 0) {
      return ofParts.filter((each) => this.parts.get(each.part)?.selectEvents([each], groupVersion).length)
    }
    if (!this.#fits(this.#running(groupVersion))) return []
    return this.part === null
      ? events
      : ofParts.flatMap(({ part, event }) => (part === this.part ? [event] : []))
  }

  hasCommand(name: string): boolean {
    return this.machine.functions.reducers.has(name)
  }

  /**
   * Parses an input for each version that may apply the command, because the group can switch while it is in
   * flight.
   *
   * @param isCurrent whether the group is known to run `groupVersion` now. Otherwise it may run a later
   * version
   * @param isParsed see `SubmitOptions.isParsed`
   * @throws {QuorateError} `InvalidInput`, `VersionTooOld`, `VersionTooNew`
   */
  parse(
    command: string,
    given: unknown,
    groupVersion: number,
    isCurrent: boolean,
    isParsed = false,
  ): ParsedCommand {
    const name = this.prefix + command
    const parseFor = (whole: Machine): unknown => (isParsed ? given : whole.parseInput(name, given))
    if (this.#latest.previous === undefined && this.machine === this.#running(0)) {
      return { name, given, variants: [{ input: parseFor(this.#latest) }], rejection: null }
    }
    const errors = new Map<number, unknown>()
    const rejection = (version: number): unknown =>
      errors.get(version) ?? this.#commandRejection(command, version)
    const takers = listVersions(this.#latest).filter(
      ({ version, inputs }) =>
        version >= groupVersion &&
        this.#takes(command, version) &&
        (!isParsed || inputs.get(name) === this.machine.inputs.get(command)),
    )

    const results = takers.map((taker) => ({
      version: taker.version,
      result: catchParseError(() => parseFor(taker)),
    }))
    const newest = results.at(-1)?.result

    const variants: { readonly input: unknown; readonly versions: number[] }[] = []
    for (const { version, result } of results) {
      if (newest !== undefined && result !== newest && needsNewerSchema(given, result, newest)) {
        errors.set(version, this.#commandRejection(command, version, 'This input of the command'))
      } else if (result.ok) {
        const equal = variants.find((variant) => isDeepStrictEqual(variant.input, result.parsed))
        if (equal === undefined) variants.push({ input: result.parsed, versions: [version] })
        else equal.versions.push(version)
      } else {
        errors.set(version, result.error)
      }
    }

    const expected = isCurrent ? groupVersion : (takers.at(-1)?.version ?? groupVersion)
    if (!variants.some(({ versions }) => versions.includes(expected))) throw rejection(expected)
    return { name, given, variants, rejection }
  }

  /**
   * Returns the definition of this machine or part that the group runs; `undefined` if the group lacks the
   * part.
   */
  #running(groupVersion: number): Machine | undefined {
    const whole = findVersion(this.#latest, groupVersion)
    return this.part === null ? whole : partsOf(whole)[this.part]
  }

  /** Returns whether the states of `running` have this view's shape. */
  #fits(running: Machine | undefined): running is Machine {
    if (running === undefined || running.version > this.machine.version) return false
    return !migratesFrom(this.machine, running.version)
  }

  #combine(state: object, groupVersion: number): unknown {
    return this.#adapt(state, () =>
      Object.fromEntries([...this.parts].map(([name, part]) => [name, part.select(state, groupVersion)])),
    )
  }

  /**
   * A new setting needs no `migrate`. So before the switch, readers see its default beside the values in
   * force.
   */
  #fitSettings(state: object): unknown {
    const { settings: schema } = this.machine
    if (schema === null) return state
    const old = findSettings(state)
    const settings = hasFields(old) ? this.#adapt(old, () => schema.fitShape(old)) : schema.defaults
    return this.#adapt(state, () => ({ ...state, settings }))
  }

  /** Returns the same object each time, because `subscribe` would report a new one as a change. */
  #adapt(old: object, make: () => object): unknown {
    if (!this.#adapted.has(old)) this.#adapted.set(old, Object.freeze(make()))
    return this.#adapted.get(old)
  }

  #takes(command: string, groupVersion: number): boolean {
    const [view, own] = this.#ownerOf(command, groupVersion)
    const running = view.#running(groupVersion)
    return view.#fits(running) && running.functions.reducers.has(own)
  }

  #commandRejection(command: string, groupVersion: number, subject = 'The command'): QuorateError {
    const [view] = this.#ownerOf(command, groupVersion)
    return view.#rejection(`${subject} '${this.prefix}${command}'`, groupVersion)
  }

  /** Returns the view whose version decides on a command, and the command's name there. */
  #ownerOf(command: string, groupVersion: number): readonly [MachineView, string] {
    const [first = ''] = command.split('/', 1)
    const part = this.isOutdated(groupVersion) ? undefined : this.parts.get(first)
    return part === undefined ? [this, command] : [part, command.slice(part.prefix.length)]
  }

  #rejection(what: string, groupVersion: number): QuorateError {
    const { name, version } = this.machine
    const running = this.version(groupVersion)
    const runs = running === 0 ? 'does not run this part yet' : `runs version ${running}`
    const problem = `${what} belongs to version ${version} of machine '${name}', but the group ${runs}`
    const options = { outcome: 'unapplied' } as const
    if (running > version) {
      return new QuorateError('VersionTooNew', `${problem}. Use that version instead`, options)
    }
    const branch = `. Until then, call the older version: if (replica.version === ${running}) replica${'.previous'.repeat(version - running)}…`
    const advice = `It switches when all voters run the new build${running === 0 ? '' : branch}`
    return new QuorateError('VersionTooOld', `${problem}. ${advice}`, options)
  }
}
