// Reads the structure of a JSON Schema (draft 2020-12). Validation is left to the schema library.

/** The parts of a JSON Schema that describe its structure. */
export interface JsonSchema {
  readonly $ref?: string
  readonly type?: string | readonly string[]
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly default?: unknown
  readonly format?: string
  readonly pattern?: string
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly additionalProperties?: JsonSchema | boolean
  readonly patternProperties?: Readonly<Record<string, JsonSchema>>
  readonly prefixItems?: readonly JsonSchema[]
  readonly items?: JsonSchema | boolean
  readonly minItems?: number
  readonly anyOf?: readonly JsonSchema[]
  readonly oneOf?: readonly JsonSchema[]
  readonly allOf?: readonly JsonSchema[]

  /** Our own keyword, like the type `bigint`: see `zodOptions` in shape.ts. */
  readonly preprocessed?: boolean
}

/** One alternative of a union: the schemas that all apply to its values. */
export type Variant = readonly JsonSchema[]

export const isIndex = (name: string): boolean => /^\d+$/.test(name)

/** Resolves references, unions and intersections. */
export function expand(schema: JsonSchema, root: JsonSchema): Variant[] {
  const { $ref, anyOf, oneOf, allOf = [] } = schema
  const requiredParts = $ref === undefined ? allOf : [resolve($ref, root), ...allOf]

  // A value must match one choice from each of these lists, so the variants are their cross product.
  const choiceLists = [anyOf, oneOf, ...requiredParts.map((part) => [part])]

  // A schema can also be `true` or `false`, which `Object` turns into a schema without keywords.
  let variants: Variant[] = [[Object(schema)]]
  for (const choices of choiceLists) {
    if (choices === undefined) continue

    const extensions = choices.flatMap((choice) => expand(choice, root))
    variants = variants.flatMap((variant) => extensions.map((extension) => [...variant, ...extension]))
  }

  return variants
}

/** Follows a JSON Pointer (RFC 6901), such as `#/$defs/node`. An unknown target allows every value. */
function resolve(reference: string, root: JsonSchema): JsonSchema {
  const [document, ...segments] = reference.split('/')

  let target = document === '#' ? root : {}
  for (const segment of segments) {
    const name = segment.replaceAll('~1', '/').replaceAll('~0', '~')
    target = Object(target)[name] ?? {}
  }

  return target
}

/** Returns the schema of a property or an item; `undefined` if `schema` has none for this name. */
export function schemaAt(name: string, schema: JsonSchema): JsonSchema | undefined {
  const { properties = {}, patternProperties = {}, prefixItems = [], items, additionalProperties } = schema
  if (Object.hasOwn(properties, name)) return properties[name]

  if (isIndex(name)) {
    const item = prefixItems[Number(name)] ?? items
    if (typeof item === 'object') return item
  }

  const [, matching] =
    Object.entries(patternProperties).find(([pattern]) => new RegExp(pattern).test(name)) ?? []
  if (typeof matching === 'object') return matching

  return typeof additionalProperties === 'object' ? additionalProperties : undefined
}

/** Returns the required properties of an object, or the required positions of a tuple. */
export function listRequired({ required = [], prefixItems = [], minItems }: JsonSchema): string[] {
  // An array's keys are its positions. Without `minItems`, we treat all of them as required.
  return [...required, ...Object.keys(prefixItems).slice(0, minItems)]
}

/** Returns the values of a constant or an enum; `undefined` for any other schema. */
export function listValues(schema: JsonSchema): readonly unknown[] | undefined {
  return 'const' in schema ? [schema.const] : schema.enum
}

/** Checks only the keywords `type`, `const` and `enum`. */
export function allowsValue(schema: JsonSchema, value: unknown): boolean {
  const { type: types } = schema
  if (typeof types === 'string' && !hasType(value, types)) return false
  if (typeof types === 'object' && !types.some((type) => hasType(value, type))) return false

  const allowedValues = listValues(schema)
  return allowedValues === undefined || allowedValues.includes(value)
}

function hasType(value: unknown, type: string): boolean {
  if (type === 'integer') return Number.isInteger(value)
  if (type === 'array') return Array.isArray(value)
  if (type === 'object') {
    return typeof value === 'object' && !Array.isArray(value) && !(value instanceof Uint8Array)
  }
  return typeof value === type
}
