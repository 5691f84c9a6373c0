// Keeps track of everything that a node has opened, so that a failed start and a normal shutdown clean up in
// the same way.

interface Closable {
  close(): unknown
}

export class Resources {
  readonly #stack: Closable[] = []
  #closing: Promise<void> | undefined

  /** Registers a resource to be closed later, and returns it. */
  add<Resource extends Closable>(resource: Resource): Resource {
    this.#stack.push(resource)
    return resource
  }

  /**
   * Closes the resources one at a time, in the reverse order of `add`. If some fail to close, the others are
   * still closed, and the promise rejects with the last error. Repeated calls return the same promise.
   */
  close(): Promise<void> {
    this.#closing ??= this.#closeRemaining()
    return this.#closing
  }

  async #closeRemaining(): Promise<void> {
    const newest = this.#stack.pop()
    if (newest === undefined) return

    try {
      await newest.close()
    } finally {
      await this.#closeRemaining()
    }
  }
}
