import { freeze } from 'immer'
import { messageOf, QuorateError } from '../../errors.ts'
import { decode } from './decode.ts'
import { encode } from './encode.ts'

/** Returns a frozen copy that shares no object with `value`. `what` names the value in error messages. */
export function frozenCopy(value: unknown, what: string): unknown {
  if (typeof value !== 'object' && typeof value !== 'function' && typeof value !== 'symbol') return value
  if (value === null) return value
  try {
    return copyFlat(value) ?? freeze(decode(encode(value)), true)
  } catch (cause) {
    throw new QuorateError('Unserializable', `${what}: ${messageOf(cause)}`, { cause })
  }
}

/** A shortcut for the usual result of a command: a plain object of scalars. Returns `null` for anything else. */
function copyFlat(value: object | symbol): object | null {
  if (Object.getPrototypeOf(value) !== Object.prototype || Object.getOwnPropertySymbols(value).length > 0)
    return null
  const copy: Record<string, unknown> = { ...(value as object) }
  for (const key in copy) {
    const item = copy[key]
    if (typeof item === 'object' ? item !== null : typeof item === 'function' || typeof item === 'symbol')
      return null
    // A slice of a string would keep all of it in memory. Decoding makes a separate string.
    if (typeof item === 'string' && item.length >= slicedLengthMin) return null
  }
  return Object.freeze(copy)
}

/** V8 copies shorter parts of a string. */
const slicedLengthMin = 13

/** Values with fewer bytes are decoded immediately. A `PackedValue` would save nothing for them. */
export const packedBytesMin = 32

/** A value that stays encoded until it is read. Until then, it costs the garbage collector no time. */
export class PackedValue {
  /** The bytes that contain the value, or the value itself once it has been read. */
  #content: unknown
  readonly #start: number
  /** End of the value in the bytes; 0 once it is decoded. */
  #end: number

  /** @param end from `valueEnd`, which has checked that the bytes can be decoded */
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#content = bytes
    this.#start = start
    this.#end = end
  }

  /** The encoded value; `null` once it has been read. */
  get bytes(): Uint8Array | null {
    return this.#end === 0 ? null : (this.#content as Uint8Array).subarray(this.#start, this.#end)
  }

  /** The value, frozen. Each access returns the same object. */
  get value(): unknown {
    if (this.#end > 0) {
      this.#content = this.peek()
      this.#end = 0
    }
    return this.#content
  }

  /** Returns the frozen value, but keeps it encoded. */
  peek(): unknown {
    const { bytes } = this
    return bytes === null ? this.#content : freeze(decode(bytes), true)
  }
}
