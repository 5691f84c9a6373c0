// The group counts the changes of each setting, and remembers where the last one came from. A change can name
// the count that it expects, so that it applies at most once and never undoes a later change
// (docs/guides/configuration.md, rules 1 and 2).

import type { MetadataRecords } from './metadata.ts'

/** Where a change of a setting came from. */
export interface SettingOrigin {
  /** `default` if the change restored the default, whoever made it. */
  readonly source: 'default' | 'command' | 'map' | 'file'
  /** Name of the identity; `null` if the change came from Corosync's map or file. */
  readonly by: string | null
  /** The node on which the change was made. */
  readonly node: number
  /** Time of day on that node, in milliseconds since 1970. */
  readonly atMs: number
}

/** Exists once a setting has been changed. */
export interface SettingRecord {
  /** Number of changes. It includes those by a migration, and those that set the same value again. */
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

/** Returns the key in the metadata for the record of a setting, `NAME` or `PART.NAME`. */
export const settingRecordKey = (name: string): string => `setting/${name}`

/** Returns the records of these settings after a change; `null` if one of them lacks its expected count. */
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
 * Counts a change of these settings in the metadata. Returns false, and changes nothing, if one lacks its
 * expected count.
 *
 * @param prefix empty, or `PART.`
 */
export function countChange(
  metadata: MetadataRecords,
  prefix: string,
  names: readonly string[],
  details: Readonly<Record<string, SettingDetails>> = {},
): boolean {
  const toKey = (name: string): string => settingRecordKey(prefix + name)
  const records = advanceRecords(names, details, (name) =>
    JSON.parse(metadata.encoded.get(toKey(name)) ?? '{}'),
  )
  for (const [name, record] of Object.entries(records ?? {})) {
    metadata.force(toKey(name), JSON.stringify(record))
  }
  return records !== null
}
