// Works out which keys a schema has, and which types their values have. Standard Schema can only validate a
// value, so we read this from the schema's JSON Schema (json-schema.ts).
//
// A shape describes one path within the schema. It consists of variants, one for each alternative of a union.
// A shape without variants knows nothing about its path, and therefore allows every value.
//
// Each change of a configuration consults the shape of every key, so shapes are built once and then reused.

import type { StandardJSONSchemaV1, StandardSchemaV1 } from '@standard-schema/spec'
import {
  allowsValue,
  expand,
  isIndex,
  type JsonSchema,
  listRequired,
  listValues,
  schemaAt,
  type Variant,
} from './json-schema.ts'

/** A property that its object's schema does not declare. */
export interface UnknownProperty {
  readonly parent: readonly string[]
  readonly name: string

  /** The properties that the schema does declare there. */
  readonly known: readonly string[]
}

/** How error messages name each type. */
const typeNames: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  integer: 'a whole number',
  bigint: 'a whole number',
  boolean: 'yes or no',
  array: 'a list, as numbered keys or as JSON',
  object: 'a section, as further keys or as JSON',
}

/** The data that all shapes of one schema share. */
interface Root {
  readonly schema: JsonSchema
  readonly childShapes: ShapeTrie
}

/** Finds a shape by the list of schemas from which it was built. Its size is bounded by the schema's. */
interface ShapeTrie {
  shape?: Shape
  readonly branches: Map<unknown, ShapeTrie>
}

const createRoot = (schema: JsonSchema): Root => ({ schema, childShapes: { branches: new Map() } })

const shapeCache = new WeakMap<StandardSchemaV1, Shape>()

/** The values that a schema accepts at one path. */
export class Shape {
  /** The shape of a schema that does not describe itself. */
  static readonly unknown: Shape = new Shape(createRoot({}), [])

  /** Why the schema has no JSON Schema; `null` if it has one. */
  readonly problem: string | null

  readonly isNullable: boolean

  /** True if the schema runs its own function on the input, which may then have any type. */
  readonly isPreprocessed: boolean

  /** True if the schema accepts only strings of a certain form, such as URLs. */
  readonly hasFormat: boolean

  /** True if the schema accepts neither objects nor arrays. */
  readonly isScalar: boolean

  readonly hasDefault: boolean

  /** Whether keys below this path form an object or an array; `null` if the schema names both or neither. */
  readonly container: 'object' | 'array' | null

  /** The properties and positions that every variant requires. */
  readonly required: readonly string[]

  readonly #root: Root

  /** Excludes the variant for `null`, because no key can hold that value. */
  readonly #variants: readonly Variant[]

  /** The schemas of all variants. */
  readonly #schemas: readonly JsonSchema[]

  /** One shape for each variant; `undefined` until `narrow` needs them. */
  #alternatives: readonly Shape[] | undefined

