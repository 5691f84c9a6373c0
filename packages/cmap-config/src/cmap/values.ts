// Converts between JavaScript values and the typed values of CMAP, Corosync's configuration map. Each type of
// cmap_value_types_t (corosync/cmap.h) has a codec. Numbers use the byte order of this host.

import { inspect } from 'node:util'
import { isUint8Array } from 'node:util/types'
import { CorosyncError, lookUp } from '@quorate/corosync-ffi'

/** Values by type. Strings have no final NUL. A `binary` is a copy, which later calls do not change. */
export interface CmapValues {
  readonly int8: number
  readonly uint8: number
  readonly int16: number
  readonly uint16: number
  readonly int32: number
  readonly uint32: number
  readonly int64: bigint
  readonly uint64: bigint

  /** A single-precision (32-bit) floating-point number. It is read as it was written: 0.1 stays 0.1. */
  readonly float: number

  readonly double: number

  /** Text in UTF-8. Invalid bytes become replacement characters. */
  readonly string: string

  readonly binary: Uint8Array
}

/** Name of a type: `uint32` is CMAP_VALUETYPE_UINT32. */
export type CmapType = keyof CmapValues

/** Value for setting a key. Integer types accept a number or a bigint. */
export type CmapInput<Type extends CmapType> = CmapValues[Type] extends number | bigint
  ? Type extends 'float' | 'double'
    ? number
    : number | bigint
  : CmapValues[Type]

export type CmapValue = {
  readonly [Type in CmapType]: {
    readonly type: Type
    readonly value: CmapValues[Type]

    /** Size in CMAP in bytes, including the final NUL of a string. */
    readonly length: number
  }
}[CmapType]

/** Size of the longest value that CMAP accepts, not counting the NUL that it appends to a string. */
const valueBytesMax = 16_384

/** Size of a buffer that can receive any value, including the final NUL of a string. */
export const valueMemoryBytes: number = valueBytesMax + 1

interface Codec {
  /**
   * Returns `undefined` if the type cannot hold the value. The parameter is `never` so that each codec can
   * declare its own input type.
   */
  encode(value: never): Uint8Array | undefined

  decode(bytes: Uint8Array): unknown
}

/** Copies the bytes of a number to aligned memory, which typed arrays need. */
const toAligned = (bytes: Uint8Array): ArrayBuffer => Uint8Array.from(bytes).buffer

type SmallIntegers = typeof Int8Array | typeof Uint8Array | typeof Int16Array | typeof Uint16Array
type Integers = SmallIntegers | typeof Int32Array | typeof Uint32Array
type LongIntegers = typeof BigInt64Array | typeof BigUint64Array

function integerCodec(TypedArray: Integers | LongIntegers, convert: typeof Number | typeof BigInt): Codec {
  return {
    encode(value: number | bigint) {
      if (typeof value !== 'bigint' && !Number.isSafeInteger(value)) return undefined

      // A typed array silently wraps a value that is out of range, so read the value back.
      const array = TypedArray.of(convert(value) as never)
      const fits = BigInt(array[0] as number | bigint) === BigInt(value)
      return fits ? new Uint8Array(array.buffer) : undefined
    },
    decode: (bytes) => new TypedArray(toAligned(bytes))[0],
  }
}

function floatCodec(TypedArray: typeof Float32Array | typeof Float64Array): Codec {
  return {
    encode(value: number) {
      if (typeof value !== 'number') return undefined

      const array = TypedArray.of(value)
      const overflows = Number.isFinite(value) && !Number.isFinite(array[0])
      return overflows ? undefined : new Uint8Array(array.buffer)
    },
    decode: (bytes) => new TypedArray(toAligned(bytes))[0],
  }
}

/**
 * Returns the shortest decimal number that gives this 32-bit float. The float itself is rarely the number that
 * somebody wrote: 0.1 is stored as 0.10000000149011612, which exceeds a maximum of 0.1.
 */
function shortenFloat(float: number): number {
  // Nine digits identify any float. A large integer such as 2^30 is more likely exact than rounded to as many.
  const digitsMax = Number.isInteger(float) ? 6 : 9

  for (let digits = 1; digits <= digitsMax; digits++) {
    const decimal = Number(float.toPrecision(digits))
    if (Object.is(Math.fround(decimal), float)) return decimal
  }
  return float
}

