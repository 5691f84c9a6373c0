// Turns flat keys into the nested input of a schema, and converts their values. For example, the keys
// `limits.max` and `hosts.0` become `{ limits: { max: 5 }, hosts: ['a'] }`.
//
// The keys are first sorted into a tree of sections, one for each level of their paths. The tree is then
// walked together with the schema's shape (shape.ts), which says whether a section is an object or an array,
// and which type each value has.

import { convertValue } from './convert.ts'
import { isIndex } from './json-schema.ts'
import { Shape } from './shape.ts'

/** The names of a key's levels, such as `['limits', 'max']`. */
type Path = readonly string[]

/** The values and subsections below one path, by name. */
class Section extends Map<string, unknown> {
  /** The name of each item, if the section has become an array. */
  items: readonly string[] | null = null
}

export interface Nested {
  readonly value: unknown

  /** The converted values, by path. */
  readonly readings: ReadonlyMap<string, unknown>

  /** Why each of the other values could not be converted, by path. */
  readonly unreadable: ReadonlyMap<string, string>

  /** Returns the path of the key or section from which a part of `value` comes. */
  locate(valuePath: Path): string

  /**
   * Returns where a key's value is within `value`. Returns `null` if there is no such key, or if its value
   * helps to choose the variant of a union.
   */
  readonly findSlot: (path: string) => Slot | null
}

/** The place of one key's value in the nested input. */
export interface Slot {
  /** The last level of the key's path. */
  readonly name: string

  readonly valuePath: Path
  readonly shape: Shape
}

export interface NestOptions {
  readonly shape?: Shape
  readonly separator?: string

  /** Paths that stay missing if they have no keys, instead of becoming empty sections. */
  readonly missing?: readonly string[]
}

/** No path may lie below another one: `a` and `a.b` cannot both be present. */
export function nest(
  rawValues: ReadonlyMap<string, unknown>,
  { shape = Shape.unknown, separator = '.', missing = [] }: NestOptions = {},
): Nested {
  const root = buildTree(rawValues, separator)
  const builder = new InputBuilder(rawValues, separator, missing)

  // Without any keys, leave the whole input out, so that the schema's own default applies.
  const usesDefault = root.size === 0 && shape.hasDefault
  const value = usesDefault ? undefined : builder.build(root, shape, [], [])

  return {
    value,
    readings: builder.converted,
    unreadable: builder.unreadable,
    locate: (valuePath) => toKeyPath(root, valuePath).join(separator),
    findSlot: (path) => (builder.converted.has(path) ? findSlot(root, shape, path.split(separator)) : null),
  }
}

function findSlot(root: Section, rootShape: Shape, path: Path): Slot | null {
  const valuePath: string[] = []
  let section = root
  let shape = rootShape

  for (const name of path) {
    if (shape.isUnion) return null

    valuePath.push(section.items === null ? name : `${section.items.indexOf(name)}`)
    section = section.get(name) as Section
    shape = shape.at(name)
  }

  return { name: path.at(-1) as string, valuePath, shape }
}

function buildTree(rawValues: ReadonlyMap<string, unknown>, separator: string): Section {
  const root = new Section()

  // Sorted, so that the order of properties does not depend on the order of the changes.
  for (const path of [...rawValues.keys()].sort()) {
    const names = path.split(separator)
    const leafName = names.pop() as string

    let section = root
    for (const name of names) section = ensureSubsection(section, name)
    section.set(leafName, rawValues.get(path))
  }

  return root
}

function ensureSubsection(section: Section, name: string): Section {
  const existing = section.get(name)
  if (existing instanceof Section) return existing

  const subsection = new Section()
  section.set(name, subsection)
  return subsection
}

/** Turns sections into objects and arrays, and records the result of each value's conversion. */
class InputBuilder {
  readonly converted = new Map<string, unknown>()
  readonly unreadable = new Map<string, string>()

  readonly #rawValues: ReadonlyMap<string, unknown>
  readonly #separator: string
  readonly #missingPaths: readonly Path[]

  constructor(rawValues: ReadonlyMap<string, unknown>, separator: string, missing: readonly string[]) {
    this.#rawValues = rawValues
    this.#separator = separator
    this.#missingPaths = missing.map((path) => path.split(separator))
  }

