// Makes the most common change cheap: a new value for an existing key, in a configuration without problems.
// Such a change leaves the structure of the schema's input as it is, so only that one value has to be
// converted and put in its place. The schema still validates the whole input, because its rules may span keys.
//
// This is only a shortcut. Whenever it does not apply or a value is invalid, `accept` (schema.ts) decides.

import { convertValue } from './convert.ts'
import type { Nested } from './nest.ts'

type Container = Record<string, unknown>

export class AcceptedInput {
  /** No schema ever gets this object, because it could change its input, or return it to be frozen. */
  readonly #value: unknown

  readonly #findSlot: Nested['findSlot']

  /** It must be created before the schema sees the input. */
  constructor({ value, findSlot }: Nested) {
    this.#value = copyInput(value)
    this.#findSlot = findSlot
  }

  /**
   * Replaces raw values, and returns their readings. Returns `null` if the structure of the input might change
   * or a value has a problem, after which this object must not be used again.
   */
  replace(rawValues: ReadonlyMap<string, unknown>): Map<string, unknown> | null {
    const readings = new Map<string, unknown>()

    for (const [path, raw] of rawValues) {
      const slot = this.#findSlot(path)
      if (slot === null || raw === undefined) return null

      const { value, reason } = convertValue(slot.name, slot.shape, raw)
      if (reason !== undefined || slot.shape.findUnknown(value).length > 0) return null

      let parent = this.#value as Container
      for (const name of slot.valuePath.slice(0, -1)) parent = parent[name] as Container
      parent[slot.valuePath.at(-1) as string] = copyInput(value)
      readings.set(path, value)
    }

    return readings
  }

  /** Returns a copy for the schema. */
  copy(): unknown {
    return copyInput(this.#value)
  }
}

function copyInput(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  if (Array.isArray(value)) return value.map(copyInput)

  // A key named `__proto__` would get lost here, but it always counts as a problem, so that copy is never used.
  const copy: Container = {}
  for (const name of Object.keys(value)) copy[name] = copyInput((value as Container)[name])
  return copy
}
