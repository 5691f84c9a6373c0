// When a snapshot is restored, the values in its tables stay encoded ("packed") until they are first read. A
// packed value is a single object however deeply it nests, so it costs the garbage collector almost nothing.

import { freeze } from 'immer'
import { pinBytes, protectMutables } from '../determinism/mutable-values.ts'
import { decode } from './decode.ts'
import { tag } from './format.ts'

/** Shorter values are decoded immediately, because packing them would save nothing. */
export const packedBytesMin = 32

/** The value of `#end` after unpacking. No encoded value is empty, so none ends at this offset. */
const unpacked = 0

export class PackedValue {
  /** The buffer that contains the encoded value or, after unpacking, the value itself. */
  #content: unknown

  readonly #start: number
  #end: number

  /** @param end the result of `findValueEnd`, which has verified that the bytes can be decoded */
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#content = bytes
    this.#start = start
    this.#end = end
  }

  /** The encoded value, or `null` after unpacking. */
  get bytes(): Uint8Array | null {
    if (this.#end === unpacked) return null
    return (this.#content as Uint8Array).subarray(this.#start, this.#end)
  }

  /**
   * Replaces the bytes with the frozen value, and returns it. Every call returns the same object.
   *
   * @param pinsBytes whether to pin the value's byte arrays (mutable-values.ts)
   */
  unpack(pinsBytes = false): unknown {
    if (this.#end !== unpacked) {
      this.#content = this.peek(pinsBytes)
      this.#end = unpacked
    }
    return this.#content
  }

  /** Returns the frozen value, but leaves it packed. */
  peek(pinsBytes = false): unknown {
    const { bytes } = this
    if (bytes === null) return this.#content

    const value = freeze(decode(bytes), true)
    const mayContainBytes = bytes.includes(tag.bytes)
    if (mayContainBytes || bytes.includes(tag.date)) protectMutables(value)
    if (mayContainBytes && pinsBytes) pinBytes(value)
    return value
  }
}
