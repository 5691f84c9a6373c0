// The schema of a machine's settings: which settings there are, and which of their values fit together.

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
  /** Empty if the schema has none. */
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

type Fields = Readonly<Record<string, unknown>>

interface Issue {
  /** `null` if the issue concerns no single setting. */
  readonly name: string | null
  readonly message: string
}

type Validation =
  | { readonly values: SettingValues; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] }

/** A setting that has returned to its default, because a new version does not accept its value. */
export interface ResetSetting {
  /** `NAME`, or `PART.NAME` in a combined machine. */
  readonly name: string
  readonly before: SettingValue
  readonly value: SettingValue
  /** The message of the new schema. */
  readonly reason: string
}

/** The `settings` of one version of a machine. */
export class SettingsSchema {
  /** The schema that the machine has declared. */
  readonly standard: Schema
  /** The settings, sorted by name. */
  readonly fields: ReadonlyMap<string, SettingField>
  readonly defaults: SettingValues

  /** @throws {QuorateError} `BadOption`: the schema cannot describe settings; the message says why */
  constructor(standard: Schema) {
    if (typeof standard?.['~standard']?.validate !== 'function') badOption(notAnObject)
    this.standard = standard
    this.fields = listFields(standard)
    this.defaults = this.#collect((name) => this.fields.get(name)?.default)
    const again = validate(standard, this.defaults)
    if (again.issues !== undefined) {
      badOption(`the defaults of settings are not valid: ${describeIssues(again.issues)}`)
    }
    const converted = this.#findDifferent(this.defaults, again.values)
    if (converted !== undefined) badOption(`settings.${converted}: ${convertsAgain}`)
  }

  /**
   * Applies changes to valid values, and leaves out those that the schema rejects. If the remaining changes
   * break a rule that spans several settings, all are left out.
   *
   * @param changes `undefined` stands for the default
   */
  merge(before: SettingValues, changes: Fields): MergedSettings {
    const rejected = new Map<string, string>()
    for (const name of Object.keys(changes)) {
      if (!this.fields.has(name)) rejected.set(name, 'there is no such setting')
    }
    const validateWith = (names: readonly string[]): Validation =>
      this.#validate(this.#collect((name) => (names.includes(name) ? changes : before)[name]))
    for (;;) {
      const names = Object.keys(changes).filter((name) => !rejected.has(name))
      if (names.length === 0) return { values: before, rejected }
      const result = validateWith(names)
      if (result.issues === undefined) return { values: result.values, rejected }
      const { issues } = result
      // A rule that spans several settings may name one of them, although its value is valid alone.
      const blamed = names.filter(
        (name) => issues.some((issue) => issue.name === name) && validateWith([name]).issues,
      )
      for (const name of blamed.length > 0 ? blamed : names) {
        rejected.set(name, issues.find((issue) => issue.name === name)?.message ?? describeIssues(issues))
      }
    }
  }

  /** Keeps as many values of another version as this one accepts. All other settings get their defaults. */
  carryOver(old: Fields): MergedSettings {
    const known = Object.entries(old).filter(([name]) => this.fields.has(name))
    const together = this.merge(this.defaults, Object.fromEntries(known))
    // One broken rule, such as `low <= high`, must not reset unrelated settings. So the values return one by
    // one. A value may fit only after another one has returned, which is why this repeats.
    let { values } = together
    const rejected = new Map(together.rejected)
    for (let count = Number.POSITIVE_INFINITY; rejected.size < count; ) {
      count = rejected.size
      for (const name of rejected.keys()) {
        const single = this.merge(values, { [name]: old[name] })
        values = single.values
        if (single.rejected.size === 0) rejected.delete(name)
      }
    }
    return { values, rejected }
  }

  /** Returns the values of another version in this one's shape, without validating them. */
  fitShape(old: Fields): SettingValues {
    return this.#collect((name) => (typeof old[name] === typeof this.defaults[name] ? old[name] : undefined))
  }

