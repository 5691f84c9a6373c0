// Derives a form's fields from the JSON Schema of a command's input, and builds the input from the text in
// those fields. Nested objects are flattened into one field per property, while arrays, unions and other
// complex values are entered as JSON.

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

/** A value within the input, or the input as a whole. */
interface SchemaNode {
  /** The property names that lead to the value; empty for the whole input. */
  readonly path: readonly string[]

  /** True if the value and all the objects around it are required. */
  readonly isRequired: boolean

  readonly schema: JsonSchema
}

export interface InputField extends SchemaNode {
  /** The text of a `choice` field is the JSON of one of its `choices`. */
  readonly kind: 'text' | 'number' | 'choice' | 'json'

  readonly choices: readonly unknown[]
}

/** The text in each field, by field ID. */
export type FieldValues = ReadonlyMap<string, string>

const kindsByType = new Map<unknown, InputField['kind']>([
  ['string', 'text'],
  ['number', 'number'],
  ['integer', 'number'],
])

export function toFieldId(path: readonly string[]): string {
  return JSON.stringify(path)
}

export function listFields(schema: JsonSchema): InputField[] {
  return collectFields({ path: [], isRequired: true, schema })
}

/**
 * Builds a command's input. Empty fields are left out so that their defaults apply, except that a required
 * string is sent even if it is empty.
 *
 * @throws {SyntaxError} if a field contains invalid JSON
 */
export function buildInput(schema: JsonSchema, values: FieldValues): unknown {
  return buildValue({ path: [], isRequired: true, schema }, values)
}

function hasProperties({ type, properties = {} }: JsonSchema): boolean {
  return type === 'object' && Object.keys(properties).length > 0
}

function listProperties(parent: SchemaNode): (SchemaNode & { readonly name: string })[] {
  return Object.entries(parent.schema.properties ?? {}).map(([name, schema]) => ({
    name,
    path: [...parent.path, name],
    isRequired: parent.isRequired && parent.schema.required?.includes(name) === true,
    schema,
  }))
}

function collectFields(node: SchemaNode): InputField[] {
  if (!hasProperties(node.schema)) return [toField(node)]
  return listProperties(node).flatMap(collectFields)
}

function toField({ path, isRequired, schema }: SchemaNode): InputField {
  const impliedChoices = schema.type === 'boolean' ? [true, false] : []
  const choices = schema.enum ?? impliedChoices

  const kindForType = kindsByType.get(schema.type) ?? 'json'
  const kind = choices.length > 0 ? 'choice' : kindForType
  return { path, kind, choices, isRequired, schema }
}

/** Returns `undefined` for a value that should be left out. */
function buildValue(node: SchemaNode, values: FieldValues): unknown {
  if (!hasProperties(node.schema)) return parseField(toField(node), values)

  // An optional object is left out if none of its fields is filled in. Otherwise, it must include its
  // required strings, just as if it were required itself.
  if (!node.isRequired && buildEntries(node, values).length === 0) return undefined
  return Object.fromEntries(buildEntries({ ...node, isRequired: true }, values))
}

function buildEntries(node: SchemaNode, values: FieldValues): (readonly [name: string, value: unknown])[] {
  return listProperties(node)
    .map((property) => [property.name, buildValue(property, values)] as const)
    .filter(([, value]) => value !== undefined)
}

function parseField({ path, kind, isRequired }: InputField, values: FieldValues): unknown {
  const text = values.get(toFieldId(path)) ?? ''
  if (kind === 'text') return text !== '' || isRequired ? text : undefined

  if (text.trim() === '') return undefined
  return kind === 'number' ? Number(text) : JSON.parse(text)
}
