// Agrees on the versions that a group uses (docs/protocol/versions.md).

import type { Position } from '../../model/entry.ts'
import { type AgreedVersions, diffNames, type Names, noVersions } from '../../model/versions.ts'
import type { PromiseMessage, VersionRange } from '../../wire/messages.ts'
import type { Unable } from '../output.ts'
import type { PrepareResponse } from '../state.ts'
import { lastIndex, shownChain } from './choose-log.ts'

type Abilities = Pick<PromiseMessage, 'protocolVersions' | 'machineVersions'>

/** Returns the versions agreed at `base`, which is the end or the `commit` of some member's log (R5.33). */
export function agreedAt(base: Position, responses: readonly PrepareResponse[]): AgreedVersions {
  for (const { promise } of responses) {
    if (shownChain(promise, base.index) !== base.chain) continue
    if (lastIndex(promise) === base.index) return promise.agreed
    if (promise.commit === base.index) return promise.agreedAtCommit
  }
  return noVersions
}

const includes = ({ lowest, highest }: VersionRange, version: number): boolean =>
  version === 0 || (lowest <= version && version <= highest)

/** Returns `undefined` if the member lacks this version of the machine. */
const namesAt = ({ machineVersions: { lowest, names } }: Abilities, version: number): Names | undefined =>
  names[version - lowest]

/** Returns `undefined` if the member lacks the agreed version, or has the agreed names for it (R5.42). */
const otherNames = (member: Abilities, { machine, names }: AgreedVersions) =>
  diffNames(names, namesAt(member, machine) ?? names)

/** True if a member can run the agreed versions, or if no versions are agreed yet. */
export function canRun(member: Abilities, agreed: AgreedVersions): boolean {
  const { protocolVersions, machineVersions } = member
  if (!includes(protocolVersions, agreed.protocol) || !includes(machineVersions, agreed.machine)) return false
  return otherNames(member, agreed) === undefined
}

/**
 * Describes the members that cannot run `needed`. If several have other names, it shows those of the first.
 */
export function unableFor(
  needed: AgreedVersions,
  members: readonly (Pick<PrepareResponse, 'from'> & { readonly promise: Abilities })[],
): Unable {
  const unable = members.filter(({ promise }) => !canRun(promise, needed))
  const [names] = unable.flatMap(({ promise }) => otherNames(promise, needed) ?? [])
  const { protocol, machine } = needed
  return {
    needed: { protocol, machine },
    nodeids: unable.map(({ from }) => from.nodeid),
    ...(names && { names }),
  }
}

/**
 * Returns the highest version in all ranges. If there is none, returns the version that outdated members
 * need.
 */
export function commonVersion(responses: readonly PrepareResponse[], of: keyof Abilities): number {
  const ranges = responses.map(({ promise }) => promise[of])
  return Math.max(Math.min(...ranges.map(({ highest }) => highest)), ...ranges.map(({ lowest }) => lowest))
}

/** Returns the names that most members have for a version. A report then blames the minority. */
export function commonNames(responses: readonly PrepareResponse[], version: number): Names {
  const lists = responses
    .map(({ promise }) => namesAt(promise, version))
    .filter((names) => names !== undefined)
  const count = (names: Names): number => lists.filter((each) => diffNames(names, each) === undefined).length
  return lists.toSorted((a, b) => count(b) - count(a))[0] ?? []
}
