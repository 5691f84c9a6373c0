// A cache that lasts for one turn of the event loop, which lets all watchers of a change share the work of
// encoding it. A longer-lived cache would end up holding a copy of every value in the history.

export class TurnCache<Value> {
  readonly #entries = new Map<unknown, { readonly variant: unknown; readonly value: Value }>()

  /**
   * Returns the cached value for a key, or computes it. Only frozen objects are cached, because other keys
   * may have been modified.
   *
   * @param variant anything else that the value depends on. Only the latest variant of each key is kept
   */
  get(key: unknown, variant: unknown, compute: () => Value): Value {
    if (typeof key !== 'object' || !Object.isFrozen(key)) return compute()

    const cached = this.#entries.get(key)
    if (cached !== undefined && cached.variant === variant) return cached.value

    const value = compute()
    if (this.#entries.size === 0) setImmediate(() => this.#entries.clear())
    this.#entries.set(key, { variant, value })
    return value
  }
}
