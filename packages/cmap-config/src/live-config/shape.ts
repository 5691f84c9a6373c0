// Reads from a schema's JSON Schema which keys it has, and which types their values have.

import type { StandardJSONSchemaV1, StandardSchemaV1 } from '@standard-schema/spec'

/** The parts of a JSON Schema that describe its structure. */
interface JsonSchema {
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
  /** Our own keyword, like the type `bigint`: see `zodOptions`. */
  readonly preprocessed?: boolean
}

/** One alternative of a union: the schemas that all apply to its values. */
type Variant = readonly JsonSchema[]

export const isIndex = (name: string): boolean => /^\d+$/.test(name)

/** A property that its object's schema does not declare. */
export interface UnknownProperty {
  readonly parent: readonly string[]
  readonly name: string
  /** The properties that the schema does declare there. */
  readonly known: readonly string[]
}

const described = new WeakMap<StandardSchemaV1, Shape>()

/** The values that a schema accepts at one path. */
export class Shape {
  /** The shape of a schema that does not describe itself. */
  static readonly unknown: Shape = new Shape({}, [])

  /** Why the schema has no JSON Schema; `null` if it has one. */
  readonly problem: string | null
  readonly isNullable: boolean
  readonly #root: JsonSchema
  /** Without `null`, which no key can hold. */
  readonly #variants: readonly Variant[]

  private constructor(root: JsonSchema, variants: readonly Variant[], problem: string | null = null) {
    this.problem = problem
    this.isNullable = variants.flat().some(({ type }) => type?.includes('null'))
    this.#root = root
    this.#variants = variants.filter((variant) => !variant.some(({ type }) => type === 'null'))
  }

  static of(schema: StandardSchemaV1): Shape {
    const shape = described.get(schema) ?? Shape.#describe(schema)
    described.set(schema, shape)
    return shape
  }