  private constructor(root: Root, variants: readonly Variant[], problem: string | null = null) {
    this.problem = problem
    this.isNullable = variants.flat().some(({ type }) => type?.includes('null'))
    this.#root = root
    this.#variants = variants.filter((variant) => !variant.some(({ type }) => type === 'null'))
    this.#schemas = this.#variants.flat()

    this.isPreprocessed = this.#schemas.some(({ preprocessed }) => preprocessed)
    this.hasFormat = this.#schemas.some(({ format, pattern }) => format ?? pattern)
    this.isScalar = !this.isPreprocessed && !this.allows({}) && !this.allows([])
    this.hasDefault = this.#schemas.some((schema) => 'default' in schema)
    this.container = findContainer(this.#schemas)
    this.required = listRequiredByAll(this.#variants)
  }

  static of(schema: StandardSchemaV1): Shape {
    const shape = shapeCache.get(schema) ?? Shape.#create(schema)
    shapeCache.set(schema, shape)
    return shape
  }

  static #create(schema: StandardSchemaV1): Shape {
    const { jsonSchema, vendor }: StandardSchemaV1.Props & Partial<StandardJSONSchemaV1.Props> =
      schema['~standard']
    if (jsonSchema === undefined) {
      return new Shape(createRoot({}), [], 'it does not implement Standard JSON Schema')
    }

    try {
      const root = jsonSchema.input({
        target: 'draft-2020-12',
        ...(vendor === 'zod' && { libraryOptions: zodOptions }),
      })
      return new Shape(createRoot(root), expand(root, root))
    } catch (error) {
      return new Shape(createRoot({}), [], `creating it failed: ${(error as Error).message}`)
    }
  }

  get isUnion(): boolean {
    return this.#variants.length > 1
  }

  /** The definitions to which the schema refers here. They may contain this shape again. */
  get references(): string[] {
    return this.#schemas.flatMap(({ $ref }) => $ref ?? [])
  }

  /** The declared properties. */
  get names(): string[] {
    return this.#schemas.flatMap(({ properties = {} }) => Object.keys(properties))
  }

  /** Number of items that have a fixed position, as in a tuple. */
  get positions(): number {
    return Math.max(0, ...this.#schemas.map(({ prefixItems = [] }) => prefixItems.length))
  }

  /** Returns the shape of a property or an item. Names to which the same schemas apply share one shape. */
  at(name: string): Shape {
    let node = this.#root.childShapes
    for (const variant of this.#variants) {
      for (const schema of variant) node = descend(node, schemaAt(name, schema))
      node = descend(node, 'end of variant')
    }

    node.shape ??= new Shape(
      this.#root,
      this.#variants.flatMap((variant) => this.#childVariants(variant, name)),
    )
    return node.shape
  }

  /** Returns this shape with only the values of one type. */
  restrictTo(type: string): Shape {
    // A shape without variants allows everything, so it needs an empty variant to carry the restriction.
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

  /** Returns why a key with this path cannot belong to the shape; `undefined` if it can. */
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
    const variant = this.narrow([...children.keys()], (name, childShape) =>
      childShape.allows(children.get(name)),
    )

    return [...children].flatMap(([name, child]) =>
      variant.#declares(name)
        ? variant.at(name).findUnknown(child, [...parent, name])
        : { parent, name, known: variant.names },
    )
  }

  /**
   * Chooses the variant of a union for a section with these names. As in schema libraries, that is the first
   * one that fits and has its required values. If there is none, it keeps all variants that fit.
   *
   * @param fits returns whether the section's value of this name can have this shape
   */
  narrow(names: readonly string[], fits: (name: string, childShape: Shape) => boolean): Shape {
    if (!this.isUnion) return this

    this.#alternatives ??= this.#variants.map((variant) => new Shape(this.#root, [variant]))
    const fitting = this.#alternatives.filter(
      (shape) => !shape.isScalar && names.every((name) => fits(name, shape.at(name))),
    )
    if (fitting.length === 0) return this

    const complete = fitting.find((shape) => shape.#isSatisfiedBy(names))
    if (complete !== undefined) return complete

    const fittingVariants = fitting.flatMap((shape) => shape.#variants)
    return new Shape(this.#root, fittingVariants)
  }

  /** Returns whether a section with these names has all required properties, and no forbidden one. */
  #isSatisfiedBy(names: readonly string[]): boolean {
    const hasRequired = this.required.every((name) => names.includes(name) || this.at(name).#mayBeEmpty)
    if (!hasRequired) return false

    return !this.#isStrict || names.every((name) => this.#declares(name))
  }

  get #isStrict(): boolean {
    return this.#schemas.some(({ additionalProperties }) => additionalProperties === false)
  }

  /** True for a section that requires no scalar value. */
  get #mayBeEmpty(): boolean {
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

  #childVariants(variant: Variant, name: string): Variant[] {
    const allOf = variant.flatMap((schema) => schemaAt(name, schema) ?? [])
    return allOf.length === 0 ? [] : expand({ allOf }, this.#root.schema)
  }
}

function descend({ branches }: ShapeTrie, key: unknown): ShapeTrie {
  let branch = branches.get(key)
  if (branch === undefined) {
    branch = { branches: new Map() }
    branches.set(key, branch)
  }
  return branch
}

function findContainer(schemas: readonly JsonSchema[]): Shape['container'] {
  const types = schemas.flatMap(({ type }) => type)
  if (types.includes('object') === types.includes('array')) return null
  return types.includes('object') ? 'object' : 'array'
}

function listRequiredByAll(variants: readonly Variant[]): string[] {
  const [first = [], ...others] = variants.map((variant) => variant.flatMap(listRequired))
  return first.filter((name) => others.every((names) => names.includes(name)))
}

/** The part of zod's internals that we read. `in` is the first stage of a pipe. */
interface ZodSchema {
  readonly _zod: { readonly def: { readonly type: string; readonly in?: ZodSchema } }
}

/** Adds what JSON Schema cannot say of zod schemas: that one takes a bigint or comes from `z.preprocess`. */
const zodOptions = {
  unrepresentable: 'any',
  override({ zodSchema, jsonSchema }: { zodSchema: ZodSchema; jsonSchema: object }): void {
    const { def } = zodSchema._zod
    if (def.type === 'bigint') Object.assign(jsonSchema, { type: 'bigint' })
    if (def.in?._zod.def.type === 'transform') Object.assign(jsonSchema, { preprocessed: true })
  },
}
