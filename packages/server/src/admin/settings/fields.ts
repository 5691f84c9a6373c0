// The settings of one node that a schema describes, and how their values are read from a map or from the
// shell.

import type { Setting, SettingValue } from '@quorate/client'
import { convertValue, Shape } from '@quorate/cmap-config/internal'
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

/** A value that a schema accepts, or the reason why it does not. */
export type Reading =
  | { readonly value: SettingValue; readonly reason?: undefined }
  | { readonly value?: undefined; readonly reason: string }

/** Converts a value as `liveConfig` does for a key of this name, and validates it. */
export function readValue(name: string, schema: z.core.$ZodType, given: SettingValue): Reading {
  const { value, reason } = convertValue(name, Shape.of(schema), given)
  if (reason !== undefined) return { reason }
  const { data, error } = z.safeParse(schema, value)
  return error === undefined ? { value: data as SettingValue } : { reason: error.issues[0]?.message ?? '' }
}

/** Returns the reason why a schema rejects values that are valid one by one; `null` if it accepts them. */
export const findConflict = (schema: z.ZodObject, values: object): string | null =>
  schema.safeParse(values).error?.issues[0]?.message ?? null
