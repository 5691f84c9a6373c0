// For each setting, the group records in its metadata how often the setting has changed and where the last
// change came from. The count works like a version in optimistic locking: a change that states the count it
// expects is applied at most once, and can never undo a later change (docs/framework/settings.md, rules 1
// and 2).

import type { MetadataRecords } from './metadata.ts'

/** Where a change of a setting came from. */
export interface SettingOrigin {
  /** How the change was made. Any change that restores the default is reported as `default`. */
  readonly source: 'default' | 'command' | 'map' | 'file'

  /** Name of the identity that made the change, or `null` if it came from Corosync's map or file. */
  readonly by: string | null

  /** The node on which the change was made. */
  readonly node: number

  /** Time of day on that node, in milliseconds since 1970. */
  readonly atMs: number
}

/** The group's knowledge of a setting's changes. A setting that was never changed has no record. */
export interface SettingRecord {
  /** Number of changes, including those made by a migration and those that set the same value again. */
  readonly count: number

  /** Origin of the last change. Missing if the application or a migration made it. */
  readonly origin?: SettingOrigin | undefined
}

/** The origin and the expected count of one setting in a change. */
export interface SettingDetails {
  readonly origin?: SettingOrigin

  /** The whole change applies only if the setting has this count. A setting that was never changed has 0. */
  readonly expectedCount?: number
}

/** Returns the metadata key of a setting's record. In a combined machine, `name` is `PART.NAME`. */
export const settingRecordKey = (name: string): string => `setting/${name}`

/** Computes the named settings' records after a change. Returns `null` if an expected count differs. */
export function advanceRecords(
  names: readonly string[],
  details: Readonly<Record<string, SettingDetails>>,
  findRecord: (name: string) => SettingRecord | undefined,
): Record<string, SettingRecord> | null {
  const records: Record<string, SettingRecord> = {}

  for (const name of names) {
    const count = findRecord(name)?.count ?? 0
    const { origin, expectedCount = count } = details[name] ?? {}
    if (expectedCount !== count) return null

    records[name] = { count: count + 1, origin }
  }
  return records
}

/**
 * Records a change to these settings. If an expected count differs, records nothing and returns false.
 *
 * @param prefix `PART.` for the settings of a combined machine's part, or an empty string
 */
export function recordSettingsChange(
  metadata: MetadataRecords,
  prefix: string,
  names: readonly string[],
  details: Readonly<Record<string, SettingDetails>> = {},
): boolean {
  const records = advanceRecords(names, details, (name) => readRecord(metadata, prefix + name))
  if (records === null) return false

  for (const [name, record] of Object.entries(records)) {
    metadata.force(settingRecordKey(prefix + name), JSON.stringify(record))
  }
  return true
}

function readRecord(metadata: MetadataRecords, name: string): SettingRecord | undefined {
  const json = metadata.encoded.get(settingRecordKey(name))
  return json === undefined ? undefined : JSON.parse(json)
}
