// Reads the values of settings from a map or from the shell, where any value may be a string.

import { inspect } from 'node:util'
import type { SettingField, SettingValue } from '@quorate/core'
import { durationForm, parseDuration, parseSize } from '@quorate/lease/internal'
import type { CmapValue } from '../cmap/values.ts'
import { otherReadings } from '../live-config/schema.ts'

/** Converts a value to the type of its setting. If that is impossible, returns it as it is, for the schema to reject. */
export function convertValue(name: string, field: SettingField, given: SettingValue): SettingValue {
  const readings = [given, parseUnit(name, given), ...otherReadings(given)]
  return (readings.find((each) => typeof each === typeof field.default) ?? given) as SettingValue
}

/**
 * Returns the number for a string with a unit, such as `5m` or `2GiB`; `undefined` if the setting has no such unit. The
 * name of a setting says whether it is a duration or a size.
 */
export function parseUnit(name: string, value: unknown): number | undefined {
  // A bare number already has the unit of the name.
  if (typeof value !== 'string' || !/[a-z]/i.test(value)) return undefined
  const words = name.slice(name.lastIndexOf('.') + 1).split(/(?=[A-Z])/)
  if (words.includes('Ms')) return durationForm.test(value) ? parseDuration(value) : undefined
  const bytes = words.some((word) => /^(bytes|size)$/i.test(word)) ? parseSize(value) : Number.NaN
  return Number.isNaN(bytes) ? undefined : bytes
}

/** Returns a map's value without its type. Bytes count as text, and so do integers that a number cannot hold. */
export function dropType({ value }: CmapValue): SettingValue {
  if (value instanceof Uint8Array) return Buffer.from(value).toString()
  return typeof value !== 'bigint' ? value : Number.isSafeInteger(Number(value)) ? Number(value) : `${value}`
}

/** Formats a value for a message. */
export const formatValue = (value: unknown): string => inspect(value, { maxStringLength: 100 })

/** @param value `undefined` stands for the default */
export const describeRejection = (name: string, value: SettingValue | undefined, reason: string): string =>
  `${name} cannot ${value === undefined ? 'return to its default' : `be ${formatValue(value)}`}: ${reason}`
