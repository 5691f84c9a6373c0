// Permissions by prefix. An identity can be restricted to names (such as keys or locks) that start with
// certain prefixes. Each route declares how it treats restricted identities, or else it denies them.

import type { Identity } from '@quorate/client'
import type { TableRange } from '@quorate/core'
import { RequestError } from '../errors.ts'

/**
 * How a route treats restricted identities:
 *
 * - `{ KIND: PARAMETER }`: the path parameter is a name of this kind and must start with one of the prefixes.
 * - `scoped`: the handler uses a `Scope` to check the names in the request and to filter the response.
 * - `nameless`: neither the request nor the response involves a name.
 * - `unrestricted`: the route denies them.
 */
export type PrefixRule = Readonly<Record<string, string>> | 'scoped' | 'nameless' | 'unrestricted'

/**
 * Denies an identity that is restricted to prefixes.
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

  readonly #identityName: string
  readonly #kind: string

  constructor({ name, prefixes }: Pick<Identity, 'name' | 'prefixes'>, kind: string) {
    this.prefixes = removeRedundant(findGranted(prefixes, kind)).sort()
    this.#identityName = name
    this.#kind = kind
  }

  has(name: string): boolean {
    return this.prefixes.some((prefix) => name.startsWith(prefix))
  }

  /** @throws {RequestError} `forbidden` if the identity may not use this name, whether it exists or not */
  check(name: string): void {
    if (this.has(name)) return

    const prefixes = this.prefixes.map((prefix) => `'${prefix}'`).join(' or ')
    const permitted = prefixes === '' ? `no ${this.#kind}` : `only ${this.#kind} that start with ${prefixes}`
    throw new RequestError(403, 'forbidden', `'${this.#identityName}' may use ${permitted} (got '${name}')`)
  }

  /**
   * Yields the table's entries whose keys the identity may use, in key order and without scanning the others.
   * The options narrow the result to keys that start with `prefix` and come after `cursor`.
   */
  *list<Entry extends readonly [key: string, value: unknown]>(
    table: { range(range: TableRange): Iterable<Entry> },
    { prefix = '', cursor: after }: { readonly prefix?: string; readonly cursor?: string | undefined } = {},
  ): Generator<Entry, void> {
    const scannedPrefixes = this.has(prefix)
      ? [prefix]
      : this.prefixes.filter((granted) => granted.startsWith(prefix))

    for (const scanned of scannedPrefixes) {
      const from = after !== undefined && after >= scanned ? keyAfter(after) : scanned

      for (const entry of table.range({ from })) {
        const key = entry[0]
        if (!key.startsWith(scanned)) break
        yield entry
      }
    }
  }
}

function findGranted(prefixesByKind: Identity['prefixes'], kind: string): readonly string[] {
  if (prefixesByKind === null) return ['']
  if (!Object.hasOwn(prefixesByKind, kind)) return []
  return prefixesByKind[kind] ?? []
}

/** Drops duplicates, and prefixes that a shorter one already covers. */
function removeRedundant(prefixes: readonly string[]): string[] {
  const isCovered = (prefix: string): boolean =>
    prefixes.some((other) => other !== prefix && prefix.startsWith(other))
  return [...new Set(prefixes)].filter((prefix) => !isCovered(prefix))
}

/** Returns the smallest string that sorts after `key`. */
function keyAfter(key: string): string {
  return `${key}\0`
}
