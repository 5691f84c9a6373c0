// The versions of a machine. Each definition names the one before it as `previous`, so a program has a chain of them.
// The group runs one of these definitions at a time (docs/protocol.md, "Versions").

import { inspect } from 'node:util'
import { badOption } from '../errors.ts'
import type { Machine } from './define-machine.ts'

/** Returns the versions that a program with this machine can run, the oldest first. */
export function listVersions(machine: Machine): readonly Machine[] {
  return machine.previous === undefined ? [machine] : [...listVersions(machine.previous), machine]
}

export const lowestVersion = (machine: Machine): number =>
  machine.previous === undefined ? machine.version : lowestVersion(machine.previous)

/** Returns the definition with this version. For 0, returns `machine`, with which a new group begins. */
export function findVersion(machine: Machine, version: number): Machine {
  if (version === 0 || version === machine.version) return machine
  if (machine.previous === undefined)
    throw new RangeError(`This program has no version ${version} of machine '${machine.name}'`)
  return findVersion(machine.previous, version)
}

/** Returns whether a `migrate` lies between an older version and `machine`. */
export function migratesFrom(machine: Machine, version: number): boolean {
  if (version >= machine.version || machine.previous === undefined) return false
  return machine.functions.migrate !== undefined || migratesFrom(machine.previous, version)
}

export const isMachine = (value: unknown): value is Machine =>
  typeof (value as Partial<Machine> | null | undefined)?.open === 'function'

/** @throws {QuorateError} `BadOption`: the name, the version or `previous` is wrong */
export function checkVersions(name: string, version: number, previous: unknown): void {
  if (typeof name !== 'string' || name === '') badOption('a machine needs a name')
  if (!Number.isSafeInteger(version) || version < 1)
    badOption(`the version of machine '${name}' must be a positive integer (got ${inspect(version)})`)
  if (previous === undefined) return
  if (!isMachine(previous))
    badOption(`previous of machine '${name}' must be a machine (got ${inspect(previous, { depth: 0 })})`)
  if (previous.name !== name)
    badOption(
      `previous of machine '${name}' has the name '${previous.name}'. All versions need the same name`,
    )
  if (previous.version !== version - 1)
    badOption(
      `machine '${name}' has version ${version}, but previous has version ${previous.version}. Each version must be ` +
        'higher by one than the one before it',
    )
}
