// Wraps the Standard Schema with which a machine declares its settings. The schema determines which settings
// exist, what their defaults are, and which values are valid.
//
// A schema may contain cross-field rules such as `low <= high`, so a setting is never validated in isolation.
// Every change is combined with the values of the other settings, and the schema sees the complete object.

import { inspect, isDeepStrictEqual, types } from 'node:util'
import type { StandardJSONSchemaV1, StandardSchemaV1 } from '@standard-schema/spec'
import { badOption } from '../../../errors.ts'
import { isDeterministic } from '../../run/machine-failure.ts'
import type { Schema } from '../input-schemas.ts'

export type SettingValue = number | boolean | string

/** Values of settings, by name. */
export type SettingValues = Readonly<Record<string, SettingValue>>

/** One setting, as its schema describes it. */
export interface SettingField {
  readonly type: 'integer' | 'number' | 'boolean' | 'string'
  readonly default: SettingValue

  /** The values of an enum; empty for other settings. */
  readonly choices: readonly SettingValue[]

  /** The description from the schema, or an empty string. */
  readonly description: string

  /** True if the JSON Schema has `advanced: true`, which zod's `.meta()` can add. */
  readonly isAdvanced: boolean
}

/** The result of `SettingsSchema.merge`. */
export interface MergedSettings {
  /** A valid value for each setting; frozen, and sorted by name. */
  readonly values: SettingValues

  /** The changes that were left out, each with the reason. */
  readonly rejected: ReadonlyMap<string, string>
}

type UncheckedValues = Readonly<Record<string, unknown>>

interface Issue {
  /** The setting at fault, or `null` if the issue concerns the object as a whole. */
  readonly name: string | null

  readonly message: string
}

type Validation =
  { readonly values: SettingValues; readonly issues?: undefined } | { readonly issues: readonly Issue[] }

/** A setting that was reset to its default because a new version does not accept its value. */
export interface ResetSetting {
  /** `NAME`, or `PART.NAME` in a combined machine. */
  readonly name: string

  readonly before: SettingValue
  readonly value: SettingValue

  /** The message with which the new schema rejected the old value. */
  readonly reason: string
}

/** The JSON Schema keywords that we read from the description of one setting. */
interface JsonSchemaProperty {
  readonly type?: unknown
  readonly description?: string
  readonly advanced?: unknown
  readonly enum?: SettingValue[]
}

const settingNamePattern = /^[A-Za-z]\w*$/

const notAnObjectMessage =
  'settings must be a Standard Schema of an object, such as z.object({ step: z.int().default(1) })'

const unstableValueMessage =
  'the schema changes the value each time it validates it. Remove the transform, and convert the value where you use it'

const schemaFailure: Validation = {
  issues: [{ name: null, message: 'the schema is asynchronous, or has thrown an error' }],
}

/** The `settings` of one version of a machine. */
export class SettingsSchema {
  /** The schema that the machine declared. */
  readonly standard: Schema

  /** The settings, sorted by name. */
  readonly fields: ReadonlyMap<string, SettingField>

  readonly defaults: SettingValues

  /** @throws {QuorateError} `BadOption` if the schema is not suitable for settings */
  constructor(standard: Schema) {
    if (typeof standard?.['~standard']?.validate !== 'function') badOption(notAnObjectMessage)

    this.standard = standard
    this.fields = listFields(standard)
    this.defaults = this.#buildValues((name) => this.fields.get(name)?.default)

    const revalidated = validate(standard, this.defaults)
    if (revalidated.issues !== undefined) {
      badOption(`the defaults of settings are not valid: ${describeIssues(revalidated.issues)}`)
    }

    const unstableName = this.#findDifference(this.defaults, revalidated.values)
    if (unstableName !== undefined) badOption(`settings.${unstableName}: ${unstableValueMessage}`)
  }

  /**
   * Applies changes to a valid set of values, leaving out the changes that the schema rejects. If the
   * remaining changes together break a cross-field rule, all of them are left out.
   *
   * @param changes the new values, where `undefined` restores the default
   */
  merge(before: SettingValues, changes: UncheckedValues): MergedSettings {
    const rejected = new Map<string, string>()
    for (const name of Object.keys(changes)) {
      if (!this.fields.has(name)) rejected.set(name, 'there is no such setting')
    }

    const validateChanges = (names: readonly string[]): Validation => {
      const values = this.#buildValues((name) => (names.includes(name) ? changes[name] : before[name]))
      return this.#validateForStorage(values)
    }

    // Each pass either succeeds or rejects at least one more change.
    for (;;) {
      const remaining = Object.keys(changes).filter((name) => !rejected.has(name))
      if (remaining.length === 0) return { values: before, rejected }

      const result = validateChanges(remaining)
      if (result.issues === undefined) return { values: result.values, rejected }

      // A cross-field rule may report its issue on a setting whose change would be valid on its own.
      const { issues } = result
      const invalidAlone = remaining
        .filter((name) => findIssue(issues, name) !== undefined)
        .filter((name) => validateChanges([name]).issues !== undefined)

      const culprits = invalidAlone.length > 0 ? invalidAlone : remaining
      for (const name of culprits) {
        rejected.set(name, findIssue(issues, name)?.message ?? describeIssues(issues))
      }
    }
  }

  /** Keeps as many values of another version as this one accepts. All other settings get their defaults. */
  carryOver(old: UncheckedValues): MergedSettings {
    const knownEntries = Object.entries(old).filter(([name]) => this.fields.has(name))
    const merged = this.merge(this.defaults, Object.fromEntries(knownEntries))
    const rejected = new Map(merged.rejected)
    let { values } = merged

    // One broken cross-field rule must not reset unrelated settings, so retry the rejected values one at a
    // time. Restoring one value can make another valid, which is why we repeat until a pass restores nothing.
    for (;;) {
      const rejectedBefore = rejected.size
      for (const name of rejected.keys()) {
        const retry = this.merge(values, { [name]: old[name] })
        values = retry.values
        if (retry.rejected.size === 0) rejected.delete(name)
      }

      if (rejected.size === rejectedBefore) return { values, rejected }
    }
  }

