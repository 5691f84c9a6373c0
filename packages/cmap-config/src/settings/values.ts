// Reads the values of settings from a map or from the shell, where any value may be a string.

import type { SettingValue, SettingValues } from '@quorate/core'
import type { SettingsSection } from '@quorate/core/internal'
import type { CmapValue } from '../cmap/values.ts'
import { convertValue } from '../live-config/convert.ts'
import { hideValues } from '../live-config/problems.ts'
import { Shape } from '../live-config/shape.ts'

/** A new value, as the map or the operator gave it. `undefined` stands for the default. */
export interface Change {
  /** Name of the setting within its section. */
  readonly property: string
  readonly value: SettingValue | undefined
}

export type CurrentSettings = Pick<SettingsSection, 'schema' | 'values'>

export interface CheckedChanges {
  /** The new values that the schema accepts together, converted to their types. */
  readonly valid: SettingValues
  /** The reasons for the others, by property. They do not contain the values. */
  readonly rejected: ReadonlyMap<string, string>
}

export function checkChanges(
  changes: readonly Change[],
  { schema, values }: CurrentSettings,
): CheckedChanges {
  const converted: Record<string, unknown> = {}
  const rejected = new Map<string, string>()
  for (const { property, value: given } of changes) {
    const field = schema?.fields.get(property)
    if (schema === null || field === undefined) {
      rejected.set(property, 'the group runs a version without this setting')
      continue
    }
    const shape = Shape.of(schema.standard).at(property).restrictTo(field.type)
    const { value, reason } = convertValue(property, shape, given ?? field.default)
    if (reason === undefined) converted[property] = value
    else rejected.set(property, reason)
  }
  const merged = schema?.merge(values, converted)
  for (const [property, reason] of merged?.rejected ?? []) {
    rejected.set(property, hideValues(reason, converted))
  }
  const accepted = Object.keys(converted).filter((property) => !rejected.has(property))
  return { valid: pick(merged?.values ?? {}, accepted), rejected }
}

/**
 * Returns whether a value stands for the current one, as `'5m'` does for 300,000, and a missing key for the
 * default.
 */
export const isCurrent = (change: Change, settings: CurrentSettings): boolean =>
  checkChanges([change], settings).valid[change.property] === settings.values[change.property]

export const pick = (values: SettingValues, properties: readonly string[]): SettingValues =>
  Object.fromEntries(Object.entries(values).filter(([property]) => properties.includes(property)))

/**
 * Returns a map's value without its type. Bytes count as text, and so do integers that a number cannot hold.
 */
export function dropType({ value }: CmapValue): SettingValue {
  if (value instanceof Uint8Array) return Buffer.from(value).toString()
  return typeof value !== 'bigint' ? value : Number.isSafeInteger(Number(value)) ? Number(value) : `${value}`
}