const float32Codec: Codec = {
  encode: floatCodec(Float32Array).encode,
  decode: (bytes) => shortenFloat(new Float32Array(toAligned(bytes))[0] as number),
}

/** Like cmap_set_string(3), we omit a string's final NUL. The daemon adds one, which `decode` strips. */
const stringCodec: Codec = {
  encode(value: string) {
    if (typeof value !== 'string') return undefined
    if (value.includes('\0')) {
      throw new RangeError('A string in CMAP ends at its first NUL. Use the type binary.')
    }
    return Buffer.from(value)
  },
  decode: (bytes) => Buffer.from(bytes.subarray(0, -1)).toString(),
}

/**
 * Encoding copies the bytes, since the caller may reuse its memory while the call waits. Decoding copies
 * them, so that a small value does not keep a large buffer in memory.
 */
const binaryCodec: Codec = {
  encode: (value: Uint8Array) => (isUint8Array(value) ? Uint8Array.from(value) : undefined),
  decode: (bytes) => Uint8Array.from(bytes),
}

/** The order matters: it is that of the CMAP_VALUETYPE_* constants, which start at 1. */
const codecs: Readonly<Record<CmapType, Codec>> = {
  int8: integerCodec(Int8Array, Number),
  uint8: integerCodec(Uint8Array, Number),
  int16: integerCodec(Int16Array, Number),
  uint16: integerCodec(Uint16Array, Number),
  int32: integerCodec(Int32Array, Number),
  uint32: integerCodec(Uint32Array, Number),
  int64: integerCodec(BigInt64Array, BigInt),
  uint64: integerCodec(BigUint64Array, BigInt),
  float: float32Codec,
  double: floatCodec(Float64Array),
  string: stringCodec,
  binary: binaryCodec,
}

const types = Object.keys(codecs) as CmapType[]

export function encodeType(type: CmapType): number {
  return types.indexOf(type) + 1
}

export function decodeType(number: number, call: string): CmapType {
  const type = types[number - 1]
  if (type !== undefined) return type

  const hint = `The value type ${number} is unknown. A later version of this package may support it.`
  throw new CorosyncError('CS_ERR_NOT_SUPPORTED', call, hint)
}

export function encodeValue<Type extends CmapType>(type: Type, value: CmapInput<Type>): Uint8Array {
  const bytes = lookUp('cmap_set', 'type', type, codecs).encode(value as never)
  if (bytes !== undefined) return bytes

  throw new RangeError(`CMAP's ${type} cannot hold ${inspect(value)}. Choose another type or value.`)
}

/**
 * Substitutes a dummy byte for an empty buffer. koffi, our FFI library, would pass an empty buffer as a null
 * pointer, which libcmap rejects. The caller still passes a length of 0, so the byte is never stored.
 */
export function ensureNonEmpty(bytes: Uint8Array): Uint8Array {
  return bytes.length > 0 ? bytes : new Uint8Array(1)
}

/**
 * Returns what CMAP would return for a key that was set to `value`.
 *
 * @throws {RangeError} the type cannot hold it, or it is too long for CMAP
 */
export function makeValue<Type extends CmapType>(type: Type, value: CmapInput<Type>): CmapValue {
  const bytes = encodeValue(type, value)
  if (bytes.length > valueBytesMax) {
    throw new RangeError(`The value has ${bytes.length} bytes. CMAP accepts at most ${valueBytesMax}.`)
  }

  const storedBytes = type === 'string' ? Buffer.concat([bytes, Buffer.of(0)]) : bytes
  return decodeValue(type, storedBytes)
}

/** The bytes of a string must end with a NUL. */
export function decodeValue(type: CmapType, bytes: Uint8Array): CmapValue {
  return { type, value: codecs[type].decode(bytes), length: bytes.length } as CmapValue
}

/**
 * Returns the value of `key` without its type and length.
 *
 * @throws {CorosyncError} `CS_ERR_INVALID_PARAM`: the value has a different type
 */
export function bareValue<Type extends CmapType>(
  typedValue: CmapValue,
  type: Type,
  key: string,
): CmapValues[Type] {
  if (typedValue.type === type) return typedValue.value as CmapValues[Type]

  // This throws a more helpful error if `type` is not a CMAP type at all.
  lookUp('cmap_get', 'type', type, codecs)

  const hint = `"${key}" has the type ${typedValue.type}, not ${type}.`
  throw new CorosyncError('CS_ERR_INVALID_PARAM', 'cmap_get', hint)
}
