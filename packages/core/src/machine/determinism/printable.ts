// Makes `console.log(state)` useful inside a reducer. The state is an immer draft, which is a proxy, and
// because the console bypasses proxies, it would print immer's internals instead of the data.

import { isMap, isSet, localPrototype } from '../../realms.ts'
import { isTable } from '../data/show-values.ts'

/**
 * Returns the arguments for a console method, with plain copies in place of drafts. Unlike immer's `current`,
 * it finds drafts inside other values and tolerates cycles. Class instances are left as they are.
 */
export function toPrintable(method: string, args: readonly unknown[]): unknown[] {
  const copier = new ArgumentCopier(method)
  return args.map((argument) => copier.copy(argument))
}

class ArgumentCopier {
  readonly #consoleMethod: string

  /** Each visited object's copy. It is registered before it is filled, so that cycles lead back to it. */
  readonly #copies = new Map<object, object>()

  constructor(consoleMethod: string) {
    this.#consoleMethod = consoleMethod
  }

  copy(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value
    if (this.#copies.has(value)) return this.#copies.get(value)

    // `console.table` and `console.dir` ignore a table's custom inspect function.
    if (isTable(value)) {
      if (this.#consoleMethod === 'table') return Object.fromEntries(value)
      if (this.#consoleMethod === 'dir') return this.#copyToMap(value)
    }

    if (isMap(value)) return this.#copyToMap(value)
    if (isSet(value)) return this.#copySet(value)
    if (Array.isArray(value)) return this.#copyProperties(value, [])

    const prototype = localPrototype(value)
    const isPlainObject = prototype === Object.prototype || prototype === null
    return isPlainObject ? this.#copyProperties(value, Object.create(prototype)) : value
  }

  #copyToMap(source: Iterable<readonly [unknown, unknown]>): Map<unknown, unknown> {
    const target = new Map<unknown, unknown>()
    this.#copies.set(source, target)

    for (const [key, value] of source) target.set(this.copy(key), this.copy(value))
    return target
  }

  #copySet(source: ReadonlySet<unknown>): Set<unknown> {
    const target = new Set<unknown>()
    this.#copies.set(source, target)

    for (const item of source) target.add(this.copy(item))
    return target
  }

  /** Copies descriptors rather than values so that, like the console, it never calls a getter. */
  #copyProperties(source: object, target: object): object {
    this.#copies.set(source, target)

    for (const key of Reflect.ownKeys(source)) {
      const descriptor = Object.getOwnPropertyDescriptor(source, key) as PropertyDescriptor
      if ('value' in descriptor) descriptor.value = this.copy(descriptor.value)
      Object.defineProperty(target, key, descriptor)
    }
    return target
  }
}