  /**
   * Converts another version's values to this version's shape without validating them. A setting gets its
   * default if the old value is missing or has a different type.
   */
  fitShape(old: UncheckedValues): SettingValues {
    return this.#buildValues((name) => {
      const hasSameType = typeof old[name] === typeof this.defaults[name]
      return hasSameType ? old[name] : undefined
    })
  }

  /** Runs the schema, and checks that its output is safe to store. */
  #validateForStorage(values: SettingValues): Validation {
    const result = validate(this.standard, values)
    if (result.issues !== undefined) return result

    for (const [name, field] of this.fields) {
      const value = result.values[name]
      if (!isSettingValue(value) || typeof value !== typeof field.default) {
        return { issues: [{ name, message: `it must be a ${typeof field.default}` }] }
      }
    }

    // Every later change validates the stored values again, so the schema must leave its output unchanged.
    const revalidated = validate(this.standard, result.values)
    if (revalidated.issues !== undefined) return revalidated

    const unstableName = this.#findDifference(result.values, revalidated.values)
    if (unstableName !== undefined) return { issues: [{ name: unstableName, message: unstableValueMessage }] }

    return { values: this.#buildValues((name) => result.values[name]) }
  }

  /** Returns the name of the first setting whose values differ. */
  #findDifference(a: UncheckedValues, b: UncheckedValues): string | undefined {
    return [...this.fields.keys()].find((name) => !isDeepStrictEqual(a[name], b[name]))
  }

  /**
   * Builds a frozen object with every setting, using the default where `lookUp` returns `undefined`. The keys
   * are sorted, because states must be identical even if builds declare their settings in different orders.
   */
  #buildValues(lookUp: (name: string) => unknown): SettingValues {
    const entries = [...this.fields].map(([name, field]) => {
      const value = lookUp(name)
      return [name, value === undefined ? field.default : value]
    })
    return Object.freeze(Object.fromEntries(entries))
  }
}

function isSettingValue(value: unknown): value is SettingValue {
  return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)
}

function findIssue(issues: readonly Issue[], name: string): Issue | undefined {
  return issues.find((issue) => issue.name === name)
}

function describeIssues(issues: readonly Issue[]): string {
  return issues.map(({ name, message }) => (name === null ? message : `${name}: ${message}`)).join('; ')
}

/** Runs a schema. An exception becomes an issue, unless other replicas might not get the same exception. */
function validate(schema: Schema, values: UncheckedValues): Validation {
  let result: ReturnType<StandardSchemaV1.Props['validate']>
  try {
    result = schema['~standard'].validate({ ...values })
  } catch (error) {
    if (!isDeterministic(error)) throw error
    return schemaFailure
  }

  if (types.isPromise(result)) {
    // zod returns a rejected promise if a check throws. Left unhandled, it would crash the process.
    result.catch(() => {})
    return schemaFailure
  }

  if (result.issues !== undefined) return { issues: result.issues.map(toIssue) }
  return { values: result.value as SettingValues }
}

function toIssue({ message, path = [] }: StandardSchemaV1.Issue): Issue {
  const [segment] = path
  if (segment === undefined) return { name: null, message }

  const key = typeof segment === 'object' ? segment.key : segment
  return { name: String(key), message }
}

/** Discovers a schema's settings by validating an empty object, which yields their defaults. */
function listFields(schema: Schema): Map<string, SettingField> {
  const defaults = validate(schema, {})
  if (defaults.issues !== undefined) {
    const { name, message } = defaults.issues[0] as Issue
    if (name === null) badOption(`${notAnObjectMessage}, and accept {}: ${message}`)
    throwMissingDefault(name)
  }

  const properties = readJsonSchema(schema)
  const names = Object.keys({ ...properties, ...defaults.values }).sort()
  return new Map(
    names.map((name) => [name, createField(name, defaults.values[name], properties[name] ?? {})]),
  )
}

function createField(name: string, defaultValue: unknown, property: JsonSchemaProperty): SettingField {
  if (!settingNamePattern.test(name)) {
    badOption(`settings.${name} needs a name of letters, digits and underscores, with a letter in front`)
  }
  if (defaultValue === undefined) throwMissingDefault(name)
  if (!isSettingValue(defaultValue)) {
    badOption(`settings.${name} must be a number, a boolean or a string (got ${inspect(defaultValue)})`)
  }

  const { description = '', advanced, enum: choices = [] } = property
  const type = property.type === 'integer' ? 'integer' : (typeof defaultValue as SettingField['type'])
  return { type, default: defaultValue, choices, description, isAdvanced: advanced === true }
}

function throwMissingDefault(name: string): never {
  badOption(`settings.${name} needs a valid default, as in z.int().default(5)`)
}

/**
 * Returns the JSON Schema of each setting. The result is empty if the library cannot generate JSON Schema, in
 * which case the names and types are inferred from the defaults alone.
 */
function readJsonSchema(schema: Schema): Record<string, JsonSchemaProperty> {
  const standard: StandardSchemaV1.Props & Partial<StandardJSONSchemaV1.Props> = schema['~standard']
  const options = { target: 'draft-2020-12', libraryOptions: { unrepresentable: 'any' } }

  try {
    const properties = standard.jsonSchema?.input(options)['properties'] ?? {}
    return properties as Record<string, JsonSchemaProperty>
  } catch {
    // Some libraries cannot describe a schema that has a custom check.
    return {}
  }
}
