// The versions of a machine. Each definition names the one before it as `previous`, so a build has a chain of
// them. The group runs one of these definitions at a time (docs/protocol/versions.md).

import { inspect } from 'node:util'
import { badOption, messageOf, QuorateError } from '../../errors.ts'
import {
  type AgreedVersions,
  describeNames,
  diffNames,
  type Names,
  newVersionAdvice,
} from '../../model/versions.ts'
import type { CombinedMachine } from './combine.ts'
import type { Machine } from './machine.ts'

/** Returns the versions that a build with this machine can run, the oldest first. */
export function listVersions(machine: Machine): readonly Machine[] {
  return machine.previous === undefined ? [machine] : [...listVersions(machine.previous), machine]
}

export const lowestVersion = (machine: Machine): number =>
  machine.previous === undefined ? machine.version : lowestVersion(machine.previous)

/** Returns the definition with this version. For 0, returns `machine`, with which a new group starts. */
export function findVersion(machine: Machine, version: number): Machine {
  if (version === 0 || version === machine.version) return machine
  if (machine.previous === undefined) {
    throw new RangeError(`This build has no version ${version} of machine '${machine.name}'`)
  }
  return findVersion(machine.previous, version)
}

/** Returns whether a `migrate` lies between an older version and `machine`. */
export function migratesFrom(machine: Machine, version: number): boolean {
  if (version >= machine.version || machine.previous === undefined) return false
  return machine.functions.migrate !== undefined || migratesFrom(machine.previous, version)
}

const knownNames = new WeakMap<Machine, Names>()

/**
 * Returns the names that belong to this version (R5.42). Calls `initial`, which defines the indexes.
 *
 * @throws {QuorateError} `MachineFailed`: `initial` threw an error
 */
export function listNames(machine: Machine): Names {
  const { reducers, timers, effects } = machine.functions
  const named = (kind: string, names: Iterable<string>) => [...names].map((name) => `${kind} '${name}'`)
  const names =
    knownNames.get(machine) ??
    [
      ...named('command', reducers.keys()),
      ...named('timer', timers.keys()),
      ...named('effect', effects.keys()),
      ...listDefaults(machine),
      ...named(
        'index',
        callInitial(machine, () => machine.open().listIndexes()),
      ),
    ].sort()
  knownNames.set(machine, names)
  return names
}

/** Each replica takes the defaults from its own build. So builds with different defaults would diverge. */
function listDefaults(machine: Machine & Partial<Pick<CombinedMachine, 'parts'>>, prefix = ''): string[] {
  const own = Object.entries(machine.settings?.defaults ?? {})
  return [
    ...own.map(([name, value]) => `setting '${prefix}${name}' with the default ${JSON.stringify(value)}`),
    ...Object.entries(machine.parts ?? {}).flatMap(([name, part]) => listDefaults(part, `${name}.`)),
  ]
}

/** Runs `call`, which calls the machine's `initial`, and explains its errors. */
export function callInitial<T>({ name }: Machine, call: () => T): T {
  try {
    return call()
  } catch (cause) {
    const code = cause instanceof QuorateError ? cause.code : 'MachineFailed'
    const message = `initial() of machine '${name}' failed: ${messageOf(cause)}. Fix it and start again`
    throw new QuorateError(code, message, { cause })
  }
}

/**
 * Checks that the build has the stored names for the stored version, which it must be able to run (R5.42).
 *
 * @throws {QuorateError} `MachineChanged`
 */
export function checkNames(machine: Machine, { machine: version, names }: AgreedVersions): void {
  const difference = version === 0 ? undefined : diffNames(names, listNames(findVersion(machine, version)))
  if (difference === undefined) return
  throw new QuorateError(
    'MachineChanged',
    `The stored data has another definition of version ${version} of machine '${machine.name}': this build ` +
      `${describeNames(difference)}. Restore ${newVersionAdvice(version)}`,
  )
}

export const isMachine = (value: unknown): value is Machine =>
  typeof (value as Partial<Machine> | null | undefined)?.open === 'function'

/** @throws {QuorateError} `BadOption`: the name, the version or `previous` is wrong */
export function checkVersions(name: string, version: number, previous: unknown): void {
  if (typeof name !== 'string' || name === '') badOption('a machine needs a name')
  if (!Number.isSafeInteger(version) || version < 1) {
    badOption(`the version of machine '${name}' must be a positive integer (got ${inspect(version)})`)
  }
  if (previous === undefined) return
  if (!isMachine(previous)) {
    badOption(`previous of machine '${name}' must be a machine (got ${inspect(previous, { depth: 0 })})`)
  }
  if (previous.name !== name) {
    badOption(
      `previous of machine '${name}' has the name '${previous.name}'. All versions need the same name`,
    )
  }
  if (previous.version !== version - 1) {
    badOption(
      `machine '${name}' has version ${version}, but previous has version ${previous.version}. Each version must be ` +
        'higher by one than the one before it',
    )
  }
}
