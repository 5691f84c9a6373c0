import { Output } from '@quorate/client/internal/shared'

/** The output of an attempt on its node. Commands and requests write bytes to it. */
export class AttemptOutput extends Output {
  readonly #decoder = new TextDecoder('utf-8', { ignoreBOM: true })
  readonly #added: () => void

  /** @param added called after output was added */
  constructor(added: () => void) {
    super()
    this.#added = added
  }

  readonly write = (data: Uint8Array): void => this.add(this.#decoder.decode(data, { stream: true }))

  /** Call this after the last `write`. Adds U+FFFD if the data ended within a character. */
  end(): void {
    this.add(this.#decoder.decode())
  }

  override add(text: string, omitted = 0): void {
    super.add(text, omitted)
    if (text !== '') this.#added()
  }
}
