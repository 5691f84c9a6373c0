// The rules in which log entries differ, depending on when they were written. An entry must have the same
// result in every build, so each change of behaviour is a field here, and takes effect after a VIEW entry
// (CONTRIBUTING.md, "Change what a log entry does").

import type { GroupId } from '../../model/group.ts'
import { isPrerelease } from '../../model/prerelease.ts'
import type { Versions } from '../../model/versions.ts'

export interface EntryRules {
  /** Whether a timer that no user caused may start effects beyond `effectsMax` (call-limits.ts). */
  readonly timersExceedEffectsMax: boolean

  /** Whether `Date.now` and `Math.random` are deterministic while the guard is off (substitutes.ts). */
  readonly substitutesGlobals: boolean

  /** Whether a write to a Date of the state fails its call while the guard is off (mutable-values.ts). */
  readonly dateWritesFail: boolean

  /** Whether a write to an object such as `Object.prototype` fails its call (shared-objects.ts). */
  readonly sharedWritesFail: boolean

  /** Whether an index function can neither change a row's Date nor read the clock (index-calls.ts). */
  readonly isolatesIndexFunctions: boolean

  /** Whether a cron timer that is scheduled again without a change keeps its pending times (when.ts). */
  readonly cronKeepsPlace: boolean

  /** Whether an effect stores when it started, from which its id is derived (effects/effect-id.ts). */
  readonly effectsHaveStartTimes: boolean

  /** Whether drafts come from a private copy of immer, in production mode (drafts.ts). */
  readonly usesPrivateImmer: boolean

  /** Whether ids and random numbers derive from the group's secret (secret.ts). */
  readonly idsAreSecret: boolean

  /** Whether the state shares no object between two places, like a restored one (state-tree.ts). */
  readonly stateIsTree: boolean

  /** Whether `Temporal.Now` is deterministic while the guard is off (substitutes.ts). */
  readonly substitutesTemporal: boolean

  /** The guard has the traps whose `since` is at most this protocol version (built-ins.ts). */
  readonly trapsVersion: number

  /** Whether a command fails if its timer would not do what it asks for (schedule-check.ts). */
  readonly checksSchedules: boolean

  /** Whether `ctx.schedule` takes a `Temporal.Instant` in place of a Date (when.ts). */
  readonly schedulesTakeInstants: boolean

  /** Whether a cron timer records which rules of its time zone its times follow (cron/zone-rules.ts). */
  readonly cronFollowsZoneRules: boolean

  /** How long after its due time a lease expires, because the members' clocks differ (R11.15). */
  readonly leaseMarginMs: number
}

const prerelease: EntryRules = {
  timersExceedEffectsMax: false,
  substitutesGlobals: false,
  dateWritesFail: false,
  sharedWritesFail: false,
  isolatesIndexFunctions: false,
  cronKeepsPlace: false,
  effectsHaveStartTimes: false,
  usesPrivateImmer: false,
  idsAreSecret: false,
  stateIsTree: false,
  substitutesTemporal: false,
  trapsVersion: 1,
  checksSchedules: false,
  schedulesTakeInstants: false,
  cronFollowsZoneRules: false,
  leaseMarginMs: 0,
}
const protocol1: EntryRules = { ...prerelease, timersExceedEffectsMax: true }
const protocol2: EntryRules = {
  ...protocol1,
  substitutesGlobals: true,
  dateWritesFail: true,
  sharedWritesFail: true,
  isolatesIndexFunctions: true,
}
const protocol3: EntryRules = { ...protocol2, cronKeepsPlace: true, effectsHaveStartTimes: true }
const protocol4: EntryRules = {
  ...protocol3,
  usesPrivateImmer: true,
  idsAreSecret: true,
  stateIsTree: true,
  substitutesTemporal: true,
  trapsVersion: 4,
  checksSchedules: true,
  schedulesTakeInstants: true,
  cronFollowsZoneRules: true,
}
const protocol5: EntryRules = { ...protocol4, leaseMarginMs: 500 }

/** Returns the rules for the entries that follow a VIEW entry with this group id and these versions. */
export function findEntryRules(id: GroupId | null, { protocol }: Versions): EntryRules {
  if (isPrerelease(id)) return prerelease
  if (protocol < 2) return protocol1
  if (protocol < 3) return protocol2
  if (protocol < 4) return protocol3
  return protocol < 5 ? protocol4 : protocol5
}
