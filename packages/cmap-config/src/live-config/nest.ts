// Turns flat keys into the nested input of a schema, and converts their values.

import { convertValue } from './convert.ts'
import { isIndex, Shape } from './shape.ts'

/** The values and further sections below one path, by name. */
class Section extends Map<string, unknown> {
  /** The name of each item, if the section has become an array. */
  items: readonly string[] | null = null
}

export interface Nested {
  readonly value: unknown
  /** The converted values, by path. */
  readonly readings: ReadonlyMap<string, unknown>
  /** The reasons why other values cannot be converted, by path. */
  readonly unreadable: ReadonlyMap<string, string>
  /** Returns the path of the key or section from which a part of `value` comes. */
  locate(part: readonly string[]): string
}

export interface NestOptions {
  readonly shape?: Shape
  readonly separator?: string
  /** Paths that stay missing if they have no keys, instead of becoming empty sections. */
  readonly missing?: readonly string[]
}

/** No path may lie below another one: `a` and `a.b` cannot both be present. */
export function nest(
  readings: ReadonlyMap<string, unknown>,
  { shape = Shape.unknown, separator = '.', missing = [] }: NestOptions = {},
): Nested {
  const root = new Section()
  const converted = new Map<string, unknown>()
  const unreadable = new Map<string, string>()
  // Sorted, so that the order of properties does not depend on the order of the changes.
  for (const path of [...readings.keys()].sort()) {
    const names = path.split(separator)
    const last = names.pop() as string
    names.reduce(sectionBelow, root).set(last, readings.get(path))
  }

  /**
   * A list whose items were all rejected must not look empty. But a rejected field of an object can take its
   * default.
   */
  function staysMissing(path: readonly string[], own: Shape): boolean {
    return missing
      .map((each) => each.split(separator))
      .filter((names) => path.every((name, place) => names[place] === name))
      .some((names) => mustBeNull(own) || !own.names.includes(names[path.length] ?? ''))
  }

  /** @param entered the references of the empty sections around this one. They end a recursive schema */
  function build(
    section: Section,
    declared: Shape,
    path: readonly string[],
    entered: readonly string[],
  ): unknown {
    const own = declared.narrow([...section.keys()], (name, below) => {
      const value = section.get(name)
      return value instanceof Section
        ? !below.isScalar
        : convertValue(name, below, value).reason === undefined
    })
    const references = section.size === 0 ? [...entered, ...own.references] : []
    for (const name of own.required) {
      const below = own.at(name)
      if (section.has(name) || staysMissing([...path, name], below)) continue
      if (mustBeNull(below)) section.set(name, null)
      else if (mayBeEmpty(below, references)) section.set(name, new Section())
    }
    const valueAt = (name: string): unknown => {
      const value = section.get(name)
      if (value instanceof Section) return build(value, own.at(name), [...path, name], references)
      const key = [...path, name].join(separator)
      if (!readings.has(key)) return value
      const conversion = convertValue(name, own.at(name), value)
      if (conversion.reason === undefined) converted.set(key, conversion.value)
      else unreadable.set(key, conversion.reason)
      return conversion.value
    }
    const names = [...section.keys()]
    const container = own.container ?? (section === root ? 'object' : guessContainer(section))
    // `fromEntries` defines properties, so a key named `__proto__` is an ordinary one.
    if (container === 'object' || !names.every(isIndex)) {
      return Object.fromEntries(names.map((name) => [name, valueAt(name)]))
    }
    section.items = orderItems(names, own.positions)
    return section.items.map(valueAt)
  }

  return {
    value: root.size === 0 && shape.hasDefault ? undefined : build(root, shape, [], []),
    readings: converted,
    unreadable,
    locate: (part) => locate(root, part).join(separator),
  }
}

function sectionBelow(section: Section, name: string): Section {
  const below = section.get(name)
  if (below instanceof Section) return below
  const added = new Section()
  section.set(name, added)
  return added
}

/** Whether `null` is the only value that the schema accepts without keys. */
const mustBeNull = (shape: Shape): boolean => shape.isNullable && !shape.hasDefault && needsKeys(shape)

const needsKeys = (shape: Shape): boolean =>
  shape.container === null || shape.required.some((name) => shape.at(name).container === null)

const mayBeEmpty = ({ container, hasDefault, references }: Shape, entered: readonly string[]): boolean =>
  container !== null && !hasDefault && !references.some((each) => entered.includes(each))

/** A section whose names are 0, 1, … without a gap is probably an array. */
const guessContainer = (section: Section): 'array' | 'object' =>
  [...section].every((_, place) => section.has(`${place}`)) ? 'array' : 'object'

/** Sorts the names of items. This closes their gaps, except among the fixed `positions` of a tuple. */
function orderItems(names: readonly string[], positions: number): string[] {
  const fixed = Array.from({ length: positions }, (_, place) => `${place}`)
  const used = fixed.filter((place) => names.some((name) => Number(name) > Number(place)))
  return [...new Set([...used, ...names])].sort((a, b) => Number(a) - Number(b))
}

function locate(value: unknown, part: readonly string[]): readonly string[] {
  const [first, ...deeper] = part
  if (value === undefined || first === undefined) return part
  // The part lies inside the JSON of one key.
  if (!(value instanceof Section)) return []
  const name = value.items?.[Number(first)] ?? first
  return [name, ...locate(value.get(name), deeper)]
}
