// The versions that a group runs, and the names that belong to a version of the machine
// (docs/protocol/versions.md).

/** The versions that a group has agreed to run (R5.33). */
export interface Versions {
  readonly protocol: number
  readonly machine: number
}

/** The commands, timers, effects and indexes of one version of a machine, such as `command 'buy'`. Sorted. */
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
export function diffNames(ofGroup: Names, ofProgram: Names): NameDifference | undefined {
  const without = (names: Names, others: ReadonlySet<string>) => names.filter((name) => !others.has(name))
  const added = without(ofProgram, new Set(ofGroup))
  const removed = without(ofGroup, new Set(ofProgram))
  return added.length + removed.length === 0 ? undefined : { added, removed }
}

/** Returns a phrase such as `adds command 'refund' and lacks timer 'expire'`. */
export function describeNames({ added, removed }: NameDifference): string {
  const phrase = (verb: string, names: Names) => (names.length === 0 ? [] : `${verb} ${names.join(', ')}`)
  return [phrase('adds', added), phrase('lacks', removed)].flat().join(' and ')
}

/** The advice for a definition that was changed without a new version. */
export const newVersionAdvice = (version: number): string =>
  `version ${version} as it was, and make the change in version ${version + 1}, with the old definition as 'previous'`
