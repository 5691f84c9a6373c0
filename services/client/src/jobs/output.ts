// Buffers the output of a running job until it is reported to the group. Like the group, the buffer keeps
// only the tail of a long output, and it counts the characters that it drops.

/** Maximum number of characters that are kept of a run's output. */
export const outputSizeMax: number = 64 * 1024

export interface OutputPart {
  readonly text: string

  /**
   * Number of characters just before `text` that were never reported, because the group would drop them
   * anyway.
   */
  readonly omitted: number
}

export class Output {
  #buffer = ''
  #omitted = 0

  /** Number of characters waiting to be reported. */
  get length(): number {
    return this.#buffer.length
  }

  /**
   * Appends text to the buffer.
   *
   * @param omitted number of characters that are missing before `text`. If there is such a gap, everything
   * that was buffered before it is dropped too
   */
  add(text: string, omitted = 0): void {
    if (text === '') return

    const totalLength = this.#buffer.length + omitted + text.length
    const contiguousText = omitted > 0 ? text : this.#buffer + text

    this.#buffer = contiguousText.slice(-outputSizeMax)
    this.#omitted += totalLength - this.#buffer.length
  }

  /** Removes and returns up to `lengthMax` characters from the start of the buffer. */
  take(lengthMax: number): OutputPart {
    const part = { text: this.#buffer.slice(0, lengthMax), omitted: this.#omitted }

    this.#buffer = this.#buffer.slice(lengthMax)
    this.#omitted = 0
    return part
  }
}
