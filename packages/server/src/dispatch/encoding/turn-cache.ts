// Lets all watchers of a change share the work for it. The cache is emptied in the next turn of the event
// loop. Otherwise, it would keep a copy of each value in the history.

export class TurnCache<Value> {
  readonly #entries = new Map<unknown, { readonly variant: unknown; readonly value: Value }>()

  /**
   * Returns the last result for this key and variant, or else computes it. Only frozen objects are cached,
   * because others may have changed.
   */
  get(key: unknown, variant: unknown, compute: () => Value): Value {
    if (typeof key !== 'object' || !Object.isFrozen(key)) return compute()
    const known = this.#entries.get(key)
    if (known !== undefined && known.variant === variant) return known.value
    const value = compute()
    if (this.#entries.size === 0) setImmediate(() => this.#entries.clear())
    this.#entries.set(key, { variant, value })
    return value
  }
}