  /**
   * @param outerReferences the `$ref`s of the empty sections that enclose this one. Without them, a recursive
   * schema would add empty sections forever
   */
  build(section: Section, declaredShape: Shape, path: Path, outerReferences: readonly string[]): unknown {
    const shape = chooseVariant(declaredShape, section)
    const references = section.size === 0 ? [...outerReferences, ...shape.references] : []
    this.#addPlaceholders(section, shape, path, references)

    const buildChild = (name: string): unknown => {
      const child = section.get(name)
      if (child instanceof Section) return this.build(child, shape.at(name), [...path, name], references)
      return this.#convertAndRecord(child, shape.at(name), [...path, name])
    }

    const names = [...section.keys()]
    if (isList(section, shape, path)) {
      section.items = orderItems(names, shape.positions)
      return section.items.map(buildChild)
    }

    // `fromEntries` defines properties, so a key named `__proto__` is an ordinary one.
    return Object.fromEntries(names.map((name) => [name, buildChild(name)]))
  }

  /** Keys cannot express `null` or an empty section, so this adds them where the schema requires them. */
  #addPlaceholders(section: Section, shape: Shape, path: Path, references: readonly string[]): void {
    for (const name of shape.required) {
      const childShape = shape.at(name)
      if (section.has(name) || this.#staysMissing([...path, name], childShape)) continue

      if (mustBeNull(childShape)) section.set(name, null)
      else if (mayBeEmpty(childShape, references)) section.set(name, new Section())
    }
  }

  /**
   * A list whose items were all rejected must not look empty, whereas a rejected field of an object can take
   * its default.
   */
  #staysMissing(path: Path, shape: Shape): boolean {
    const missingBelow = this.#missingPaths.filter((missing) =>
      path.every((name, index) => missing[index] === name),
    )

    return missingBelow.some((missing) => {
      const isDeclaredField = shape.names.includes(missing[path.length] ?? '')
      return mustBeNull(shape) || !isDeclaredField
    })
  }

  #convertAndRecord(raw: unknown, shape: Shape, path: Path): unknown {
    const key = path.join(this.#separator)
    const isPlaceholder = !this.#rawValues.has(key)
    if (isPlaceholder) return raw

    const { value, reason } = convertValue(path.at(-1) as string, shape, raw)
    if (reason === undefined) this.converted.set(key, value)
    else this.unreadable.set(key, reason)

    return value
  }
}

/** If the shape is a union, chooses the variant that the section's values fit. */
function chooseVariant(shape: Shape, section: Section): Shape {
  return shape.narrow([...section.keys()], (name, childShape) => {
    const child = section.get(name)
    if (child instanceof Section) return !childShape.isScalar
    return convertValue(name, childShape, child).reason === undefined
  })
}

/** Whether `null` is the only value that the schema accepts without keys. */
function mustBeNull(shape: Shape): boolean {
  if (!shape.isNullable || shape.hasDefault) return false
  return shape.container === null || shape.required.some((name) => shape.at(name).container === null)
}

function mayBeEmpty(shape: Shape, outerReferences: readonly string[]): boolean {
  const isRecursive = shape.references.some((reference) => outerReferences.includes(reference))
  return shape.container !== null && !shape.hasDefault && !isRecursive
}

function isList(section: Section, shape: Shape, path: Path): boolean {
  const names = [...section.keys()]
  if (!names.every(isIndex)) return false
  if (shape.container !== null) return shape.container === 'array'

  // If the schema does not say, a subsection whose names are 0, 1, … without a gap is probably a list.
  return path.length > 0 && names.every((_, index) => section.has(`${index}`))
}

/** Sorts the names of a list's items. This closes their gaps, except among the fixed positions of a tuple. */
function orderItems(names: readonly string[], tupleLength: number): string[] {
  const positions = Array.from({ length: tupleLength }, (_, index) => `${index}`)
  const beforeLastItem = positions.filter((position) => names.some((name) => Number(name) > Number(position)))

  return [...new Set([...beforeLastItem, ...names])].sort((a, b) => Number(a) - Number(b))
}

/** Translates a path in the nested input into a key's path. They differ where a list's gaps were closed. */
function toKeyPath(node: unknown, valuePath: Path): Path {
  const [first, ...rest] = valuePath
  if (node === undefined || first === undefined) return valuePath

  // The rest of the path lies inside the JSON of one key.
  if (!(node instanceof Section)) return []

  const name = node.items?.[Number(first)] ?? first
  return [name, ...toKeyPath(node.get(name), rest)]
}
