// Compares the versions that the members' builds support. All replicas must apply each entry with the same
// code, so a group agrees on one version of the protocol and one of the state machine, and records them in
// its log (R5.33).
//
// A machine version also includes its names: those of its commands, timers, effects and indexes. Comparing
// them catches a build that has gained a command without declaring a new version (R5.42). See
// docs/protocol/membership.md.

import type { Position } from '../../model/entry.ts'
import type { Process } from '../../model/identity.ts'
import {
  type AgreedVersions,
  diffNames,
  type NameDifference,
  type Names,
  noVersions,
} from '../../model/versions.ts'
import type { PromiseMessage, VersionRange } from '../../wire/messages.ts'
import type { IncompatibleNodes, Obstacle } from '../output.ts'
import { lastIndex, showsEntry } from './choose-log.ts'
import type { PrepareResponse } from './round-state.ts'

/** The versions that a member's build supports. */
type Build = Pick<PromiseMessage, 'protocolVersions' | 'machineVersions'>

interface MemberBuild {
  readonly from: Process
  readonly promise: Build
}

/** Returns the versions in effect at `base`, which is either the end or the `commit` of some member's log. */
export function agreedAt(base: Position, responses: readonly PrepareResponse[]): AgreedVersions {
  for (const { promise } of responses) {
    if (!showsEntry(promise, base)) continue

    if (lastIndex(promise) === base.index) return promise.agreed
    if (promise.commit === base.index) return promise.agreedAtCommit
  }
  return noVersions
}

/** Whether a build can run the agreed versions. Any build can if nothing is agreed yet. */
export function canRun(build: Build, agreed: AgreedVersions): boolean {
  if (!supports(build.protocolVersions, agreed.protocol)) return false
  if (!supports(build.machineVersions, agreed.machine)) return false

  return findNameDifference(build, agreed) === undefined
}

/** Describes the members that cannot run `needed`. If several have different names, it shows the first's. */
export function findIncompatible(needed: AgreedVersions, members: readonly MemberBuild[]): IncompatibleNodes {
  const incompatible = members.filter(({ promise }) => !canRun(promise, needed))
  const report = {
    needed: { protocol: needed.protocol, machine: needed.machine },
    nodeids: incompatible.map(({ from }) => from.nodeid),
  }

  for (const { promise } of incompatible) {
    const names = findNameDifference(promise, needed)
    if (names !== undefined) return { ...report, names }
  }
  return report
}

export function explainIncompatible(needed: AgreedVersions, members: readonly MemberBuild[]): Obstacle {
  return { reason: 'version', ...findIncompatible(needed, members) }
}

/** Returns the best versions for a new group. The caller must still check that every member can run them. */
export function chooseFirstVersions(responses: readonly PrepareResponse[]): AgreedVersions {
  const protocol = commonVersion(responses, 'protocolVersions')
  const machine = commonVersion(responses, 'machineVersions')
  return { protocol, machine, names: commonNames(responses, machine) }
}

/**
 * Returns the highest version that all members support. If their ranges do not overlap, returns the version
 * that the outdated members would have to support.
 */
export function commonVersion(responses: readonly PrepareResponse[], kind: keyof Build): number {
  const ranges = responses.map(({ promise }) => promise[kind])
  const upperBound = Math.min(...ranges.map(({ highest }) => highest))
  const lowerBound = Math.max(...ranges.map(({ lowest }) => lowest))

  return Math.max(upperBound, lowerBound)
}

/** Returns the names that most members have for a version, so that a mismatch is blamed on the minority. */
export function commonNames(responses: readonly PrepareResponse[], version: number): Names {
  const nameLists = responses
    .map(({ promise }) => namesAt(promise, version))
    .filter((names) => names !== undefined)

  const countMatches = (names: Names): number =>
    nameLists.filter((other) => diffNames(names, other) === undefined).length

  const mostCommonFirst = nameLists.toSorted((a, b) => countMatches(b) - countMatches(a))
  return mostCommonFirst[0] ?? []
}

function supports({ lowest, highest }: VersionRange, version: number): boolean {
  const isNothingAgreed = version === 0
  return isNothingAgreed || (lowest <= version && version <= highest)
}

/** Returns a build's names for a machine version, or `undefined` if it lacks that version. */
function namesAt({ machineVersions }: Build, version: number): Names | undefined {
  return machineVersions.names[version - machineVersions.lowest]
}

/** Returns `undefined` if the build has the agreed names, or lacks the agreed version altogether. */
function findNameDifference(build: Build, agreed: AgreedVersions): NameDifference | undefined {
  const names = namesAt(build, agreed.machine)
  return names === undefined ? undefined : diffNames(agreed.names, names)
}
