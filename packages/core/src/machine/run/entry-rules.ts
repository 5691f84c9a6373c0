// The rules in which log entries differ, depending on when they were written. An entry must have the same
// result in every build, so each change of behaviour is a field here, and takes effect after a VIEW entry
// (CONTRIBUTING.md, "Change what a log entry does").

import type { GroupId } from '../../model/group.ts'
import { isPrerelease } from '../../model/prerelease.ts'

export interface EntryRules {
  /** Whether a timer that no user caused may start effects beyond `effectsMax` (call-limits.ts). */
  readonly timersExceedEffectsMax: boolean
}

const prerelease: EntryRules = { timersExceedEffectsMax: false }
const protocol1: EntryRules = { ...prerelease, timersExceedEffectsMax: true }

/** Returns the rules for the next entry, given what the last VIEW entry before it has recorded. */
export function findEntryRules({ id }: { readonly id: GroupId | null }): EntryRules {
  return isPrerelease(id) ? prerelease : protocol1
}
