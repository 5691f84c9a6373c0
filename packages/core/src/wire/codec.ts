// Building blocks for the formats of messages, log entries and storage records. A *codec* converts between a
// typed value and its *raw* form, which consists only of the primitives and arrays that msgpack.ts handles.
//
// The two directions treat errors differently. `encode` trusts the type of its argument, and throws if the
// value is out of range, because that is a bug in this process. `decode` checks everything and never throws,
// because its input may come from a peer.

/** Converts values of type `T` to values that MessagePack can represent, and back. */
export interface Codec<T, Raw = unknown> {
  /** @throws {RangeError} `value` has the right type, but `decode` would not accept it */
  encode(value: T): Raw

  /** Returns `undefined` if `raw` is not a valid value. */
  decode(raw: unknown): T | undefined

  /** Set by `added`. */
  readonly isAdded?: true
}

/** One codec per field. The order of the keys is the order on the wire. */
export type Fields<T> = { readonly [K in keyof T]-?: Codec<T[K]> }

/** An integer from `min` to `max`, inclusive. */
export function integer<T extends number = number>(
  min: number = 0,
  max: number = Number.MAX_SAFE_INTEGER,
): Codec<T, T> {
  const isInRange = (raw: unknown): raw is T =>
    Number.isSafeInteger(raw) && (raw as T) >= min && (raw as T) <= max

  return {
    encode(value) {
      if (isInRange(value)) return value
      throw new RangeError(`A field of a message must be an integer from ${min} to ${max} (got ${value}).`)
    },
    // Adding 0 turns -0, which MessagePack can represent, into 0.
    decode: (raw) => (isInRange(raw) ? ((raw + 0) as T) : undefined),
  }
}

export const uint32: Codec<number, number> = integer(0, 0xffff_ffff)

export const uint64: Codec<bigint> = {
  encode: (value) => {
    if (BigInt.asUintN(64, value) === value) return value
    throw new RangeError(`A field of a message must be an unsigned 64-bit integer (got ${value}).`)
  },
  decode: (raw) => (typeof raw === 'bigint' && raw >= 0n ? raw : undefined),
}

export const flag: Codec<boolean> = {
  encode: (value) => value,
  decode: (raw) => (typeof raw === 'boolean' ? raw : undefined),
}

export const string: Codec<string> = {
  encode: (value) => value,
  decode: (raw) => (typeof raw === 'string' ? raw : undefined),
}

/** One of `names`, encoded as its position in the list. New names must be added at the end. */
export function oneOf<T extends string>(...names: readonly T[]): Codec<T> {
  return {
    encode: (value) => names.indexOf(value),
    decode: (raw) => (typeof raw === 'number' ? names[raw] : undefined),
  }
}

/** A field that always has `value`, encoded as `code`. Log entries start with one as their type tag. */
export function constant<T extends string>(value: T, code: number): Codec<T> {
  return {
    encode: () => code,
    decode: (raw) => (raw === code ? value : undefined),
  }
}

export function nullable<T>(codec: Codec<T>): Codec<T | null> {
  return {
    encode: (value) => (value === null ? null : codec.encode(value)),
    decode: (raw) => (raw === null ? null : codec.decode(raw)),
  }
}

export function list<T>(codec: Codec<T>): Codec<readonly T[]> {
  return {
    encode: (values) => values.map((value) => codec.encode(value)),
    decode(raw) {
      if (!Array.isArray(raw)) return undefined

      const values: T[] = []
      for (const element of raw) {
        const value = codec.decode(element)
        if (value === undefined) return undefined
        values.push(value)
      }
      return values
    },
  }
}

/** Restricts `codec` to the values that satisfy `isValid`. Error messages quote `rule` as the reason. */
export function where<T>(codec: Codec<T>, rule: string, isValid: (value: T) => boolean): Codec<T> {
  return {
    encode(value) {
      if (isValid(value)) return codec.encode(value)
      throw new RangeError(`Invalid message: ${rule}.`)
    },
    decode(raw) {
      const value = codec.decode(raw)
      return value !== undefined && isValid(value) ? value : undefined
    },
  }
}

/** An object, encoded as an array of exactly these fields. */
export function struct<T extends object>(fields: Fields<T>): Codec<T> {
  return createStruct(fields, { allowsExtraFields: false })
}

/** A field at the end of a `growingStruct`, which earlier versions do not write. */
export function added<T>(codec: Codec<T>): Codec<T | undefined> {
  return {
    encode: (value) => (value === undefined ? undefined : codec.encode(value)),
    decode: codec.decode,
    isAdded: true,
  }
}

/**
 * Like `struct`, but ignores extra fields at the end, which a later version may have added. Only fields that
 * are marked as `added` may be missing.
 */
export function growingStruct<T extends object>(fields: Fields<T>): Codec<T> {
  return createStruct(fields, { allowsExtraFields: true })
}

function createStruct<T extends object>(
  fields: Fields<T>,
  { allowsExtraFields }: { readonly allowsExtraFields: boolean },
): Codec<T> {
  const keys = Object.keys(fields) as (keyof T)[]
  const codecs: readonly Codec<T[keyof T]>[] = Object.values(fields)
  const requiredCount = codecs.filter(({ isAdded }) => !isAdded).length

  return {
    encode(value) {
      const raw = codecs.map((codec, i) => codec.encode(value[keys[i] as keyof T]))
      while (raw.length > requiredCount && raw.at(-1) === undefined) raw.pop()
      return raw
    },
    decode(raw) {
      if (!Array.isArray(raw) || raw.length < requiredCount) return undefined
      if (raw.length > codecs.length && !allowsExtraFields) return undefined

      const object: Partial<T> = {}
      for (let i = 0; i < codecs.length && i < raw.length; i++) {
        const value = codecs[i]?.decode(raw[i])
        if (value === undefined) return undefined
        object[keys[i] as keyof T] = value
      }
      return object as T
    },
  }
}
