// Reads from a schema's JSON Schema which keys it has, and which of them are objects or arrays.

import type { StandardJSONSchemaV1, StandardSchemaV1 } from '@standard-schema/spec'

/** The parts of a JSON Schema that describe its structure. */
interface JsonSchema {
  readonly $ref?: string
  readonly type?: string | readonly string[]
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly default?: unknown
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly additionalProperties?: JsonSchema | boolean
  readonly prefixItems?: readonly JsonSchema[]
  readonly items?: JsonSchema | boolean
  readonly minItems?: number
  readonly anyOf?: readonly JsonSchema[]
  readonly oneOf?: readonly JsonSchema[]
  readonly allOf?: readonly JsonSchema[]
}

/** One alternative of a union: the schemas that all apply to its values. */
type Variant = readonly JsonSchema[]

export const isIndex = (name: string): boolean => /^\d+$/.test(name)

const described = new WeakMap<StandardSchemaV1, JsonSchema>()

/** The values that a schema accepts at one path. */
export class Shape {
  /** The shape of a schema that does not describe itself. */
  static readonly unknown: Shape = new Shape({}, [])

  readonly isNullable: boolean
  readonly #root: JsonSchema
  /** Without `null`, which no key can hold. */
  readonly #variants: readonly Variant[]

  private constructor(root: JsonSchema, variants: readonly Variant[]) {
    this.isNullable = variants.flat().some(({ type }) => type?.includes('null'))
    this.#root = root
    this.#variants = variants.filter((variant) => !variant.some(({ type }) => type === 'null'))
  }

  static of(schema: StandardSchemaV1): Shape {
    const root = described.get(schema) ?? jsonSchemaOf(schema)
    described.set(schema, root)
    return new Shape(root, expand(root, root))
  }

  get isKnown(): boolean {
    return this.#variants.length > 0
  }

  get hasDefault(): boolean {
    return this.#variants.flat().some((schema) => 'default' in schema)
  }

  /** The definitions to which the schema refers here. They may contain this shape again. */
  get references(): string[] {
    return this.#variants.flat().flatMap(({ $ref }) => $ref ?? [])
  }

  /** The type that keys below this path make up; `null` if the schema accepts both types, or names neither. */
  get container(): 'object' | 'array' | null {
    const types = this.#variants.flat().flatMap(({ type }) => type)
    if (types.includes('object') === types.includes('array')) return null
    return types.includes('object') ? 'object' : 'array'
  }

  /** The declared properties. */
  get names(): string[] {
    return this.#variants.flat().flatMap(({ properties = {} }) => Object.keys(properties))
  }

  /** The properties and positions that every variant requires. */
  get required(): string[] {
    const [first = [], ...others] = this.#variants.map((variant) => variant.flatMap(listRequired))
    return first.filter((name) => others.every((names) => names.includes(name)))
  }

  /** Number of items that have a fixed position, as in a tuple. */
  get positions(): number {
    return Math.max(0, ...this.#variants.flat().map(({ prefixItems = [] }) => prefixItems.length))
  }

  /** Returns the shape of a property or an item. */
  at(name: string): Shape {
    const variants = this.#variants.flatMap((variant) => this.#below(variant, name))
    return new Shape(this.#root, variants)
  }

  /** Returns whether a path leads through an array by a name that is no index. */
  isStray([name, ...deeper]: readonly string[]): boolean {
    if (name === undefined) return false
    return (this.container === 'array' && !isIndex(name)) || this.at(name).isStray(deeper)
  }

  /** Keeps the variants that can be a section with these values. In a discriminated union, only one remains. */
  narrow(values: ReadonlyMap<string, unknown>): Shape {
    if (this.#variants.length < 2) return this
    const fits = (variant: Variant): boolean =>
      variant.every(allowsSection) &&
      [...values].every(([name, value]) => {
        const below = this.#below(variant, name)
        return below.length === 0 || below.some((all) => all.every((schema) => allowsValue(schema, value)))
      })
    const variants = this.#variants.filter(fits)
    return variants.length === 0 ? this : new Shape(this.#root, variants)
  }

  #below(variant: Variant, name: string): Variant[] {
    const allOf = variant.flatMap((schema) => schemaAt(name, schema) ?? [])
    return allOf.length === 0 ? [] : expand({ allOf }, this.#root)
  }
}

function jsonSchemaOf(schema: StandardSchemaV1): JsonSchema {
  const standard: StandardSchemaV1.Props & Partial<StandardJSONSchemaV1.Props> = schema['~standard']
  try {
    // Without this option, zod cannot describe a schema that contains a bigint.
    const libraryOptions = { unrepresentable: 'any' }
    return standard.jsonSchema?.input({ target: 'draft-2020-12', libraryOptions }) ?? {}
  } catch {
    return {} // The schema cannot be described. Its shape is guessed, and no key counts as misspelt.
  }
}

/** Resolves references, unions and intersections. */
function expand(schema: JsonSchema, root: JsonSchema): Variant[] {
  const { $ref, anyOf, oneOf, allOf = [] } = schema
  const parts = $ref === undefined ? allOf : [resolve($ref, root), ...allOf]
  let variants: Variant[] = [[Object(schema)]]
  for (const choices of [anyOf, oneOf, ...parts.map((part) => [part])]) {
    if (choices === undefined) continue
    const added = choices.flatMap((choice) => expand(choice, root))
    variants = variants.flatMap((variant) => added.map((more) => [...variant, ...more]))
  }
  return variants
}

/** @param reference a JSON Pointer, such as `#/$defs/node` */
function resolve(reference: string, root: JsonSchema): JsonSchema {
  const [document, ...names] = reference.split('/')
  let found = document === '#' ? root : {}
  for (const name of names) found = Object(found)[name.replaceAll('~1', '/').replaceAll('~0', '~')] ?? {}
  return found
}

function schemaAt(name: string, schema: JsonSchema): JsonSchema | undefined {
  const { properties = {}, prefixItems = [], items, additionalProperties } = schema
  if (Object.hasOwn(properties, name)) return properties[name]
  const item = isIndex(name) ? (prefixItems[Number(name)] ?? items) : undefined
  return [item, additionalProperties].find((each) => typeof each === 'object')
}

const listRequired = ({ required = [], prefixItems = [], minItems }: JsonSchema): string[] => [
  ...required,
  ...Object.keys(prefixItems).slice(0, minItems),
]

const allowsSection = ({ type = 'object' }: JsonSchema): boolean =>
  type.includes('object') || type.includes('array')

function allowsValue(schema: JsonSchema, value: unknown): boolean {
  return 'const' in schema ? schema.const === value : (schema.enum?.includes(value) ?? true)
}
