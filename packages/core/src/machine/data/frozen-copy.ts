import { freeze } from 'immer'
import { messageOf, QuorateError } from '../../errors.ts'
import { decode } from './decode.ts'
import { Walk } from './walk.ts'

/** Returns a frozen copy that shares no object with `value`. `what` names the value in error messages. */
export function frozenCopy(value: unknown, what: string): unknown {
  if (typeof value !== 'object' && typeof value !== 'function' && typeof value !== 'symbol') return value
  if (value === null) return value
  try {
    return new Walk(true).visit(value)
  } catch (cause) {
    throw new QuorateError('Unserializable', `${what}: ${messageOf(cause)}`, { cause })
  }
}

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
