// Converts and validates the values of settings. They come from a map or from the shell, so a number or a
// boolean may arrive as a string.

import type { SettingValue, SettingValues } from '@quorate/core'
import type { SettingsSection } from '@quorate/core/internal'
import type { CmapValue } from '../cmap/values.ts'
import { convertValue } from '../live-config/convert.ts'
import { describeFinalNewline, hideValues } from '../live-config/problems.ts'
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

  /** Why each of the other values was rejected, by property. A reason never contains the value. */
  readonly rejected: ReadonlyMap<string, string>
}

/** Converts each new value to its setting's type, and validates them together with the current values. */
export function checkChanges(
  changes: readonly Change[],
  { schema, values }: CurrentSettings,
): CheckedChanges {
  const converted: Record<string, unknown> = {}
  const rejected = new Map<string, string>()

  for (const { property, value: rawValue } of changes) {
    const field = schema?.fields.get(property)
    if (schema === null || field === undefined) {
      rejected.set(property, 'the group runs a version without this setting')
      continue
    }

    const shape = Shape.of(schema.standard).at(property).restrictTo(field.type)
    const { value, reason } = convertValue(property, shape, rawValue ?? field.default)
    if (reason === undefined) converted[property] = value
    else rejected.set(property, reason)
  }

  const merged = schema?.merge(values, converted)
  for (const [property, reason] of merged?.rejected ?? []) {
    rejected.set(property, hideValues(reason, converted) + describeFinalNewline(converted[property]))
  }

  const accepted = Object.keys(converted).filter((property) => !rejected.has(property))
  return { valid: pick(merged?.values ?? {}, accepted), rejected }
}

/**
 * Returns whether a value stands for the current one, as `'5m'` does for 300,000, and a missing key for the
 * default.
 */
export function isCurrent(change: Change, settings: CurrentSettings): boolean {
  const { valid } = checkChanges([change], settings)
  return valid[change.property] === settings.values[change.property]
}

export function pick(values: SettingValues, properties: readonly string[]): SettingValues {
  return Object.fromEntries(Object.entries(values).filter(([property]) => properties.includes(property)))
}

/** Returns a map's value without its type. Bytes become a string, as do integers too large for a number. */
export function dropType({ value }: CmapValue): SettingValue {
  if (value instanceof Uint8Array) return Buffer.from(value).toString()
  if (typeof value !== 'bigint') return value

  const number = Number(value)
  return Number.isSafeInteger(number) ? number : `${value}`
}
