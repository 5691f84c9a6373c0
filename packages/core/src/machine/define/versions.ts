// The versions of a machine. Each definition refers to its predecessor as `previous`, so a build contains a
// chain of versions, of which the group runs one at a time (docs/protocol/membership.md).
//
// Two builds must agree on what a version number means. To catch a definition that was changed without a new
// version, replicas compare the version's "names": a sorted list of its commands, timers, effects, settings
// and indexes (R5.42).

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

const namesCache = new WeakMap<Machine, Names>()

/** Returns the versions that a build with this machine can run, oldest first. */
export function listVersions(machine: Machine): readonly Machine[] {
  return machine.previous === undefined ? [machine] : [...listVersions(machine.previous), machine]
}

export function lowestVersion(machine: Machine): number {
  return machine.previous === undefined ? machine.version : lowestVersion(machine.previous)
}

/** Returns the definition of `version`. Version 0 stands for a new group, which starts with `machine`. */
export function findVersion(machine: Machine, version: number): Machine {
  if (version === 0 || version === machine.version) return machine

  if (machine.previous === undefined) {
    throw new RangeError(`This build has no version ${version} of machine '${machine.name}'`)
  }
  return findVersion(machine.previous, version)
}

/** Returns whether upgrading from `version` to `machine` runs at least one `migrate` function. */
export function migratesFrom(machine: Machine, version: number): boolean {
  if (version >= machine.version || machine.previous === undefined) return false
  return machine.functions.migrate !== undefined || migratesFrom(machine.previous, version)
}

/**
 * Returns the names of this version (R5.42). The first call runs `initial`, which defines the indexes.
 *
 * @throws {QuorateError} `MachineFailed` if `initial` throws
 */
export function listNames(machine: Machine): Names {
  const cached = namesCache.get(machine)
  if (cached !== undefined) return cached

  const { reducers, timers, effects } = machine.functions
  const indexes = callInitial(machine, () => machine.open().listIndexes())
  const names = [
    ...labelNames('command', reducers.keys()),
    ...labelNames('timer', timers.keys()),
    ...labelNames('effect', effects.keys()),
    ...describeSettings(machine),
    ...labelNames('index', indexes),
  ].sort()

  namesCache.set(machine, names)
  return names
}

function labelNames(kind: string, names: Iterable<string>): string[] {
  return [...names].map((name) => `${kind} '${name}'`)
}

/**
 * Describes the settings of a machine and of its parts. The defaults are included because each replica reads
 * them from its own build, so builds with different defaults would diverge.
 */
function describeSettings(machine: Machine & Partial<Pick<CombinedMachine, 'parts'>>, prefix = ''): string[] {
  const defaults = Object.entries(machine.settings?.defaults ?? {})
  const descriptions = defaults.map(
    ([name, value]) => `setting '${prefix}${name}' with the default ${JSON.stringify(value)}`,
  )

  for (const [partName, part] of Object.entries(machine.parts ?? {})) {
    descriptions.push(...describeSettings(part, `${partName}.`))
  }
  return descriptions
}

/** Runs code that calls the machine's `initial`, and attributes any error to that function. */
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
 * Checks that this build defines the stored version with the same names as the stored data (R5.42). The
 * caller must already have checked that the build supports that version.
 *
 * @throws {QuorateError} `MachineChanged` if the names differ
 */
export function checkNames(machine: Machine, { machine: version, names }: AgreedVersions): void {
  if (version === 0) return

  const difference = diffNames(names, listNames(findVersion(machine, version)))
  if (difference === undefined) return

  throw new QuorateError(
    'MachineChanged',
    `The stored data has another definition of version ${version} of machine '${machine.name}': this build ` +
      `${describeNames(difference)}. Restore ${newVersionAdvice(version)}`,
  )
}

export function isMachine(value: unknown): value is Machine {
  return typeof (value as Partial<Machine> | null | undefined)?.open === 'function'
}

/**
 * Checks a machine's name and version, and that `previous`, if present, is its direct predecessor.
 *
 * @throws {QuorateError} `BadOption` if any of them is invalid
 */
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