  /** Each later change validates the stored values again. So the schema must return these as they are. */
  #validate(given: SettingValues): Validation {
    const result = validate(this.standard, given)
    if (result.issues !== undefined) return result
    for (const [name, field] of this.fields) {
      if (!isValue(result.values[name]) || typeof result.values[name] !== typeof field.default) {
        return { issues: [{ name, message: `it must be a ${typeof field.default}` }] }
      }
    }
    const again = validate(this.standard, result.values)
    if (again.issues !== undefined) return again
    const converted = this.#findDifferent(result.values, again.values)
    if (converted !== undefined) return { issues: [{ name: converted, message: convertsAgain }] }
    return { values: this.#collect((name) => result.values[name]) }
  }

  #findDifferent(one: Fields, other: Fields): string | undefined {
    return [...this.fields.keys()].find((name) => !isDeepStrictEqual(one[name], other[name]))
  }

  /** Builds may list the settings in different orders, but equal states need the same order. */
  #collect(find: (name: string) => unknown): SettingValues {
    const entries = [...this.fields].map(([name, field]) => [
      name,
      find(name) === undefined ? field.default : find(name),
    ])
    return Object.freeze(Object.fromEntries(entries))
  }
}

const notAnObject =
  'settings must be a Standard Schema of an object, such as z.object({ step: z.int().default(1) })'

const convertsAgain =
  'the schema changes the value each time it validates it. Remove the transform, and convert the value where you use it'

const isValue = (value: unknown): value is SettingValue =>
  typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)

const describeIssues = (issues: readonly Issue[]): string =>
  issues.map(({ name, message }) => (name === null ? message : `${name}: ${message}`)).join('; ')

function validate(schema: Schema, given: Fields): Validation {
  const failed = { issues: [{ name: null, message: 'the schema is asynchronous, or has thrown an error' }] }
  let result: ReturnType<StandardSchemaV1.Props['validate']>
  try {
    result = schema['~standard'].validate({ ...given })
  } catch (error) {
    if (!isDeterministic(error)) throw error
    return failed
  }
  if (types.isPromise(result)) {
    // zod returns a rejected promise if a check throws. Without this handler, a value could stop the process.
    result.catch(() => {})
    return failed
  }
  if (result.issues === undefined) return { values: result.value as SettingValues }
  const issues = result.issues.map(({ message, path: [first] = [] }) => ({
    name: first === undefined ? null : String(typeof first === 'object' ? first.key : first),
    message,
  }))
  return { issues }
}

function listFields(schema: Schema): Map<string, SettingField> {
  const needsDefault = (name: string): never =>
    badOption(`settings.${name} needs a valid default, as in z.int().default(5)`)
  const defaults = validate(schema, {})
  if (defaults.issues !== undefined) {
    const [{ name, message }] = defaults.issues as [Issue]
    return name === null ? badOption(`${notAnObject}, and accept {}: ${message}`) : needsDefault(name)
  }
  const properties = describeProperties(schema)
  const names = Object.keys({ ...properties, ...defaults.values }).sort()
  return new Map(
    names.map((name) => {
      const initial = defaults.values[name]
      const { type, description = '', advanced, enum: choices = [] } = properties[name] ?? {}
      if (!/^[A-Za-z]\w*$/.test(name)) {
        badOption(`settings.${name} needs a name of letters, digits and underscores, with a letter in front`)
      }
      if (initial === undefined) needsDefault(name)
      if (!isValue(initial)) {
        badOption(`settings.${name} must be a number, a boolean or a string (got ${inspect(initial)})`)
      }
      const exactType = (type === 'integer' ? type : typeof initial) as SettingField['type']
      return [
        name,
        { type: exactType, default: initial, choices, description, isAdvanced: advanced === true },
      ]
    }),
  )
}

type Properties = Record<
  string,
  { type?: unknown; description?: string; advanced?: unknown; enum?: SettingValue[] }
>

/** A library without JSON Schema works, too: the defaults then tell the names and types. */
function describeProperties(schema: Schema): Properties {
  const standard: StandardSchemaV1.Props & Partial<StandardJSONSchemaV1.Props> = schema['~standard']
  const options = { target: 'draft-2020-12', libraryOptions: { unrepresentable: 'any' } }
  try {
    return (standard.jsonSchema?.input(options)['properties'] ?? {}) as Properties
  } catch {
    return {} // Some libraries cannot describe a schema that has a custom check.
  }
}
