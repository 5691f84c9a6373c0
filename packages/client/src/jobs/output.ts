// The output of one attempt, until it is reported to the group.

export class Output {
  readonly #decoder = new TextDecoder('utf-8', { ignoreBOM: true })
  readonly #lengthMax: number
  readonly #added: () => void
  #waiting = ''
  #omitted = 0

  /**
   * @param lengthMax maximum number of characters that wait to be reported. Older ones are omitted
   * @param added called after output was added
   */
  constructor(lengthMax: number, added: () => void = () => {}) {
    this.#lengthMax = lengthMax
    this.#added = added
  }

  /** Number of characters that wait to be reported. */
  get length(): number {
    return this.#waiting.length
  }

  readonly write = (data: Uint8Array): void => this.add(this.#decoder.decode(data, { stream: true }))

  /** Call this after the last `write`. Adds U+FFFD if the data ended within a character. */
  end(): void {
    this.add(this.#decoder.decode())
  }

  add(text: string): void {
    if (text === '') return
    const all = this.#waiting + text
    this.#waiting = all.slice(-this.#lengthMax)
    this.#omitted += all.length - this.#waiting.length
    this.#added()
  }

  /** Returns the next part of the output. It starts with a note if characters before it were omitted. */
  take(lengthMax: number): string {
    const omitted = this.#omitted === 0 ? '' : `\n[${this.#omitted} characters omitted]\n`
    const text = this.#waiting.slice(0, lengthMax)
    this.#waiting = this.#waiting.slice(lengthMax)
    this.#omitted = 0
    return omitted + text
  }
}
