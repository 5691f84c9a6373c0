// The building block of the temporary traps: the reversible replacement of one property.

export interface Trap {
  /** The first protocol version with this trap. */
  readonly since: number

  install(): void
  remove(): void
}

/** Throws the guard's error for a forbidden call. */
export type RaiseViolation = (call: string, hint: string) => never

export function createTrap(object: object, name: string, replacement: unknown, since = 1): Trap {
  const properties = object as Record<string, unknown>
  let original: unknown
  let wasOwnProperty = true

  return {
    since,

    install() {
      // Read the original every time, because a test may have replaced it with a fake in the meantime.
      original = properties[name]
      wasOwnProperty = Object.hasOwn(properties, name)
      properties[name] = replacement
    },

    remove() {
      if (wasOwnProperty) properties[name] = original
      else delete properties[name]
    },
  }
}

/** Like `createTrap`, but replaces the getter of an own property. */
export function createGetterTrap(object: object, name: string, get: () => never, since: number): Trap {
  let original: PropertyDescriptor | undefined

  return {
    since,

    install() {
      original = Object.getOwnPropertyDescriptor(object, name)
      if (original !== undefined) Reflect.defineProperty(object, name, { get })
    },

    remove() {
      if (original !== undefined) Reflect.defineProperty(object, name, original)
    },
  }
}
