// Decides what becomes of a pending change: a new value in this node's map that the group has not accepted
// yet. "Rule N" refers to the list under "Which value wins" in docs/framework/settings.md.
//
// The hard part is that a map can lag behind the group, because its node was paused, stopped or cut off. The
// group therefore counts the changes to each setting, and this node remembers what the count was when its map
// last matched the group's value. If the count has moved on since then, the pending change may be older than
// the group's value, and submitting it could undo a later change.

import type { SettingRecord } from '@quorate/core'
import type { ChangeSource } from './local-map.ts'
import { type Change, type CurrentSettings, isCurrent } from './values.ts'

/** The group's settings at one moment. */
export interface GroupSettings extends CurrentSettings {
  /** The count and origin of the changes to each property; `undefined` if it was never changed. */
  readonly records: Readonly<Record<string, SettingRecord | undefined>>
}

export interface PendingChange extends Change {
  source: ChangeSource

  /** The change count that the setting must still have for this change to apply. */
  baseCount: number

  /** When to give up if the group cannot commit, so that the change never takes effect much later. */
  readonly expiresAtMs: number

  /**
   * - `retried`: an earlier attempt failed without applying anything.
   * - `unconfirmed`: an earlier attempt has an unknown outcome, so its command may still be applied.
   */
  attempt: 'first' | 'retried' | 'unconfirmed'

  /** Why the value was rejected, and the settings that it was checked against; `null` if it was not. */
  rejection: { readonly reason: string; readonly group: GroupSettings } | null
}

/**
 * - `submit`: the change may be submitted to the group.
 * - `unnecessary`: the group already has this value, or has no such setting.
 * - `ignored`: the value was found at startup, but the group has already changed the setting.
 * - `overtaken`: the map missed another change to the setting.
 */
export type Decision = 'submit' | 'unnecessary' | 'ignored' | 'overtaken'

export function decideChange(change: PendingChange, group: GroupSettings, ownNodeid: number): Decision {
  const { property, source, attempt, rejection } = change

  // If the setting exists only in a later version, its key is read again when the group switches.
  if (!group.schema?.fields.has(property)) return 'unnecessary'
  if (isCurrent(change, group)) return 'unnecessary'

  // Rule 4: a key found at startup may be of any age, so it applies only if the setting was never changed.
  const count = changeCountOf(group, property)
  if (source === 'start') return count === 0 ? 'submit' : 'ignored'

  // Rule 2: a `corosync-cmapctl` change is visible only on this node, so a fresh one cannot be a late copy of
  // something that the group has already seen, and it may override any earlier change.
  const isFresh = source === 'map' && attempt === 'first' && rejection === null

  // The map cannot have missed a change that came from itself. Such a change names no operator in `by`.
  const origin = group.records[property]?.origin
  const followsOwnChange = origin?.by === null && origin.node === ownNodeid

  const isUpToDate = isFresh || followsOwnChange || count === change.baseCount
  return isUpToDate ? 'submit' : 'overtaken'
}

export function changeCountOf(group: GroupSettings, property: string): number {
  return group.records[property]?.count ?? 0
}

/** Keys found at startup never expire, and neither do rejected values, which stay in the map (rule 6). */
export function hasExpired(change: PendingChange, nowMs: number): boolean {
  if (change.source === 'start' || change.rejection !== null) return false
  return nowMs >= change.expiresAtMs
}

/**
 * Returns the combinations of changes to try, in order. The first contains all changes, because some values
 * are valid only together. Since one bad value must not block the others (rule 6), the following ones leave
 * out the values that were rejected before, then each value in turn, and finally contain one value each.
 */
export function listBatches(changes: readonly PendingChange[]): (readonly PendingChange[])[] {
  const singles = changes.map((change) => [change])
  if (changes.length <= 1) return singles

  const neverRejected = changes.filter(({ rejection }) => rejection === null)
  const allButOne = changes.map((omitted) => changes.filter((change) => change !== omitted))
  const subsets = [neverRejected, ...allButOne].filter(({ length }) => length > 1 && length < changes.length)

  return [changes, ...subsets, ...singles]
}
