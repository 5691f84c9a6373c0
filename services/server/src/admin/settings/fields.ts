// Derives per-node settings from a Zod schema, and parses the values that operators give them in Corosync's
// map or on the command line.
//
// Each property of the schema is a field. Most fields are a single setting, but a record stands for any
// number of settings whose names the operator chooses, such as `tags.disk`.

import type { Setting, SettingValue } from '@quorate/client'
import { convertValue, Shape } from '@quorate/cmap-config/internal'
import { z } from 'zod'

/** Setting values by name. */
export type Values = Readonly<Record<string, SettingValue>>

export interface Field extends Pick<Setting, 'description' | 'isAdvanced' | 'type' | 'default'> {
  readonly isRecord: boolean

  /** Schema of a single value. For a record, this is the schema of its entries. */
  readonly schema: z.core.$ZodType
}

/** Either a valid value, or the reason why the input was rejected. */
export type ParseResult =
  | { readonly value: SettingValue; readonly reason?: undefined }
  | { readonly value?: undefined; readonly reason: string }

const supportedTypes: readonly Setting['type'][] = ['integer', 'number', 'boolean', 'string']

const fieldNamePattern = /^[A-Za-z]\w*$/

/**
 * Returns a schema's fields by name.
 *
 * @param prefix prepended to the names in error messages
 * @throws {TypeError} if a property cannot be used as a setting
 */
export function parseFields(prefix: string, schema: z.ZodObject): Map<string, Field> {
  const fields = new Map<string, Field>()
  for (const [name, property] of Object.entries(schema.shape)) {
    fields.set(name, parseField(prefix, name, property))
  }
  return fields
}

function parseField(prefix: string, name: string, property: z.ZodType): Field {
  const subject = `The setting '${prefix}${name}'`
  if (!fieldNamePattern.test(name)) {
    throw new TypeError(`${subject} must have a name of letters, digits and underscores`)
  }

  const defaultValue = property.safeParse(undefined).data
  if (defaultValue === undefined) {
    throw new TypeError(`${subject} needs a default, as in z.int().default(5)`)
  }

  const unwrapped = property instanceof z.ZodDefault ? property.unwrap() : property
  const isRecord = unwrapped instanceof z.ZodRecord
  const valueSchema = isRecord ? unwrapped.valueType : property

  const { type, description, advanced } = z.toJSONSchema(valueSchema, { unrepresentable: 'any' })
  if (!isSupportedType(type)) {
    throw new TypeError(`${subject} must be a number, a boolean, a string, or a record of these`)
  }

  // Metadata on a record itself takes precedence over the metadata on its entries.
  return {
    description: property.description ?? description ?? '',
    isAdvanced: (property.meta()?.['advanced'] ?? advanced) === true,
    type,
    default: isRecord ? null : (defaultValue as SettingValue),
    isRecord,
    schema: valueSchema,
  }
}

function isSupportedType(type: unknown): type is Setting['type'] {
  return supportedTypes.some((supported) => supported === type)
}

/** Converts `input` the way that `liveConfig` would for a key with this name, and validates the result. */
export function readValue(name: string, schema: z.core.$ZodType, input: SettingValue): ParseResult {
  const { value, reason } = convertValue(name, Shape.of(schema), input)
  if (reason !== undefined) return { reason }

  const { data, error } = z.safeParse(schema, value)
  if (error !== undefined) return { reason: error.issues[0]?.message ?? '' }

  return { value: data as SettingValue }
}

/** Returns why a schema rejects a combination of individually valid values, or `null` if it accepts them. */
export function findConflict(schema: z.ZodObject, values: object): string | null {
  const { error } = schema.safeParse(values)
  return error?.issues[0]?.message ?? null
}
