// The keys that an identity may use, as ranges of bytes.

import { type Identity, RequestError, Scope } from '@quorate/server'
import { hasShare } from '@quorate/server/conventions'
import {
  type Caller,
  contains,
  encodeKey,
  type Key,
  type KeyRange,
  showKey,
  withPrefix,
} from '../machine/state.ts'

export const callerOf = (identity: Identity): Caller => ({
  name: identity.name,
  hasShare: hasShare(identity),
})

export class KeyScope {
  readonly #name: string
  /** Sorted, and without overlaps. */
  readonly #ranges: readonly KeyRange[]

  constructor(identity: Identity) {
    this.#name = identity.name
    this.#ranges = new Scope(identity, 'keys').prefixes.map(encodeKey).sort().map(withPrefix)
  }

  has(key: Key): boolean {
    return this.#ranges.some((range) => contains(range, key))
  }

  /** Returns whether the range lies within one prefix. It does not matter which keys exist. */
  covers({ from, below }: KeyRange): boolean {
    const endsInTime = (own: KeyRange): boolean =>
      own.below === undefined || (below !== undefined && below <= own.below)
    return this.#ranges.some((own) => contains(own, from) && endsInTime(own))
  }

  /** @throws {RequestError} `forbidden`: see `covers` */
  check(range: KeyRange): void {
    if (this.covers(range)) return
    throw new RequestError(
      403,
      'forbidden',
      `'${this.#name}' may not use all keys of the range from ${showKey(range.from)}`,
    )
  }

  /** Returns the permitted parts of the keys with a prefix, in order. */
  narrow(prefix: Key): readonly KeyRange[] {
    return this.has(prefix)
      ? [withPrefix(prefix)]
      : this.#ranges.filter(({ from }) => from.startsWith(prefix))
  }
}
