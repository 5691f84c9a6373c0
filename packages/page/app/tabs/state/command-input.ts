// The fields of a command's form, made from the JSON Schema of its input, and the input that their strings
// stand for.

/** The parts of JSON Schema that the form understands. */
export interface JsonSchema {
  readonly type?: string | readonly string[]
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly required?: readonly string[]
  readonly enum?: readonly unknown[]
  readonly default?: unknown
  readonly description?: string
  readonly format?: string
  readonly minimum?: number
  readonly maximum?: number
}

export interface InputField {
  /** Names on the way to the field. Empty if the field is the whole input. */
  readonly path: readonly string[]
  /** The text of a `choice` is the JSON of one of its `choices`. */
  readonly kind: 'text' | 'number' | 'choice' | 'json'
  readonly choices: readonly unknown[]
  /** Whether the input needs this field in any case. */
  readonly isRequired: boolean
  readonly schema: JsonSchema
}

/** Strings of the fields, by `nameField`. */
export type FieldValues = ReadonlyMap<string, string>

export const nameField = (path: readonly string[]): string => JSON.stringify(path)

const hasFields = ({ type, properties = {} }: JsonSchema): boolean =>
  type === 'object' && Object.keys(properties).length > 0

/**
 * Returns one field for each property, also of nested objects. Lists, unions and the like are written as
 * JSON.
 */
export function listFields(
  schema: JsonSchema,
  path: readonly string[] = [],
  isRequired = true,
): InputField[] {
  if (hasFields(schema)) {
    return Object.entries(schema.properties ?? {}).flatMap(([name, inner]) =>
      listFields(inner, [...path, name], isRequired && schema.required?.includes(name) === true),
    )
  }
  const choices = schema.enum ?? (schema.type === 'boolean' ? [true, false] : [])
  const kind = choices.length > 0 ? 'choice' : (kinds.get(schema.type) ?? 'json')
  return [{ path, kind, choices, isRequired, schema }]
}

const kinds = new Map<unknown, InputField['kind']>([
  ['string', 'text'],
  ['number', 'number'],
  ['integer', 'number'],
])

/**
 * Returns the input. Empty fields are left out, so that their defaults apply. A required text is sent even if
 * it is empty.
 *
 * @throws {SyntaxError} a field has no valid JSON
 */
export function buildInput(
  schema: JsonSchema,
  inputs: FieldValues,
  path: readonly string[] = [],
  isRequired = true,
): unknown {
  if (hasFields(schema)) {
    const build = (isNeeded: boolean) =>
      Object.entries(schema.properties ?? {})
        .map(([name, inner]) => {
          const needsIt = isNeeded && schema.required?.includes(name) === true
          return [name, buildInput(inner, inputs, [...path, name], needsIt)] as const
        })
        .filter(([, value]) => value !== undefined)
    return isRequired || build(false).length > 0 ? Object.fromEntries(build(true)) : undefined
  }
  const text = inputs.get(nameField(path)) ?? ''
  const [{ kind }] = listFields(schema) as [InputField]
  if (kind === 'text') return text !== '' || isRequired ? text : undefined
  if (text.trim() === '') return undefined
  return kind === 'number' ? Number(text) : JSON.parse(text)
}
