// The output of one attempt, until it is reported to the group.

/** Maximum number of characters of a run's output. The start of a longer one is dropped. */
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
  #waiting = ''
  #omitted = 0

  /** Number of characters that wait to be reported. */
  get length(): number {
    return this.#waiting.length
  }

  /**
   * @param omitted number of characters that are missing before `text`. Everything before them is omitted,
   * too
   */
  add(text: string, omitted = 0): void {
    if (text === '') return
    const length = this.#waiting.length + omitted + text.length
    this.#waiting = (omitted > 0 ? text : this.#waiting + text).slice(-outputSizeMax)
    this.#omitted += length - this.#waiting.length
  }

  /** Returns the next part of the output. */
  take(lengthMax: number): OutputPart {
    const part = { text: this.#waiting.slice(0, lengthMax), omitted: this.#omitted }
    this.#waiting = this.#waiting.slice(lengthMax)
    this.#omitted = 0
    return part
  }
}