  static #describe(schema: StandardSchemaV1): Shape {
    const { jsonSchema, vendor }: StandardSchemaV1.Props & Partial<StandardJSONSchemaV1.Props> =
      schema['~standard']
    if (jsonSchema === undefined) return new Shape({}, [], 'it does not implement Standard JSON Schema')
    try {
      const root = jsonSchema.input({
        target: 'draft-2020-12',
        ...(vendor === 'zod' && { libraryOptions: zodOptions }),
      })
      return new Shape(root, expand(root, root))
    } catch (error) {
      return new Shape({}, [], `creating it failed: ${(error as Error).message}`)
    }
  }

  /** True if the schema runs its own function on the input, which may then have any type. */
  get isPreprocessed(): boolean {
    return this.#variants.flat().some(({ preprocessed }) => preprocessed)
  }

  /** True if the schema accepts only strings of a certain form, such as URLs. */
  get hasFormat(): boolean {
    return this.#variants.flat().some(({ format, pattern }) => format ?? pattern)
  }

  /** True if the schema accepts neither objects nor arrays. */
  get isScalar(): boolean {
    return !this.isPreprocessed && !this.allows({}) && !this.allows([])
  }

  get hasDefault(): boolean {
    return this.#variants.flat().some((schema) => 'default' in schema)
  }

  /** The definitions to which the schema refers here. They may contain this shape again. */
  get references(): string[] {
    return this.#variants.flat().flatMap(({ $ref }) => $ref ?? [])
  }

  /**
   * The type that keys below this path make up; `null` if the schema accepts both types, or names neither.
   */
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

  /** Returns this shape with only the values of one type. */
  restrictTo(type: string): Shape {
    const variants = this.#variants.length === 0 ? [[]] : this.#variants
    return new Shape(
      this.#root,
      variants.map((variant) => [...variant, { type }]),
    )
  }

  /**
   * Returns whether a value has one of the types, and is one of the enum's values. Other rules are left to
   * the schema.
   */
  allows(value: unknown): boolean {
    const isAllowed = (variant: Variant): boolean => variant.every((schema) => allowsValue(schema, value))
    return this.#variants.length === 0 || this.#variants.some(isAllowed)
  }

  /** Returns what `allows` accepts, such as `a number or "auto"`. */
  describe(): string {
    const phrases = this.#variants.flatMap((variant) => {
      const values = variant.flatMap((schema) => listValues(schema) ?? [])
      if (values.length > 0) return values.map((value) => JSON.stringify(value))
      return variant.flatMap(({ type = [] }) => type).map((type) => typeNames[type] ?? type)
    })
    return [...new Set(phrases)].join(' or ')
  }

  /** Returns why no value of this shape can have something at this path, if that is so. */
  explainStray([name, ...deeper]: readonly string[]): string | undefined {
    if (name === undefined) return undefined
    if (this.isScalar) return 'it lies below a key that takes a value, and is no section'
    if (this.container === 'array' && !isIndex(name)) {
      return 'it lies in a list, whose items must have numbers as names'
    }
    return this.at(name).explainStray(deeper)
  }

  /** Returns the properties in `value`, at any depth, that this shape does not declare. */
  findUnknown(value: unknown, parent: readonly string[] = []): UnknownProperty[] {
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return []
    const children = new Map(Object.entries(value))
    const own = this.narrow([...children.keys()], (name, below) => below.allows(children.get(name)))
    return [...children].flatMap(([name, child]) =>
      own.#declares(name)
        ? own.at(name).findUnknown(child, [...parent, name])
        : { parent, name, known: own.names },
    )
  }

  /**
   * Chooses the variant of a union for a section with these names. As in schema libraries, that is the first
   * one that fits and has its required values. If there is none, it keeps all variants that fit.
   *
   * @param fits returns whether the section's value of this name can have this shape
   */
  narrow(names: readonly string[], fits: (name: string, below: Shape) => boolean): Shape {
    if (this.#variants.length < 2) return this
    const fitting = this.#variants
      .map((variant) => new Shape(this.#root, [variant]))
      .filter((shape) => !shape.isScalar && names.every((name) => fits(name, shape.at(name))))
    const isComplete = (shape: Shape): boolean =>
      shape.required.every((name) => names.includes(name) || shape.at(name).#needsNoKeys) &&
      (!shape.#isStrict || names.every((name) => shape.#declares(name)))
    if (fitting.length === 0) return this
    return (
      fitting.find(isComplete) ??
      new Shape(
        this.#root,
        fitting.flatMap((shape) => shape.#variants),
      )
    )
  }

  get #isStrict(): boolean {
    return this.#variants.flat().some(({ additionalProperties }) => additionalProperties === false)
  }

  /** True for a section that can be empty. */
  get #needsNoKeys(): boolean {
    return !this.isScalar && this.required.every((name) => !this.at(name).isScalar)
  }

  #declares(name: string): boolean {
    // Schema libraries skip this name, because it would set the prototype.
    if (name === '__proto__') return false
    const isClosed = (variant: Variant): boolean =>
      variant.some(({ properties }) => properties) &&
      variant.every((schema) => schemaAt(name, schema) === undefined && schema.additionalProperties !== true)
    return this.#variants.length === 0 || !this.#variants.every(isClosed)
  }

  #below(variant: Variant, name: string): Variant[] {
    const allOf = variant.flatMap((schema) => schemaAt(name, schema) ?? [])
    return allOf.length === 0 ? [] : expand({ allOf }, this.#root)
  }
}

interface ZodDefinition {
  readonly type: string
  readonly in?: { readonly _zod: { readonly def: ZodDefinition } }
}

/**
 * Adds what JSON Schema cannot say about zod's schemas: that one takes a bigint, or comes from
 * `z.preprocess`.
 */
const zodOptions = {
  unrepresentable: 'any',
  override({
    zodSchema,
    jsonSchema,
  }: {
    zodSchema: NonNullable<ZodDefinition['in']>
    jsonSchema: object
  }): void {
    const { def } = zodSchema._zod
    if (def.type === 'bigint') Object.assign(jsonSchema, { type: 'bigint' })
    if (def.in?._zod.def.type === 'transform') Object.assign(jsonSchema, { preprocessed: true })
  },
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
  const { properties = {}, patternProperties = {}, prefixItems = [], items, additionalProperties } = schema
  if (Object.hasOwn(properties, name)) return properties[name]
  const item = isIndex(name) ? (prefixItems[Number(name)] ?? items) : undefined
  const [, matching] =
    Object.entries(patternProperties).find(([pattern]) => new RegExp(pattern).test(name)) ?? []
  return [item, matching, additionalProperties].find((each) => typeof each === 'object')
}

const listRequired = ({ required = [], prefixItems = [], minItems }: JsonSchema): string[] => [
  ...required,
  ...Object.keys(prefixItems).slice(0, minItems),
]

const typeNames: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  integer: 'a whole number',
  bigint: 'a whole number',
  boolean: 'yes or no',
  array: 'a list, as numbered keys or as JSON',
  object: 'a section, as further keys or as JSON',
}

const listValues = (schema: JsonSchema): readonly unknown[] | undefined =>
  'const' in schema ? [schema.const] : schema.enum

function allowsValue(schema: JsonSchema, value: unknown): boolean {
  const types = schema.type === undefined ? null : [schema.type].flat()
  return (
    (types?.some((type) => hasType(value, type)) ?? true) && (listValues(schema)?.includes(value) ?? true)
  )
}

function hasType(value: unknown, type: string): boolean {
  if (type === 'integer') return Number.isInteger(value)
  if (type === 'array') return Array.isArray(value)
  if (type === 'object') {
    return typeof value === 'object' && !Array.isArray(value) && !(value instanceof Uint8Array)
  }
  return typeof value === type
}
