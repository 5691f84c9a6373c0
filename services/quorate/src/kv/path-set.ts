// A set of relative paths, which also knows the folders that contain them.

export class PathSet {
  readonly #paths = new Set<string>()

  /** Number of paths below each folder, at any depth. */
  readonly #countByFolder = new Map<string, number>()

  constructor(paths: Iterable<string> = []) {
    for (const path of paths) this.add(path)
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#paths.values()
  }

  has(path: string): boolean {
    return this.#paths.has(path)
  }

  hasFolder(folder: string): boolean {
    return this.#countByFolder.has(folder)
  }

  add(path: string): void {
    if (this.#paths.has(path)) return

    this.#paths.add(path)
    this.#addToAncestors(path, 1)
  }

  delete(path: string): void {
    const existed = this.#paths.delete(path)
    if (existed) this.#addToAncestors(path, -1)
  }

  #addToAncestors(path: string, difference: number): void {
    for (const folder of listAncestors(path)) {
      const count = (this.#countByFolder.get(folder) ?? 0) + difference
      if (count === 0) this.#countByFolder.delete(folder)
      else this.#countByFolder.set(folder, count)
    }
  }
}

/** Returns `a` and `a/b` for `a/b/c`. */
export function listAncestors(path: string): string[] {
  const slashes = [...path.matchAll(/\//g)]
  return slashes.map(({ index }) => path.slice(0, index))
}
