// The protocol and machine versions that a group runs (docs/protocol/membership.md).
//
// Along with the machine's version, the log records the *names* of its commands, timers, effects and indexes.
// A build with other names for the same version must have changed the machine without raising the version.

/** The versions that a group has agreed to run (R5.33). */
export interface Versions {
  readonly protocol: number
  readonly machine: number
}

/** The protocol versions that this build supports. machine/run/entry-rules.ts says how they differ. */
export const protocolVersions: { readonly lowest: number; readonly highest: number } = {
  lowest: 1,
  highest: 5,
}

/** The sorted names of one machine version, each with its kind, such as `command 'buy'`. */
export type Names = readonly string[]

/** The versions as the log records them (R5.42). */
export interface AgreedVersions extends Versions {
  readonly names: Names
}

/** The versions before the first VIEW entry. */
export const noVersions: AgreedVersions = { protocol: 0, machine: 0, names: [] }

/** How the names in a build differ from those that the group has for the same version. */
export interface NameDifference {
  readonly added: Names
  readonly removed: Names
}

/** Returns `undefined` if the names are equal. */
export function diffNames(groupNames: Names, buildNames: Names): NameDifference | undefined {
  const added = subtract(buildNames, groupNames)
  const removed = subtract(groupNames, buildNames)

  if (added.length === 0 && removed.length === 0) return undefined
  return { added, removed }
}

function subtract(names: Names, excluded: Names): Names {
  const excludedSet = new Set(excluded)
  return names.filter((name) => !excludedSet.has(name))
}

/** Returns a phrase such as `adds command 'refund' and lacks timer 'expire'`. */
export function describeNames({ added, removed }: NameDifference): string {
  const phrases: string[] = []
  if (added.length > 0) phrases.push(`adds ${added.join(', ')}`)
  if (removed.length > 0) phrases.push(`lacks ${removed.join(', ')}`)
  return phrases.join(' and ')
}

/** Returns advice for a machine that was changed without a new version. The caller prepends the verb. */
export const newVersionAdvice = (version: number): string =>
  `version ${version} as it was, and make the change in version ${version + 1}, with the old definition as 'previous'`
