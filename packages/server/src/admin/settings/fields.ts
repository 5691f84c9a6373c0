// The settings of one node that a schema describes, and how their values are read from a map or from the shell.

import type { Setting, SettingValue } from '@quorate/client'
import { otherReadings, parseUnit } from '@quorate/cmap-config/internal'
import { z } from 'zod'

/** A value for each setting of a schema. */
export type Values = Readonly<Record<string, SettingValue>>

/** One property of a schema. */
export interface Field extends Pick<Setting, 'description' | 'isAdvanced' | 'type' | 'default'> {
  /** True for a record. Each of its entries is a setting, whose name the operator chooses. */
  readonly isRecord: boolean
  /** Schema of one value. */
  readonly schema: z.core.$ZodType
}

const types: readonly unknown[] = ['integer', 'number', 'boolean', 'string'] satisfies Setting['type'][]

/**
 * Returns the properties of a schema by name.
 *
 * @param prefix starts the names in error messages
 * @throws {TypeError} a property cannot be a setting; the message says why
 */
export function listFields(prefix: string, schema: z.ZodObject): Map<string, Field> {
  const fields = Object.entries(schema.shape).map(([name, property]: [string, z.ZodType]) => {
    const fail = (problem: string): never => {
      throw new TypeError(`The setting '${prefix}${name}' ${problem}`)
    }
    if (!/^[A-Za-z]\w*$/.test(name)) fail('must have a name of letters, digits and underscores')
    const { data: initial } = property.safeParse(undefined)
    if (initial === undefined) fail('needs a default, as in z.int().default(5)')
    const inner = property instanceof z.ZodDefault ? property.unwrap() : property
    const isRecord = inner instanceof z.ZodRecord
    const single = isRecord ? inner.valueType : property
    const { type, description, advanced } = z.toJSONSchema(single, { unrepresentable: 'any' })
    if (!types.includes(type)) fail('must be a number, a boolean, a string, or a record of these')
    const field: Field = {
      description: property.description ?? description ?? '',
      isAdvanced: (property.meta()?.['advanced'] ?? advanced) === true,
      type: type as Field['type'],
      default: isRecord ? null : (initial as SettingValue),
      isRecord,
      schema: single,
    }
    return [name, field] as const
  })
  return new Map(fields)
}

export const isNumber = (field: Field | undefined): boolean =>
  field?.type === 'integer' || field?.type === 'number'

/** A value that a schema accepts, or the reason why it does not. */
export type Reading =
  | { readonly value: SettingValue; readonly reason?: undefined }
  | { readonly value?: undefined; readonly reason: string }

/** Reads a value by the rules of `liveConfig`: text may stand for a number or a boolean. */
export function readValue(schema: z.core.$ZodType, given: SettingValue): Reading {
  const issues: z.core.$ZodIssue[] = []
  for (const each of [given, ...otherReadings(given)]) {
    const { data, error } = z.safeParse(schema, each)
    if (error === undefined) return { value: data as SettingValue }
    issues.push(...error.issues)
  }
  // The issue of a reading with the right type is the most helpful one.
  return { reason: (issues.find(({ code }) => code !== 'invalid_type') ?? issues[0])?.message ?? '' }
}

/** Like `readValue`, but a duration or size may have a unit. */
export const readSetting = (name: string, field: Field, given: SettingValue): Reading =>
  readValue(field.schema, (isNumber(field) ? parseUnit(name, given) : undefined) ?? given)

/** Returns the reason why a schema rejects values that are valid one by one; `null` if it accepts them. */
export const findConflict = (schema: z.ZodObject, values: object): string | null =>
  schema.safeParse(values).error?.issues[0]?.message ?? null
