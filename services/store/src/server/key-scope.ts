// Access control for keys. An identity can be restricted to a list of prefixes, and its *scope* is the set of
// key ranges that these prefixes cover.

import { type Identity, RequestError, Scope } from '@quorate/server'
import { hasShare } from '@quorate/server/conventions'
import {
  type Caller,
  contains,
  encodeKey,
  type Key,
  type KeyRange,
  keyAfter,
  quoteKey,
  withPrefix,
} from '../machine/state.ts'

/** Reduces an identity to the facts that the replicated machine needs. */
export const toCaller = (identity: Pick<Identity, 'name' | 'role' | 'prefixes'>): Caller => ({
  name: identity.name,
  hasShare: hasShare(identity),
})

export class KeyScope {
  readonly #identityName: string

  /** The permitted ranges, which are sorted and do not overlap. */
  readonly #ranges: readonly KeyRange[]

  constructor(identity: Identity) {
    this.#identityName = identity.name
    this.#ranges = new Scope(identity, 'keys').prefixes.map(encodeKey).sort().map(withPrefix)
  }

  has(key: Key): boolean {
    return this.#ranges.some((range) => contains(range, key))
  }

  /** Returns whether a range lies entirely within one permitted prefix, regardless of which keys exist. */
  covers(range: KeyRange): boolean {
    return this.#ranges.some((permitted) => containsRange(permitted, range))
  }

  /** @throws {RequestError} `forbidden` unless the scope covers the range */
  check(range: KeyRange): void {
    if (this.covers(range)) return

    const message = `'${this.#identityName}' may not use all keys of the range from ${quoteKey(range.from)}`
    throw new RequestError(403, 'forbidden', message)
  }

  /** Returns the intersection of the scope with a prefix, or with exactly that key, as sorted ranges. */
  narrow(prefix: Key, isExact = false): readonly KeyRange[] {
    if (isExact) return this.has(prefix) ? [{ from: prefix, below: keyAfter(prefix) }] : []
    if (this.has(prefix)) return [withPrefix(prefix)]
    return this.#ranges.filter(({ from }) => from.startsWith(prefix))
  }
}

function containsRange(outer: KeyRange, inner: KeyRange): boolean {
  if (!contains(outer, inner.from)) return false
  if (outer.below === undefined) return true
  return inner.below !== undefined && inner.below <= outer.below
}
