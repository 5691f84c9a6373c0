// Permissions by prefix. Each route says how it treats identities that have prefixes. A route that says
// nothing rejects them all.

import type { Identity } from '@quorate/client'
import type { TableRange } from '@quorate/core'
import { RequestError } from '../errors.ts'

/**
 * How a route treats identities that have prefixes:
 *
 * - `{ KIND: PARAMETER }`: this parameter of the path is a name of this kind, and must start with one of the
 *   prefixes.
 * - `scoped`: the handler checks all names of the request, and leaves foreign ones out of its response: see
 *   `Scope`.
 * - `nameless`: neither the request nor the response concerns a name.
 * - `unrestricted`: the route rejects them.
 */
export type PrefixRule = Readonly<Record<string, string>> | 'scoped' | 'nameless' | 'unrestricted'

/**
 * Rejects an identity that has prefixes.
 *
 * @param subject starts the message, such as `A job with a command`
 * @throws {RequestError} `forbidden`
 */
export function checkUnrestricted({ name, prefixes }: Identity, subject: string): void {
  if (prefixes === null) return
  throw new RequestError(
    403,
    'forbidden',
    `${subject} needs an identity without restrictions, but '${name}' may use only names with certain prefixes`,
  )
}

/** The names of one kind, such as `keys`, that an identity may use. */
export class Scope {
  /** Sorted, and none starts with another. `['']` if the identity may use all names. */
  readonly prefixes: readonly string[]
  readonly #client: string
  readonly #kind: string

  constructor({ name, prefixes }: Pick<Identity, 'name' | 'prefixes'>, kind: string) {
    const given = prefixes === null ? [''] : Object.hasOwn(prefixes, kind) ? (prefixes[kind] ?? []) : []
    this.prefixes = [...new Set(given)]
      .filter((prefix) => !given.some((other) => other !== prefix && prefix.startsWith(other)))
      .sort()
    this.#client = name
    this.#kind = kind
  }

  has(name: string): boolean {
    return this.prefixes.some((prefix) => name.startsWith(prefix))
  }

  /** @throws {RequestError} `forbidden`: the identity may not use this name, whether it exists or not */
  check(name: string): void {
    if (this.has(name)) return
    const prefixes = this.prefixes.map((prefix) => `'${prefix}'`).join(' or ')
    const permitted = prefixes === '' ? `no ${this.#kind}` : `only ${this.#kind} that start with ${prefixes}`
    throw new RequestError(403, 'forbidden', `'${this.#client}' may use ${permitted} (got '${name}')`)
  }

  /**
   * Yields the entries of a table whose keys the identity may use, in order. Other entries cost no time.
   *
   * @param part only keys that start with `prefix`, and come after the key `cursor`
   */
  *list<Entry extends readonly [key: string, value: unknown]>(
    table: { range(range: TableRange): Iterable<Entry> },
    { prefix = '', cursor: after }: { readonly prefix?: string; readonly cursor?: string | undefined } = {},
  ): Generator<Entry, void> {
    for (const own of this.has(prefix) ? [prefix] : this.prefixes.filter((each) => each.startsWith(prefix))) {
      for (const entry of table.range({ from: after !== undefined && after >= own ? `${after}\0` : own })) {
        if (!entry[0].startsWith(own)) break
        yield entry
      }
    }
  }
}
