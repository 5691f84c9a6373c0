// A certificate and a key from an authority of the operator. They can be renewed while the service runs.

import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { createSecureContext } from 'node:tls'

export interface TlsPair {
  readonly cert: Buffer | string
  readonly key: Buffer | string
}

export interface TlsPaths {
  readonly cert: string
  readonly key: string
}

/** Reads certificate and key from their files. Emits `change` after a reload. */
export class Tls extends EventEmitter<{ change: [TlsPair] }> {
  readonly #paths: TlsPaths
  #pair: TlsPair

  /** @throws {Error} a file cannot be read, or the key does not belong to the certificate */
  constructor(paths: TlsPaths) {
    super()
    this.#paths = paths
    this.#pair = read(paths)
  }

  get pair(): TlsPair {
    return this.#pair
  }

  /**
   * Reads the files again.
   *
   * @throws {Error} the same errors as the constructor. The old certificate and key stay in use
   */
  reload(): void {
    this.#pair = read(this.#paths)
    this.emit('change', this.#pair)
  }
}

function read(paths: TlsPaths): TlsPair {
  try {
    const pair = { cert: readFileSync(paths.cert), key: readFileSync(paths.key) }
    createSecureContext(pair)
    return pair
  } catch (error) {
    const problem = (error as Error).message
    throw new Error(`Cannot use certificate ${paths.cert} with key ${paths.key}: ${problem}`, {
      cause: error,
    })
  }
}
