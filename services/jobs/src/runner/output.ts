import { Output } from '@quorate/client/internal/shared'

/**
 * Buffers an attempt's output on its node until it is reported to the group. Handlers `add` strings, while
 * commands and requests `write` bytes.
 */
export class AttemptOutput extends Output {
  readonly #decoder = new TextDecoder('utf-8', { ignoreBOM: true })
  readonly #onOutput: () => void

  /** @param onOutput called whenever new output is available */
  constructor(onOutput: () => void) {
    super()
    this.#onOutput = onOutput
  }

  /** Appends UTF-8 data. A character may be split across calls. */
  readonly write = (data: Uint8Array): void => this.add(this.#decoder.decode(data, { stream: true }))

  /** Flushes the decoder after the last `write`, which appends U+FFFD if the data ended mid-character. */
  end(): void {
    this.add(this.#decoder.decode())
  }

  override add(text: string, omitted = 0): void {
    super.add(text, omitted)
    if (text !== '') this.#onOutput()
  }
}
