// Small records that the group keeps for the program that hosts the machine, such as the identities of its clients
// (R10.10). The group compares and stores them as text, so they need no reducer and have no version.

import { Journal } from './journal.ts'

/** Highest number of characters of all keys and values. Each digest of the state reads all of them. */
export const metadataLengthMax: number = 4 * 1024 * 1024

/** The input of `$metadata`. The values are JSON, and `null` stands for a record that does not exist. */
export interface MetadataChange {
  readonly key: string
  readonly before: string | null
  readonly after: string | null
}

/** The result of `$metadata`. `conflict` means that the record does not have the value `before`. */
export type MetadataOutcome = 'done' | 'conflict' | 'full'

export class MetadataRecords {
  readonly journal: Journal = new Journal()
  #texts: ReadonlyMap<string, string>

  constructor(texts: ReadonlyMap<string, string> = new Map()) {
    this.#texts = texts
  }

  /** The values as JSON. Each change replaces the map. */
  get texts(): ReadonlyMap<string, string> {
    return this.#texts
  }

  change({ key, before, after }: MetadataChange): MetadataOutcome {
    const old = this.#texts
    if ((old.get(key) ?? null) !== before) return 'conflict'
    const texts = new Map(old)
    if (after === null) texts.delete(key)
    else texts.set(key, after)
    let length = 0
    for (const [each, text] of texts) length += each.length + text.length
    if (length > metadataLengthMax) return 'full'
    this.#texts = texts
    this.journal.note(() => {
      this.#texts = old
    })
    return 'done'
  }
}
